"""Live settings: read at memory speed, changed through the cluster.

**A read** never asks the database or the network. The node's values are loaded once per process and
kept (`cache`), and one word of shared memory, the version file, says when there are newer ones.
`reader` turns them into `config.NAME`. Without a database, a read gives the last values known, or
the declared defaults. A setting can have other values for some `visitors`.

**A write** is one command in the log of the cluster (`writing`). Its code is imported with the
first one, so a process that only reads loads nothing that speaks to peers.

**The history** is part of the replicated state, so any node can say what a past entry changed.
Going back is a new write, and notifications are read from there.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ..writing.config_object import (
        CONSISTENCIES,
        Config,
        DeclaredConfig,
        Meta,
        config,
        wait_until_applied,
    )

__all__ = ["CONSISTENCIES", "Config", "DeclaredConfig", "Meta", "config", "wait_until_applied"]


def __getattr__(name: str) -> Any:
    # Imported lazily: this package may be imported before Django's settings can be read.
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module("..writing.config_object", __name__), name)

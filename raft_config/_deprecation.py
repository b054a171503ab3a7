"""Keeps old names working, with a `DeprecationWarning` that gives the new name."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable, Mapping
from importlib import import_module
from typing import Any


def warn_renamed(old: str, new: str, *, wrappers: int = 0) -> None:
    """Warn the code that has called the caller. Python reports the line that has to change.

    `wrappers` is the number of frames that the caller's decorators put in between.
    """
    message = f"{old} is deprecated. Use {new} instead."
    warnings.warn(message, DeprecationWarning, stacklevel=3 + wrappers)


def renamed(module: str, new_paths: Mapping[str, str]) -> Callable[[str], Any]:
    """A `__getattr__` for the module (PEP 562). `new_paths` maps each old name to a dotted path."""

    def find(name: str) -> Any:
        if name == "__all__":  # without it, `import *` would leave out the old names
            defined = [key for key in vars(sys.modules[module]) if not key.startswith("_")]
            return [*defined, *new_paths]
        if name not in new_paths:
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        warn_renamed(f"{module}.{name}", new_paths[name])
        new_module, _dot, new_name = new_paths[name].rpartition(".")
        return getattr(import_module(new_module), new_name)

    return find

"""Live settings for Django that every node of a cluster agrees on, through Raft.

from raft_config import config
config.SITE_NAME
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .conf.environment import from_environment
    from .live import config
    from .rollouts.counting import report_failure
    from .schema import Conditional, Setting, Settings
    from .writing.replicate import replicate, state_of

__version__ = "0.2.0"

__all__ = [
    "Conditional",
    "Setting",
    "Settings",
    "__version__",
    "config",
    "from_environment",
    "replicate",
    "report_failure",
    "state_of",
]

_NEEDS_DJANGO = {
    "Conditional": ".schema",
    "Setting": ".schema",
    "Settings": ".schema",
    "config": ".live",
    "from_environment": ".conf.environment",
    "replicate": ".writing.replicate",
    "report_failure": ".rollouts.counting",
    "state_of": ".writing.replicate",
}


def __getattr__(name: str) -> Any:
    # Imported lazily, so that the core can be imported without Django.
    if name not in _NEEDS_DJANGO:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(_NEEDS_DJANGO[name], __name__), name)

"""Lets a lower layer call a feature above it without importing it.

The lower layer declares a hook, and `apps` registers the dotted path of the function that
implements it. The path is imported at the first call, so a process loads only the features it uses.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from importlib import import_module
from typing import Any, Final

_paths: Final[dict[str, str]] = {}

_module: Final = cache(import_module)  # so that only the first call takes a lock of the import


def register(**paths: str) -> None:
    """Register each hook by name, with the dotted path of its function."""
    _paths.update(paths)


def hook(name: str) -> Callable[..., Any]:
    """Return a function that calls the implementation registered under this name."""

    def call(*arguments: Any) -> Any:
        # Not Django's `import_string`: the state machine, which knows no framework, has a hook.
        module, _, function = _paths[name].rpartition(".")
        return getattr(_module(module), function)(*arguments)

    return call

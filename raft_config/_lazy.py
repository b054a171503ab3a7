"""Lets a package offer names without importing their modules until somebody uses them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from importlib import import_module
from typing import Any


def exports(package: str, names_by_module: Mapping[str, Iterable[str]]) -> Callable[[str], Any]:
    """A `__getattr__` for the package (PEP 562). The modules' names are relative to it."""
    modules = {name: module for module, names in names_by_module.items() for name in names}

    def find(name: str) -> Any:
        if name not in modules:
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        return getattr(import_module(modules[name], package), name)

    return find

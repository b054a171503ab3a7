"""Lets a package export names without importing their modules until the names are used."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Mapping
from importlib import import_module
from importlib.util import find_spec
from typing import Any


def exports(
    package: str,
    names_by_module: Mapping[str, Iterable[str]],
    *,
    submodules: bool = False,
    cache: bool = False,
) -> Callable[[str], Any]:
    """A `__getattr__` for the package (PEP 562). The modules' names are relative to it.

    With `submodules`, the package's modules are attributes too. With `cache`, each name is looked
    up once. That is faster, but the package then does not see a test's patch of a module.
    """
    modules = {name: module for module, names in names_by_module.items() for name in names}

    def find(name: str) -> Any:
        if name not in modules:
            if submodules and name.isidentifier() and find_spec(f".{name}", package):
                return import_module(f".{name}", package)
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        value = getattr(import_module(modules[name], package), name)
        if cache:
            setattr(sys.modules[package], name, value)
        return value

    return find

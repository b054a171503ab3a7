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
    submodules_in: Iterable[str] = (),
    cache: bool = False,
) -> Callable[[str], Any]:
    """A `__getattr__` for the package (PEP 562). The modules' names are relative to it.

    The modules of the folders `submodules_in` are attributes too. With `cache`, each name is
    looked up once. That is faster, but the package then does not see a test's patch of a module.
    """
    modules = {name: module for module, names in names_by_module.items() for name in names}

    def find_submodule(name: str) -> Any:
        for folder in submodules_in if name.isidentifier() else ():
            path = f"{folder.rstrip('.')}.{name}"
            if find_spec(path, package):
                return import_module(path, package)
        raise AttributeError(f"module {package!r} has no attribute {name!r}")

    def find(name: str) -> Any:
        if name in modules:
            value = getattr(import_module(modules[name], package), name)
        else:
            value = find_submodule(name)
        if cache:
            setattr(sys.modules[package], name, value)
        return value

    return find

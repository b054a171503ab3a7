"""Lets a package export names without importing their modules until the names are used."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Mapping
from importlib import import_module
from importlib.util import find_spec
from inspect import currentframe
from types import FrameType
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
            raise _missing_name(package, name, currentframe())
        value = getattr(import_module(modules[name], package), name)
        if cache:
            setattr(sys.modules[package], name, value)
        return value

    return find


def with_hints(module: str) -> Callable[[str], Any]:
    """A `__getattr__` that adds no name to the module, only a hint for a name of another app."""
    return exports(module, {})


def _missing_name(module: str, name: str, frame_of_find: FrameType | None) -> Exception:
    error = AttributeError(f"module {module!r} has no attribute {name!r}")
    caller = frame_of_find.f_back if frame_of_find else None
    # Successful imports ask for missing names too: for `__path__`, and for a submodule.
    if name.startswith("_") or caller is None or "importlib" in caller.f_code.co_filename:
        return error
    from ._import_hints import error_with_hint  # noqa: PLC0415 - only needed for a mistake

    return error_with_hint(module, name, caller) or error

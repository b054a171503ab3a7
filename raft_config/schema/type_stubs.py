"""The types of `config.NAME` for type checkers and editors, as the content of a .pyi file."""

from __future__ import annotations

import re

from .declarations import declared
from .setting import Setting
from .typed_input.fields import are_lazy, choice_keys
from .value_types.registry import type_of_kind

_HEADER = '''\
"""Made by `manage.py raft_config stubs`. Declare settings, and make it again; do not edit it."""
'''


def stubs() -> str:
    """Return a stub for a module that contains only `from raft_config import config`.

    In the stub, `config` has an attribute for each declared setting, with the type of its values.
    """
    settings = declared()
    types = {name: _annotation(setting) for name, setting in settings.items()}
    modules = {module for text in types.values() for module in re.findall(r"([\w.]+):", text)}
    imports = [f"import {module}" for module in sorted(modules)]
    lines = [_HEADER, *imports, "from typing import Any", ""]
    lines += ["from raft_config.live import DeclaredConfig", "", "class Declared(DeclaredConfig):"]
    for name, setting in settings.items():
        lines.append(f"    {name}: {types[name].replace(':', '.')}")
        if help_text := str(setting.help_text):
            lines.append(f"    {help_text!r}")
    if not settings:
        lines.append("    ...")
    return "\n".join([*lines, "", "config: Declared", ""])


def _annotation(setting: Setting) -> str:
    annotation = _type_of_values(setting)
    return f"{annotation} | None" if setting.nullable and annotation != "Any" else annotation


def _type_of_values(setting: Setting) -> str:
    if setting.enum:
        name = _type_name(setting.enum)
        return f"list[{name}]" if setting.kind.stored == "json" else name
    if setting.checks_items:
        return f"list[{_type_name(type_of_kind(str(setting.items.kind)))}]"
    if setting.shape and (values := setting.shape.declared_values):
        return f"dict[str, {_type_name(values.enum or type_of_kind(str(values.kind)))}]"
    if setting.kind_name == "choices":
        known = setting.default if are_lazy(setting.choices) else choice_keys(setting.choices)
        key_types = {type(key) for key in known or ()}
        key_type = key_types.pop() if len(key_types) == 1 else None
        return f"list[{_type_name(key_type)}]"
    return _type_name(type_of_kind(setting.kind_name))


def _type_name(python_type: type | None) -> str:
    """Return the type's name for an annotation, as "module:name" if it needs an import."""
    if python_type is None or "<locals>" in python_type.__qualname__:
        return "Any"
    name = python_type.__name__
    if python_type.__module__ == "builtins":
        return {"list": "list[Any]", "dict": "dict[str, Any]"}.get(name, name)
    return f"{python_type.__module__}:{python_type.__qualname__}"

"""Finds the settings that are read while a module is imported, as in `size = config.MAX_ITEMS`.

The process keeps such a value until it ends. This module searches the project's files instead of
watching the reads, so that a read costs nothing extra. It does not follow calls of the project's
own functions.
"""

from __future__ import annotations

import ast
import inspect
import re
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from types import ModuleType
from typing import Any, Final

from django.apps import apps
from django.utils.module_loading import import_string

from ...schema import declared
from ...schema.declarative import SettingDescriptor, declared_in, registry
from .project_files import ProjectFiles, SourceFile, project_folders
from .project_names import OURS, is_config

_FLAG_FUNCTIONS: Final = (f"{OURS}.flags.flag_is_active", f"{OURS}.flags.switch_is_active")
_READING_METHODS: Final = frozenset(
    {"all", "as_dict", "base_value", "get", "get_many", "is_switched_off", "latest", "read"}
)
_SHORT_LIVED: Final = re.compile(
    r"__main__|commands|scripts?|\w*migrations|(\w+_)?tests?(_\w+)?|testing|factories"
)
"""The names of modules and packages that run in a command or a test, rather than in a server."""


def reads_at_import() -> Iterator[tuple[str, str]]:
    """Yield (place, code) for each read at module level, in a class body or in a default."""
    files = ProjectFiles(project_folders())
    namespaces = _imported_modules()
    readers = _readers()
    class_modules = {owner.__module__.rpartition(".")[2].lower() for owner in registry.classes}
    for top, path in files.python_paths():
        is_imported = path in namespaces
        if not (is_imported or _may_be_imported_later(path, top)):
            continue
        aliases = _aliases(namespaces.get(path, {}), readers)
        words = () if aliases else (OURS, *class_modules)
        file = files.read_one(path, words)
        if file is None or (not is_imported and _is_script(file)):
            continue
        file.imports.update(aliases)
        for node in _run_at_import(file):
            if _is_read(file, node):
                yield file.place(node.lineno), ast.unparse(node)


def _imported_modules() -> dict[Path, Mapping[str, Any]]:
    """The global variables of each imported module, by its file, except in installed packages."""
    namespaces: dict[Path, Mapping[str, Any]] = {}
    for name, module in sys.modules.copy().items():
        package = name.partition(".")[0]
        if package == OURS or package in sys.stdlib_module_names:  # resolving a path is slow
            continue
        if type(module) is not ModuleType:  # a lazy module would be loaded by any access
            continue
        namespace = vars(module)
        file_name = namespace.get("__file__")
        if not file_name or "site-packages" in str(file_name):
            continue
        if namespace.get("__name__") != "__main__":
            namespaces[Path(file_name).resolve()] = namespace
    return namespaces


def _readers() -> dict[int, str]:
    """The dotted path of each object through which a setting can be read, by the object's id."""
    readers = {id(owner): declared_in(owner) for owner in registry.classes}
    for path in (f"{OURS}.config", *_FLAG_FUNCTIONS):
        readers[id(import_string(path))] = path
    return readers


def _aliases(namespace: Mapping[str, Any], readers: Mapping[int, str]) -> dict[str, str]:
    """The module's names for those objects, even if it has them from another of the project's."""
    return {name: readers[id(value)] for name, value in namespace.items() if id(value) in readers}


def _may_be_imported_later(path: Path, top: Path) -> bool:
    """Whether a server may import this module although a check does not, like `shop/tasks.py`."""
    names = path.relative_to(top).with_suffix("").parts
    if any(_SHORT_LIVED.fullmatch(name) for name in names):
        return False
    if path.with_name("__init__.py").exists():
        return True
    return any(path.parent == Path(app.path).resolve() for app in apps.get_app_configs())


def _is_script(file: SourceFile) -> bool:
    return any(file.dotted_path(node) == "django.setup" for node in _run_at_import(file))


def _run_at_import(file: SourceFile) -> Iterator[ast.expr]:
    """Yield each expression that Python evaluates when it imports the file."""
    pending: list[ast.AST] = file.nodes[:1]
    while pending:
        node = pending.pop()
        if isinstance(node, ast.expr):
            yield node
        children: list[ast.AST]
        match node:
            case ast.FunctionDef() | ast.AsyncFunctionDef():
                children = [*node.decorator_list, node.args]
            case ast.Lambda():
                children = [node.args]
            case ast.If(test=ast.Compare(left=ast.Name(id="__name__"), ops=[ast.Eq()])):
                children = [*node.orelse]
            case _:
                children = list(ast.iter_child_nodes(node))
        pending += reversed(children)


def _is_read(file: SourceFile, node: ast.expr) -> bool:
    match node:
        case ast.Attribute(value=owner, attr=name, ctx=ast.Load()):
            if is_config(file, owner):
                return name in declared()
            return _is_setting_of_class(file.dotted_path(owner), name)
        case ast.Subscript(value=owner) | ast.Call(func=ast.Name(id="getattr"), args=[owner, *_]):
            return is_config(file, owner)
        case ast.Call(func=ast.Attribute(value=owner, attr=name)) if is_config(file, owner):
            return name in _READING_METHODS
        case ast.Call(func=function):
            return file.dotted_path(function) in _FLAG_FUNCTIONS
    return False


def _is_setting_of_class(class_path: str, name: str) -> bool:
    """Whether this is a setting of a `Settings` class. The path may be relative."""
    if "." not in class_path:  # the module's own class, such as a model of the same name
        return False
    path_end = "." + class_path.lstrip(".")
    for owner in registry.classes:
        attribute = inspect.getattr_static(owner, name, None)
        if isinstance(attribute, SettingDescriptor) and f".{declared_in(owner)}".endswith(path_end):
            return True
    return False

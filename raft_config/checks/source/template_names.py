"""Finds what templates read in vain: `config.MISSPELT`, or `config` without a context processor.

A template treats such a name as false or empty, and raises nothing. The results are only hints, and
fail no command, because a view may give its template something else under the name `config`.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from django.template import engines
from django.template.backends.django import DjangoTemplates

from ...conf import close_match
from ...schema import declared
from ...schema.flag_names import setting_name
from .project_files import ProjectFiles, SourceFile, own_template_folders, project_folders
from .project_names import OURS, is_config
from .template_tags import Tag, tags_in

TEMPLATE_WORDS: Final = ("config.", OURS)
"""A template that reads a setting contains one of these."""

OUR_PROCESSOR: Final = "raft_config.context_processors.settings"
_OUR_PROCESSORS: Final = frozenset({OUR_PROCESSOR, "raft_config.context_processors.config"})
_CONSTANCE_PROCESSOR: Final = "constance.context_processors.config"
_COMPONENTS: Final = frozenset({".jsx", ".tsx", ".vue", ".svelte", ".astro"})
"""The front end's files, which use double braces too."""

_STRING_OR_ATTRIBUTE: Final = re.compile(r""""[^"]*"|'[^']*'|(?<![\w.])config\.(?P<name>\w+)""")
_SETTING_WITHOUT_DEFAULT: Final = re.compile(
    r"""\{%\s*setting\s+["'](?P<name>[^"']+)["']\s*(as\s+\w+\s*)?%\}"""
)
_OWN_VARIABLE: Final = re.compile(
    r"\bas\s+config\b"
    r"|\bfor\s[\w\s,]*\bconfig\b[\w\s,]*\sin\s"
    r"|\{%-?\s*(with|set)\b.*\sconfig\s*="
)
_SHARED_VARIABLE: Final = re.compile(r"\{%[^{}]*\s(as\s+config\s*%|config=(?!config\s))")
"""A tag that may give `config` to other templates too, through `include` or `extends`."""
_BUILDS_CONTEXT: Final = re.compile("context|dict|render|update")
"""The functions whose keyword `config` may reach a template. Many clients have that keyword too."""


def undeclared_in_template(file: SourceFile) -> Iterator[tuple[str, str]]:
    """Yield (place, message) for each undeclared setting that the file seems to read."""
    tags = _tags_of(file)
    has_own_config = any(_OWN_VARIABLE.search(tag.text) for tag in tags)
    for tag in tags:
        names = []
        if match := _SETTING_WITHOUT_DEFAULT.fullmatch(tag.text):
            names = [setting_name(match["name"])]
        elif not has_own_config:
            attributes = filter(None, _STRING_OR_ATTRIBUTE.findall(tag.text))
            names = [name for name in attributes if _is_meant_as_setting(name)]
        for name in names:
            if name not in declared():
                yield file.place(tag.line), _message(name)


def reads_without_processor() -> list[tuple[str, str]]:
    """(place, name) of the first `config.NAME` in each template, if nothing provides `config`."""
    if any(path == OUR_PROCESSOR or path.endswith(".config") for path in _processors()):
        return []
    reads = []
    for file in _django_templates("config"):
        if _SHARED_VARIABLE.search(file.text):
            return []
        if read := _first_read(file):
            reads.append(read)
    if reads and _python_passes_config():
        return []
    return reads


def _django_templates(word: str) -> Iterator[SourceFile]:
    """The templates that contain the word, except Jinja's, where `config` may be a global."""
    other_folders: set[Path] = set()
    for engine in engines.all():
        if not isinstance(engine, DjangoTemplates):
            other_folders.update(Path(folder).resolve() for folder in engine.template_dirs)
    for file in ProjectFiles(own_template_folders()).read(word):
        if other_folders.isdisjoint(file.path.parents):
            yield file


def _first_read(file: SourceFile) -> tuple[str, str] | None:
    for tag in _tags_of(file):
        if _OWN_VARIABLE.search(tag.text):
            return None
        for name in _STRING_OR_ATTRIBUTE.findall(tag.text):
            if name in declared():
                return file.place(tag.line), name
    return None


def _python_passes_config() -> bool:
    """Whether any of the project's code may put `config` into a template's context."""
    for file in ProjectFiles(project_folders()).read('"config"', "'config'", "config="):
        if any(_passes_config(file, node) for node in file.nodes):
            return True
    return False


def _passes_config(file: SourceFile, node: ast.AST) -> bool:
    match node:
        case (
            ast.Subscript(slice=ast.Constant("config"), ctx=ast.Store())
            | ast.Call(ast.Attribute(attr="setdefault"), [ast.Constant("config"), _])
            | ast.Assign([ast.Name("context_object_name")], ast.Constant("config"))
        ):
            return True
        case ast.Dict(keys):
            return any(getattr(key, "value", "") == "config" for key in keys)
        case ast.keyword("config", value):
            return is_config(file, value)
        case ast.Call(function) if _BUILDS_CONTEXT.search(file.dotted_path(function)):
            return any(keyword.arg == "config" for keyword in node.keywords)
    return False


def _tags_of(file: SourceFile) -> list[Tag]:
    if file.path.suffix in _COMPONENTS:
        return []
    return list(tags_in(file.text))


def _is_meant_as_setting(attribute: str) -> bool:
    if not attribute.isupper():  # it may be a method, or belong to another `config`
        return _is_config_ours() and attribute.upper() in declared()
    # Without our context processor, `config` may still be ours: Jinja gets it as a global.
    return _is_config_ours() or bool(close_match(attribute, declared()))


def _is_config_ours() -> bool:
    processors = _processors()
    return bool(_OUR_PROCESSORS & processors) and _CONSTANCE_PROCESSOR not in processors


def _processors() -> set[str]:
    processors = set()
    for engine in engines.templates.values():
        processors.update(engine["OPTIONS"].get("context_processors", ()))
    return processors


def _message(name: str) -> str:
    problem = f'{name} is not declared in RAFT_CONFIG["SETTINGS"], so it is false or empty here.'
    return f"{problem} {close_match(name, declared())}".rstrip()

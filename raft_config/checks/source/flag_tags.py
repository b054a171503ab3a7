"""Finds tags such as `{% flag "a" and "b" %}`. Waffle reads their first name, and we refuse them.

A project may have its own tag called `flag`, which takes several arguments. So this module asks
Django's template engines which library a tag comes from.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final

from django.template import Engine, engines
from django.template.backends.django import DjangoTemplates
from django.template.base import Lexer, TokenType
from django.utils.text import smart_split

from .project_files import SourceFile
from .project_names import without_comments

_FLAG_TAGS: Final = frozenset({"flag", "switch", "sample"})

Tags = dict[str, Callable[..., Any]]


def lines_with_extra_words(file: SourceFile, app: str) -> list[int]:
    """The lines in which one of this app's flag tags has more than a name."""
    template = without_comments(file.text)
    lines: set[int] = set()
    for backend in engines.all():
        if isinstance(backend, DjangoTemplates):
            lines.update(_search(template, backend.engine, app))
    return sorted(lines)


def _search(template: str, engine: Engine, app: str) -> Iterator[int]:
    tags: Tags = {}
    for library in engine.template_builtins:
        tags.update(library.tags)
    for token in Lexer(template).tokenize():
        if token.token_type is not TokenType.BLOCK or not token.contents:
            continue
        name, *arguments = smart_split(token.contents)
        if name == "load":
            tags.update(_loaded_tags(engine, arguments))
        elif name in _FLAG_TAGS and len(arguments) > 1:
            module = getattr(tags.get(name), "__module__", "")
            if module.startswith(f"{app}."):
                yield token.lineno or 1


def _loaded_tags(engine: Engine, arguments: list[str]) -> Tags:
    """The tags that `{% load ... %}` adds. A later library wins, and an unknown one has none."""
    match arguments:
        case [*names, "from", library_name]:
            offered = _loaded_tags(engine, [library_name])
            return {name: offered[name] for name in names if name in offered}
    tags: Tags = {}
    for library_name in arguments:
        if library_name in engine.template_libraries:
            tags.update(engine.template_libraries[library_name].tags)
    return tags

"""Finds the tags in a template, and the library that a flag tag comes from.

Django's own lexer would miss a tag of Jinja that has several lines.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Any, Final, NamedTuple

from django.template import Engine, engines
from django.template.backends.django import DjangoTemplates
from django.utils.text import smart_split

FLAG_TAGS: Final = frozenset({"flag", "switch", "sample"})

_TAG: Final = re.compile(r"\{%([^{}]*|.*?)%\}|\{\{[^{}]*\}\}")
_NOT_RENDERED: Final = re.compile(
    r"\{#[^\n]*?#\}|\{%\s*(comment|verbatim)\b(?s:.*?)\{%\s*end\1\b",
)

Tags = dict[str, Callable[..., Any]]


class Tag(NamedTuple):
    """A `{% ... %}` or a `{{ ... }}`."""

    text: str
    line: int

    @property
    def words(self) -> list[str]:
        """The name and the arguments; empty unless Django would read it as a `{% ... %}`."""
        is_block = self.text.startswith("{%") and "\n" not in self.text
        return list(smart_split(self.text[2:-2])) if is_block else []


def tags_in(template: str, first_line: int = 1) -> Iterator[Tag]:
    rendered = without_comments(template)
    line = first_line
    counted_to = 0
    for match in _TAG.finditer(rendered):
        line += rendered.count("\n", counted_to, match.start())
        counted_to = match.start()
        yield Tag(match[0], line)


def without_comments(template: str) -> str:
    """Remove comments and verbatim blocks from a template, but keep its line numbers."""
    return _NOT_RENDERED.sub(lambda match: "\n" * match[0].count("\n"), template)


def lines_with_extra_words(template: str, app: str) -> list[int]:
    """The lines with a tag such as `{% flag "a" and "b" %}`. Waffle reads only its first name.

    A project may have its own tag called `flag`, which takes several arguments. So this asks
    Django's template engines whether the tag comes from `app`.
    """
    lines: set[int] = set()
    for backend in engines.all():
        if isinstance(backend, DjangoTemplates):
            lines.update(_search(template, backend.engine, app))
    return sorted(lines)


def _search(template: str, engine: Engine, app: str) -> Iterator[int]:
    tags: Tags = {}
    for library in engine.template_builtins:
        tags.update(library.tags)
    for tag in tags_in(template):
        match tag.words:
            case ["load", *arguments]:
                tags.update(_loaded_tags(engine, arguments))
            case [name, _, _, *_] if name in FLAG_TAGS:
                module = getattr(tags.get(name), "__module__", "")
                if module.startswith(f"{app}."):
                    yield tag.line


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

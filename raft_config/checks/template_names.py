"""Finds the undeclared settings that templates read, as in `{% if config.MISSPELT %}`.

A template treats such a name as false or empty, and raises nothing. The results are only hints, and
fail no command, because a view may give its template something else under the name `config`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from django.template import engines

from ..conf import close_match
from ..schema import declared
from ..schema.flag_names import setting_name
from .project_files import SourceFile
from .project_names import OURS, without_comments

TEMPLATE_WORDS: Final = ("config.", OURS)
"""A template that reads a setting contains one of these."""

_OUR_PROCESSOR: Final = "raft_config.context_processors.settings"
_CONSTANCE_PROCESSOR: Final = "constance.context_processors.config"
_COMPONENTS: Final = frozenset({".jsx", ".tsx", ".vue", ".svelte", ".astro"})
"""The front end's files, which use double braces too."""

_TAG: Final = re.compile(r"\{%[^{}]*%\}|\{\{[^{}]*\}\}")
_STRING_OR_ATTRIBUTE: Final = re.compile(r""""[^"]*"|'[^']*'|(?<![\w.])config\.(?P<name>\w+)""")
_SETTING_WITHOUT_DEFAULT: Final = re.compile(
    r"""\{%\s*setting\s+["'](?P<name>[^"']+)["']\s*(as\s+\w+\s*)?%\}"""
)
_OWN_VARIABLE: Final = re.compile(
    r"\bas\s+config\b"
    r"|\bfor\s[\w\s,]*\bconfig\b[\w\s,]*\sin\s"
    r"|\{%-?\s*(with|set)\b.*\sconfig\s*="
)


def undeclared_in_template(file: SourceFile) -> Iterator[tuple[str, str]]:
    """Yield (place, message) for each undeclared setting that the file seems to read."""
    if file.path.suffix in _COMPONENTS:
        return
    text = without_comments(file.text)
    tags = list(_TAG.finditer(text))
    has_own_config = any(_OWN_VARIABLE.search(tag[0]) for tag in tags)
    for tag in tags:
        names = []
        if match := _SETTING_WITHOUT_DEFAULT.fullmatch(tag[0]):
            names = [setting_name(match["name"])]
        elif not has_own_config:
            attributes = filter(None, _STRING_OR_ATTRIBUTE.findall(tag[0]))
            names = [name for name in attributes if _is_meant_as_setting(name)]
        for name in names:
            if name not in declared():
                line = 1 + text.count("\n", 0, tag.start())
                yield file.place(line), _message(name)


def _is_meant_as_setting(attribute: str) -> bool:
    if not attribute.isupper():  # it may be a method, or belong to another `config`
        return _is_config_ours() and attribute.upper() in declared()
    # Without our context processor, `config` may still be ours: Jinja gets it as a global.
    return _is_config_ours() or bool(close_match(attribute, declared()))


def _is_config_ours() -> bool:
    processors = set()
    for engine in engines.templates.values():
        processors.update(engine["OPTIONS"].get("context_processors", ()))
    return _OUR_PROCESSOR in processors and _CONSTANCE_PROCESSOR not in processors


def _message(name: str) -> str:
    problem = f'{name} is not declared in RAFT_CONFIG["SETTINGS"], so it is false or empty here.'
    return f"{problem} {close_match(name, declared())}".rstrip()

"""Reads YAML files, keeping the values as they were typed.

In YAML 1.1, NO is false, 18:30 is 1110 and 01234 is 668. So PyYAML is used only to parse the
structure. A setting's value stays a string, which the setting parses. The same applies to the items
of a list whose item type is declared. Elsewhere in a list or a mapping, numbers, true, false and
null are read as in JSON, and everything else is a string.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import islice
from typing import Any, Final

import yaml
from django.core.exceptions import ValidationError
from django.utils.translation import gettext as _

from ..conf.translation import localized_message
from ..exceptions import InvalidImportError
from ..schema.strict_json import MAX_JSON_DEPTH, too_deep
from ..schema.typed_input.size import most_items, require_room_for_items
from .settings_file import GivenValue, SettingsFile, collect_values, settings_in

_WORDS: Final = {"true": True, "false": False, "null": None, "~": None, "": None}
_NUMBER: Final = re.compile(
    r"-?((?P<whole>0|[1-9][0-9]{0,18})"
    r"|(0|[1-9][0-9]*)?\.[0-9]+([eE][-+]?[0-9]+)?|[1-9][eE][-+][0-9]+)"
)
_DOUBTFUL: Final = re.compile(
    r"yes|no|on|off|[-+]?(\.inf|\.nan|0[xob][0-9a-f]+|[0-9]+(_[0-9]+)+|[1-9][0-9]{19,})",
    re.IGNORECASE,
)
"""Unquoted scalars that are ambiguous: the author may or may not have meant a string."""

_STANDARD: Final = "tag:yaml.org,2002:"
_TAGS: Final = {
    None,
    *(_STANDARD + tag for tag in ("str", "int", "float", "bool", "null", "seq", "map")),
}


class _Unquoted(str):
    """An unquoted scalar, which may stand for a number, a boolean or null."""

    __slots__ = ()


def read_yaml(text: str) -> SettingsFile:
    """Raises InvalidImportError."""
    if match := yaml.reader.Reader.NON_PRINTABLE.search(text):
        line = text.count("\n", 0, match.start()) + 1
        raise InvalidImportError(_("line %d has a character that YAML does not allow") % line)
    lines: dict[str, int] = {}
    try:
        root = _parse_document(text, lines)
        if not isinstance(root, dict) or root.keys() >= {"format", "settings"}:
            return settings_in(_convert_scalars(root))
    except yaml.MarkedYAMLError as error:
        mark: Any = error.problem_mark
        problem = _("the file is not valid YAML: line %(line)d, column %(column)d: %(problem)s")
        facts = {"line": mark.line + 1, "column": mark.column + 1, "problem": error.problem}
        raise InvalidImportError(problem % facts) from error
    except (ValidationError, ValueError, OverflowError) as error:  # the last two: "\UFFFFFFFF"
        raise InvalidImportError(localized_message(error)) from error
    return collect_values((name, _read_value(raw, lines[name])) for name, raw in root.items())


def _parse_document(text: str, lines: dict[str, int]) -> Any:  # noqa: C901 - with inner functions
    """Parse YAML into lists, dicts and strings. Fills `lines` with each top-level key's line."""
    # Consume events one at a time, so that parsing stops as soon as the nesting is too deep.
    events: Iterator[Any] = yaml.parse(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))

    def build(event: Any, depth: int) -> Any:
        _check_event(event, depth)
        if isinstance(event, yaml.ScalarEvent):
            is_text = event.tag == f"{_STANDARD}str" or (event.style and not event.tag)
            return event.value if is_text else _Unquoted(event.value)
        if isinstance(event, yaml.SequenceStartEvent):
            items = [build(child, depth + 1) for child in islice(children(), most_items() + 1)]
            require_room_for_items(len(items))
            return items
        pairs: dict[str, Any] = {}
        for key_node in children():
            key = build(key_node, depth + 1)
            if not isinstance(key, str) or key in pairs:
                raise _error_at(key_node, _("a name must be a string, and appear only once"))
            pairs[str(key)] = build(next(events), depth + 1)
            if depth == 0:
                lines[key] = key_node.start_mark.line + 1
        return pairs

    def children() -> Iterator[Any]:
        event = next(events)
        while not isinstance(event, yaml.CollectionEndEvent):
            yield event
            event = next(events)

    root = None
    for event in events:
        if not isinstance(event, yaml.NodeEvent):
            continue
        content = build(event, 0)
        if content == "":  # an empty document
            continue
        if root is not None:
            raise _error_at(event, _("a second document begins here: import them one by one"))
        root = content
    return root


def _check_event(event: Any, depth: int) -> None:
    if isinstance(event, yaml.AliasEvent):  # a few lines of aliases can expand to gigabytes
        raise _error_at(event, _("aliases (*name) are not read: write the value itself"))
    if event.tag not in _TAGS:
        raise _error_at(event, _("tags (!name) are not read: write the value itself"))
    if depth > MAX_JSON_DEPTH:
        raise _error_at(event, _("the file %s") % localized_message(too_deep()))


def _error_at(event: Any, problem: str) -> InvalidImportError:
    mark = event.start_mark
    facts = {"line": mark.line + 1, "column": mark.column + 1, "problem": problem}
    return InvalidImportError(_("line %(line)d, column %(column)d: %(problem)s") % facts)


def _read_value(value: Any, line: int) -> GivenValue:
    if isinstance(value, str):
        return GivenValue(_string_or_null(value), line, is_text=True)
    is_flat = isinstance(value, list) and all(isinstance(item, str) for item in value)
    texts = tuple(map(_string_or_null, value)) if is_flat else ()
    try:
        return GivenValue(_convert_scalars(value), line, item_texts=texts)
    except ValidationError as error:
        return GivenValue(None, line, item_texts=texts, problem=error)


def _string_or_null(scalar: str) -> str | None:
    is_null = isinstance(scalar, _Unquoted) and scalar in {"~", "null", "Null", "NULL"}
    return None if is_null else str(scalar)


def _convert_scalars(value: Any, *, is_among_texts: bool = False) -> Any:
    """Convert unquoted scalars to their JSON types. Raises ValidationError."""
    if isinstance(value, dict):
        return {key: _convert_scalars(inner) for key, inner in value.items()}
    if isinstance(value, list):  # in a list with strings such as SE, NO means Norway
        has_text = any(map(_is_text, value))
        return [_convert_scalars(inner, is_among_texts=has_text) for inner in value]
    if not isinstance(value, _Unquoted):
        return value
    if value.lower() in _WORDS:
        return _WORDS[value.lower()]
    if match := _NUMBER.fullmatch(value):
        return int(value) if match["whole"] else float(value)
    if _DOUBTFUL.fullmatch(value) and not is_among_texts:
        problem = _(
            "“%(text)s” has two meanings in YAML. Put a string in quotes; otherwise write true, "
            "false or a plain number."
        )
        raise ValidationError(problem, code="ambiguous", params={"text": value})
    return str(value)


def _is_text(value: Any) -> bool:
    if not isinstance(value, _Unquoted):
        return isinstance(value, str)
    return not _DOUBTFUL.fullmatch(value) and isinstance(_convert_scalars(value), str)

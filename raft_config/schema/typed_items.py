"""Lists and dicts with items that JSON does not have, such as dates. Constance allows them.

In JSON such an item states its type: `{"__type__": "date", "__value__": "2030-01-31"}`. Only a
setting whose default or form field has such items reads JSON in this way.
"""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any, Final

from .kinds import BUILTIN, PYTHON_TYPES, Kind
from .strict_json import MAX_JSON_DEPTH

TYPE: Final = "__type__"
VALUE: Final = "__value__"
ITEM_KINDS: Final = ("date", "datetime", "decimal", "time", "timedelta", "uuid")
_TYPES: Final = tuple(
    python_type for python_type, name in PYTHON_TYPES.items() if name in ITEM_KINDS
)


def has_typed_items(value: Any) -> bool:
    if isinstance(value, list | tuple | dict):
        return any(map(has_typed_items, value.values() if isinstance(value, dict) else value))
    return isinstance(value, _TYPES)


def with_typed_items(kind: Kind) -> Kind:
    """The same kind of list or dict, but its items may have types."""
    load = kind.reads["json"]
    return replace(kind, dump=_dumped, reads={**kind.reads, "json": lambda raw: _loaded(load(raw))})


class Encoder(json.JSONEncoder):
    """Writes JSON for people, who can type it again."""

    def default(self, o: Any) -> Any:
        return _dumped(o) if isinstance(o, _TYPES) else super().default(o)


def _dumped(value: Any, depth: int = 0) -> Any:
    if depth > MAX_JSON_DEPTH:  # `require_json` refuses it
        return value
    if isinstance(value, dict):
        return {key: _dumped(inner, depth + 1) for key, inner in value.items()}
    if isinstance(value, list | tuple):
        return [_dumped(inner, depth + 1) for inner in value]
    name = next(
        (PYTHON_TYPES[python_type] for python_type in _TYPES if isinstance(value, python_type)),
        None,
    )
    return value if name is None else {TYPE: name, VALUE: BUILTIN[name].dump(value)}


def _loaded(raw: Any) -> Any:
    if isinstance(raw, list):
        return [_loaded(inner) for inner in raw]
    if not isinstance(raw, dict):
        return raw
    if raw.keys() == {TYPE, VALUE} and raw[TYPE] in ITEM_KINDS:
        return BUILTIN[raw[TYPE]].reads[raw[TYPE]](raw[VALUE])
    return {key: _loaded(inner) for key, inner in raw.items()}

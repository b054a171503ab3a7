"""The types of settings: how each is stored, what it accepts, and how it is edited.

To add a type, add a `Kind` to BUILTIN and its Python type to PYTHON_TYPES. If strings may have to
be parsed as this type, add a parser to `text` and register it in `fields`. Projects add their own
types with `register_kind`.
"""

from __future__ import annotations

import datetime as dt
import json
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, replace
from decimal import Decimal
from typing import Any, Final
from uuid import UUID

from django import forms
from django.core.validators import validate_email
from django.utils.functional import Promise

from ...exceptions import SchemaError, noop
from ..files import FILES, FileField, ImageField, StoredFile, load_file
from ..stored_format import sorted_keys
from ..strict_json import (
    MAX_JSON_DEPTH,
    is_flat,
    plain_value,
    require_bool,
    require_finite,
    require_integer,
    require_text,
    validation_error,
)
from ..typed_input.fields import (
    ColourField,
    HostURLValidator,
    JSONField,
    MultipleChoiceField,
    URLField,
    validate_colour,
)
from ..typed_input.text import MICROSECOND, as_site_datetime, in_utc

MAX_EXPONENT: Final = 1000
"""Limits a Decimal's exponent and length, because printing one could otherwise take a gigabyte."""


@dataclass(frozen=True, kw_only=True)
class Kind:
    """One type. `reads` has a strict reader for each stored type that can be read as this one."""

    stored: str
    """The type name in encoded values: renaming it would lose stored values."""
    reads: Mapping[str, Callable[[Any], Any]]
    dump: Callable[[Any], Any] = lambda value: value
    """Converts what the form field has cleaned to JSON. `reads` must accept the result."""
    accepts: tuple[type, ...] = ()
    """The Python types that `clean` accepts besides strings, which the form field parses."""
    refuses: tuple[type, ...] = (bool,)
    """Subclasses of `accepts` that are refused: True is an int in Python."""
    field: Callable[..., forms.Field]
    """Builds the form field, which must clean both strings and the types in `accepts`."""
    may_be_blank: bool = False
    """Whether an empty string is a valid value."""


def require_accepted_type(kind: Kind, kind_name: str, value: object) -> None:
    """Reject what a form field would coerce, such as True to 1 or a datetime to a date."""
    if not isinstance(value, (str, *kind.accepts)) or isinstance(value, kind.refuses):
        problem = noop("must be of type %(kind)s, not %(type)s")
        raise validation_error(SchemaError(problem, kind=kind_name, type=type(value).__name__))


def _canonical_reader(
    load: Callable[[str], Any], dump: Callable[[Any], Any]
) -> Callable[[Any], Any]:
    """Return a reader that accepts only the spelling `dump` writes, although `load` accepts more.

    So the kind's form field must convert what people type to the Python type.
    """

    def strict(raw: Any) -> Any:
        value = load(require_text(raw))
        if dump(value) != raw:
            raise SchemaError(noop("is not spelt %(text)r"), text=dump(value))
        return value

    return strict


def _validating_reader(validator: Callable[[Any], None]) -> Callable[[Any], Any]:
    def strict(raw: Any) -> Any:
        if require_text(raw):
            validator(raw)
        return raw

    return strict


def _container_reader(shape: type) -> Callable[[Any], Any]:
    def strict(raw: Any) -> Any:
        if not isinstance(raw, shape):
            is_list = shape is list
            raise SchemaError(
                noop("must be a JSON list") if is_list else noop("must be a JSON object")
            )
        return raw

    return strict


def _float_of_int(raw: Any) -> float:
    if int(float(require_integer(raw))) != raw:
        raise SchemaError(noop("is too large for a float to hold exactly"))
    return float(raw)


def _load_decimal(text: str) -> Decimal:
    value = Decimal(text)
    if not value.is_finite() or abs(value.adjusted()) > MAX_EXPONENT or len(text) > MAX_EXPONENT:
        raise SchemaError(
            noop("must be finite, with fewer than %(digits)d digits"), digits=MAX_EXPONENT
        )
    return value


def _load_datetime(text: str) -> dt.datetime:
    return as_site_datetime(dt.datetime.fromisoformat(text))


def _dump_datetime(value: dt.datetime) -> str:
    try:
        return in_utc(value).isoformat()
    except ValueError as error:
        raise SchemaError(noop("needs a time zone")) from error


def _load_time(text: str) -> dt.time:
    value = dt.time.fromisoformat(text)
    if value.tzinfo is not None:
        raise SchemaError(noop("must have no time zone"))
    return value


def _bool_field(*, nullable: bool, **options: Any) -> forms.Field:
    if nullable:
        return forms.NullBooleanField(**options)
    return forms.BooleanField(**{**options, "required": False})


def _colour_field(*, nullable: bool, **options: Any) -> forms.Field:
    # A browser's colour picker cannot be empty: it would send black.
    widget = forms.TextInput if nullable else forms.ColorInput
    return ColourField(empty_value=None if nullable else "", **{"widget": widget, **options})


class ContainerField(JSONField):
    """The field of a list, a dict or any JSON. Only None counts as empty, and only if nullable."""

    def __init__(self, *, nullable: bool, **options: Any) -> None:
        super().__init__(**{**options, "required": False}, encoder=_Encoder)
        self.empty_values = [None] if nullable else []


def _plain(field: type[forms.Field], **fixed: Any) -> Callable[..., forms.Field]:
    def build(*, nullable: bool, **options: Any) -> forms.Field:  # noqa: ARG001 -- one signature for all
        return field(**{**fixed, **options})

    return build


def _none_if_empty(field: type[forms.CharField], **fixed: Any) -> Callable[..., forms.Field]:
    def build(*, nullable: bool, **options: Any) -> forms.Field:
        return field(**{"empty_value": None if nullable else "", **fixed, **options})

    return build


_text_field: Final = _none_if_empty(forms.CharField, strip=False)
_TEXT: Final = {"text": require_text}
_FILE: Final = Kind(
    stored="file",
    reads={"file": load_file},
    dump=lambda file: sorted_keys(asdict(file)),  # `writing.sending.files` relies on this key order
    accepts=FILES,
    field=_plain(FileField),
)

BUILTIN: Final[Mapping[str, Kind]] = {
    "bool": Kind(
        stored="bool",
        reads={"bool": require_bool},
        accepts=(bool,),
        refuses=(),
        field=_bool_field,
    ),
    "int": Kind(
        stored="int",
        reads={"int": require_integer},
        accepts=(int, float),
        field=_plain(forms.IntegerField),
    ),
    "float": Kind(
        stored="float",
        reads={"float": require_finite, "int": _float_of_int},
        accepts=(int, float, Decimal),
        field=_plain(forms.FloatField, widget=forms.NumberInput(attrs={"step": "any"})),
    ),
    "decimal": Kind(
        stored="decimal",
        reads={
            "decimal": _canonical_reader(_load_decimal, str),
            "int": lambda raw: Decimal(require_integer(raw)),
        },
        dump=str,
        accepts=(int, float, Decimal),
        field=_plain(forms.DecimalField),
    ),
    "str": Kind(stored="text", reads=_TEXT, field=_text_field, may_be_blank=True),
    "text": Kind(
        stored="text",
        reads=_TEXT,
        field=lambda **options: _text_field(widget=forms.Textarea, **options),
        may_be_blank=True,
    ),
    "email": Kind(
        stored="text",
        reads={"text": _validating_reader(validate_email)},
        field=_none_if_empty(forms.EmailField),
    ),
    "url": Kind(
        stored="text",
        reads={"text": _validating_reader(HostURLValidator())},
        field=_none_if_empty(URLField, assume_scheme="https"),
    ),
    "colour": Kind(
        stored="text",
        reads={"text": _validating_reader(validate_colour)},
        field=_colour_field,
    ),
    "uuid": Kind(
        stored="uuid",
        reads={"uuid": _canonical_reader(UUID, str)},
        dump=str,
        accepts=(UUID,),
        field=_plain(forms.UUIDField),
    ),
    "date": Kind(
        stored="date",
        reads={"date": _canonical_reader(dt.date.fromisoformat, dt.date.isoformat)},
        dump=lambda value: value.isoformat(),
        accepts=(dt.date,),
        refuses=(dt.datetime,),
        field=_plain(forms.DateField, widget=forms.DateInput({"type": "date"})),
    ),
    "time": Kind(
        stored="time",
        reads={"time": _canonical_reader(_load_time, dt.time.isoformat)},
        dump=lambda value: value.isoformat(),
        accepts=(dt.time,),
        field=_plain(forms.TimeField, widget=forms.TimeInput({"type": "time", "step": "1"})),
    ),
    "datetime": Kind(
        stored="datetime",
        reads={"datetime": _canonical_reader(_load_datetime, _dump_datetime)},
        dump=_dump_datetime,
        accepts=(dt.datetime,),
        field=_plain(
            forms.DateTimeField,
            widget=forms.DateTimeInput({"type": "datetime-local", "step": "1"}),
        ),
    ),
    "timedelta": Kind(
        stored="timedelta",
        reads={"timedelta": lambda raw: require_integer(raw) * MICROSECOND},
        dump=lambda value: value // MICROSECOND,
        accepts=(dt.timedelta, int, float),
        field=_plain(forms.DurationField),
    ),
    "json": Kind(stored="json", reads={"json": lambda raw: raw}, field=ContainerField),
    "list": Kind(stored="json", reads={"json": _container_reader(list)}, field=ContainerField),
    "choices": Kind(
        stored="json",
        reads={"json": _container_reader(list)},
        accepts=(list, tuple),
        field=_plain(MultipleChoiceField),
    ),
    "dict": Kind(stored="json", reads={"json": _container_reader(dict)}, field=ContainerField),
    "file": _FILE,
    "image": replace(_FILE, field=_plain(ImageField)),
}

PYTHON_TYPES: Final[Mapping[type, str]] = {
    bool: "bool",  # before int, of which it is a subclass
    int: "int",
    float: "float",
    Decimal: "decimal",
    str: "str",
    Promise: "str",  # a translation
    dt.datetime: "datetime",  # before date, likewise
    dt.date: "date",
    dt.time: "time",
    dt.timedelta: "timedelta",
    UUID: "uuid",
    list: "list",
    tuple: "list",
    dict: "dict",
    StoredFile: "file",
}


# -- Lists and dicts whose items JSON cannot represent, such as dates. Constance allows them. Such
# an item is tagged with its type: {"__type__": "date", "__value__": "2030-01-31"}. Tags are decoded
# only for a setting whose default or form field has such items.

TYPE: Final = "__type__"
VALUE: Final = "__value__"
ITEM_KINDS: Final = ("date", "datetime", "decimal", "time", "timedelta", "uuid")
_TYPES: Final = tuple(
    python_type for python_type, name in PYTHON_TYPES.items() if name in ITEM_KINDS
)


def is_tagged(raw: object) -> bool:
    return isinstance(raw, dict) and raw.keys() == {TYPE, VALUE}


def has_typed_items(value: Any) -> bool:
    if isinstance(value, list | tuple | dict):
        return any(map(has_typed_items, value.values() if isinstance(value, dict) else value))
    return isinstance(value, _TYPES)


def with_typed_items(kind: Kind) -> Kind:
    """Return a copy of a list or dict kind that supports items tagged with their type."""
    load = kind.reads["json"]
    return replace(
        kind, dump=_dump_items, reads={**kind.reads, "json": lambda raw: loaded_items(load(raw))}
    )


def json_text(value: Any, indent: int | None = None) -> str:
    """JSON with tagged items, which is also valid input. An indent is several times slower."""
    return json.dumps(plain_value(value), indent=indent, ensure_ascii=False, cls=_Encoder)


class _Encoder(json.JSONEncoder):
    def default(self, o: Any) -> Any:
        return _dump_items(o) if isinstance(o, _TYPES) else super().default(o)


def _dump_items(value: Any, depth: int = 0) -> Any:
    if depth > MAX_JSON_DEPTH:  # `require_json` refuses it
        return value
    if isinstance(value, dict):
        return {key: _dump_items(inner, depth + 1) for key, inner in value.items()}
    if isinstance(value, list | tuple):
        if is_flat(value):
            return list(value)
        return [_dump_items(inner, depth + 1) for inner in value]
    for python_type in _TYPES:
        if isinstance(value, python_type):
            name = PYTHON_TYPES[python_type]
            return {TYPE: name, VALUE: BUILTIN[name].dump(value)}
    return value


def loaded_items(raw: Any) -> Any:
    if isinstance(raw, list):
        return [loaded_items(inner) for inner in raw]
    if not isinstance(raw, dict):
        return raw
    if is_tagged(raw) and raw[TYPE] in ITEM_KINDS:
        name = raw[TYPE]
        read = BUILTIN[name].reads[name]
        return read(raw[VALUE])
    return {key: loaded_items(inner) for key, inner in raw.items()}

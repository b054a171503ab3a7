"""Settings whose values are members of an Enum.

The log stores a member's value, with the type of that value. So a release that declares the setting
without the Enum reads and writes the same encoded value.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from enum import Enum, EnumMeta
from typing import Any

from django.utils.choices import normalize_choices
from django.utils.functional import Promise

from ...exceptions import SchemaError, noop
from ..strict_json import plain_value
from .kinds import Kind
from .registry import KINDS, kind_of_value


def kind_of_enum(enum: type[Enum]) -> str:
    """The key in KINDS for the values of its members. Raises SchemaError."""
    names = {kind_of_value(member) for member in enum.__members__.values()}
    name = names.pop() if len(names) == 1 else None
    if name is None or KINDS[name].stored == "json":
        raise SchemaError(
            f"has the Enum {enum.__name__}, whose values must all have one simple type, such as "
            "str or int. To store the plain value instead, add type=..."
        )
    return name


def with_members(kind: Kind, enum: type[Enum]) -> Kind:
    """Return a copy of the kind that decodes a value, or each list item, as an Enum member."""

    def member_of(value: Any) -> Enum:
        try:
            return enum(value)
        except (TypeError, ValueError) as error:
            problem = noop("is not one of %(values)s")
            values = ", ".join(str(member.value) for member in enum)
            raise SchemaError(problem, values=values) from error

    def reading_members(read: Callable[[Any], Any]) -> Callable[[Any], Any]:
        if kind.stored == "json":
            return lambda raw: [member_of(item) for item in read(raw)]
        return lambda raw: member_of(read(raw))

    reads = {stored: reading_members(read) for stored, read in kind.reads.items()}
    return replace(kind, reads=reads)


def label_of_member(member: Enum) -> str:
    """Return the member's `label`, else its value if that is a string, else its name unchanged."""
    label = getattr(member, "label", None)
    if isinstance(label, Enum | None):  # `label` may be the name of another member
        label = member.value if isinstance(member.value, str | Promise) else None
    return str(label or member.name or member.value)


def plain_choices(choices: Any) -> list[tuple[Any, Any]]:
    """Normalise choices to (key, label) pairs, replacing Enum members with their values."""
    if isinstance(choices, EnumMeta) and not hasattr(choices, "choices"):
        members: list[Enum] = list(choices)
        return [(member.value, label_of_member(member)) for member in members]
    pairs: Any = normalize_choices(choices)
    return [
        (key, plain_choices(label)) if isinstance(label, list) else (plain_value(key), label)
        for key, label in pairs
    ]

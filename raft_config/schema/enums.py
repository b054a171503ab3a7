"""Settings whose values are members of an Enum.

The log has a member's value, under that value's type. So a release that declares the setting
without the Enum reads and writes the same encoded value.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from enum import Enum, EnumMeta
from typing import Any

from django.utils.choices import normalize_choices
from django.utils.functional import Promise

from ..exceptions import SchemaError, noop
from .kinds import Kind
from .registry import KINDS, kind_of_value
from .strict_json import plain_value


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
    """The same kind, but it reads a value, or each item of a list, as a member."""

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
    """Its `label`, or else its value if that is a text, or else its name: nothing is made up."""
    label = getattr(member, "label", None)
    if isinstance(label, Enum | None):  # another member may have that name
        label = member.value if isinstance(member.value, str | Promise) else None
    return str(label or member.name or member.value)


def plain_choices(choices: Any) -> list[tuple[Any, Any]]:
    """Choices in any form, as pairs in which the value of a member stands for the member."""
    if isinstance(choices, EnumMeta) and not hasattr(choices, "choices"):
        members: list[Enum] = list(choices)
        return [(member.value, label_of_member(member)) for member in members]
    pairs: Any = normalize_choices(choices)
    return [
        (key, plain_choices(label)) if isinstance(label, list) else (plain_value(key), label)
        for key, label in pairs
    ]

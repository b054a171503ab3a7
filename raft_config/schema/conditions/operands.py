"""Looks a value up among the operands of a clause, in a time that does not depend on their number.

A list may name thousands of tenants. It is parsed once for each type of value that meets it.
"""

from __future__ import annotations

import datetime as dt
import ipaddress
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import suppress
from decimal import Decimal
from enum import Enum
from functools import cached_property
from typing import Any
from uuid import UUID

from django.db.models import Model

from ..text import parse_boolean, parse_date, parse_datetime, parse_decimal, parse_time
from .comparisons import UNREADABLE, day_of, duration_of, instant_of, key_of, text_of

Parser = Callable[[str], Hashable]
Network = ipaddress.IPv4Network | ipaddress.IPv6Network


class Operands:
    """The operands of one clause. `is_exact`: letter case matters."""

    def __init__(self, operands: Sequence[str], *, is_exact: bool) -> None:
        self._operands, self._is_exact = operands, is_exact
        self.texts = frozenset(operands if is_exact else map(str.casefold, operands))
        self._parsed: dict[Parser, frozenset[Hashable]] = {}

    def include(self, value: Any) -> bool:
        """Whether the value is one of them, as text or in any spelling of its type."""
        if any(text in self.texts for text in self._texts_of(value)):
            return True
        if isinstance(value, Enum | Model):
            return self.include(value.value if isinstance(value, Enum) else key_of(value))
        with suppress(*UNREADABLE):
            if any(form in self._read_by(parse) for parse, form in _typed_forms(value)):
                return True
            return bool(self.networks) and self._has_address(str(value))
        return False

    def occur_in(self, value: Any, operator: str) -> bool:
        """Whether the value "starts with", "ends with" or "contains" one of them."""
        return any(
            part in self.texts
            for text in self._texts_of(value)
            for part in self._parts_of(text, operator)
        )

    @cached_property
    def networks(self) -> frozenset[Network]:
        """Those that are networks, or IPv6 addresses, which have many spellings."""
        found = (network_in(text) for text in self._operands if "/" in text or ":" in text)
        return frozenset(network for network in found if network is not None)

    def _texts_of(self, value: Any) -> list[str]:
        # Earlier releases compared only what `str` gives for a member, such as "Plan.PRO".
        forms = (value, str(value)) if isinstance(value, Enum) else (value,)
        return [text_of(form, is_exact=self._is_exact) for form in forms]

    def _read_by(self, parse: Parser) -> frozenset[Hashable]:
        if parse not in self._parsed:
            found = set()
            for operand in self._operands:
                with suppress(*UNREADABLE):
                    found.add(parse(operand))
            self._parsed[parse] = frozenset(found)
        return self._parsed[parse]

    def _parts_of(self, text: str, operator: str) -> Iterator[str]:
        """The parts of the text that could be an operand."""
        if operator == "contains" and len(self.texts) < len(text):  # the shorter way
            yield from (operand for operand in self.texts if operand in text)
            return
        for length in self._lengths:
            last = len(text) - length
            starts = {"starts with": [0], "ends with": [last]}.get(operator, range(last + 1))
            yield from (text[start : start + length] for start in starts)

    @cached_property
    def _lengths(self) -> frozenset[int]:
        return frozenset(map(len, self.texts))

    def _has_address(self, text: str) -> bool:
        address = ipaddress.ip_address(text.strip())
        address = getattr(address, "ipv4_mapped", None) or address
        return any(
            ipaddress.ip_network((address.packed, length), strict=False) in self.networks
            for length in self._prefix_lengths
            if length <= address.max_prefixlen
        )

    @cached_property
    def _prefix_lengths(self) -> frozenset[int]:
        return frozenset(network.prefixlen for network in self.networks)


def network_in(operand: str) -> Network | None:
    """The network that it names, such as 10.0.0.0/8; None if it is something else."""
    try:
        return ipaddress.ip_network(operand, strict=False)
    except ValueError:
        return None


def _typed_forms(value: Any) -> Iterator[tuple[Parser, Hashable]]:
    """Each way to parse an operand, with what it must give to be equal to the value."""
    if isinstance(value, bool):
        yield parse_boolean, value
    elif isinstance(value, int | float | Decimal):
        yield _number, Decimal(str(value))
    elif isinstance(value, dt.date):
        yield parse_date, day_of(value)
        yield _number, day_of(value).year
        yield _instant, instant_of(value)
    elif isinstance(value, dt.time):
        yield parse_time, value.replace(tzinfo=None)
    elif isinstance(value, dt.timedelta):
        yield _number, value.days
        yield duration_of, value
    elif isinstance(value, UUID):
        yield UUID, value


def _number(operand: str) -> int | Decimal:
    return int(operand) if operand.isdecimal() else parse_decimal(operand)  # int is faster


def _instant(operand: str) -> dt.datetime:
    return instant_of(parse_datetime(operand))

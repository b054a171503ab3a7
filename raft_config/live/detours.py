"""The time for which settings are read, and the results that depend on what was read.

A plain read checks one context variable, `pin`, and must not pay for a second. So within
`config.at`, and while an attribute of the project is looked up, that variable holds a `Detour`.
It carries the real pin along, and keeps each read off the fast path.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import datetime
from typing import Any, ClassVar, Final, TypeVar

from django.utils import timezone

from .._hooks import hook
from .._time import datetime_at

pin: Final[ContextVar[Any]] = ContextVar("raft_config_pinned", default=None)
"""None, a `pins.Pin` or a `Detour`."""
pin_here: Final = pin.get
"""For speed: Python is slower to call a method of an imported object."""

_values_on_detour: Callable[[], Any] = hook("values_on_detour")
_present_edition: Callable[[], object] = hook("present_edition")

Result = TypeVar("Result")


@dataclass(slots=True, eq=False)
class _Block:
    """One use of `reading_at`."""

    at: float | None
    outer: _Block | None
    is_abandoned: bool = False
    """Whether it has ended within a later block, as it does if two generators take turns."""


@dataclass(slots=True, eq=False)
class Detour:
    """Takes the place of a pin. It pins no version itself."""

    version: Any
    """The `Pin` that is in force, or None."""
    block: _Block | None = None
    bases: list[object] | None = None
    """Within `call_watched`: it gets the basis of the first read."""
    for_visitor: ClassVar[Mapping[str, Any]] = {}

    def get(self) -> Any:
        return _values_on_detour()


def detour_here() -> Detour:
    """The detour in force, or one that changes nothing."""
    here = pin.get()
    return here if type(here) is Detour else Detour(here)


def other_time() -> float | None:
    """The time of the surrounding `reading_at`; None for the present."""
    here = pin.get()
    return here.block.at if type(here) is Detour and here.block else None


def read_time() -> datetime:
    """Like `timezone.now()`, but within `config.at`, the time for which settings are read.

    Use it in `CONTEXT`, for an attribute that depends on the clock.
    """
    note_read()
    now = timezone.now()
    at = other_time()
    if at is None:
        return now
    moment = datetime_at(at, now.tzinfo or timezone.get_default_timezone())
    return moment.replace(tzinfo=now.tzinfo)  # naive without USE_TZ


@contextmanager
def reading_at(at: float | None) -> Iterator[None]:
    """Let every read in the block give the value of this time, or with None that of the present."""
    if at is None and other_time() is None:
        yield
        return
    note_read()
    block = _Block(at, detour_here().block)
    _set_block(block)
    try:
        yield
    finally:
        # A generator may end long after it was left, even in another request. So no token is used.
        if detour_here().block is block:
            _set_block(block.outer)
        else:
            block.is_abandoned = True


def restore_time(earlier_pin: Any) -> None:
    """Return to the time that `pin` had earlier. A generator may have been left within a block."""
    if pin.get() is not earlier_pin:
        _set_block(earlier_pin.block if type(earlier_pin) is Detour else None)


def _set_block(block: _Block | None) -> None:
    while block is not None and block.is_abandoned:
        block = block.outer
    here = detour_here()
    is_needed = block is not None or here.bases is not None
    pin.set(Detour(here.version, block, here.bases) if is_needed else here.version)


def call_without_detour(function: Callable[..., Result], *arguments: Any) -> Result:
    """For code that loads values. A log handler or a query wrapper may read a setting meanwhile."""
    here = pin.get()
    if type(here) is not Detour:
        return function(*arguments)
    token = pin.set(here.version)
    try:
        return function(*arguments)
    finally:
        pin.reset(token)


def read_basis() -> object:
    """Differs whenever a read might: at another time, after a change, or under an override."""
    return _present_edition(), other_time()


def note_read() -> None:
    """Let `call_watched` know that a setting or the time is being read."""
    here = pin.get()
    if type(here) is Detour and here.bases == []:
        here.bases.append(read_basis())


def call_watched(function: Callable[..., Result], *arguments: Any) -> tuple[Result, object]:
    """Return the function's result, and the `read_basis` if it has read a setting or the time."""
    here = pin.get()
    bases: list[object] = []
    if type(here) is Detour:
        token = pin.set(Detour(here.version, here.block, bases))
    else:
        token = pin.set(Detour(here, None, bases))
    try:
        result = function(*arguments)
    finally:
        pin.reset(token)
    return result, bases[0] if bases else None

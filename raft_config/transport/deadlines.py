"""Keeps a forwarded change from being stored after its sender has stopped waiting for it.

A network or a proxy can deliver a request long after its timeout. By then the caller may have made
another change, which the late one would overwrite. So the request has a deadline, and the leader
refuses it after that, for every kind of command.

The deadline is a time of the leader's clock, which each reply shows. So the clocks need not agree.

Both are headers outside the signature, because an earlier release would refuse a new field, or a
signature over more headers. An attacker who can alter them can already drop or delay a request.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import Final

from ..exceptions import UnavailableError, noop
from .validation import MAX_DIGITS

CLOCK_HEADER: Final = "Raft-Clock"
DEADLINE_HEADER: Final = "Raft-Deadline"
"""Both have milliseconds since 1970."""


class PeerClocks:
    """What the clock of each peer shows, according to its latest reply. Threads may share it."""

    def __init__(self) -> None:
        self._offsets: dict[str, float | None] = {}
        """Seconds to add to `time.monotonic()`. None if the peer does not show its clock."""

    def has_heard(self, peer: str) -> bool:
        return peer in self._offsets

    def note_reply(self, peer: str, headers: Mapping[str, str]) -> None:
        """The reply took time to arrive, so a deadline may be a little early, but never late."""
        clock = _time_in(headers, CLOCK_HEADER)
        self._offsets[peer] = None if clock is None else clock - time.monotonic()

    def deadline_header(self, peer: str, timeout_seconds: float) -> dict[str, str]:
        offset = self._offsets.get(peer)
        if offset is None:
            return {}
        return {DEADLINE_HEADER: _milliseconds(time.monotonic() + offset + timeout_seconds)}


def clock_header() -> dict[str, str]:
    return {CLOCK_HEADER: _milliseconds(time.time())}


def refuse_if_late(headers: Mapping[str, str]) -> None:
    """Raise UnavailableError if the request's deadline has passed.

    A sender that still waits, because this clock was set forward, then repeats the request.
    """
    deadline = _time_in(headers, DEADLINE_HEADER)
    if deadline is not None and time.time() > deadline:
        raise UnavailableError(noop("The change took too long to reach the leader. Try again."))


def _milliseconds(seconds: float) -> str:
    return str(int(seconds * 1000))


def _time_in(headers: Mapping[str, str], name: str) -> float | None:
    """The seconds since 1970; None if the header is missing, or is not a number."""
    text = headers.get(name, "")
    is_number = text.isascii() and text.isdigit() and len(text) <= MAX_DIGITS
    return int(text) / 1000 if is_number else None

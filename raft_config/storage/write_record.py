"""The outcome of the node's latest real writes, in memory that its processes share.

A database that cannot be written cannot record that itself. A member of a cluster writes with each
heartbeat, so its record is never more than a few seconds old.

    waiting   since when a write has been waiting for the lock, in monotonic milliseconds; or 0
    failed    when a write last failed, on the same clock, and why; or 0
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from django.db import Error as DatabaseFailure

from .local.version_file import FAILED, WAITING, WORDS, Words
from .vendors import WriteFault
from .write_faults import classify_fault

LOCKED_SECONDS: Final = 2.0
"""A write that has waited this long counts as blocked. A node holds the lock for milliseconds."""

LONGEST_WAIT_SECONDS: Final = 90.0
"""No write waits longer, so an older `waiting` time was left by a process that was killed."""

KEPT_SECONDS: Final = 15.0
"""How long a failure is reported. A single node may not write again for weeks."""

RETRY_SECONDS: Final = 3.0
"""A failed write is retried within this time, if it is still needed."""

FAULTS: Final = tuple(WriteFault)
"""The `failed` word stores an index into this tuple, so add new faults at the end."""

_PER_MILLISECOND: Final = 16


class WriteRecord:
    """Takes no lock: if two processes write a word at once, the next write corrects it."""

    def __init__(
        self,
        words: Callable[[], Words] | None = None,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        """Without `words`, only this process knows the record."""
        unshared_words = [0] * WORDS
        self._words = words or (lambda: unshared_words)
        self._monotonic = monotonic

    @contextmanager
    def attempt(self) -> Iterator[None]:
        """Track a transaction: record when it starts waiting for the lock, and why it fails."""
        words = self._words()
        if self._age(words[WAITING]) > LONGEST_WAIT_SECONDS:
            words[WAITING] = self._now()
        try:
            yield
        except DatabaseFailure as error:
            # A dropped connection says nothing about the next one. If the database is really
            # unreachable, every read shows that.
            fault = classify_fault(error)
            if fault is not WriteFault.AWAY:
                words[FAILED] = self._now() * _PER_MILLISECOND + FAULTS.index(fault)
            raise
        finally:
            words[WAITING] = 0

    def note_lock_taken(self) -> None:
        self._words()[WAITING] = 0

    def note_stored(self, *, is_durable: bool) -> None:
        """Clear the last failure after a durable save, or once the failure is no longer recent.

        Storing a heartbeat proves little: it needs no disk space and no flush.
        """
        words = self._words()
        if is_durable or self._age(words[FAILED] // _PER_MILLISECOND) > RETRY_SECONDS:
            words[FAILED] = 0

    def fault(self) -> WriteFault | None:
        """Return why writes currently fail, or None if no fault is known. Makes no query."""
        words = self._words()
        failed_at, position = divmod(words[FAILED], _PER_MILLISECOND)
        if self._age(failed_at) <= KEPT_SECONDS and position < len(FAULTS):
            return FAULTS[position]
        is_locked = LOCKED_SECONDS <= self._age(words[WAITING]) <= LONGEST_WAIT_SECONDS
        return WriteFault.LOCKED if is_locked else None

    def _now(self) -> int:
        return int(self._monotonic() * 1000)

    def _age(self, at: int) -> float:
        """Return the seconds since `at`; infinity if it is 0, or in the future after a reboot."""
        now = self._now()
        return (now - at) / 1000 if 0 < at <= now else float("inf")

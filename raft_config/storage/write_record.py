"""What became of the node's latest real writes, in memory that its processes share.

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
from .write_faults import fault_of

LOCKED_SECONDS: Final = 2.0
"""A write that has waited this long is locked out. A node holds the lock for milliseconds."""

LONGEST_WAIT_SECONDS: Final = 90.0
"""No write waits longer, so the process that left such a mark has been killed."""

KEPT_SECONDS: Final = 15.0
"""How long a failure counts. A single node may not write again for weeks."""

RETRY_SECONDS: Final = 3.0
"""A write that has failed is repeated within this time, if anybody still needs it."""

FAULTS: Final = tuple(WriteFault)
"""The word holds a position in here, so a new fault goes last."""

_PER_MILLISECOND: Final = 16


class WriteRecord:
    """Takes no lock: if two processes write a word at once, the next write corrects it."""

    def __init__(
        self,
        words: Callable[[], Words] | None = None,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        """Without `words`, only this process knows the record."""
        own = [0] * WORDS
        self._words = words or (lambda: own)
        self._monotonic = monotonic

    @contextmanager
    def attempt(self) -> Iterator[None]:
        """For a transaction, which begins by waiting for the lock."""
        words = self._words()
        if self._age(words[WAITING]) > LONGEST_WAIT_SECONDS:
            words[WAITING] = self._now()
        try:
            yield
        except DatabaseFailure as error:
            # A connection that was cut says nothing about the next one. If the database is really
            # away, every read shows it.
            if (fault := fault_of(error)) is not WriteFault.AWAY:
                words[FAILED] = self._now() * _PER_MILLISECOND + FAULTS.index(fault)
            raise
        finally:
            words[WAITING] = 0

    def note_lock_taken(self) -> None:
        self._words()[WAITING] = 0

    def note_stored(self, *, is_durable: bool) -> None:
        """A heartbeat alone proves little: it needs no room on the disk, and no flush."""
        words = self._words()
        if is_durable or self._age(words[FAILED] // _PER_MILLISECOND) > RETRY_SECONDS:
            words[FAILED] = 0

    def fault(self) -> WriteFault | None:
        """Why writes fail now; None if none is known to. It makes no query."""
        words = self._words()
        failed_at, place = divmod(words[FAILED], _PER_MILLISECOND)
        if self._age(failed_at) <= KEPT_SECONDS and place < len(FAULTS):
            return FAULTS[place]
        is_locked = LOCKED_SECONDS <= self._age(words[WAITING]) <= LONGEST_WAIT_SECONDS
        return WriteFault.LOCKED if is_locked else None

    def _now(self) -> int:
        return int(self._monotonic() * 1000)

    def _age(self, at: int) -> float:
        """In seconds. Infinite for no mark, and for one from before a restart of the machine."""
        now = self._now()
        return (now - at) / 1000 if 0 < at <= now else float("inf")

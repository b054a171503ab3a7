"""Lets an interface find out whether a block has written anything."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple


class Write(NamedTuple):
    """A change or a request that was stored, or may have been."""

    request_id: str
    is_repeat: bool = False
    """An earlier entry had the same id, so this one got its answer and changed nothing."""


_writes: ContextVar[list[Write]] = ContextVar("raft_config_writes")


@contextmanager
def recording_writes() -> Iterator[list[Write]]:
    """Collect the writes made in the block. Writes in a nested block are not reported to this one.

    An interface reads its response from the database. If that fails after a write, it has to report
    an unknown outcome with the first write's request id, and not that nothing was changed.
    """
    token = _writes.set([])
    try:
        yield _writes.get()
    finally:
        _writes.reset(token)


def record_write(request_id: str, *, is_repeat: bool = False) -> None:
    _writes.get([]).append(Write(request_id, is_repeat))

"""Turns the flush (fsync) of a COMMIT on or off; `core.effects.must_be_durable` decides.

With SQLite the choice must be made before the transaction begins; with PostgreSQL, only before it
ends. In MySQL every commit is durable.

SQLite does not report every failed flush of its WAL. A commit reports its own failure. But the
checkpoint that a commit may trigger does not, and a failure in one of the site's commits is
reported only to the site. Linux then treats the pages as written. If those pages held unflushed
commits, the WAL has a gap, and after a power cut SQLite does not read the durable commits that
follow the gap.

So each process opens the WAL itself, and asks Linux whether a flush has failed after each durable
commit, before any message is sent. Linux reports every failure once to each open file, no matter
which process caused it. Failures from before the file was opened are not reported, so a process
rewrites the WAL when it opens it. Database servers need none of this: they shut down after a failed
flush, and restart from what was flushed.
"""

from __future__ import annotations

import ctypes
import errno
import os
import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from io import FileIO
from pathlib import Path
from typing import Final

from django.db import OperationalError, transaction

from ..core import messages
from ..core.events import AllowLeadership, ApplyCommit, Event, Fetch, Receive, Tick, Wake
from .local.files import wal_path
from .queries import connection_of, vendor_of
from .vendors.sqlite import locked_atomic

REWRITTEN_AT_ONCE_BYTES = 1024 * 1024

MAX_WAL_BYTES = 64 * 1024 * 1024
"""A larger WAL is truncated. SQLite never shrinks it, and each new process would rewrite it."""


def is_likely_durable(event: Event) -> bool:
    """Guess whether this event will need a flush. SQLite must know before the transaction."""
    if not isinstance(event, Receive):
        return not isinstance(event, (Tick, Wake, Fetch, ApplyCommit, AllowLeadership))
    message = event.envelope.message
    if isinstance(message, messages.AppendEntries):
        return bool(message.entries)
    return isinstance(
        message, (messages.RequestVote, messages.InstallSnapshot, messages.TimeoutNow)
    )


def require_autocommit(alias: str) -> None:
    """Raise RuntimeError if autocommit is off: `atomic` would then not commit at its end.

    Changes that peers already know could still be rolled back.
    """
    connection = connection_of(alias)
    if not (connection.in_atomic_block or connection.get_autocommit()):
        raise RuntimeError(f"Autocommit is off for the database {alias}: a node cannot work there.")


def node_transaction(
    alias: str, *, durable: bool = False, flush: bool = True
) -> AbstractContextManager[None]:
    """`atomic`, for a transaction that locks a row which other processes may change meanwhile.

    The transaction must see what those processes commit while it waits for the lock. At a higher
    isolation level it would fail or read old rows, so the project's level is not used. The wait for
    the lock has a timeout. `durable` is Django's argument, which requires this to be the outermost
    block; it causes no flush.
    """
    vendor = vendor_of(alias)
    # Within a test case a transaction is already open, so its options cannot be set.
    if vendor.connection.in_atomic_block:
        return transaction.atomic(using=alias, durable=durable)
    return vendor.transaction(durable=durable, flush=flush)


@contextmanager
def relaxed_transaction(alias: str) -> Iterator[None]:
    """A `node_transaction` whose commit is not flushed, for data that no other node relies on."""
    with node_transaction(alias, flush=False):
        relax_this_commit(alias)
        yield


def must_choose_early(alias: str) -> bool:
    """Whether a commit without a flush has to be chosen before its transaction begins."""
    vendor = vendor_of(alias)
    return vendor.is_file and not vendor.connection.in_atomic_block


class DurabilityNeededError(Exception):
    """The transaction began without a flush, but its step needs one. Repeat it with a flush."""


def may_be_failed_flush(error: OperationalError) -> bool:
    """Whether the error may be a failed flush, rather than just a failure to get the lock."""
    return "locked" not in str(error)


def is_stale_read_error(error: OperationalError) -> bool:
    """Whether SQLite refused to write because the connection still reads an older result.

    Python 3.10 cannot distinguish this from a lock timeout.
    """
    cause = error.__cause__
    name = getattr(cause, "sqlite_errorname", "SQLITE_BUSY_SNAPSHOT")
    return name == "SQLITE_BUSY_SNAPSHOT" and "database is locked" in str(cause)


def write_wal_again(alias: str) -> None:
    """Write the WAL again after a failed flush. Raises OperationalError if it fails again.

    Linux reports such a failure once, and then treats the pages as written: the next flush succeeds
    without them. The WAL would have a gap before the next durable commit, and after a power cut
    SQLite reads only up to the gap. Rewriting the same bytes while holding the write lock does not
    affect readers.
    """
    if not vendor_of(alias).is_file:
        return
    wal = wal_path(alias)
    try:
        with (
            locked_atomic(connection_of(alias)),
            wal.open("r+b", buffering=0) as file,
        ):
            _write_again(file)
    except FileNotFoundError:
        pass  # SQLite flushed and removed it when the last connection was closed
    except OSError as error:
        raise OperationalError(f"The disk of {wal} still fails: {error}") from error


def _write_again(file: FileIO) -> None:
    while part := file.read(REWRITTEN_AT_ONCE_BYTES):
        file.seek(-len(part), os.SEEK_CUR)
        if file.write(part) != len(part):
            raise OSError(errno.ENOSPC, "no room")
    os.fsync(file.fileno())


def relax_this_commit(alias: str) -> None:
    """Commit the current transaction without a flush, if that can still be chosen."""
    vendor_of(alias).relax_this_commit()


WAIT_BEFORE: Final = 1
"""SYNC_FILE_RANGE_WAIT_BEFORE: start no new flush, and report an earlier failure."""


def _flush_checker() -> Callable[[int], object]:
    """A function that raises OSError if a flush has failed. It takes 4 µs on Linux."""
    library = ctypes.CDLL(None, use_errno=True) if hasattr(os, "fork") else None  # not on Windows
    sync_file_range = getattr(library, "sync_file_range", None)
    if sync_file_range is None:
        return os.fsync
    sync_file_range.argtypes = (ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint)

    def check(descriptor: int) -> None:
        if sync_file_range(descriptor, 0, 1, WAIT_BEFORE):
            raise OSError(ctypes.get_errno(), "a flush has failed")

    return check


check_flushes = _flush_checker()


class FlushWatch:
    """Watches the flushes of the database `alias`. One per process; threads may share it."""

    def __init__(self, alias: str) -> None:
        self._alias = alias
        self._lock = threading.Lock()
        self._is_in_doubt = False
        self._opened = (0, 0)
        """The id of the process that opened the WAL, and its inode. A forked child reopens it."""
        self._descriptor = -1
        self._wal_bytes = 0
        self._close: Callable[[], object] = int  # nothing to close yet

    def note_failure(self, error: OperationalError) -> None:
        """Note that a transaction failed: a failed flush may have lost earlier commits too."""
        self._is_in_doubt = self._is_in_doubt or may_be_failed_flush(error)

    def rewrite_if_needed(self) -> None:
        """Rewrite the WAL if a flush may have failed. Raises OperationalError."""
        if self._is_in_doubt:
            with self._lock:
                self._write_again()

    def ensure_flushed(self) -> None:
        """Make sure that every commit is on the disk. Raises OperationalError."""
        if vendor_of(self._alias).is_file:
            with self._lock:
                self._is_in_doubt = self._has_failed() or self._is_in_doubt
                self._write_again()
                if self._wal_bytes > MAX_WAL_BYTES:  # for example after a restore
                    self._empty_wal()

    def _empty_wal(self) -> None:
        """Truncate the WAL. If another connection is using it, the next write tries again."""
        vendor = vendor_of(self._alias)
        self._wal_bytes = 0
        try:
            with vendor.waiting_at_most(0):
                vendor.select("PRAGMA wal_checkpoint(TRUNCATE)")
        except OperationalError as error:  # the commit is already on disk
            self.note_failure(error)

    def _write_again(self) -> None:
        if self._is_in_doubt:
            write_wal_again(self._alias)
            self._is_in_doubt = False

    def _has_failed(self) -> bool:
        if not hasattr(os, "fork"):
            return False  # on Windows, SQLite could not remove a file that is open here
        path = wal_path(self._alias)
        try:
            status = path.stat()
            self._wal_bytes = status.st_size
            if self._opened != (os.getpid(), status.st_ino):
                self._open(path)
                return True
            check_flushes(self._descriptor)
        except FileNotFoundError:
            return False  # in memory, or removed when the last connection was closed
        except OSError:
            return True
        return False

    def _open(self, path: Path) -> None:
        self._close()
        self._descriptor = os.open(path, os.O_RDWR)
        self._close = weakref.finalize(self, os.close, self._descriptor)
        self._opened = (os.getpid(), os.fstat(self._descriptor).st_ino)

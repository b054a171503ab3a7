"""Turns the flush (fsync) of a COMMIT on or off; `core.effects.must_be_durable` decides.

SQLite has to know before the transaction begins, PostgreSQL only before it ends. In MySQL
every commit is durable.

SQLite does not report every failed flush. It flushes its WAL in a commit, which reports a failure.
It also flushes in the checkpoint that a commit may begin, which does not; and a failure in a commit
of the site reaches only the site. Linux then treats the pages as written. If they had relaxed
commits, the WAL has a gap, and after a power cut SQLite does not read the durable commits behind
it.

So each process opens the WAL itself, and checks with Linux for a failed flush after each durable
commit, before any message is sent. Linux reports every failure once to each open file, no matter
which process caused it. A failure before this process opened the file is not reported, so the WAL
is written again then. A database server shuts down instead, and restarts with what it has flushed.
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
"""A larger WAL is emptied. SQLite never shortens it, and each new process would write it again."""


def is_likely_durable(event: Event) -> bool:
    """Whether this event will probably need a flush: a guess, because SQLite must know early."""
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

    It must see what they commit while it waits. At a higher isolation level it would fail, or read
    old rows, so our transactions do not use the project's level. Nor do they wait for ever.
    `durable` is Django's word for the outermost block; it causes no flush.
    """
    vendor = vendor_of(alias)
    # Within a test case a transaction is open already. It is too late to choose anything.
    if vendor.connection.in_atomic_block:
        return transaction.atomic(using=alias, durable=durable)
    return vendor.transaction(durable=durable, flush=flush)


@contextmanager
def relaxed_transaction(alias: str) -> Iterator[None]:
    """A `node_transaction` for what no other node relies on: its commit is not flushed."""
    with node_transaction(alias, flush=False):
        relax_this_commit(alias)
        yield


def must_choose_early(alias: str) -> bool:
    """Whether a commit without a flush has to be chosen before its transaction begins."""
    vendor = vendor_of(alias)
    return vendor.is_file and not vendor.connection.in_atomic_block


class DurabilityNeededError(Exception):
    """The transaction began without a flush, but its step needs one. Do it again."""


def may_have_lost(error: OperationalError) -> bool:
    """Whether a flush may have failed, and not only the attempt to get the lock."""
    return "locked" not in str(error)


def shows_old_rows(error: OperationalError) -> bool:
    """Whether SQLite refused to write because the connection still reads an older result.

    Python 3.10 cannot distinguish this from a lock that was held for too long.
    """
    cause = error.__cause__
    name = getattr(cause, "sqlite_errorname", "SQLITE_BUSY_SNAPSHOT")
    return name == "SQLITE_BUSY_SNAPSHOT" and "database is locked" in str(cause)


def write_wal_again(alias: str) -> None:
    """Write the WAL again after a failed flush. Raises OperationalError if it fails again.

    Linux reports such a failure once, and then treats the pages as written: the next flush succeeds
    without them. The WAL would have a gap before the next durable commit, and after a power cut
    SQLite reads only up to the gap. Writing the same bytes again, under the lock of all writers,
    changes nothing for readers.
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
    call = getattr(library, "sync_file_range", None)
    if call is None:
        return os.fsync
    call.argtypes = (ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint)

    def ask(descriptor: int) -> None:
        if call(descriptor, 0, 1, WAIT_BEFORE):
            raise OSError(ctypes.get_errno(), "a flush has failed")

    return ask


check_flushes = _flush_checker()


class FlushWatch:
    """Watches the flushes of the database `alias`. One per process; threads may share it."""

    def __init__(self, alias: str) -> None:
        self._alias = alias
        self._lock = threading.Lock()
        self._is_in_doubt = False
        self._opened = (0, 0)
        """The process that opened the file, and its inode. A forked process opens it again."""
        self._descriptor = -1
        self._wal_bytes = 0
        self._close: Callable[[], object] = int  # nothing to close yet

    def note_failure(self, error: OperationalError) -> None:
        """Note that a transaction failed: a failed flush may have lost earlier commits too."""
        self._is_in_doubt = self._is_in_doubt or may_have_lost(error)

    def rewrite_if_needed(self) -> None:
        """Write again what may be lost. Raises OperationalError."""
        if self._is_in_doubt:
            with self._lock:
                self._write_again()

    def ensure_flushed(self) -> None:
        """Make sure that every commit is on the disk. Raises OperationalError."""
        if vendor_of(self._alias).is_file:
            with self._lock:
                self._is_in_doubt = self._has_failed() or self._is_in_doubt
                self._write_again()
                if self._wal_bytes > MAX_WAL_BYTES:  # as after a restore
                    self._empty_wal()

    def _empty_wal(self) -> None:
        """Nothing happens while another connection is using it; the next write tries again."""
        vendor, self._wal_bytes = vendor_of(self._alias), 0
        try:
            with vendor.waiting_at_most(0):
                vendor.select("PRAGMA wal_checkpoint(TRUNCATE)")
        except OperationalError as error:  # the commit is on the disk all the same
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

"""Notices failed flushes of SQLite that no error reports.

SQLite flushes its WAL in a commit, which reports a failure. It also flushes in the checkpoint that
a commit may begin, which does not; and a failure in a commit of the site reaches only the site.
Linux then treats the pages as written. If they had relaxed commits, the WAL has a gap, and after a
power cut SQLite does not read the durable commits behind it.

So each process opens the WAL itself, and asks Linux after each durable commit, before any message
is sent. Linux reports every failure once to each open file, no matter which process caused it. A
failure before this process opened the file is not reported, so the WAL is written again then.
PostgreSQL restarts itself instead, with what it has flushed.
"""

from __future__ import annotations

import ctypes
import os
import threading
import weakref
from collections.abc import Callable
from pathlib import Path
from typing import Final

from django.db import OperationalError

from .durability import may_have_lost, write_wal_again
from .sql import connection_of
from .sqlite_files import wal_path

WAIT_BEFORE: Final = 1
"""SYNC_FILE_RANGE_WAIT_BEFORE: start no new flush, and report an earlier failure."""


def _how_to_ask() -> Callable[[int], object]:
    """A function that raises OSError if a flush has failed. It takes 4 µs on Linux."""
    call = getattr(ctypes.CDLL(None, use_errno=True), "sync_file_range", None)
    if call is None:
        return os.fsync
    call.argtypes = (ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint)

    def ask(descriptor: int) -> None:
        if call(descriptor, 0, 1, WAIT_BEFORE):
            raise OSError(ctypes.get_errno(), "a flush has failed")

    return ask


ask_for_failures = _how_to_ask()


class FlushWatch:
    """Watches the flushes of the database `alias`. One per process; threads may share it."""

    def __init__(self, alias: str) -> None:
        self._alias = alias
        self._lock = threading.Lock()
        self._is_in_doubt = False
        self._opened = (0, 0)
        """The process that opened the file, and its inode. A forked process opens it again."""
        self._descriptor = -1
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
        if connection_of(self._alias).vendor == "sqlite":
            with self._lock:
                self._is_in_doubt = self._has_failed() or self._is_in_doubt
                self._write_again()

    def _write_again(self) -> None:
        if self._is_in_doubt:
            write_wal_again(self._alias)
            self._is_in_doubt = False

    def _has_failed(self) -> bool:
        path = wal_path(self._alias)
        try:
            if self._opened != (os.getpid(), path.stat().st_ino):
                self._open(path)
                return True
            ask_for_failures(self._descriptor)
        except FileNotFoundError:
            return False  # in memory, or removed when the last connection was closed
        except OSError:
            return True
        return False

    def _open(self, path: Path) -> None:
        self._close()
        self._descriptor = os.open(path, os.O_RDWR | os.O_CLOEXEC)
        self._close = weakref.finalize(self, os.close, self._descriptor)
        self._opened = (os.getpid(), os.fstat(self._descriptor).st_ino)

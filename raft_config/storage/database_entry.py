"""A node's entry in DATABASES. Settings modules import this, so it must not depend on Django."""

from __future__ import annotations

import sys
from os import PathLike, fspath
from typing import Any

LOCK_TIMEOUT_SECONDS = 20.0
"""How long a process waits for the node's other processes before "database is locked"."""


def sqlite_database(path: str | PathLike[str]) -> dict[str, Any]:
    """The DATABASES entry for a SQLite file that loses no acknowledged change.

    IMMEDIATE: the lock comes first, so that writers wait instead of failing. FULL: the site's own
    commits survive a power cut too. Connections are kept: opening one for each request
    costs more than answering a heartbeat, and closing the last one writes the whole file out.
    On macOS only `fullfsync` makes the drive empty its cache.
    """
    on_macos = " PRAGMA fullfsync=ON;" if sys.platform == "darwin" else ""
    return {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": fspath(path),
        "CONN_MAX_AGE": None,
        "OPTIONS": {
            "transaction_mode": "IMMEDIATE",
            "timeout": LOCK_TIMEOUT_SECONDS,
            "init_command": f"PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL;{on_macos}",
        },
    }

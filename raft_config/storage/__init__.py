"""The only writer of the node's tables (`raft_config.models`).

The row of `Node` is the node. Any number of processes may handle its events at once, because each
locks this row first and saves what has changed in the same transaction. Other nodes rely on terms,
votes and entries, so such a save is flushed to the disk before anything is sent. The other saves
are not flushed: a power cut loses them together and in order.

Start with `database`: it locks the row, steps an event within a `transaction`, and commits.
What differs between SQLite, PostgreSQL and MySQL is in `vendors`.

A project's settings module imports `sqlite_database` from here, when no model can be imported yet.
So everything else is imported when it is used.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .._lazy import exports
from .database_entry import sqlite_database

if TYPE_CHECKING:
    from .atomic_requests import exempt_from_atomic_requests
    from .command_validation import check_command
    from .database import DatabaseStorage
    from .queries import stored_settings, stored_version
    from .router import RaftRouter

__all__ = [
    "DatabaseStorage",
    "RaftRouter",
    "check_command",
    "exempt_from_atomic_requests",
    "sqlite_database",
    "stored_settings",
    "stored_version",
]

__getattr__ = exports(
    __name__,
    {
        ".atomic_requests": ("exempt_from_atomic_requests",),
        ".command_validation": ("check_command",),
        ".database": ("DatabaseStorage",),
        ".queries": ("stored_settings", "stored_version"),
        ".router": ("RaftRouter",),
    },
    cache=True,
)

"""The only writer of the node's tables (`raft_config.models`).

A node's state is its `Node` row. Any number of processes may handle the node's events at once,
because each locks that row first and saves its changes in the same transaction. Other nodes rely on
terms, votes and entries, so a save that changes them is flushed to disk before any message is sent.
Other saves are not flushed: a power cut may lose them, but only whole ones, newest first.

Start with `database`, which locks the row, handles an event within a `transaction`, and commits.
The differences between SQLite, PostgreSQL and MySQL are in `vendors`.

A project's settings module imports `sqlite_database` from here, before models can be imported. So
everything else is imported lazily.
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

__all__ = ["RaftRouter", "sqlite_database"]

# Internal: do not use these in new programs. They stay because earlier releases exported them.
__all__ += [
    "DatabaseStorage",
    "check_command",
    "exempt_from_atomic_requests",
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

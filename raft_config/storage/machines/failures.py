"""Decides whether an error in `apply` is caused by the command, or may affect only this node.

The class of a database error is not enough: PostgreSQL raises OperationalError both for a full disk
and for a string that is too long for an index. So the error code is used. When in doubt the node
halts, which loses nothing, whereas a wrong answer would make the nodes diverge permanently.
"""

from __future__ import annotations

from django.db import Error as DatabaseFailure

from ..vendors import vendor_raising


def is_fault_of_node(error: BaseException) -> bool:
    """Whether other nodes may succeed with the same command."""
    return isinstance(error, (MemoryError, OSError, ImportError)) or is_local_database_error(error)


def is_local_database_error(error: BaseException) -> bool:
    """Whether the error concerns this database: a missing table, a full disk, a deadlock."""
    if not isinstance(error, DatabaseFailure):
        return False
    return not vendor_raising(error).is_caused_by_command(error)


def describe_error(error: BaseException) -> str:
    """Return the error's class and message, on one line."""
    return " ".join(f"{type(error).__name__}: {error}".split())

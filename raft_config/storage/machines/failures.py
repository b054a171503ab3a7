"""Whether an error in `apply` is the fault of the command, or may be that of this node alone.

The class of a database's error does not say: PostgreSQL raises OperationalError both for a full
disk and for a string that is too long for an index. Its code does. In doubt the node stops, which
loses nothing, while a wrong answer would let the nodes differ from then on.
"""

from __future__ import annotations

from django.db import Error as DatabaseFailure

from ..vendors import vendor_raising


def is_fault_of_node(error: BaseException) -> bool:
    """Whether other nodes may succeed with the same command."""
    return isinstance(error, (MemoryError, OSError, ImportError)) or is_local_database_error(error)


def is_local_database_error(error: BaseException) -> bool:
    """Whether it says something about the database: a missing table, a full disk, a deadlock."""
    if not isinstance(error, DatabaseFailure):
        return False
    return not vendor_raising(error).is_caused_by_command(error)


def described(error: BaseException) -> str:
    """Its class and its message, on one line."""
    return " ".join(f"{type(error).__name__}: {error}".split())

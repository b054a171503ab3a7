"""Runs a project's form fields and validators without its database.

Reading a setting needs the type and default of every setting, and a custom form field may affect
both. But reads also happen before the first `migrate` and in async code, where a query fails. So
the field is never given the database, even if one is available, and the declarations mean the same
in every process. A field's tables are queried only when a value is entered.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, NoReturn

from django.db import connections

if TYPE_CHECKING:
    from django.db.backends.base.base import BaseDatabaseWrapper


class QueryRefusedError(BaseException):
    """Raised when code uses the database inside `refusing_queries`.

    This is not an Exception, because a field that catches Exception might cache an empty list of
    choices.
    """


class _NoConnection:
    def __getattr__(self, name: str) -> NoReturn:
        raise QueryRefusedError


@contextmanager
def refusing_queries() -> Iterator[None]:
    """In this thread, any use of a database connection raises QueryRefusedError."""
    before = _remove_connections()
    stand_in: Any = _NoConnection()
    for alias in connections:
        connections[alias] = stand_in
    try:
        yield
    finally:
        _remove_connections()
        for alias, connection in before.items():
            connections[alias] = connection


def _remove_connections() -> dict[str, BaseDatabaseWrapper]:
    """Remove this thread's connections from `connections`, and return them by alias.

    Looking up each alias would load its backend, even for a database that is never used.
    """
    existing = connections.all(initialized_only=True)
    aliases = []
    for alias in connections:
        with suppress(AttributeError):  # this thread has not used that database
            del connections[alias]
            aliases.append(alias)
    return dict(zip(aliases, existing, strict=True))

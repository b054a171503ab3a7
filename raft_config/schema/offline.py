"""Runs a project's form fields and validators without its database.

Reading a setting needs the type and default of every setting, and a custom form field may affect
both. But reads also happen before the first `migrate` and in async code, where a query fails. So
the field is never given the database, even if one is available, and the declarations mean the same
in every process. A field's tables are queried only when a value is entered.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import NoReturn

from ..compat import connections_replaced_by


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
    with connections_replaced_by(_NoConnection()):
        yield

"""Runs a project's form fields and validators without its database.

Reading a setting needs the type and the default of every setting, and a form field may have a say
in both. But a read also happens before the first `migrate` and in async code, where a query fails.
So the field gets no database, even where there is one: the declarations then mean the same in every
process. A field's tables are used only when a value is entered.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import NoReturn

from ..compat import connections_replaced_by


class QueryRefusedError(BaseException):
    """The code needs the database.

    It is not an Exception, or a field that catches those might remember that it has no choices.
    """


class _NoConnection:
    def __getattr__(self, name: str) -> NoReturn:
        raise QueryRefusedError


@contextmanager
def refusing_queries() -> Iterator[None]:
    """In this thread, any use of a database connection raises QueryRefusedError."""
    with connections_replaced_by(_NoConnection()):
        yield

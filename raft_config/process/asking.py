"""Decides where the queries of a read are made: on the caller's connection, or in a thread."""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol, TypeVar

from django.core.exceptions import SynchronousOnlyOperation
from django.db import connections

from ..compat import is_under_test
from ..storage.local.files import is_in_memory
from ..storage.vendors import vendor_class

Found = TypeVar("Found")


class Ask(Protocol):
    """Runs a query. `is_current` returns False for a result that is known to be out of date."""

    def __call__(
        self, query: Callable[[], Found], is_current: Callable[[Found], bool]
    ) -> Found: ...


class NeedsThreadError(Exception):
    """This query cannot be made on the caller's connection."""


def ask_here(alias: str, query: Callable[[], Found], is_current: Callable[[Found], bool]) -> Found:
    """Make the query on the caller's connection, or raise NeedsThreadError.

    Within `atomic`, a failing query would break the site's transaction, and the transaction may not
    see new changes. SQLite also hides new changes while an earlier result is only partly read. In
    an async view Django allows no queries.
    """
    connection = connections[alias]
    if connection.in_atomic_block:
        raise NeedsThreadError
    try:
        found = query()
    except SynchronousOnlyOperation:
        raise NeedsThreadError from None
    if not (is_current(found) or is_in_memory(connection)):
        raise NeedsThreadError
    return found


def ask_here_if_harmless(
    alias: str, query: Callable[[], Found], is_current: Callable[[Found], bool]
) -> Found:
    """Like `ask_here`, but only on an open SQLite connection, an in-memory database, or in a test.

    A read must not use the site's connection to a database server, or open one for the site. A test
    uses its own connection, because that is where Django blocks tests without database access.
    """
    connection = connections[alias]
    is_open_file = vendor_class(connection).is_file and connection.connection is not None
    if not (is_open_file or is_in_memory(connection) or is_under_test()):
        raise NeedsThreadError
    return ask_here(alias, query, is_current)


def any_result(_found: object) -> bool:
    return True

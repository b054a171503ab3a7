"""Decides whether a query may run on the connection that the calling thread has already."""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol, TypeVar

from django.core.exceptions import SynchronousOnlyOperation
from django.db import connections

from ..conf.isolation import connection_belongs_to_test
from ..storage.local.files import is_in_memory
from ..storage.vendors import vendor_class

Result = TypeVar("Result")


class RunQuery(Protocol):
    """Runs a query. `is_current` returns False for a result that is known to be out of date."""

    def __call__(
        self, query: Callable[[], Result], is_current: Callable[[Result], bool]
    ) -> Result: ...


class NeedsPollerError(Exception):
    """This query cannot run on the caller's connection."""


def run_here(
    alias: str,
    query: Callable[[], Result],
    is_current: Callable[[Result], bool],
    *,
    may_use_server: bool = False,
) -> Result:
    """Run the query on the caller's connection, or raise NeedsPollerError.

    It never opens a connection for the site, except in a test, where the caller's connection is how
    Django blocks tests without database access. A connection to a server can hang, so it is used
    only with `may_use_server`, which a read of a setting must not pass.

    Within `atomic`, a failing query would break the site's transaction, and the transaction may not
    see new changes. SQLite also hides new changes while an earlier result is only partly read. In
    an async view Django allows no queries.
    """
    connection = connections[alias]
    is_allowed = may_use_server or vendor_class(connection).is_file
    is_open = connection.connection is not None
    if not ((is_allowed and is_open) or is_in_memory(connection) or connection_belongs_to_test()):
        raise NeedsPollerError
    if connection.in_atomic_block and not locks_out_poller(alias):
        raise NeedsPollerError
    try:
        result = query()
    except SynchronousOnlyOperation:
        raise NeedsPollerError from None
    if not (is_current(result) or is_in_memory(connection)):
        raise NeedsPollerError
    return result


def locks_out_poller(alias: str) -> bool:
    """Whether any other connection would wait for the end of the caller's transaction."""
    connection = connections[alias]
    if not connection.in_atomic_block or is_in_memory(connection):
        return False
    return vendor_class(connection)(connection).locks_out_readers()


def any_result(_result: object) -> bool:
    return True

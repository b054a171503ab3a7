"""Queries other than reads of settings, where the site's connection cannot or must not be used."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import TypeVar

from django.db import connections

from ..conf import get_config
from .asking import NeedsThreadError, any_result, ask_here
from .connections import has_pool
from .refresher import refresher_of
from .threads import Call, start_thread, wait

THREAD_SECONDS = 2.0
"""How long a caller waits for a query in another thread."""

Found = TypeVar("Found")


@contextmanager
def own_connections(alias: str) -> Iterator[None]:
    """Lend this thread connections to `alias` and to each database with a pool; close all others.

    Only for a thread of our own. No connection is opened before it is used.
    """
    kept = refresher_of(get_config()).connections
    with ExitStack() as stack:
        stack.callback(connections.close_all)
        for each in connections:
            if each == alias or has_pool(each):
                stack.enter_context(kept.lent(each))
        yield


def query_apart(
    alias: str, query: Callable[[], Found], is_current: Callable[[Found], bool] = any_result
) -> Found:
    """Run a query outside the caller's transaction. Raises what it raises, or TimeoutError."""
    try:
        return ask_here(alias, query, is_current)
    except NeedsThreadError:
        return query_in_thread(alias, query)


def query_in_thread(
    alias: str, query: Callable[[], Found], seconds: float | None = THREAD_SECONDS
) -> Found:
    """Run a query in a thread with a connection of its own, which sees every committed change.

    Raises what it raises, or TimeoutError; without `seconds` only the database's limits apply.
    If no thread can be started, the query runs here, on another connection, with no time limit.
    """
    call = Call(own_connections(alias)(query))
    try:
        start_thread("raft-load", call)
    except RuntimeError:  # the process is ending, or has reached its limit of threads
        with refresher_of(get_config()).connections.lent(alias):
            return query()
    wait(call.done, math.inf if seconds is None else seconds)
    if not call.done.is_set():
        raise TimeoutError(f"The database {alias!r} did not answer within {seconds:g} s.")
    return call.result()

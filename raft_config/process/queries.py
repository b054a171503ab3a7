"""The three ways to run a query that must not depend on the caller's transaction.

    Refresher.query   a short read that must not hang, as for a health check
    query_committed   a short read on the way to a write, or in the background
    query_in_thread   anything that writes, may take long, or runs the project's code

The first two use the caller's connection if that is safe, and otherwise the poller's. A thread that
the app has started needs none of the three: it runs plain queries within `own_connections`.
`time_limits` has such threads for requests from peers and from monitoring.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import TypeVar

from ..conf import RaftConfig
from .connections import own_connection, own_connections
from .poller import WaitBudget
from .refresher import refresher_of, sees_held_values
from .site_connection import NeedsPollerError, any_result, run_here
from .threads import Call, start_thread, wait

THREAD_SECONDS = 2.0
"""How long a caller waits for a query in another thread."""

Result = TypeVar("Result")


def query_committed(
    config: RaftConfig,
    query: Callable[[], Result],
    is_current: Callable[[Result], bool] = any_result,
) -> Result:
    """Read the node's database, on the caller's connection if that is open and shows every commit.

    Raises what the query raises, or TimeoutError.
    """
    if sees_held_values(config.database):
        return query()
    try:
        return run_here(config.database, query, is_current, may_use_server=True)
    except NeedsPollerError:
        call = refresher_of(config).poller.call(query, is_current, WaitBudget(THREAD_SECONDS))
    return _result(call, config.database, THREAD_SECONDS)


def query_in_thread(
    alias: str, query: Callable[[], Result], seconds: float | None = THREAD_SECONDS
) -> Result:
    """Run a query in a new thread, with a new connection that is closed afterwards.

    Raises the query's errors, or TimeoutError. With `seconds=None`, only the database's own limits
    apply. If no thread can be started, the query runs in the calling thread, on another connection
    and with no time limit.
    """
    call = Call(own_connections(alias)(query))
    try:
        start_thread("raft-query", call)
    except RuntimeError:  # the process is ending, or has reached its limit of threads
        with own_connection(alias):
            return query()
    limit = math.inf if seconds is None else seconds
    wait(call.done, limit)
    return _result(call, alias, limit)


def _result(call: Call[Result], alias: str, seconds: float) -> Result:
    if not call.done.is_set():
        raise TimeoutError(f"The database {alias!r} did not answer within {seconds:g} s.")
    return call.result()

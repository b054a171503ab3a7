"""Looks up a visitor's attributes for a coroutine, where Django forbids queries.

`config.NAME` cannot be awaited, so the lookup is handed to a thread, and the event loop waits.
If possible, that is the request's own sync thread, where Django runs the view's queries too. The
lookup then has the request's connection, with a test's transaction or a tenant's schema.

CONTEXT always runs there, even if it makes no query. Trying it in the coroutine first would be
faster, but a function that catches errors would swallow Django's refusal, and give a wrong result.

Nothing in that thread may wait for the blocked loop. So a lookup

- never asks a pool for a connection, because suspended requests may hold all of them;
- moves to a new thread if the request's thread is busy with another call;
- gets a new event loop if it calls `async_to_sync`.

A lookup for an event stream, or within any stream, does not open the request's connection either;
see `streams`.
"""

from __future__ import annotations

import asyncio
import logging
import os
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Executor, Future
from contextlib import ExitStack, closing, suppress
from contextvars import Context, copy_context
from functools import partial
from typing import Any, Final, TypeVar

from asgiref.sync import sync_to_async
from django.core.exceptions import SynchronousOnlyOperation
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.transaction import TransactionManagementError

from ...compat import (
    adopt_context,
    call_apart_from_event_loop,
    has_own_sync_thread,
    missing_asgiref_names,
)
from ...conf.isolation import connection_belongs_to_test, waits_longer
from ...conf.problem_log import OngoingProblems
from ...process.connections import has_pool, own_connection, own_connections
from ...process.threads import Call, has_green_threads, start_thread, wait
from .streams import StreamGuard

logger = logging.getLogger("raft_config")

LOOKUP_SECONDS: Final = 2.0
"""How long the event loop waits for a lookup."""

AFTER_TIMEOUT_SECONDS: Final = 0.1
"""The same after a timeout in this request, or each flag of a page would stop the loop again."""

BUSY_SECONDS: Final = 0.05
"""The request's thread counts as busy if it has not begun a lookup by then."""

Result = TypeVar("Result")

_logged: Final = OngoingProblems()


class Lookups:
    """Calls functions that may query the database, from sync code or from a coroutine.

    Each request has one instance. Outside a request, a coroutine's lookup gets a new thread and
    connection, because Django would never close or renew a connection in the sync thread.
    """

    def __init__(
        self, request: Any, *, in_request: bool = False, is_streaming: bool = False
    ) -> None:
        self._request = request
        self._in_request = in_request
        may_stream = is_streaming or (in_request and hasattr(request, "scope"))
        self.streams = StreamGuard(request, is_streaming=is_streaming) if may_stream else None
        self._has_timed_out = False
        self._is_queued = False
        """Whether the request's thread has yet to get to the last lookup, even a withdrawn one."""

    def call(self, function: Callable[..., Result], *arguments: Any) -> Result:
        """Call the function where it may query. Raises its errors, or TimeoutError."""
        if not _needs_thread():
            if self.streams is not None and self.streams.is_streaming:
                return self._call_sparing_connections(partial(function, *arguments))
            return self._call_here(function, *arguments)
        try:
            return self._hand_over(partial(function, *arguments))
        except (AttributeError, RuntimeError) as error:
            if not _is_tied_to_event_loop(error):
                raise
            return function(*arguments)

    def try_here_first(self, function: Callable[..., Result], *arguments: Any) -> Result:
        """Like `call`, but faster for a function that rarely queries.

        Not for the project's functions: they may catch Django's refusal, and return a wrong result.
        """
        try:
            return function(*arguments)
        except (SynchronousOnlyOperation, TransactionManagementError):
            return self.call(function, *arguments)

    def _call_here(self, function: Callable[..., Result], *arguments: Any) -> Result:
        try:
            if self.streams is None:
                return function(*arguments)
            return self.streams.call(partial(function, *arguments))
        except TransactionManagementError:
            # Django refuses queries after `set_rollback`, which DRF calls for each 4xx. The lookup
            # is safe before that rollback. If a transaction is really broken, the database says so.
            used = connections.all(initialized_only=True)
            marked = [one for one in used if one.in_atomic_block and one.get_rollback()]
            if not marked:
                raise
        with ExitStack() as stack:
            for connection in marked:
                connection.set_rollback(False)
                stack.callback(connection.set_rollback, rollback=True)
            return function(*arguments)

    def _hand_over(self, function: Callable[[], Result]) -> Result:
        _log_missing_names()

        def look_up() -> tuple[Result, Context | None]:
            before = copy_context()
            result = call_apart_from_event_loop(partial(self._call_here, function))
            return result, _context_if_changed(before)

        result, changed_context = self._in_thread(look_up)
        if changed_context is not None:  # as when CONTEXT activates a time zone
            adopt_context(changed_context)
        return result

    def _in_thread(self, function: Callable[[], Result]) -> Result:
        if self._may_use_sync_thread():
            with suppress(_ThreadUnavailableError):
                return self._in_sync_thread(function)
        return self._in_new_thread(function)

    def _may_use_sync_thread(self) -> bool:
        if self._is_queued:
            return False
        return (self._in_request or connection_belongs_to_test()) and has_own_sync_thread()

    def _in_sync_thread(self, function: Callable[[], Result]) -> Result:
        call = Call(partial(self._call_sparing_connections, function))
        claim = threading.Lock()  # the thread takes it to begin the call, or we do to withdraw it
        self._is_queued = True

        def call_unless_withdrawn() -> None:
            is_claimed = claim.acquire(blocking=False)
            self._is_queued = False
            if is_claimed:
                call()

        with closing(_call_in_sync_thread(call_unless_withdrawn)) as coroutine:
            try:
                _submit(coroutine)
            except RuntimeError as error:  # the sync thread has ended, or runs this very loop
                raise _ThreadUnavailableError from error
            # No other thread sees a test's data, and a test must pass on a slow machine too.
            wait(call.done, LOOKUP_SECONDS if waits_longer() else BUSY_SECONDS)
            if claim.acquire(blocking=False):
                raise _ThreadUnavailableError
            return self._wait_for(call)

    def _in_new_thread(self, function: Callable[[], Result]) -> Result:
        def look_up() -> Result:
            with own_connections(DEFAULT_DB_ALIAS):
                self._select_tenant(DEFAULT_DB_ALIAS)
                return function()

        call = Call(look_up)
        executor: Any = _NewThread()  # asgiref's annotation asks for a ThreadPoolExecutor
        async_call = sync_to_async(call.__call__, thread_sensitive=False, executor=executor)
        with closing(async_call()) as coroutine:
            _submit(coroutine)
            return self._wait_for(call)

    def _call_sparing_connections(self, function: Callable[[], Result]) -> Result:
        """Use a connection of our own, rather than take a pooled one or open one for a stream."""
        streams = self.streams
        with ExitStack() as stack:
            for alias, entry in connections.settings.items():
                should_spare = has_pool(entry) or (streams and streams.should_spare(alias))
                if should_spare and connections[alias].connection is None:
                    stack.enter_context(own_connection(alias))
                    self._select_tenant(alias)
            return function()

    def _select_tenant(self, alias: str) -> None:
        """Do for a connection of our own what the middleware of django-tenants does."""
        connection: Any = connections[alias]
        if alias == DEFAULT_DB_ALIAS and hasattr(connection, "set_tenant"):
            tenant = getattr(self._request, "tenant", None)
            if tenant is not None:
                connection.set_tenant(tenant)

    def _wait_for(self, call: Call[Result]) -> Result:
        seconds = AFTER_TIMEOUT_SECONDS if self._has_timed_out else LOOKUP_SECONDS
        wait(call.done, seconds)
        if not call.done.is_set():
            self._has_timed_out = self._in_request  # any other instance may live for days
            raise TimeoutError(
                f"Looking up the visitor took more than {seconds:g} s, while the event loop "
                f'waited. To wait longer without blocking it, use `await config.aread("NAME")`.'
            )
        return call.result()


class _ThreadUnavailableError(Exception):
    """The sync thread has not begun the lookup, and never will."""


class _NewThread(Executor):
    """Makes each call in a daemon thread, so that a hanging query cannot keep the process alive."""

    def submit(self, function: Callable[..., Any], /, *args: Any, **options: Any) -> Future[Any]:
        future: Future[Any] = Future()
        start_thread("raft-query", lambda: future.set_result(function(*args, **options)))
        return future


@sync_to_async
def _call_in_sync_thread(function: Callable[[], None]) -> None:
    function()


def _submit(coroutine: Coroutine[Any, Any, None]) -> None:
    """Run a coroutine of `sync_to_async` up to its `await`, by when it has submitted the call.

    Only asgiref knows the request's thread, and can carry a `Local` to another thread.
    """
    with suppress(StopIteration):  # the call has finished already
        coroutine.send(None)


def _context_if_changed(before: Context) -> Context | None:
    after = copy_context()
    has_changed = any(before.get(variable) is not value for variable, value in after.items())
    return after if has_changed else None


def _log_missing_names() -> None:
    for name in missing_asgiref_names():
        if _logged.begins(name):
            logger.warning(
                "This release of asgiref has no %s, so async code looks up visitors in a slower "
                "way, and may use another connection than the request's. A view may not see what "
                "CONTEXT has stored in a Local. Upgrade raft_config, or use "
                '`await config.aread("NAME")`.',
                name,
            )


def _needs_thread() -> bool:
    """Whether Django would refuse a query here, and allow it in another thread."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    if os.environ.get("DJANGO_ALLOW_ASYNC_UNSAFE"):
        return False
    return not has_green_threads()  # all of them see the running loop


def _is_tied_to_event_loop(error: Exception) -> bool:
    """Whether a function failed because it uses the loop, or a `threading.local` of its thread."""
    if isinstance(error, AttributeError):
        return issubclass(type(error.obj), threading.local)
    return "event loop" in str(error)  # asyncio has no class for this error

"""Keeps the lookup of a visitor from holding a database connection for as long as a stream is open.

Django closes a request's connection when the response has ended. Under ASGI, thousands of streams
may be open at once, so one new rule such as "staff" could use up the database's connections.

The site's connection is never closed for this: the view may have an open cursor on it, or LISTEN.
"""

from __future__ import annotations

import logging
import sys
from collections.abc import Callable
from typing import Any, Final, TypeVar

from django.db import connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.http import HttpRequest

from ...conf.problem_log import OngoingProblems
from ...process.connections import is_stock

logger = logging.getLogger("raft_config")

Result = TypeVar("Result")

_logged: Final = OngoingProblems()


class StreamGuard:
    """Watches the lookups of an ASGI request that may turn out to be a stream, or of any stream."""

    def __init__(self, request: HttpRequest, *, is_streaming: bool = False) -> None:
        self._request = request
        self.is_streaming = is_streaming
        self._opened: list[tuple[BaseDatabaseWrapper, Any]] = []
        """Each connection that a lookup has opened: Django's object, and the driver's."""

    def should_spare(self, alias: str) -> bool:
        """Whether a lookup should use a connection of its own, rather than open the site's."""
        accepted = self._request.META.get("HTTP_ACCEPT", "").lower()
        if not (self.is_streaming or "text/event-stream" in accepted):
            return False
        entry = connections.settings[alias]
        is_backend_loaded = f"{entry['ENGINE']}.base" in sys.modules
        if not is_backend_loaded:  # the site may lack the driver of an unused database
            return False
        # Another backend, other settings or a wrapper may select a tenant, which ours would lack.
        connection = connections[alias]
        is_as_configured = connection.settings_dict is entry
        return is_stock(type(connection)) and is_as_configured and not connection.execute_wrappers

    def call(self, lookup: Callable[[], Result]) -> Result:
        """Call the lookup, and note which of this thread's connections it opens."""
        open_before = _open_connections()
        if len(open_before) == len(connections.settings):  # it cannot open any
            return lookup()
        try:
            return lookup()
        finally:
            for connection in _open_connections():
                if connection not in open_before:
                    self._opened.append((connection, connection.connection))

    def warn_if_connection_is_kept(self) -> None:
        """Called when the response has turned out to be a stream. Warns once for each view."""
        if not any(connection.connection is opened for connection, opened in self._opened):
            return
        match = self._request.resolver_match
        view_name = match.view_name if match else "a middleware"
        if _logged.begins(view_name):
            logger.warning(
                "Each stream of %s keeps a database connection until it ends, because a setting's "
                "rule had to look up the visitor. This matters only if many are open at once, and "
                "the stream does not use the database itself. To release the connection, copy "
                "`release_connections()` from 'In a stream or a long poll' in "
                "docs/settings/using.md. Do not use `close_old_connections()` instead: with "
                "ATOMIC_REQUESTS, or within any other transaction, it silently discards the "
                "view's writes.",
                view_name,
            )


def _open_connections() -> list[BaseDatabaseWrapper]:
    in_use = connections.all(initialized_only=True)
    return [connection for connection in in_use if connection.connection is not None]

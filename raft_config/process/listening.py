"""Receives PostgreSQL's notifications of changes, with psycopg 2 or 3.

It is only a wake-up. One that is lost does no harm, because the next look finds the change.
"""

from __future__ import annotations

import logging
from typing import Any

from django.db import Error as DatabaseFailure
from django.db.backends.base.base import BaseDatabaseWrapper

from ..compat import forget_failure
from ..storage.vendors import vendor_class

logger = logging.getLogger("raft_config")


class Listener:
    """Listens on an open connection. The caller ensures that one thread uses it at a time."""

    def __init__(self, connection: BaseDatabaseWrapper) -> None:
        self._connection = connection
        self._driver: Any = connection.connection
        self._has_heard = False
        self._is_psycopg3 = hasattr(self._driver, "add_notify_handler")
        if self._is_psycopg3:
            self._driver.add_notify_handler(self._note)  # for one that arrives during a query
        self.descriptor: int = self._driver.fileno()

    @property
    def is_listening(self) -> bool:
        """False if Django has connected again since."""
        return self._connection.connection is self._driver

    def take_notifications(self) -> bool:
        """Whether a notification came since the last call. Never waits; raises if disconnected."""
        with self._connection.wrap_database_errors:
            if self._is_psycopg3:
                self._driver.pgconn.consume_input()
                arrived = list(iter(self._driver.pgconn.notifies, None))
            else:
                self._driver.poll()
                arrived, self._driver.notifies[:] = list(self._driver.notifies), []
        has_heard, self._has_heard = self._has_heard or bool(arrived), False
        return has_heard

    def _note(self, _notification: object) -> None:
        self._has_heard = True


def listen(connection: BaseDatabaseWrapper) -> Listener | None:
    """Listen for changes on this open connection; None if its database has no way to tell."""
    try:
        is_listening = vendor_class(connection)(connection).listen_for_changes()
    except DatabaseFailure as error:  # a standby, for example
        logger.debug("This process cannot listen for changes, and looks once a second: %s", error)
        forget_failure(connection)  # or it would reconnect and fail again every second
        return None
    return Listener(connection) if is_listening else None

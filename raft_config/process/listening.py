"""Receives PostgreSQL's notifications of changes, with psycopg 2 or 3.

A notification only triggers a poll. A lost one does no harm: the next poll finds the change.
"""

from __future__ import annotations

import logging
import selectors
import socket
from contextlib import suppress
from typing import Any

from django.db import Error as DatabaseFailure
from django.db.backends.base.base import BaseDatabaseWrapper

from ..compat import forget_failure
from ..storage.vendors import vendor_class

logger = logging.getLogger("raft_config")


class Listener:
    """Listens on an open connection. Only its owner may call any method but `interrupt`."""

    def __init__(self, connection: BaseDatabaseWrapper) -> None:
        self._connection = connection
        self._driver: Any = connection.connection
        self._has_heard = False
        self._is_psycopg3 = hasattr(self._driver, "add_notify_handler")
        if self._is_psycopg3:
            # This catches a notification that arrives during a query.
            self._driver.add_notify_handler(self._note)
        self._interruptions, self._interrupter = socket.socketpair()
        self._interruptions.settimeout(0)
        self._interrupter.settimeout(0)

    def wait(self, seconds: float) -> bool:
        """Wait for a notification or for `interrupt`; return whether a notification has come.

        Raises DatabaseError if the connection is lost.
        """
        if self._take_notifications():
            return True
        with selectors.DefaultSelector() as selector:
            selector.register(self._driver.fileno(), selectors.EVENT_READ)
            selector.register(self._interruptions, selectors.EVENT_READ)
            selector.select(seconds)
        with suppress(BlockingIOError):
            self._interruptions.recv(4096)
        return self._take_notifications()

    def interrupt(self) -> None:
        """End the current `wait`, or the next one if none is in progress."""
        with suppress(BlockingIOError):  # enough interruptions are waiting
            self._interrupter.send(b"!")

    def close(self) -> None:
        self._interruptions.close()
        self._interrupter.close()

    def _take_notifications(self) -> bool:
        with self._connection.wrap_database_errors:
            if self._is_psycopg3:
                self._driver.pgconn.consume_input()
                arrived = list(iter(self._driver.pgconn.notifies, None))
            else:
                self._driver.poll()
                arrived = list(self._driver.notifies)
                self._driver.notifies[:] = []
        has_heard = self._has_heard or bool(arrived)
        self._has_heard = False
        return has_heard

    def _note(self, _notification: object) -> None:
        self._has_heard = True


def listen(connection: BaseDatabaseWrapper) -> Listener | None:
    """Listen for changes on this open connection; None if its database cannot announce them."""
    try:
        is_listening = vendor_class(connection)(connection).listen_for_changes()
    except DatabaseFailure as error:  # a standby, for example
        logger.debug("This process cannot listen for changes, and polls once a second: %s", error)
        forget_failure(connection)  # or it would reconnect and fail again every second
        return None
    return Listener(connection) if is_listening else None

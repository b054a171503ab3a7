"""Wakes the driver as soon as the log in etcd changes.

The watch only signals that something has changed, and the driver reads the log itself. So nothing
is lost if the watch breaks or is late. Each new watch first wakes the driver, and the driver also
reads the log twice per election timeout.
"""

from __future__ import annotations

import logging
import threading
from typing import Final

from ...exceptions import RaftConfigError
from ...process.threads import start_thread
from .client import EtcdClient

logger = logging.getLogger("raft_config")

RETRY_SECONDS: Final = 1.0


class Watch:
    """Watches one key, in a thread that starts when the driver first waits."""

    def __init__(self, client: EtcdClient, key: str) -> None:
        self._client = client
        self._key = key
        self._has_changed = threading.Event()
        self._closed = threading.Event()
        self._thread: threading.Thread | None = None

    def wait(self, seconds: float) -> None:
        if self._thread is None:
            self._thread = start_thread("raft-etcd", self._run)
        self._has_changed.wait(seconds)

    def take_change(self) -> bool:
        """Return whether the log may have changed since the last call."""
        has_changed = self._has_changed.is_set()
        self._has_changed.clear()
        return has_changed

    def close(self) -> None:
        """Make the thread end at its next message; the process does not wait for it."""
        self._closed.set()

    def _run(self) -> None:
        while not self._closed.is_set():
            try:
                for _ in self._client.watch(self._key):
                    self._has_changed.set()
                    if self._closed.is_set():
                        return
            except RaftConfigError as error:
                logger.debug("The watch was interrupted: %s", error)
            self._closed.wait(RETRY_SECONDS)

"""Makes a whole snapshot when a peer or etcd needs one, and the stored one is abridged.

That takes about as long as a backup, so the driver leaves it to a thread, which reads without the
node's lock. Meanwhile the peer gets heartbeats, and writes go on.
"""

from __future__ import annotations

import logging
import math
import threading
import time
from collections.abc import Callable
from typing import Final, TypeVar

from ..core.log import SnapshotMeta
from ..core.state import Leader, NodeState
from ..process.connections import own_connections
from ..process.threads import Call, start_thread
from ..storage.database import DatabaseStorage
from ..storage.outgoing import LEASE_SECONDS, Lease, LeaseLostError, SendingLog, has_outgoing
from ..storage.spool import Spool

logger = logging.getLogger("raft_config")

KEPT_SECONDS: Final = 120.0
"""How long a silent peer counts as needing the snapshot, and how long it is kept after that.

A peer is silent while it installs a snapshot, and a leader that was replaced may be elected again.
"""

RETRY_SECONDS: Final = 1.0
RETRY_AFTER_ERROR_SECONDS: Final = 30.0

Result = TypeVar("Result")


class SnapshotBuilder:
    """One for each process. Only the driver calls it, and no call waits for the work."""

    def __init__(self, storage: DatabaseStorage) -> None:
        self._storage = storage
        self._alias = storage.alias
        self._next_at = 0.0
        self._delete_at = time.monotonic() + KEPT_SECONDS
        """When to look for an outgoing snapshot to delete; an earlier process may have left one."""
        self.thread: threading.Thread | None = None

    def serve_peers(self, state: NodeState, now: float) -> None:
        """Make the outgoing snapshot if a peer waits for it; delete it when none needs it."""
        wanted: list[SnapshotMeta] = []
        if isinstance(state.role, Leader):
            for peer in state.role.progress.values():
                is_recent = abs(now - peer.contact_at) < KEPT_SECONDS
                if peer.snapshot and is_recent:
                    wanted.append(peer.snapshot.meta)
        if wanted:
            self._delete_at = time.monotonic() + KEPT_SECONDS
        if time.monotonic() < self._next_at:
            return
        if any(meta.is_abridged for meta in wanted):
            self._start(self._publish)
        elif time.monotonic() >= self._delete_at and state.snapshot_index:
            if has_outgoing(self._alias):
                self._start(lambda: Lease(self._alias).end())
            else:
                self._delete_at = math.inf

    def upload(self, deliver: Callable[[SnapshotMeta, Spool], object]) -> None:
        """Make a whole snapshot and pass it to `deliver`, unless a process is doing so now."""

        def work() -> None:
            lease = Lease(self._alias)
            self._run_with_lease(lease, lambda: deliver(*self._storage.snapshot_to_send()))
            lease.end()

        if time.monotonic() >= self._next_at:
            self._start(work)

    def _publish(self) -> None:
        meta = SendingLog(self._alias).snapshot
        if meta and meta.is_abridged:  # otherwise the next message to the peer begins the transfer
            lease = Lease(self._alias)
            whole_meta, data = self._run_with_lease(lease, self._storage.snapshot_to_send)
            lease.publish(whole_meta, data)

    def _run_with_lease(self, lease: Lease, work: Callable[[], Result]) -> Result:
        """Run `work` in another thread, whose transaction only reads, and renew the lease here."""
        call = Call(own_connections(self._alias)(work))
        start_thread("raft-query", call)
        while not call.done.wait(LEASE_SECONDS / 5):
            lease.renew()
        return call.result()

    def _start(self, work: Callable[[], object]) -> None:
        def run() -> None:
            seconds = RETRY_SECONDS
            try:
                with own_connections(self._alias):
                    work()
            except LeaseLostError:
                pass  # another process does the work
            except Exception as error:  # noqa: BLE001 - it is tried again
                logger.error("Cannot make a snapshot to send: %s", error)  # noqa: TRY400
                seconds = RETRY_AFTER_ERROR_SECONDS
            self._next_at = time.monotonic() + seconds

        self._next_at = math.inf
        try:
            self.thread = start_thread("raft-snapshot", run)
        except RuntimeError:  # the process is ending, or has reached its limit of threads
            self._next_at = time.monotonic() + RETRY_SECONDS

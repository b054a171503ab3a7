"""Whether this node may lead: only if its peers can reach it, and it can apply its log.

If the web server of a node is down, its driver still sends heartbeats. So it could lead, although
the other nodes cannot send it a change. The driver finds that out by calling the node's own URL. A
web server that is only busy is not a reason to step down: its requests would then wait for a new
leader, and occupy the threads that the node needs to receive messages.
"""

from __future__ import annotations

import logging
import threading
from concurrent.futures import Future, ThreadPoolExecutor

from ..core.events import AllowLeadership
from ..core.state import NodeState
from ..exceptions import PeerSilentError, RaftConfigError
from ..storage.local.version_file import version_file_of
from .runtime import BaseNode

logger = logging.getLogger("raft_config")

REACHABLE_SECONDS = 2.0
"""How often the URL is called while it answers."""

UNREACHABLE_SECONDS = 0.5
"""How often it is called while it does not answer."""

SERVED_SECONDS = 3.0
"""A web server that misses a ping, but has served a request within this time, is only busy."""

FAILED_PINGS = 2
"""After this many failed calls in a row, the node counts as unreachable."""

SKIP_SECONDS = 30.0
"""How long `raft_skip` lets a node lead that cannot apply its log."""


class ReachabilityCheck:
    """Used by the driver to ping the node's own URL regularly."""

    def __init__(self, node: BaseNode) -> None:
        self._node = node
        self._pinger: ThreadPoolExecutor | None = None
        self._ping: Future[bool] | None = None
        self._polling = threading.Lock()
        """Two drivers may run in one process, as when a standby has taken over from a slow one."""
        self._failed = 0
        self._next_at = 0.0
        self.marks: object = None
        """The database marks that the last ping returned, if any: see `copies`."""

    def is_checked(self, state: NodeState) -> bool:
        config = self._node.config
        return bool(config.has_peers and config.url) and not state.is_alone

    def check(self, seen: NodeState) -> None:
        """Allow or forbid the node to lead if a ping has finished. `seen` is a recent state."""
        node = self._node
        if not self.is_checked(seen):
            return
        if seen.is_resting and seen.may_lead and not seen.is_leader:
            return  # the leader's heartbeats arrive at this URL
        if not self._polling.acquire(blocking=False):
            return
        try:
            is_reachable = self._poll(seen.rest_seconds)
        finally:
            self._polling.release()
        # This database may be a copy, and the site that answered may be the original.
        if is_reachable:
            node.copies.query_again(self.marks)
        if is_reachable and node.storage.halted_by() and not self._leads_for_skip():
            if node.state.may_lead:
                logger.warning("This node does not lead, because it cannot apply its log")
                node.process(AllowLeadership(allowed=False))
        elif is_reachable is not None:
            self.allow_leadership(allowed=is_reachable)

    def allow_leadership(self, *, allowed: bool) -> None:
        node = self._node
        url = self._node.config.url
        if node.state.may_lead == allowed:
            return
        if allowed:
            logger.warning("This node may lead again; its own URL %s answers", url)
        else:
            logger.warning("This node does not lead, because its own URL %s does not answer", url)
        node.journal.note("reachable" if allowed else "unreachable", subject=node.node_id)
        node.process(AllowLeadership(allowed))

    def _leads_for_skip(self) -> bool:
        """Whether `raft_skip` was just run here. It needs a leader, but all nodes have halted."""
        node = self._node
        return bool(node.journal.tables.subjects_around(node.clock(), SKIP_SECONDS, "skipping"))

    def _poll(self, rest_seconds: float) -> bool | None:
        """Return the result of the last ping, or None if there is no new one; ping again if due.

        The ping runs in its own thread, because a web server that hangs must not stop the ticks.
        """
        is_reachable = None
        if self._ping is not None and self._ping.done():
            is_reachable = self._count_ping(self._ping.result())
            self._ping = None
        # While the cluster rests, a URL that answers is called only as often as heartbeats come.
        pause = 0.0 if self._failed else max(0.0, rest_seconds - REACHABLE_SECONDS)
        if self._ping is None and self._node.monotonic() >= self._next_at + pause:
            if self._pinger is None:
                self._pinger = ThreadPoolExecutor(1, "raft-ping")
            self._ping = self._pinger.submit(self._ping_own_url)
        return is_reachable

    def close(self) -> None:
        if self._pinger is not None:
            self._pinger.shutdown()

    def _ping_own_url(self) -> bool:
        config = self._node.config
        self.marks = None
        seconds = config.rpc_timeout_seconds
        try:
            reply = self._node.transport.call(config.node_id, config.url, "ping", {}, seconds)
        except PeerSilentError:
            return version_file_of(config).has_served_within(SERVED_SECONDS)
        except RaftConfigError as error:
            logger.debug("Own URL %s does not answer: %s", config.url, error)
            return False
        self.marks = reply.get("marks")
        return True

    def _count_ping(self, is_answered: bool) -> bool | None:  # noqa: FBT001 - the answer itself
        """Count failed pings; return whether the URL answers, or None after a single failure."""
        self._failed = 0 if is_answered else self._failed + 1
        interval = REACHABLE_SECONDS if is_answered else UNREACHABLE_SECONDS
        self._next_at = self._node.monotonic() + interval
        if is_answered or self._failed >= FAILED_PINGS:
            return is_answered
        return None

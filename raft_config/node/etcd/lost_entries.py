"""Stops all nodes while one of them has entries that etcd has lost.

The other nodes cannot see that anything is missing. They would call themselves ready, and give the
lost indexes to other changes. So the node that is ahead says so in etcd, with two keys:

    ahead/<id>          No node follows the log, appends to it or creates one. It has no lease,
                        because the entries still exist while their node is restarted.
    ahead/<id>/running  The nodes that are behind leave the visitors to this one. It has a lease,
                        so that the site stays in service if that node dies.

The repair deletes both. So does their node, once it has nothing that etcd lacks.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Callable, Sequence
from typing import Final

from ...core.state import NodeState
from ...exceptions import RaftConfigError
from .log import EMPTY_INDEX, EtcdLog, LogPage, NodeAhead
from .roster import LEASE_SECONDS, RENEWED_SECONDS

logger = logging.getLogger("raft_config")

REPAIR_SECONDS: Final = 30.0
"""The repair begins by deleting all keys. A new node that knew of the loss waits for so long."""


class LossReports:
    """Writes and obeys the keys in the module's docstring. Only the thread that pulls calls it."""

    def __init__(self, etcd: EtcdLog, monotonic: Callable[[], float]) -> None:
        self._etcd = etcd
        self._monotonic = monotonic
        self._renew_at = -math.inf
        self._last_seen: NodeAhead | None = None
        self._last_seen_at = -math.inf

    def report(self, state: NodeState, page: LogPage | None) -> None:
        """Tell the other nodes that this one has entries that `page` lacks; None for no log."""
        if state.last_log_index <= EMPTY_INDEX or (page and page.has_ended):
            return
        ours = NodeAhead(state.node_id, state.last_applied, is_running=True)
        try:
            reports = page.nodes_ahead if page else self._etcd.nodes_ahead()
            if ours in reports and self._monotonic() < self._renew_at:
                return
            self._etcd.note_ahead(ours, page.identity if page else None, LEASE_SECONDS)
        except RaftConfigError as error:  # the caller raises the more useful error
            logger.debug("The lost entries were not reported: %s", error)
        else:
            self._renew_at = self._monotonic() + RENEWED_SECONDS

    def require_none(self, node_id: str, reports: Sequence[NodeAhead]) -> None:
        """Raise LostEntriesError if another node is ahead. The caller knows that it is not."""
        others = [report for report in reports if report.node_id != node_id]
        if len(others) < len(reports):
            self._etcd.delete_ahead(node_id)
        if others:
            self._last_seen = others[0]
            self._last_seen_at = self._monotonic()
            raise self._etcd.lost_entries_error(others[0])

    def require_new_site(self, node_id: str) -> None:
        """Raise LostEntriesError unless a node with an empty database may create the log."""
        self.require_none(node_id, self._etcd.nodes_ahead())
        if self._last_seen and self._monotonic() < self._last_seen_at + REPAIR_SECONDS:
            raise self._etcd.lost_entries_error(self._last_seen)

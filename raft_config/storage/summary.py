"""All that a status report needs from a node's tables, in one query, so that the figures match."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ..core.state import NodeState
from ..models import NODE_ROW, Event, LogEntry, Node, Sample, ScheduledChange, Snapshot, StoredValue
from ..state_machine import SEAL
from .node_row import LOCKED_COLUMNS, Columns
from .queries import name_of, select


@dataclass(frozen=True, slots=True)
class NodeSummary:
    """One node at one moment. The defaults describe a node that has stored nothing."""

    state: NodeState
    halted_by: str = ""
    """Why the node has stopped applying entries; "" if nothing is wrong."""
    is_rolled_back: bool = False
    values_hash: int = 0
    checked_index: int = 0
    checked_hash: int = 0
    log_entries: int = 0
    log_bytes: int = 0
    snapshot_bytes: int = 0
    is_sealed: bool = False
    next_change_at: float | None = None
    """When the next scheduled change is due; None if there is none or the node is sealed."""
    leader_since: float | None = None
    """When the node learned who leads its term, or that there is no leader; None if unknown."""
    lost_contact_at: float | None = None
    """When the node last heard from the leader that it lost; None if unknown."""
    disagreement: str = ""
    """The node whose values differed in the last comparison; "" if there is none."""
    driven_at: float | None = None
    """The start of the latest sample in which the driver ticked; None if there is none."""


def _latest_event(column: str, condition: str) -> str:
    return f'"{column}" FROM {name_of(Event)} WHERE {condition} ORDER BY "id" DESC LIMIT 1'


_COMPARISON: Final = """ "kind" IN ('disagreement', 'agreement') """
_LEADER: Final = """ "kind" = 'leader' AND "term" = "current_term" """
_NO_LEADER: Final = """ "kind" = 'no leader' """

_SUBQUERIES: Final = {
    "log_entries": f"COUNT(*) FROM {name_of(LogEntry)}",
    "log_bytes": f'SUM(LENGTH("command")) FROM {name_of(LogEntry)}',
    "snapshot_bytes": f'"size_bytes" FROM {name_of(Snapshot)} WHERE "id" = {NODE_ROW}',
    "seals": f'COUNT(*) FROM {name_of(StoredValue)} WHERE "name" = %(seal)s',
    "next_change_at": f'MIN("apply_at") FROM {name_of(ScheduledChange)}',
    "leader_since": _latest_event("at", _LEADER),
    "no_leader_since": _latest_event("at", _NO_LEADER),
    "lost_contact_at": _latest_event("detail", _NO_LEADER),
    "comparison": _latest_event("kind", _COMPARISON),
    "compared_node": _latest_event("subject", _COMPARISON),
    "driven_at": f'MAX("at") FROM {name_of(Sample)} WHERE "ticks" > 0 AND "at" <= %(now)s',
}
_COLUMNS: Final = {
    **{name: f'"{name}"' for name in (*LOCKED_COLUMNS, "checked_index", "checked_hash")},
    **{name: f"(SELECT {query})" for name, query in _SUBQUERIES.items()},
}
_QUERY: Final = (
    f'SELECT {", ".join(_COLUMNS.values())} FROM {name_of(Node)} WHERE "id" = {NODE_ROW}'  # noqa: S608 - our own names
)


def read_columns(alias: str, now: float) -> Columns | None:
    """The node's row together with the figures of its other tables; None if there is no row."""
    rows = select(alias, _QUERY, {"seal": SEAL, "now": now})
    return dict(zip(_COLUMNS, rows[0], strict=True)) if rows else None


def summarize(columns: Columns, state: NodeState, rollback: Exception | None) -> NodeSummary:
    """Interpret the result of `read_columns`. `rollback` is set for an older database copy."""
    is_sealed = bool(columns["seals"])
    leader_column = "leader_since" if state.leader_id else "no_leader_since"
    lost_contact_at = float(columns["lost_contact_at"]) if columns["lost_contact_at"] else None
    disagreement = columns["compared_node"] if columns["comparison"] == "disagreement" else ""
    return NodeSummary(
        state=state,
        halted_by=str(rollback or columns["halted_by"]),
        is_rolled_back=rollback is not None,
        values_hash=columns["values_hash"],
        checked_index=columns["checked_index"],
        checked_hash=columns["checked_hash"],
        log_entries=columns["log_entries"],
        log_bytes=int(columns["log_bytes"] or 0),  # MySQL returns a Decimal
        snapshot_bytes=columns["snapshot_bytes"] or 0,
        is_sealed=is_sealed,
        next_change_at=None if is_sealed else columns["next_change_at"],
        leader_since=columns[leader_column],
        lost_contact_at=lost_contact_at,
        disagreement=disagreement,
        driven_at=columns["driven_at"],
    )

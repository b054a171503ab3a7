"""The type of `config.meta`. It is imported on first use, because most sites do not need it."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Meta:
    """How current this node's values are. Indexes count entries of the log, from 1."""

    node_id: str
    index: int
    """Values are those after this entry."""
    leader_id: str | None
    """None if no leader is known. A cluster then accepts no change; a single site elects itself
    with its first one."""
    age_seconds: float | None
    """Time since this node last heard from the leader, which is up to REST_INTERVAL_SECONDS in an
    idle cluster; 0 on the leader, None without one."""
    values_age_seconds: float = 0.0
    """Time since this process last confirmed its values with the node's database. It is about a
    second at most, unless that fails; infinite if the process has no values."""

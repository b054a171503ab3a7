"""What a run needs to know of a cluster, wherever its nodes run: sites, databases and logs."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from benchmarks.nodes import wait_for

from .links import Pair

STATE = (
    "select current_term, role, coalesce(voted_for, ''), last_applied, commit_index, "
    "last_log_index from raft_config_node"
)


@dataclass(frozen=True, slots=True)
class State:
    """A node, as its database has it."""

    term: int
    role: str
    voted_for: str
    last_applied: int
    commit_index: int
    last_log_index: int


def leader_in(states: dict[str, State]) -> str | None:
    """The node that leads the highest term that anybody is in."""
    term = max((state.term for state in states.values()), default=0)
    leaders = [
        node_id
        for node_id, state in states.items()
        if state.role == "leader" and state.term == term
    ]
    return leaders[0] if len(leaders) == 1 else None


class ObservedCluster(ABC):
    """Nodes that clients can use, and whose databases and logs can be read from outside."""

    def __init__(self, secret: str, *, certificate: Path | None = None) -> None:
        self.secrets = [secret]
        """All that nodes have ever shared: no log may tell one."""
        self.certificate = certificate
        """The one that clients trust, if the sites use TLS."""
        self.lives: Counter[str] = Counter()
        """How often a node began again with another database."""

    @property
    @abstractmethod
    def node_ids(self) -> list[str]: ...

    @property
    @abstractmethod
    def database(self) -> str:
        """A word for the kind of database, for the report."""

    @abstractmethod
    def site_url(self, node_id: str) -> str: ...

    @abstractmethod
    def rows(self, node_id: str, query: str) -> list[tuple]:
        """What stands in its database."""

    @abstractmethod
    def logs(self, node_id: str) -> list[Path]:
        """Those of all its processes."""

    def wait_for_late_messages(self) -> None:  # noqa: B027 - most networks hold nothing back
        """Return once the network has delivered or given up all that was sent during a fault."""

    # -- what they say

    def leader(self) -> str | None:
        """The node that believes to lead the highest term, None if nobody does."""
        return leader_in(self.states())

    def followers(self) -> list[str]:
        leader = self.wait_for_leader()
        return [node_id for node_id in self.node_ids if node_id != leader]

    def wait_for_leader(self) -> str:
        return wait_for(self.leader)

    def states(self) -> dict[str, State]:
        """What stands in the databases, without asking a process."""
        found = {}
        for node_id in self.node_ids:
            with suppress(Exception):  # of any driver: it may be down, or without tables
                found[node_id] = State(*self.rows(node_id, STATE)[0])
        return found

    # -- links

    def pairs(self, senders: list[str], receivers: list[str]) -> list[Pair]:
        return [(one, two) for one in senders for two in receivers if one != two]

    def between(self, some: list[str], others: list[str]) -> list[Pair]:
        """Both ways."""
        return [*self.pairs(some, others), *self.pairs(others, some)]

    def all_pairs(self) -> list[Pair]:
        return self.pairs(self.node_ids, self.node_ids)

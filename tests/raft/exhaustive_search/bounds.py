"""The searches, and how far each of them goes. docs/design/reliability.md has their sizes."""

from __future__ import annotations

from dataclasses import dataclass, replace


@dataclass(frozen=True, kw_only=True)
class Bounds:
    """Every search has elections, replication and lost messages. The flags add other steps."""

    nodes: int = 3
    terms: int
    """No node campaigns for a later term."""
    candidates: str | None = None
    """Only these nodes campaign. By default, all do."""
    entries: int
    """A state with a longer log is checked, but not continued. A leader's no-op counts too."""
    batch: int = 1
    """The most entries in one message."""
    founded: bool = False
    """Start where all members have committed the first entry of term 1, not with empty logs."""
    prepared: bool = False
    """Start where the network keeps an outdated acknowledgement: see `Cluster._prepared`."""

    proposals: bool = True
    """A leader appends a command."""
    timeouts: bool = False
    """A leader steps down, a pre-vote fails, or a heartbeat overtakes the entries."""
    late_message: bool = False
    """The network keeps one message at a time, and delivers it at any time, and repeatedly."""
    restarts: bool = False
    """A node loses some or all of its relaxed saves."""
    snapshots: bool = False
    """A node compacts its log. A leader then sends its snapshot in chunks."""
    removals: bool = False
    """A leader removes any member, including itself."""
    additions: bool = False
    """The last node starts outside the cluster. A leader adds learners, and promotes them."""

    @property
    def node_ids(self) -> str:
        """One letter for each node."""
        return "abcde"[: self.nodes]

    @property
    def start(self) -> str:
        """What the manual calls the first state."""
        if self.founded:
            return "founded"
        return "prepared" if self.prepared else "empty"

    @property
    def is_symmetric(self) -> bool:
        """Whether the steps treat all names alike: see `symmetry`."""
        return self.candidates is None

    def may_campaign(self, node_id: str, current_term: int) -> bool:
        if current_term >= self.terms:
            return False
        return self.candidates is None or node_id in self.candidates


SMALL = {
    "elections": Bounds(terms=2, entries=2),
    "timeouts": Bounds(terms=2, entries=2, founded=True, timeouts=True),
    "late message": Bounds(terms=1, entries=2, founded=True, late_message=True),
    "restarts": Bounds(terms=2, entries=1, restarts=True),
    "snapshots": Bounds(terms=1, entries=2, founded=True, snapshots=True),
    "removals": Bounds(terms=2, entries=3, founded=True, proposals=False, removals=True),
    "additions": Bounds(terms=1, entries=4, batch=4, proposals=False, additions=True),
}
"""For `make test`."""

# A command is replicated like any other entry. The searches of members leave commands out, and use
# the few entries that they can afford for changes.
_MEMBERS = Bounds(terms=3, entries=3, batch=5, founded=True, proposals=False)

LARGE = {
    "elections": Bounds(terms=4, entries=3),
    "timeouts": Bounds(terms=3, entries=2, timeouts=True),
    "late message": Bounds(terms=3, entries=2, batch=2, late_message=True),
    "restarts": Bounds(terms=3, entries=2, restarts=True),
    "snapshots": Bounds(terms=2, entries=3, snapshots=True),
    "snapshots, restarts and late message": Bounds(
        terms=1, entries=2, founded=True, snapshots=True, restarts=True, late_message=True
    ),
    "removals": replace(_MEMBERS, nodes=4, removals=True),
    "removals and additions": replace(_MEMBERS, entries=5, removals=True, additions=True),
    "removals and restarts": replace(_MEMBERS, removals=True, restarts=True),
    "removals and snapshots": replace(_MEMBERS, removals=True, snapshots=True),
    # Five nodes have too many states to start empty, or to let all of them campaign.
    "late acknowledgement": Bounds(
        nodes=5, terms=4, candidates="ae", entries=2, batch=2, prepared=True, proposals=False
    ),
}
"""For `.ci/more orders`."""

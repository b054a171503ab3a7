"""How far a search goes, where it starts, and which kinds of steps it has."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum

from raft_config.core.state import PROTOCOL_VERSION


class Start(Enum):
    """The first state of a search. `starts` builds each, and says what it is."""

    EMPTY = "empty"
    FOUNDED = "founded"
    GROWN = "grown"
    REGROWN = "regrown"
    REPLACED = "replaced"
    TWO_GENERATIONS = "two generations"
    PREPARED = "prepared"
    DIVERGED = "diverged"


class Wipe(Enum):
    """When a database may be wiped."""

    AT_ANY_TIME = "at any time"
    ONCE_COMMITTED = "once the entry with its incarnation is committed"
    ONCE_KNOWN_TO_ALL = "once that entry is committed, and all other nodes have it"


class OlderCopy(Enum):
    """What can expose an older copy of a database."""

    WITH_THE_FILE = "the file that counts the saves has survived"
    HEARS_THE_AWARE = "the file is lost, and the copy hears only nodes that know of a lost save"
    HEARS_ANYONE = "the file is lost, and the copy hears any node"


@dataclass(frozen=True, kw_only=True)
class Bounds:
    """Every search has elections, replication and lost messages. The flags add other steps."""

    start: Start = Start.EMPTY
    nodes: int = 3
    terms: int
    """No node campaigns for a later term."""
    candidates: str | None = None
    """Only these nodes campaign. By default, all do."""
    entries: int
    """A state with a longer log is checked, but not continued. A leader's no-op counts too."""
    batch: int = 1
    """The most entries in one message."""
    chunk_bytes: int = 2
    """A command has three bytes, so by default a snapshot with one command has two chunks."""
    version: int = PROTOCOL_VERSION
    """What all nodes speak. The core only records it, so each value runs the same protocol.

    A new member is assumed to speak the first version. With that one, the search saves the entry
    that would record another.
    """

    late_message: bool = False
    """The network keeps one message at a time, and delivers it at any time, and repeatedly."""
    late_type: type = object
    """The network keeps only messages of this type."""

    # Each of these has its file in steps/.
    proposals: bool = True
    timeouts: bool = False
    restarts: bool = False
    snapshots: bool = False
    removals: bool = False
    additions: bool = False
    reads: bool = False
    forwards: bool = False
    transfers: bool = False
    drains: bool = False
    rest: bool = False
    fetches: bool = False
    wipe: Wipe | None = None
    older_copy: OlderCopy | None = None
    recovery: bool = False
    rejoining: bool = False
    joining: bool = False

    founders_wait: bool = False
    """A node without a log does not campaign once a peer has a cluster, as on real nodes."""
    fresh_copy: bool = False
    """The older copy is less than an election timeout old."""

    @property
    def node_ids(self) -> str:
        """One letter for each node."""
        return "abcde"[: self.nodes]

    @property
    def founders(self) -> str:
        """The nodes that are members from the beginning."""
        if self.start in (Start.GROWN, Start.REPLACED, Start.TWO_GENERATIONS):
            return "a"
        return self.node_ids[:-1] if self.additions else self.node_ids

    @property
    def loses_data(self) -> bool:
        """Only then do databases have incarnations, which take up entries of the log."""
        return bool(self.wipe or self.older_copy or self.recovery or self.joining)

    @property
    def is_symmetric(self) -> bool:
        """Whether the steps treat all names alike: see `symmetry`."""
        return self.candidates is None

    def may_campaign(self, node_id: str, current_term: int) -> bool:
        if current_term >= self.terms:
            return False
        return self.candidates is None or node_id in self.candidates

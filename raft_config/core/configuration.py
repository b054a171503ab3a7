"""Who belongs to the cluster: a value that is replicated in the log (thesis §4).

Each membership change is a log entry that holds the whole new `Configuration`. A node uses the
latest configuration in its log as soon as it is stored, committed or not. `membership` decides when
a change is allowed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace

REMEMBERED_REMOVALS = 64
"""How many removed ids a configuration keeps, so that a removed node can be informed."""

FIRST_VERSION = 1
"""The protocol version that is assumed for a member until it has answered."""


@dataclass(frozen=True, slots=True)
class Member:
    """A voter or a learner. Its id never changes; the other fields change through the log."""

    node_id: str
    address: str = ""
    voter: bool = True
    promote: bool = True
    """Whether a learner becomes a voter automatically once it has caught up."""
    incarnation: str = ""
    """Identifies the node's database; "" until its first answer. See `fencing`."""
    version: int = FIRST_VERSION
    """The highest protocol version that this member is known to speak."""


@dataclass(frozen=True, slots=True)
class Configuration:
    """The members as of the log entry at `index`; 0 for the initial ones, which are not logged."""

    members: tuple[Member, ...] = ()
    index: int = 0
    removed: tuple[str, ...] = ()
    generation: str = ""
    """Identifies the history that the log belongs to.

    Founding a cluster starts a generation. Restoring a backup starts another, and so does
    recovering from a lost majority. Nodes of different generations accept nothing from each other.
    """
    voters: frozenset[str] = field(init=False, repr=False, compare=False)
    by_id: Mapping[str, Member] = field(init=False, repr=False, compare=False)
    majority: int = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        voters = frozenset(member.node_id for member in self.members if member.voter)
        object.__setattr__(self, "voters", voters)
        object.__setattr__(self, "by_id", {member.node_id: member for member in self.members})
        object.__setattr__(self, "majority", len(voters) // 2 + 1)

    @property
    def is_unknown(self) -> bool:
        """Whether this is the empty configuration of a node that has not joined a cluster yet."""
        return not self.members and not self.generation

    def is_only_member(self, node_id: str) -> bool:
        return self.by_id.keys() == {node_id}

    def is_only_voter(self, node_id: str) -> bool:
        return self.voters == {node_id}

    def is_majority(self, node_ids: Collection[str]) -> bool:
        """Whether a majority of the voters is among these nodes; other nodes do not count."""
        return len(self.voters.intersection(node_ids)) >= self.majority

    @property
    def agreed_version(self) -> int:
        """The protocol version that every member speaks."""
        return min((member.version for member in self.members), default=FIRST_VERSION)

    def with_member(self, member: Member) -> Configuration:
        """This configuration with the member added; it replaces a member of the same id."""
        others = [other for other in self.members if other.node_id != member.node_id]
        members = sorted([*others, member], key=lambda peer: peer.node_id)
        removed = tuple(node_id for node_id in self.removed if node_id != member.node_id)
        return replace(self, members=tuple(members), removed=removed)

    def without_member(self, node_id: str) -> Configuration:
        """This configuration without the member, whose id is remembered as removed."""
        members = tuple(member for member in self.members if member.node_id != node_id)
        removed = (*self.removed, node_id)[-REMEMBERED_REMOVALS:]
        return replace(self, members=members, removed=removed)


def initial_configuration(members: Iterable[Member]) -> Configuration:
    """The first configuration. Every node that starts with it must be given the same members."""
    return Configuration(tuple(sorted(members, key=lambda member: member.node_id)))

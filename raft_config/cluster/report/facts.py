"""What a node says about itself to the other nodes; no setting is named."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace

from ... import __version__
from ...core.configuration import Configuration
from ...models import AnsweredRequest
from ...node.node import Node
from ...schema.encryption import key_ids
from ...storage.buckets import Tally
from ...storage.former_database import LeftBehind, left_behind
from ...storage.machines.digests import StateDigest, stored_digests
from ...storage.rebuild import has_changes
from ...storage.summary import NodeSummary
from ...storage.tallies import Tallies
from ...transport.auth import signer_for
from ...transport.validation import NodeId
from ...writing.encryption_keys import lacks_key
from ...writing.gate import approval_hash
from . import status

FROM_STATUS = (
    *("node_id", "role", "term", "last_log_index", "commit_index", "last_applied", "values_hash"),
    *("snapshot_index", "log_entries", "log_bytes", "snapshot_bytes", "may_lead", "drained"),
    *("version", "is_driven", "is_late"),
)
"""The facts that `ClusterStatus` has under the same name."""


@dataclass(frozen=True, slots=True)
class Facts:
    """What a node says about itself, at the time `clock_ms` of its own clock."""

    node_id: str
    incarnation: str
    generation: str
    role: str
    term: int
    leader_id: str
    """"" if it knows of none."""
    last_log_index: int
    last_log_term: int
    commit_index: int
    last_applied: int
    snapshot_index: int
    is_newcomer: bool
    """It has no log, and waits until the leader adds it."""
    may_lead: bool
    drained: bool
    halted_by: str
    release: str
    version: int
    clock_ms: int
    signs_with: str
    verifies: tuple[str, ...]
    """The ids of its secrets."""
    members: tuple[NodeId, ...]
    up: tuple[NodeId, ...]
    """On the leader: the members that answered recently, itself included."""
    values_hash: int | None = 0
    """The hash of the values at `last_applied`, equal on every node; None for an etcd."""
    checked_index: int = 0
    checked_hash: int = 0
    """The hash at `checked_index`, which every node remembers."""
    log_entries: int = 0
    log_bytes: int = 0
    snapshot_bytes: int = 0
    is_driven: bool = True
    """Whether a driver (raft_node, raft_tick or Celery) is running for it."""
    late_ms: int = 0
    """How late its driver was at most, in the last half minute."""
    is_late: bool = False
    """So late that a leader could lose its leadership."""
    is_rolled_back: bool = False
    """Its database is an older copy of itself, so it takes no part in the cluster."""
    member_incarnations: tuple[str, ...] = ()
    """The incarnation by which it knows each of `members`; "" before the first answer."""
    write_fault: str = ""
    """What keeps it from writing to its database, a value of `WriteFault`; "" if it can."""
    key_ids: tuple[str, ...] | None = None
    """The fingerprints of its ENCRYPTION_KEYS; None if its release does not name them."""
    lacks_key: bool = False
    """It cannot decrypt a secret that is stored or scheduled."""
    approval_hash: int | None = field(default=None, metadata={"key": "guarded_hash"})
    """A hash of the names that it declares with `approval=True`; None from an earlier release."""
    machine_digests: tuple[StateDigest, ...] = ()
    """The digests of its state machines. For etcd, those that the nodes have announced."""
    tallies: tuple[Tally, ...] | None = field(default=None, metadata={"key": "counts"})
    """Its counts for the roll-outs under way. For etcd, those that the nodes have announced.

    None from a release before 0.1.0, which sends another format under the key "tallies". Neither
    release then takes a step.
    """
    without_tallies: tuple[str, ...] = ()
    """For etcd: the nodes that run such a release."""

    has_changes: bool | None = None
    """Whether people or programs may have stored anything; None from an earlier release."""
    left_behind: str = ""
    """Without changes: what the node's former database holds, a value of `LeftBehind`."""
    peers: tuple[NodeId, ...] = ()
    """The ids in its PEERS; none from an earlier release."""

    @property
    def has_cluster(self) -> bool:
        """Whether it belongs to a cluster that has been founded, if only to one of its own."""
        return bool(self.members and self.commit_index)

    @property
    def is_blank(self) -> bool:
        """Whether it has nothing but the defaults, and no history."""
        return self.values_hash == 0 if self.has_changes is None else not self.has_changes

    @property
    def is_in_use(self) -> bool:
        """Whether there is something to lose in the cluster of this node."""
        return len(self.members) > 1 or self.values_hash != 0 or not self.is_blank

    @property
    def hashes(self) -> dict[int, int]:
        """The hash of the values, by the indexes at which it is known."""
        known = {self.checked_index: self.checked_hash}
        return known if self.values_hash is None else {**known, self.last_applied: self.values_hash}

    def has_removed(self, node_id: str, generation: str) -> bool:
        """Whether it leads the cluster of this generation, and that node is no longer a member."""
        is_same_cluster = self.generation == generation
        return self.role == "leader" and is_same_cluster and node_id not in self.members

    def is_ahead_of(self, leader: Facts) -> bool:
        """Whether the leader's database was replaced, and lacks entries that this node committed.

        The incarnation is compared too: the two may have answered at different moments.
        """
        is_replaced = self.knows_another_database_of(leader.node_id, leader.incarnation)
        return is_replaced and self.commit_index > leader.last_log_index

    def knows_another_database_of(self, node_id: str, incarnation: str) -> bool:
        """Whether that member had another database when this node first heard from it."""
        known = dict(zip(self.members, self.member_incarnations, strict=False))
        return known.get(node_id, "") not in ("", incarnation)

    @property
    def log(self) -> tuple[int, int]:
        """What decides whose log is the more complete one (Raft §5.4.1)."""
        return self.last_log_term, self.last_log_index


def describe(node: Node, here: status.ClusterStatus | None = None, *, trial: bool = False) -> Facts:
    """The facts of this node: its status, and what only other nodes need to know."""
    summary = node.summary()
    facts = own_facts(node, summary, here or status.from_summary(node, summary), trial=trial)
    tallies = Tallies(node.config.database).current(node.clock())
    return with_changes(node, replace(facts, tallies=tallies))


def with_changes(node: Node, facts: Facts) -> Facts:
    """Add `has_changes` and `left_behind`, which say where the settings are."""
    if has_stored_changes(node):
        return replace(facts, has_changes=True)
    found = left_behind(node.config.database)
    is_founding = node.config.peers and not (facts.has_cluster and len(facts.members) > 1)
    if found is LeftBehind.UNKNOWN and not is_founding:
        found = LeftBehind.NOTHING  # nothing else waits for that database
    return replace(facts, has_changes=False, left_behind=found.value)


def left_behind_by(nodes: Sequence[Facts]) -> list[Facts]:
    """The nodes whose former database may have the settings, unless one of them has settings."""
    if not all(facts.is_blank for facts in nodes):
        return []
    return [facts for facts in nodes if facts.left_behind]


def own_facts(
    node: Node, summary: NodeSummary, here: status.ClusterStatus, *, trial: bool
) -> Facts:
    """The facts without `tallies` and those of `with_changes`, which cost queries."""
    state = summary.state
    signer = signer_for(node.config)
    configuration = state.configuration
    return Facts(
        **{name: getattr(here, name) for name in FROM_STATUS},
        incarnation=state.incarnation,
        generation=configuration.generation,
        leader_id=here.leader_id or "",
        last_log_term=state.last_log_term,
        checked_index=summary.checked_index,
        checked_hash=summary.checked_hash,
        late_ms=int(here.lateness_seconds * 1000),
        is_newcomer=not configuration.members and not state.last_log_index,
        halted_by=here.halted_by[:500],
        machine_digests=stored_digests(node.config.database, state.node_id),
        is_rolled_back=summary.is_rolled_back,
        release=__version__,
        clock_ms=int(node.clock() * 1000),
        signs_with=signer.key_id if signer else "",
        verifies=tuple(signer.key_ids) if signer else (),
        key_ids=key_ids(),
        approval_hash=approval_hash(),
        lacks_key=lacks_key(scheduled=True),
        peers=tuple(node.config.peers),
        members=tuple(configuration.by_id),
        member_incarnations=tuple(member.incarnation for member in configuration.members),
        write_fault=fault.value if (fault := node.storage.write_fault(trial=trial)) else "",
        up=tuple(member.node_id for member in here.members if member.is_up)
        if state.is_leader
        else (),
    )


def has_stored_changes(node: Node) -> bool:
    """The value of `Facts.has_changes` for this node."""
    alias = node.config.database
    # The commands of a project's state machines are not in the history.
    has_commands = node.config.state_machines and AnsweredRequest.objects.using(alias).exists()
    return bool(has_commands) or has_changes(alias)


def survivors(configuration: Configuration, found: Iterable[Facts]) -> list[Facts]:
    """The members that still have their own database, the most complete log first.

    An older copy may have forgotten votes, so it cannot vote. Its log counts all the same: the
    first of these logs has each committed entry that any of them has (Raft §5.4.1).
    """
    own = [facts for facts in found if has_known_database(configuration, facts)]
    own.sort(key=lambda facts: facts.node_id)
    return sorted(own, key=lambda facts: (facts.log, not facts.is_rolled_back), reverse=True)


def has_known_database(configuration: Configuration, found: Facts) -> bool:
    """Whether its database is the one that the members know: neither wiped nor of another cluster.

    What it stores counts in the cluster only then.
    """
    member = configuration.by_id.get(found.node_id)
    return (
        member is not None
        and found.generation == configuration.generation
        and member.incarnation in ("", found.incarnation)
    )

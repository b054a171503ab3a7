"""The leader regularly compares what the nodes have applied, and raises an alarm if they differ.

Every node keeps two hashes of its values: at last_applied, and at the latest index that is a
multiple of 256. If two nodes have different hashes for the same index, one of the databases is
damaged. Under steady writes last_applied differs between nodes, so only the second hash can be
compared.

The digests of the project's state machines are compared in the same way. Each node recomputes its
own digests here.

With etcd, every node compares its own hash with the one that the most advanced node has stored in
etcd.
"""

from __future__ import annotations

import logging
import math
import threading
import time
from collections.abc import Mapping
from concurrent.futures import Future
from typing import Final

from django.db import Error as DatabaseFailure
from django.db import connections
from django.utils import translation

from ...conf.peers import follows_etcd
from ...core.configuration import Member
from ...node.node import Node, get_node
from ...process.threads import start_thread
from ...storage.machines.digests import stored_digests, take_digests
from ...storage.machines.registry import names_of_machines
from .machine_comparison import compare_machines
from .survey import PeerAnswer, begin_survey, collect

logger = logging.getLogger("raft_config")

INTERVAL_SECONDS: Final = 30.0

DIGEST_SHARE: Final = 0.005
"""The fraction of time that may be spent on digests. Slow ones are recomputed less often."""

LONGEST_INTERVAL_SECONDS: Final = 600.0


class ConsistencyCheck:
    """The periodic comparison, one per process.

    It never blocks: one call sends the queries, and a later call reads the answers.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._next_at = 0.0
        self._next_digests_at = 0.0
        self._before: dict[int, int] = {}
        self._asked_members: tuple[Member, ...] = ()
        self._under_way: dict[str, Future[PeerAnswer]] = {}

    def run_if_due(self) -> None:
        """Query the members when due, and compare when all have answered."""
        node = get_node()
        with self._lock:
            if time.monotonic() >= self._next_digests_at and names_of_machines():
                self._next_digests_at = math.inf
                # In a thread: heartbeats must not wait for a snapshot.
                start_thread("raft-digests", self._renew_digests, node)
            self._drop_outdated_answers(node)
            if self._under_way:
                if all(future.done() for future in self._under_way.values()):
                    answers = collect(self._under_way, 0.0)
                    self._under_way = {}
                    compare_hashes(node, self._before, answers)
            elif time.monotonic() >= self._next_at:
                self._next_at = time.monotonic() + INTERVAL_SECONDS
                if _should_compare(node):
                    self._before = _own_hashes(node)
                    self._asked_members = node.state.configuration.members
                    self._under_way = begin_survey(node, node.config.rpc_timeout_seconds)

    def _drop_outdated_answers(self, node: Node) -> None:
        """Make a new query due if the members have changed since they were asked.

        A web process drives only now and then, so it may read its answers much later. By then, a
        damaged node may have been replaced, and its old answer would accuse the new node.
        """
        if self._under_way and node.state.configuration.members != self._asked_members:
            self._under_way = {}
            self._next_at = 0.0

    def _renew_digests(self, node: Node) -> None:
        begun_at = time.monotonic()
        try:
            if len(node.state.configuration.members) > 1:
                take_digests(node.config.database)
        except DatabaseFailure as error:
            logger.debug("The digests of the state machines were not stored: %s", error)
        finally:
            now = time.monotonic()
            pause = min((now - begun_at) / DIGEST_SHARE, LONGEST_INTERVAL_SECONDS)
            self._next_digests_at = now + max(INTERVAL_SECONDS, pause)
            connections.close_all()


def _should_compare(node: Node) -> bool:
    """Whether this node runs the comparison: the leader does, and every node with etcd.

    So does a former leader that has raised an alarm, because no other node can clear it.
    """
    state = node.state
    is_responsible = state.is_leader or follows_etcd(state.configuration)
    return is_responsible or bool(node.journal.tables.disagreement())


def _own_hashes(node: Node) -> dict[int, int]:
    """The hashes of its values that this node knows, by index."""
    return dict([node.storage.checked_hash(), node.storage.applied_hash()])


def compare_hashes(
    node: Node, before: Mapping[int, int], answers: Mapping[str, PeerAnswer]
) -> None:
    """Compare the peers' hashes with ours, and raise or clear the alarm.

    `before` holds this node's hashes from before the query. Its current hashes are used too.
    """
    ours = {**before, **_own_hashes(node)}
    reported_id = node.journal.tables.disagreement()
    generation = node.state.configuration.generation
    agrees = _agreement_by_peer(ours, answers, generation)
    differing = sorted(node_id for node_id, is_equal in agrees.items() if not is_equal)
    # If several nodes differ and none agrees, this one is wrong.
    is_wrong = not any(agrees.values()) and (len(differing) > 1 or reported_id == node.node_id)
    wrong = [node.node_id] if is_wrong else differing
    agrees[node.node_id] = any(agrees.values())
    others = [answer.facts for answer in answers.values()]
    own = stored_digests(node.config.database, node.node_id)
    machines = compare_machines(generation, own, others) if names_of_machines() else []
    # With etcd, the other nodes are known by their digests alone.
    for machine in machines:
        for node_id in machine.groups[0]:
            if node_id not in answers:
                agrees.setdefault(node_id, True)
    differing_machines = [machine for machine in machines if machine.differing]
    if differing_machines and not differing:
        first = differing_machines[0]
        if reported_id not in first.differing:
            with translation.override(None):
                logger.critical("%s", first.finding().sentence, extra={"node": node.node_id})
            subject = first.differing[0]
            node.journal.note("disagreement", subject=subject, term=node.state.current_term)
    elif differing and reported_id not in wrong:
        facts = {"node": node.node_id, "peer": differing[0]}
        logger.critical(
            "Node %s has applied different changes from this node. Run raft_verify on both.",
            differing[0],
            extra=facts,
        )
        node.journal.note("disagreement", subject=wrong[0], term=node.state.current_term)
    elif reported_id and agrees.get(reported_id):
        node.journal.note("agreement", subject=reported_id, term=node.state.current_term)


def _agreement_by_peer(
    ours: Mapping[int, int], answers: Mapping[str, PeerAnswer], generation: str
) -> dict[str, bool]:
    """Whether each peer's hashes equal ours. Peers that cannot be compared are left out."""
    agrees = {}
    for node_id, answer in answers.items():
        if answer.facts is None or answer.facts.generation != generation:
            continue
        theirs = answer.facts.hashes
        common_indexes = (theirs.keys() & ours.keys()) - {0}
        if common_indexes:
            agrees[node_id] = all(ours[index] == theirs[index] for index in common_indexes)
    return agrees


comparison: Final = ConsistencyCheck()
"""The check of this process."""

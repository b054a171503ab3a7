"""Each shortcut of the search loses nothing, at bounds that are small enough to do without it."""

from dataclasses import replace
from itertools import permutations

import pytest

from raft_config.core import election
from raft_config.core.effects import Send
from raft_config.core.events import TakeSnapshot

from ..simulation.planted import Bug, planted
from . import node
from .bounds import SMALL, Bounds
from .cluster import KEPT, Cluster
from .node import Action, RunningNode, envelopes_of
from .search import search
from .symmetry import Renaming


def with_every_renaming(cluster, states):
    """Without `symmetric_key`, which is under test. A state is a set: each node knows its name."""
    node_ids = cluster.bounds.node_ids
    numbers = set().union(*states)
    found = set()
    for names in permutations(node_ids):
        rename = Renaming(node_ids, names).rename
        renamed = {number: cluster.number(rename(cluster.values[number])) for number in numbers}
        for state in states:
            found.add(frozenset(renamed[number] for number in state))
    return found


@pytest.mark.parametrize(
    "bounds",
    [
        Bounds(terms=2, entries=1),
        Bounds(terms=1, entries=1, late_message=True),
        Bounds(terms=1, entries=1, restarts=True, snapshots=True),
        Bounds(terms=1, entries=2, removals=True),
    ],
    ids=["elections", "late message", "restarts and snapshots", "removals"],
)
def test_symmetry_loses_no_state_and_invents_none(bounds):
    cluster = Cluster(bounds)
    every_state = search(cluster, symmetry=False)
    one_of_each_kind = search(cluster)
    assert with_every_renaming(cluster, one_of_each_kind) == set(map(frozenset, every_state))
    assert len(every_state) > 5 * len(one_of_each_kind)  # three names have six orders


def test_symmetry_loses_no_state_if_the_nodes_differ_from_the_start():
    cluster = Cluster(SMALL["additions"])
    every_state = search(cluster, symmetry=False)
    one_of_each_kind = search(cluster)
    assert with_every_renaming(cluster, one_of_each_kind) >= set(map(frozenset, every_state))
    assert len(every_state) > len(one_of_each_kind)


def test_core_that_prefers_a_name_fails_the_test_of_symmetry():
    bug = Bug(
        "no vote for c", election.handle_request_vote, "granted = (", "granted = sender < 'c' and ("
    )
    with planted(bug), pytest.raises(AssertionError):
        test_symmetry_loses_no_state_and_invents_none(Bounds(terms=1, entries=1))


def test_dropped_fields_change_nothing_else(monkeypatch):
    cluster = Cluster(Bounds(terms=2, entries=2, founded=True))
    expected = set(search(cluster, symmetry=False))

    monkeypatch.setattr(node, "reduced", node.with_timers_reset)
    detailed = Cluster(cluster.bounds)
    detailed_states = search(detailed, symmetry=False)

    numbers = []
    for value in detailed.values:
        if isinstance(value, node.Node):
            plain = replace(value, state=node.without_bookkeeping(value.state))
            numbers.append(cluster.number(plain))
        else:
            numbers.append(cluster.number(value))
    assert {tuple(numbers[part] for part in state) for state in detailed_states} == expected
    assert len(detailed_states) > len(expected)


def test_each_request_of_the_core_can_arrive_in_the_search():
    bounds = Bounds(terms=2, entries=2, founded=True, snapshots=True, removals=True)
    cluster = Cluster(bounds)
    transitions = set()
    for state in search(cluster):
        for step in cluster.steps(state):
            transitions.update(step.transitions)

    senders = set()
    for transition in transitions:
        before = cluster.values[transition.before]
        after = cluster.values[transition.after]
        effects = RunningNode(before, bounds).effects_of(transition.event)
        # The step that takes a snapshot still sends from the log as it was.
        ticking = before if transition.event == TakeSnapshot() else after
        for request in envelopes_of(effects, Send):
            senders.add(after.state.role.name)
            heartbeats = RunningNode(ticking, bounds).handle(Action.HEARTBEAT)
            assert request in [*after.under_way, *heartbeats]
    # A follower sends if it has just committed its own removal.
    assert senders == {"leader", "candidate", "follower"}


def test_founded_cluster_is_a_state_that_empty_nodes_reach():
    founded = Cluster(Bounds(terms=1, entries=1, founded=True))
    values = [founded.values[number] for number in founded.first_state()]
    assert [value.state.commit_index for value in values[:KEPT]] == [1, 1, 1]
    cluster = Cluster(Bounds(terms=1, entries=1))
    assert tuple(map(cluster.number, values)) in search(cluster, symmetry=False)

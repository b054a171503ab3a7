"""Each shortcut of the search loses nothing, at bounds that are small enough to do without it."""

from dataclasses import replace
from itertools import permutations

import pytest

from raft_config.core import election
from raft_config.core.configuration import FIRST_VERSION
from raft_config.core.effects import Send
from raft_config.core.events import Receive, TakeSnapshot
from raft_config.core.messages import Envelope, RequestTermResponse

from ..simulation.planted import Bug, planted
from . import reductions
from .bounds import Bounds, OlderCopy, Start, Wipe
from .cluster import Cluster
from .node import Node, RunningNode
from .search import search
from .searches import SMALL, founded
from .starts import first_state
from .state import HISTORY, NODES, READ, Step
from .steps import reads
from .steps.older_copies import OlderCopies
from .symmetry import HashableDict, Renaming

AWARE = OlderCopy.HEARS_THE_AWARE


# -- names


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


ALIKE_AT_THE_START = {
    "elections": Bounds(terms=2, entries=1),
    "late message": Bounds(terms=1, entries=1, late_message=True),
    "restarts and snapshots": Bounds(terms=1, entries=1, restarts=True, snapshots=True),
    "removals": Bounds(terms=1, entries=2, removals=True),
}


@pytest.mark.parametrize("bounds", ALIKE_AT_THE_START.values(), ids=ALIKE_AT_THE_START)
def test_symmetry_loses_no_state_and_invents_none(bounds):
    cluster = Cluster(bounds)
    every_state = search(cluster, symmetry=False)
    one_of_each_kind = search(cluster)
    assert with_every_renaming(cluster, one_of_each_kind) == set(map(frozenset, every_state))
    assert len(every_state) > 5 * len(one_of_each_kind)  # three names have six orders


_REJOINING = founded(
    terms=1, entries=5, batch=5, version=FIRST_VERSION, proposals=False, rejoining=True
)
DIFFERENT_AT_THE_START = {
    "additions": SMALL["additions"],
    "reads and forwards": founded(terms=1, entries=2, reads=True, forwards=True),
    "transfers and drains": founded(terms=1, entries=1, transfers=True, drains=True),
    "rest and fetches": founded(terms=1, entries=1, rest=True, fetches=True),
    "rejoining": replace(_REJOINING, wipe=Wipe.AT_ANY_TIME),
    "older copy": founded(terms=1, entries=3, older_copy=AWARE),
    "recovery": replace(_REJOINING, entries=4, recovery=True),
}


@pytest.mark.parametrize("bounds", DIFFERENT_AT_THE_START.values(), ids=DIFFERENT_AT_THE_START)
def test_symmetry_loses_no_state_if_the_nodes_differ_from_the_start(bounds, monkeypatch):
    follow_every_read(monkeypatch)
    cluster = Cluster(bounds)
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


# -- what a node forgets


def states_of(bounds):
    """Each state as a tuple of values, so that two searches can be compared."""
    cluster = Cluster(bounds)
    return [
        tuple(cluster.values[number] for number in state)
        for state in search(cluster, symmetry=False)
    ]


class Blurred:
    """Turns states into numbers that are equal if the nodes are, once `blur` has changed them."""

    def __init__(self, blur):
        self.blur = blur
        self.numbers = {}

    def __call__(self, states):
        parts = {id(part): part for state in states for part in state}
        numbers = {key: self.number(part) for key, part in parts.items()}
        return {tuple(numbers[id(part)] for part in state) for state in states}

    def number(self, part):
        return self.numbers.setdefault(self.blur(part), len(self.numbers))


def in_each_node(change_state):
    def blur(part):
        if not isinstance(part, Node):
            return part
        return replace(part, state=change_state(part.state), copy=blur(part.copy))

    return blur


@pytest.mark.parametrize(
    "bounds",
    [
        founded(terms=2, entries=2),
        Bounds(nodes=2, terms=2, entries=2),
        replace(SMALL["rejoining a grown cluster"], terms=2, entries=8, batch=4, candidates="b"),
    ],
    ids=["founded", "empty", "rejoining"],
)
def test_dropped_fields_change_nothing_else(bounds, monkeypatch):
    blurred = Blurred(in_each_node(reductions.without_bookkeeping))
    expected = states_of(bounds)
    monkeypatch.setattr(reductions, "without_bookkeeping", lambda state: state)
    detailed = states_of(bounds)
    assert blurred(detailed) == blurred(expected)
    assert len(detailed) > len(expected)


def without_counts(part):
    if isinstance(part, Envelope):
        return replace(part, saves={})
    if not isinstance(part, Node):
        return part
    return replace(
        part,
        state=part.state.with_changes(durable_saves=0, peer_saves=HashableDict()),
        under_way=frozenset(map(without_counts, part.under_way)),
        copy=without_counts(part.copy),
        lost_saves=part.lost_saves and range(len(part.lost_saves)),
    )


COUNTED = {
    "without the file": founded(nodes=2, terms=2, entries=3, older_copy=AWARE),
    "with the file": founded(terms=1, entries=3, older_copy=OlderCopy.WITH_THE_FILE),
    "wipe": founded(terms=2, entries=3, candidates="b", proposals=False, wipe=Wipe.AT_ANY_TIME),
}


@pytest.mark.parametrize("bounds", COUNTED.values(), ids=COUNTED)
def test_counting_every_save_changes_nothing_else(bounds, monkeypatch):
    blurred = Blurred(without_counts)
    expected = states_of(bounds)
    monkeypatch.setattr(reductions, "counts_saves", lambda _node: True)
    monkeypatch.setattr(reductions, "reports_saves", lambda _node, _bounds: True)
    detailed = states_of(bounds)
    assert blurred(detailed) == blurred(expected)
    assert len(detailed) > len(expected)


def test_silence_and_waking_only_forbid_steps(monkeypatch):
    bounds = founded(nodes=2, terms=2, entries=2, rest=True, timeouts=True)
    blurred = Blurred(in_each_node(reductions.without_silence))
    expected = states_of(bounds)
    monkeypatch.setattr(reductions, "without_silence", lambda state: state)
    detailed = states_of(bounds)
    assert blurred(detailed) <= blurred(expected)
    assert len(detailed) > len(expected)


def test_other_ages_of_a_copy_change_nothing(monkeypatch):
    bounds = SMALL["older copy of a resting leader"]
    blurred = Blurred(in_each_node(reductions.without_silence))
    expected = states_of(bounds)
    monkeypatch.setattr(OlderCopies, "_ages", lambda _kind, _copy: [0.9, 5.7, 5.9, 6.5, 6.7])
    detailed = states_of(bounds)
    assert blurred(detailed) == blurred(expected)
    assert len(detailed) > len(expected)


# -- reads


def follow_every_read(monkeypatch):
    monkeypatch.setattr(reads, "may_do_harm", lambda _read: True)


def test_reads_that_are_not_followed_do_no_harm_and_change_nothing_else(monkeypatch):
    may_do_harm = reads.may_do_harm

    def blur(part):
        is_harmless = isinstance(part, reads.Read) and not may_do_harm(part)
        return None if is_harmless else part

    # The reads that may do harm are those of an older copy.
    bounds = founded(terms=1, entries=3, reads=True, older_copy=AWARE)
    blurred = Blurred(blur)
    expected = states_of(bounds)
    assert any(state[READ] for state in expected)
    follow_every_read(monkeypatch)
    detailed = states_of(bounds)
    assert blurred(detailed) == blurred(expected)
    assert len(detailed) > len(expected)


def test_progress_of_the_leader_changes_nothing_about_a_read(monkeypatch):
    without_progress = reads.without_progress

    def blur(part):
        if isinstance(part, reads.Read):
            return replace(part, leader=without_progress(part.leader))
        return part

    bounds = founded(terms=1, entries=3, reads=True, wipe=Wipe.AT_ANY_TIME)
    follow_every_read(monkeypatch)
    blurred = Blurred(blur)
    expected = states_of(bounds)
    monkeypatch.setattr(reads, "without_progress", lambda leader: leader)
    detailed = states_of(bounds)
    assert blurred(detailed) == blurred(expected)
    assert len(detailed) > len(expected)


def test_late_answers_to_the_followed_read_change_nothing_else(monkeypatch):
    answers = reads.Reads._answers

    def also_kept(kind, state):
        for step in answers(kind, state):
            yield step
            for arrival in step.transitions:
                yield from (Step((arrival,), kept=answer) for answer in arrival.sent)

    def without_the_kept_message(states):
        return {(*state[NODES], state[READ], state[HISTORY]) for state in states}

    bounds = founded(
        nodes=2, terms=2, entries=1, reads=True, late_message=True, late_type=RequestTermResponse
    )
    follow_every_read(monkeypatch)
    expected = states_of(bounds)
    monkeypatch.setattr(reads.Reads, "_answers", also_kept)
    detailed = states_of(bounds)
    assert without_the_kept_message(detailed) == without_the_kept_message(expected)
    assert len(detailed) > len(expected)


# -- messages, and the start


@pytest.mark.parametrize(
    ("bounds", "roles"),
    [
        (
            founded(terms=2, entries=2, snapshots=True, removals=True),
            {"leader", "candidate", "follower"},
        ),
        (founded(nodes=2, terms=2, entries=2, transfers=True), {"leader", "candidate"}),
        (SMALL["older copy of a resting leader"], {"leader", "follower"}),
    ],
    ids=["snapshots and removals", "transfers", "older copy of a resting leader"],
)
def test_each_request_of_the_core_can_arrive_in_the_search(bounds, roles):
    cluster = Cluster(bounds)
    transitions = set()
    for state in search(cluster):
        for step in cluster.steps(state):
            transitions.update(step.transitions)

    senders = set()
    for transition in transitions:
        event = transition.event
        is_unheard = isinstance(event, Receive) and not cluster.hears(
            transition.before, event.envelope
        )
        if is_unheard or transition.replaces_database:
            continue
        running = RunningNode(cluster.values[transition.before], bounds)
        requests = running.envelopes_of(running.effects_of(event), Send)
        # The step that takes a snapshot still sends from the log as it was.
        sender = transition.before if event == TakeSnapshot() else transition.after
        for request in requests:
            senders.add(running.state.role.name)
            possible = [message for _ticks, message in cluster.requests(sender)]
            assert cluster.number(request) in possible
    # A follower sends if it has just committed its own removal, or has woken up.
    assert senders == roles


def test_founded_cluster_is_a_state_that_empty_nodes_reach():
    cluster = Cluster(founded(terms=1, entries=1))
    start = tuple(cluster.values[number] for number in first_state(cluster))
    assert [node.state.commit_index for node in start[NODES]] == [1, 1, 1]
    assert start in states_of(Bounds(terms=1, entries=1))


@pytest.mark.parametrize(
    ("start", "voters"),
    [(Start.GROWN, "a a a ab ab abc"), (Start.REGROWN, "abc abc ac a a ab ab abc")],
)
def test_log_of_a_cluster_that_has_grown_names_a_as_the_only_voter(start, voters):
    cluster = Cluster(replace(SMALL["rejoining a grown cluster"], start=start))
    for node in cluster.nodes_of(first_state(cluster)):
        assert node.state.commit_index == node.state.last_log_index
        logged = ["".join(sorted(entry.configuration.voters)) for entry in node.entries]
        assert logged == voters.split()

"""A cluster that has nothing to do rests, and wakes up when a leader is needed."""

from dataclasses import replace

import pytest

from raft_config.core import Configuration, Member, next_deadline
from raft_config.core.effects import Accepted, Refusal, Refused, Send
from raft_config.core.events import (
    AddLearner,
    Drain,
    Propose,
    TakeSnapshot,
    Tick,
    TransferLeadership,
    Wake,
)
from raft_config.core.messages import (
    AppendEntries,
    PreVoteResponse,
    RequestPreVote,
    Rest,
    WakeUp,
)
from raft_config.core.state import PROTOCOL_VERSION
from raft_config.core.step_context import allowed_silence
from raft_config.memory import MemoryNetwork, MemoryNode

from .build import (
    HEARTBEAT,
    JITTER,
    NOW,
    SETTINGS,
    TIMEOUT,
    follower,
    leader,
    messages_to,
    of_type,
    talk,
)

INTERVAL = 4.0


class Cluster:
    """The leader a, and its followers b and c, all with the same log and the same clock."""

    def __init__(self, *, interval=INTERVAL):
        members = [Member(name, incarnation=name, version=PROTOCOL_VERSION) for name in "abc"]
        common = {
            "log": "1",
            "commit": 1,
            "configuration": Configuration(tuple(members), 1),
            "settings": replace(SETTINGS, rest_interval_seconds=interval),
        }
        own = {x: {"node_id": x, "incarnation": x, "version": PROTOCOL_VERSION} for x in "abc"}
        self.nodes = {
            node_id: follower(leader_id="a", **own[node_id], **common) for node_id in "bc"
        }
        self.nodes["a"] = leader(term=1, **own["a"], **common)
        self.a, self.b, self.c = (self.nodes[node_id] for node_id in "abc")
        self.now = NOW
        self.up = "abc"

    def run(self, seconds):
        """Tick each node that is up; return the requests that arrived."""
        arrived = []
        for _ in range(round(seconds / HEARTBEAT)):
            self.now += HEARTBEAT
            for node in self.nodes.values():
                node.now = self.now
            for node_id in self.up:
                arrived += self.deliver(self.nodes[node_id].step(Tick()))
                self.nodes[node_id].apply()
        return [
            envelope.message
            for envelope in arrived
            if isinstance(envelope.message, Rest | AppendEntries)
        ]

    def deliver(self, effects):
        return talk(self.nodes, effects, among=self.up)

    @property
    def resting(self):
        return "".join(node_id for node_id in self.up if self.nodes[node_id].state.is_resting)


@pytest.fixture
def cluster():
    """It began to rest a little more than an election timeout ago."""
    made = Cluster()
    made.run(INTERVAL + 2 * TIMEOUT)
    assert made.resting == "abc"
    return made


def test_cluster_stays_awake_for_an_interval():
    cluster = Cluster()
    assert len(cluster.run(INTERVAL)) == 2 * INTERVAL / HEARTBEAT
    assert cluster.resting == ""


def test_change_starts_the_interval_again():
    cluster = Cluster()
    cluster.run(INTERVAL - 1)
    cluster.deliver(cluster.a.step(Propose((b"x",))))
    cluster.run(INTERVAL - 1)
    assert cluster.resting == ""


def test_each_follower_gets_one_heartbeat_in_an_interval(cluster):
    assert cluster.run(3 * INTERVAL) == [Rest(1, 1, 1, 4000)] * 6
    assert cluster.resting == "abc"


@pytest.mark.parametrize("values", [{"interval": 0}, {"interval": HEARTBEAT}])
@pytest.mark.parametrize("up", ["abc", "ab"])
def test_no_rest_if_it_is_turned_off(values, up):
    cluster = Cluster(**values)
    cluster.up = up
    assert not of_type(cluster.run(3 * INTERVAL), Rest)


def test_member_that_is_down_keeps_nobody_awake_and_catches_up_when_it_is_back():
    cluster = Cluster()
    cluster.up = "ab"
    cluster.deliver(cluster.a.step(Propose((b"x",))))
    cluster.run(3 * INTERVAL)
    assert cluster.resting == "ab"
    cluster.c.step(Drain(drained=True))
    cluster.c.step(Tick())  # from now on it asks for nothing
    cluster.up = "abc"
    cluster.run(INTERVAL + HEARTBEAT)
    assert (cluster.c.state.last_applied, cluster.resting) == (2, "")


@pytest.mark.parametrize("is_woken", [False, True])
def test_member_that_was_found_down_does_not_seem_up_again_when_the_rest_begins(is_woken):
    cluster = Cluster()
    cluster.run(INTERVAL / 2)
    cluster.up = "ab"
    cluster.run(TIMEOUT + HEARTBEAT)
    for _ in range(round(2 * INTERVAL / HEARTBEAT)):
        cluster.run(HEARTBEAT)
        if is_woken:
            cluster.deliver(cluster.a.step(Wake()))
        state, settings = cluster.a.state, replace(SETTINGS, rest_interval_seconds=INTERVAL)
        silence = cluster.now - state.role.progress["c"].contact_at
        assert silence >= allowed_silence(state, settings, cluster.now)


@pytest.mark.parametrize("has_lost_its_leader_before", [False, True])
def test_node_that_may_not_campaign_wakes_the_cluster_when_it_is_back(has_lost_its_leader_before):
    cluster = Cluster()
    cluster.c.step(Drain(drained=True))
    cluster.up = "ab"
    cluster.run(3 * INTERVAL)
    event = Tick()
    if has_lost_its_leader_before:
        cluster.c.step(Tick())
        assert not cluster.c.step(Tick(), now=cluster.now + 2 * TIMEOUT)
        event = Wake()
    cluster.up = "abc"
    cluster.deliver(cluster.c.step(event, now=cluster.now))
    assert (cluster.c.state.leader_id, cluster.resting) == ("a", "")


def test_heartbeat_that_is_lost_is_repeated_at_once(cluster):
    cluster.a.step(Tick(), now=(due := next_deadline(cluster.a.state)))
    assert next_deadline(cluster.a.state) == due + HEARTBEAT


@pytest.mark.parametrize("event", [Propose((b"x",)), AddLearner("d")])
def test_leader_appends_only_when_a_majority_has_answered_after_the_rest(cluster, event):
    effects = cluster.a.step(event)
    assert of_type(effects, Refused) == [Refused(Refusal.WAKING, "a")]
    cluster.deliver(effects)
    assert cluster.resting == ""
    assert of_type(cluster.a.step(event), Accepted)


def test_older_copy_of_a_resting_leader_steps_down():
    for event in (Tick(), Wake(), Propose((b"x",))):
        cluster = Cluster()
        cluster.run(INTERVAL + 2 * TIMEOUT)
        effects = cluster.a.step(event, now=cluster.now + INTERVAL)
        assert not of_type(effects, (Send, Accepted))
        assert (cluster.a.state.is_leader, cluster.a.state.is_resting) == (False, False)


def test_leader_that_has_entries_to_apply_stays_awake():
    cluster = Cluster()
    cluster.a.apply = list
    cluster.deliver(cluster.a.step(Propose((b"x",))))
    assert not of_type(cluster.run(3 * INTERVAL), Rest)


def test_leader_that_nobody_answers_after_a_rest_steps_down_an_election_timeout_later(cluster):
    cluster.up = "a"
    cluster.a.step(Wake())
    cluster.run(TIMEOUT - HEARTBEAT)
    assert cluster.a.state.is_leader
    cluster.run(HEARTBEAT)
    assert not cluster.a.state.is_leader


def test_leadership_can_be_transferred_during_a_rest(cluster):
    cluster.deliver(cluster.a.step(TransferLeadership()))
    assert (cluster.c.state.is_leader, cluster.resting) == (True, "")


def test_snapshot_needs_no_leader(cluster):
    cluster.deliver(cluster.b.step(TakeSnapshot()))
    assert cluster.resting == "abc"


def test_follower_that_needs_a_dead_leader_starts_everybodys_timeout(cluster):
    cluster.up = "bc"
    cluster.deliver(cluster.b.step(Wake()))
    deadlines = {next_deadline(node.state) for node in (cluster.b, cluster.c)}
    assert deadlines == {cluster.now + TIMEOUT * (1 + JITTER)}
    cluster.run(2 * TIMEOUT)
    assert cluster.b.state.is_leader


def test_dead_leader_is_replaced_even_if_nobody_asks(cluster):
    cluster.up = "bc"
    cluster.run(INTERVAL + 3 * TIMEOUT)
    assert cluster.b.state.is_leader


def test_request_for_a_vote_is_refused_and_wakes_the_leader(cluster):
    effects = cluster.b.receive("c", RequestPreVote(1, 1, 1), incarnation="c")
    assert messages_to(effects, "c") == [PreVoteResponse(1, 1, vote_granted=False)]
    assert messages_to(effects, "a") == [WakeUp(1)]


@pytest.mark.parametrize(("sender", "incarnation"), [("d", "d"), ("c", "wiped")])
@pytest.mark.parametrize("asked", "ab")
def test_node_that_is_no_member_gets_no_vote_and_wakes_nobody(cluster, asked, sender, incarnation):
    effects = cluster.nodes[asked].receive(sender, RequestPreVote(1, 9, 1), incarnation=incarnation)
    assert messages_to(effects, sender) == [PreVoteResponse(1, 1, vote_granted=False)]
    assert cluster.resting == "abc"


@pytest.mark.parametrize("message", [Rest(0, 1, 1, 4000), Rest(1, 2, 1, 4000)])
def test_follower_does_not_rest_for_an_old_leader_or_without_the_whole_log(message):
    node = Cluster().b
    node.receive("a", message, incarnation="a")
    assert not node.state.is_resting


def test_node_in_memory_wakes_up_when_it_forwards_a_proposal():
    network, settings = MemoryNetwork(), replace(SETTINGS, rest_interval_seconds=INTERVAL)
    nodes = [network.add(MemoryNode(x, network, members="abc", settings=settings)) for x in "abc"]
    network.run_until(lambda: all(node.state.is_resting for node in nodes))
    asked = next(node for node in nodes if not node.is_leader)
    asked.propose(b"{}")
    assert not asked.state.is_resting

"""The first state of a search. Each is built from empty nodes, by steps of the real core."""

from __future__ import annotations

from collections.abc import Iterable

from raft_config.core.configuration import Configuration
from raft_config.core.events import AddLearner, Event, Promote, Remove, TakeSnapshot

from .bounds import Start
from .cluster import Cluster
from .node import NEW_DATABASE, Action, empty_node, first_members
from .safety import Histories
from .state import HISTORY, State, Step, Transition
from .steps.elections import Campaign
from .steps.proposals import next_proposal
from .steps.recovery import Recovery
from .steps.replication import Heartbeat
from .steps.wipes import WipeWithJoin


def first_state(cluster: Cluster) -> State:
    script = Script(cluster)
    _STARTS[cluster.bounds.start](script)
    return script.state


def _empty(_script: Script) -> None:
    """There is no leader or entry yet."""


def _founded(script: Script) -> None:
    """Node a leads term 1, and all members have committed its whole log."""
    script.elect("a", voters=script.bounds.founders[1:])
    script.settle()


def _grown(script: Script) -> None:
    """Node a has founded the cluster alone, and then added the others."""
    _founded(script)
    _add_the_others(script)


def _regrown(script: Script) -> None:
    """All nodes have founded the cluster. Node a has removed the others, and added them again."""
    _founded(script)
    for node_id in script.bounds.node_ids[1:]:
        script.handle("a", Remove(node_id))
        script.settle()
    _add_the_others(script)


def _replaced(script: Script) -> None:
    """As `_grown`, and all nodes have a snapshot of a's time alone. Then a has lost its database.

    Node b leads term 2. It has added the new database and promoted it, but not yet reached it.
    """
    _founded(script)
    script.handle("a", TakeSnapshot())
    _add_the_others(script)
    script.handle("a", WipeWithJoin())
    script.elect("b", voters="c")
    script.settle("b", followers="c")
    new_database = AddLearner("a", incarnation=NEW_DATABASE, promote=False)
    for change in (Remove("a"), new_database, Promote("a")):
        script.handle("b", change)
        script.settle("b", followers="c")


def _two_generations(script: Script) -> None:
    """Node a is empty, and two leaders have added it. Neither has reached it yet.

    Node b leads term 3 of the longer log, whose first entries name a as the only voter. Node c
    leads term 2 of a new generation, as after the restore of a backup.
    """
    _founded(script)
    script.propose("a")
    script.propose("a")
    script.handle("a", AddLearner("b", incarnation="b"))
    script.settle(followers="b")
    script.handle("b", Campaign())  # nobody hears it, so the two leaders get different terms
    script.elect("b", voters="a")
    script.settle("b", followers="a")
    script.handle("b", Remove("a"))
    script.settle("b", followers="a")
    script.handle("a", WipeWithJoin())
    script.recover("c")
    script.elect("c", voters="")
    for leader in "bc":
        script.handle(leader, AddLearner("a", incarnation=NEW_DATABASE, promote=False))


def _add_the_others(script: Script) -> None:
    for node_id in script.bounds.node_ids[1:]:
        script.handle("a", AddLearner(node_id, incarnation=node_id))
        script.settle()  # which also promotes it


def _prepared(script: Script) -> None:
    """Node a leads term 3, and the network keeps b's acknowledgement of two entries of term 1.

    The leader of term 2 has replaced those entries on a. This takes five nodes: among fewer, that
    leader would have needed the vote of a or b.
    """
    script.elect("a", voters="de")
    script.propose("a")
    script.heartbeat_whose_answer_is_kept("a", "b")
    script.elect("e", voters="cd")
    script.heartbeat("e", "a")  # which replaces the log of a
    script.elect("a", voters="cd")


def _diverged(script: Script) -> None:
    """Node a leads term 1, and only b has its command. Node e leads term 2, without it."""
    _founded(script)
    script.propose("a")
    script.heartbeat("a", "b")
    script.elect("e", voters="cd")


_STARTS = {
    Start.EMPTY: _empty,
    Start.FOUNDED: _founded,
    Start.GROWN: _grown,
    Start.REGROWN: _regrown,
    Start.REPLACED: _replaced,
    Start.TWO_GENERATIONS: _two_generations,
    Start.PREPARED: _prepared,
    Start.DIVERGED: _diverged,
}


class Script:
    """Takes chosen steps, one after the other, beginning with empty nodes."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.bounds = bounds = cluster.bounds
        nodes = []
        for node_id in bounds.node_ids:
            members = first_members(bounds) if node_id in bounds.founders else Configuration()
            incarnation = node_id if bounds.loses_data else ""
            nodes.append(empty_node(node_id, members, incarnation, bounds))
        self.state = tuple(map(cluster.number, [*nodes, None, None, Histories()]))

    def handle(self, node_id: str, event: Event | Action) -> Transition:
        transition = self.cluster.handle(self._node(node_id), event)
        self._take(Step((transition,)))
        return transition

    def propose(self, leader: str) -> None:
        self.handle(leader, next_proposal(self.cluster.values[self._node(leader)]))

    def recover(self, node_id: str) -> None:
        self._take(Recovery(self.cluster).recovery_of(self._node(node_id), self.state[HISTORY]))

    def elect(self, candidate: str, voters: str) -> None:
        """Each of the voters gets the request, even if the candidate has won by then."""
        self.handle(candidate, Campaign())
        requests = [request for _ticks, request in self.cluster.requests(self._node(candidate))]
        self._deliver(requests, voters)

    def settle(self, leader: str = "a", followers: str = "bcde") -> None:
        """The leader sends heartbeats until nothing changes any more."""
        before = None
        while self.state != before:
            before = self.state
            self.heartbeat(leader, followers)

    def heartbeat(self, leader: str, followers: str) -> None:
        tick = self.handle(leader, Heartbeat())
        self._deliver(tick.sent, followers)

    def heartbeat_whose_answer_is_kept(self, leader: str, follower: str) -> None:
        tick = self.handle(leader, Heartbeat())
        (request,) = self._addressed_to(tick.sent, follower)
        arrival = self.cluster.arrival(self.state, request)
        (answer,) = arrival.sent
        self._take(Step((arrival,), kept=answer))

    def _deliver(self, requests: Iterable[int], recipients: str) -> None:
        """The requests to these recipients arrive, and so do their answers."""
        for request in self._addressed_to(requests, recipients):
            *_, answered = self.cluster.exchanges(self.state, (), request)
            self._take(answered)

    def _addressed_to(self, requests: Iterable[int], recipients: str) -> list[int]:
        values = self.cluster.values
        return [request for request in requests if values[request].recipient in recipients]

    def _node(self, node_id: str) -> int:
        return self.state[self.bounds.node_ids.index(node_id)]

    def _take(self, step: Step) -> None:
        self.state = self.cluster.take(self.state, step)

"""What a project does to its state machines: awkward commands, fatal ones, edits by hand."""

from __future__ import annotations

import random
import threading
import uuid
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, suppress

import requests

from benchmarks.nodes import wait_for

from .cluster import FaultyCluster
from .databases import connect
from .operating import removed
from .registry import Proof, again_and_again, fault
from .tickets import COUNTS

ANSWERS = {"caught duplicate": 409, "rollback": 200, "long text": 409, "callback": 200}
ECHOES = "select count(*) from raft_config_answeredrequest where request_id like 'echo-%'"
HALTED = "select last_applied + 1 from raft_config_node where halted_by <> '' and not may_lead"
LOG = "select last_log_term, last_log_index from raft_config_node"
ALARMS = "select id from raft_config_event where kind = 'disagreement' and subject = '{}'"

CHECKED_ENTRIES = 1024
"""As in `storage.machines.digests`, which cannot be imported without Django's settings."""


def _send(cluster: FaultyCluster, machine: str, command: str) -> int:
    """The status of the answer from any node; 0 for none."""
    url = f"{cluster.cluster.node(random.choice(cluster.node_ids)).site_url}commands/{machine}/"
    with suppress(requests.RequestException):
        body = {"command": command, "request_id": uuid.uuid4().hex}
        return requests.put(url, json=body, timeout=10).status_code
    return 0


@fault("commands that fail in awkward ways", seconds=2)
def awkward_commands(cluster: FaultyCluster) -> Iterator[Proof]:
    """They share batches with those of the clients, other ones on each node."""
    answered: Counter[str] = Counter()

    def send(_ends: threading.Event) -> None:
        for command, status in ANSWERS.items():
            machine = "echo" if command == "callback" else random.choice([*COUNTS])
            answered[command] += _send(cluster, machine, command) == status

    with again_and_again(send, threads=2):
        wait_for(lambda: all(answered[answer] for answer in ANSWERS))
        wait_for(lambda: cluster.rows(cluster.node_ids[0], ECHOES)[0][0])
        yield lambda: f"{answered.total()} were answered as they should be"


@fault("a command stops every node, and is skipped", seconds=1, excused="giftwrap")
def fatal_command(cluster: FaultyCluster) -> Iterator[Proof]:
    wait_for(lambda: _send(cluster, "stock", "missing module") != requests.codes.unavailable)
    wait_for(lambda: all(cluster.rows(node_id, HALTED) for node_id in cluster.node_ids))
    ((index,),) = cluster.rows(cluster.node_ids[0], HALTED)
    yield lambda: f"all nodes have stopped before entry {index}"
    longest = max(cluster.node_ids, key=lambda node_id: cluster.rows(node_id, LOG))
    assert cluster.manage(longest, "raft_skip", str(index), "--yes")


@fault(
    "table of a state machine edited on one node",
    seconds=1,
    empties_a_node=True,
    excused="has another state",
)
def table_edited(cluster: FaultyCluster) -> Iterator[Proof]:
    """The leader finds it although commands never stop, and the node is replaced."""
    edited = random.choice(cluster.followers())

    def alarms() -> int:
        others = {*cluster.node_ids} - {edited}
        return sum(len(cluster.rows(node_id, ALARMS.format(edited))) for node_id in others)

    before = alarms()
    with closing(connect(cluster, edited)) as connection:
        connection.execute("insert into demo_site_stockitem values ('By hand', 1)")
    _wait_for_next_digest(cluster, edited)
    wait_for(lambda: alarms() > before, 300)
    yield lambda: f"the leader has named {edited}"
    cluster.kill(edited)
    wait_for(lambda: removed(cluster, edited), 90)
    cluster.renew(edited)
    wait_for(lambda: cluster.has_vote(edited), 90)


def _wait_for_next_digest(cluster: FaultyCluster, node_id: str) -> None:
    """That takes up to a thousand entries, so the deadline is for each of them."""

    def applied() -> int:
        state = cluster.states().get(node_id)
        return 0 if state is None else state.last_applied

    first = wait_for(applied)
    last = first - first % CHECKED_ENTRIES + CHECKED_ENTRIES
    for index in range(first, last + 1):
        wait_for(lambda index=index: applied() >= index)

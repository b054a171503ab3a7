"""Everything that nodes have sent each other is sent again, ten times and in any order."""

from __future__ import annotations

import random
import re
import socket
import sqlite3
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any

import pytest

from benchmarks.nodes import wait_for
from demo_site.processes import RAFT, WEB
from raft_config.state_machine import decode_command

from .clients import Clients
from .cluster import FaultyCluster, running
from .proxied import HOST
from .registers import REGISTERS
from .verdict import problems_in_logs

pytestmark = [pytest.mark.e2e, pytest.mark.long]

RUN_SECONDS = 2.0
TIMES = 10
DEADLINE = re.compile(rb"Raft-Deadline: \d+\r\n")

Tables = dict[str, list[dict[str, Any]]]
SENDERS = 8

NODE, LOG, ANSWERED = "raft_config_node", "raft_config_logentry", "raft_config_answeredrequest"
NOT_COMPARED = {
    *("raft_config_event", "raft_config_sample", "sqlite_sequence"),  # the journal, for people
    *(LOG, "raft_config_snapshot", "raft_config_snapshotchunk"),  # see `_not_answered`
    "raft_config_machinedigest",  # taken at the present index whenever a peer asks
}
POSITIONS = {
    *("last_log_index", "last_log_term", "commit_index", "last_applied", "durable_saves"),
    *("base_index", "base_term", "snapshot_index", "unsnapshotted_bytes", "incoming"),
    *("checked_index", "checked_hash", "peer_saves"),
    *("role_data", "role_lag"),
    *("rest_seconds", "rest_changed_at", "quiet_since"),  # when whom was heard
}
"""Of the node's row: what tells where in the log it is, and not what it has promised or applied."""


def test_every_message_of_a_run_sent_again_changes_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MAX_CLOCK_SKEW_SECONDS", "600")  # or most would come too late to be taken
    monkeypatch.setenv("ELECTION_TIMEOUT_SECONDS", "5")  # a flood must not cost the leader its lead
    with running(3) as cluster:
        captured, leader = _captured(cluster)
        _forget_nonces(cluster)
        _let_lead(cluster, leader)
        before = {node_id: _tables(cluster, node_id) for node_id in cluster.node_ids}
        statuses = _send_again(cluster, captured)
        after = {node_id: _tables(cluster, node_id) for node_id in cluster.node_ids}
        taken = {name for name, status in statuses if status == 200}
        assert taken >= {"raft", "propose", "read_index"}, statuses
        assert statuses["raft", 200] > len(captured) / 2, statuses  # taken, once by each process
        assert not [answer for answer in statuses if answer[1] == 500], statuses
        for node_id in cluster.node_ids:
            assert not _changed(before[node_id], after[node_id]), (node_id, statuses)
            assert not _not_answered(before[node_id], after[node_id]), (node_id, statuses)
        assert not list(problems_in_logs(cluster, ""))


def _changed(before: Tables, after: Tables) -> list[str]:
    """The tables that are not as they were: votes, terms, members, values, history, answers."""
    return [
        f"{name}: {[row for row in rows if row not in after[name]][:3]} is now "
        f"{[row for row in after[name] if row not in rows][:3]}"
        for name, rows in before.items()
        if name not in NOT_COMPARED and rows != after[name]
    ]


def _not_answered(before: Tables, after: Tables) -> list[Any]:
    """A proposal that comes again stands in the log again, as a retry: one effect, one answer."""
    answered = {row["request_id"] for row in before[ANSWERED]}
    last = max(row["index"] for row in before[LOG])
    again = [row for row in after[LOG] if row["index"] > last and row["command"]]
    return [row for row in again if decode_command(row["command"]).request_id not in answered]


def _captured(cluster: FaultyCluster) -> tuple[list[tuple[str, bytes]], str]:
    """What nodes say to each other while clients write and read, and the lead moves.

    Also returns a node that was sent both changes and reads while it led.
    """
    urls = {node_id: cluster.cluster.node(node_id).site_url for node_id in cluster.node_ids}
    team = Clients(urls, REGISTERS)
    cluster.links.captures = True
    with team.at_work(2):
        time.sleep(RUN_SECONDS)
        follower = cluster.followers()[0]
        cluster.manage(cluster.wait_for_leader(), "raft_transfer", "--yes", follower)
        wait_for(lambda: team.succeeded() >= 50)
        leader = wait_for(lambda: _leader_with_calls(cluster))
    cluster.links.captures = False
    wait_for(lambda: cluster.leader() is not None and _are_level(cluster))
    return cluster.links.captured, leader


def _leader_with_calls(cluster: FaultyCluster) -> str | None:
    leader = cluster.leader()
    calls = {_name_of(request) for to, request in list(cluster.links.captured) if to == leader}
    return leader if calls >= {"propose", "read_index"} else None


def _name_of(request: bytes) -> str:
    return request.split(b" ", 2)[1].decode().split("/")[-2]


def _forget_nonces(cluster: FaultyCluster) -> None:
    """New processes know of no request; without ticks, nothing but a message changes a follower."""
    wait_for(lambda: _stands_still(cluster))
    for node_id in cluster.node_ids:
        cluster.stop(node_id, WEB)
        cluster.start(node_id, WEB)
    wait_for(lambda: all(map(cluster.answers, cluster.node_ids)))


def _let_lead(cluster: FaultyCluster, leader: str) -> None:
    """A leader takes proposals only while a majority answers its heartbeats."""

    def leads() -> bool:
        present_leader = cluster.wait_for_leader()
        if present_leader != leader:  # a slow restart has caused an election
            cluster.manage(present_leader, "raft_transfer", "--yes", leader)
        return present_leader == leader

    cluster.start(leader, RAFT)
    wait_for(leads)
    wait_for(lambda: cluster.manage(leader, "raft_config", "set", f"{REGISTERS[0]}=leads"))
    wait_for(lambda: _are_level(cluster))


def _stands_still(cluster: FaultyCluster) -> bool:
    """Whether all are level and nobody ticks; an entry may come while they are told to stop."""
    for node_id in cluster.node_ids:
        cluster.start(node_id, RAFT)
    wait_for(lambda: _are_level(cluster))
    for node_id in cluster.node_ids:
        cluster.kill(node_id, RAFT)
    return _are_level(cluster)


def _send_again(
    cluster: FaultyCluster, captured: list[tuple[str, bytes]]
) -> Counter[tuple[str, int]]:
    """How each kind of message was answered."""
    # A change would be refused for its deadline, but that header is not signed.
    again = [(node_id, DEADLINE.sub(b"", request)) for node_id, request in captured] * TIMES
    random.shuffle(again)
    with ThreadPoolExecutor(SENDERS) as pool:
        return Counter(pool.map(lambda request: _send(cluster, *request), again))


def _send(cluster: FaultyCluster, node_id: str, request: bytes) -> tuple[str, int]:
    with socket.create_connection((HOST, cluster.cluster.node(node_id).port), 30) as connection:
        connection.sendall(request)
        return _name_of(request), int(connection.recv(100).split(b" ", 2)[1])


def _are_level(cluster: FaultyCluster) -> bool:
    states = cluster.states().values()
    return len({(state.last_applied, state.last_log_index) for state in states}) == 1


def _tables(cluster: FaultyCluster, node_id: str) -> Tables:
    """All that a node knows, but for its positions in the log."""
    path = cluster.cluster.node(node_id).folder / "db.sqlite3"
    with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as database:
        database.row_factory = sqlite3.Row
        names = database.execute("select name from sqlite_master where type = 'table'")
        return {
            name: [
                {key: value for key, value in dict(row).items() if key not in POSITIONS}
                for row in database.execute(f'select * from "{name}"')  # noqa: S608
            ]
            for (name,) in names.fetchall()
        }

"""No URL of the app holds a web worker while the database hangs; `faults` has real servers."""

import json
import logging
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from hashlib import sha256

import pytest
from django.db import connection, connections
from django.db.backends.signals import connection_created
from django.db.backends.utils import CursorWrapper
from django.test import Client
from django.urls import reverse
from django.utils import translation

from raft_config import health, views
from raft_config.core.log import SnapshotMeta
from raft_config.core.messages import InstallSnapshot
from raft_config.process import time_limits
from raft_config.transport import wire
from raft_config.transport.auth import Signer
from raft_config.urls import rpc_patterns

from ...support.peers import PATIENCE_SECONDS, append, eventually, from_peer

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.usefixtures("raft_settings")]

BODIES = {
    "propose": {"commands": []},
    "fetch": {"reply": ""},
    "join": {"node_id": "d", "address": "http://d.test/raft", "incarnation": "i", "promote": True},
    "operate": {
        "name": "remove",
        "node_id": "c",
        "address": "",
        "promote": False,
        "user": "",
        "only_plan": True,
        "force": False,
    },
}


earlier_threads = set()


@pytest.fixture(autouse=True)
def _note_earlier_threads():
    """The node of an earlier test keeps its idle threads for a minute."""
    earlier_threads.update(threading.enumerate())


def answering_threads():
    threads = set(threading.enumerate()) - earlier_threads
    return [thread for thread in threads if thread.name == "raft-answer"]


@pytest.fixture
def node(one_of_three, monkeypatch):
    """A follower that answers in threads, as it does outside tests."""
    node = one_of_three
    node.receive(from_peer(node, append(1)))
    monkeypatch.setattr(time_limits, "connection_belongs_to_test", lambda: False)
    monkeypatch.setattr(views, "problems", views.OngoingProblems())
    monkeypatch.setattr(views, "_time_limit_of", lambda _kind: PATIENCE_SECONDS)
    monkeypatch.setattr(health, "QUERY_SECONDS", PATIENCE_SECONDS)
    yield node
    # Without this they would keep their connections to the test's database for a minute.
    eventually(lambda: len(node.time_limits._idle) == len(answering_threads()))
    for inbox in node.time_limits._idle:
        inbox.put(None)
    eventually(lambda: not answering_threads())


@pytest.fixture
def hanging(monkeypatch):
    """Within the block, the queries of those threads hang. It yields the threads that do."""

    @contextmanager
    def block():
        is_over, threads = threading.Event(), set()
        execute = CursorWrapper.execute

        def hang(cursor, *arguments):
            if threading.current_thread() in answering_threads():
                threads.add(threading.current_thread())
                is_over.wait(PATIENCE_SECONDS)
            return execute(cursor, *arguments)

        with monkeypatch.context() as patched:
            patched.setattr(CursorWrapper, "execute", hang)
            patched.setattr(views, "_time_limit_of", lambda _kind: 0.01)
            patched.setattr(health, "QUERY_SECONDS", 0.01)
            try:
                yield threads
            finally:
                is_over.set()

    return block


def post(node, kind, body=None):
    body = body or json.dumps(BODIES.get(kind, {})).encode()
    path = reverse(f"raft_config:{kind}")
    signer = Signer(node.config.secrets, node.config.cluster_id, "b")
    headers = signer.sign_request("POST", path, body, receiver="a")
    return Client().post(path, body, content_type="application/json", headers=headers)


def heartbeat(node, term=1):
    return wire.encode_envelope(from_peer(node, append(term)))


@pytest.mark.parametrize("kind", [route.name for route in rpc_patterns])
def test_each_request_of_a_peer_is_refused_while_its_query_still_hangs(node, hanging, kind):
    body = heartbeat(node) if kind == "raft" else None
    with hanging() as threads:
        response = post(node, kind, body)
        assert (response.status_code, response.json()["error"]) == (503, "DatabaseError")
        eventually(lambda: threads)


def test_worker_waits_as_long_as_the_sender_does(update_raft_config):
    update_raft_config(RPC_TIMEOUT_SECONDS=1, WRITE_TIMEOUT_SECONDS=5)
    assert {route.name: views._time_limit_of(route.name) for route in rpc_patterns} == {
        **dict.fromkeys(["raft", "fetch", "ping", "describe"], 1),
        **dict.fromkeys(["propose", "read_index", "join", "probe", "declarations"], 6),
        **dict.fromkeys(["operate", "digest"], 66),
    }


def test_ready_and_metrics_answer_while_their_queries_still_hang(node, hanging):
    with hanging():
        assert Client().get("/raft/health/ready").json()["problems"] == ["database"]
        assert health.check_state().problems == ("database",)
        metrics = Client().get("/raft/metrics/").text
    assert 'raft_config_problem{problem="database"} 1.0' in metrics
    assert "raft_config_term" not in metrics


def test_only_the_first_message_waits_and_only_a_few_hang(node, hanging, monkeypatch):
    body = heartbeat(node)
    with hanging():
        assert post(node, "raft", body).status_code == 503
        # If the others waited for this long, the query would end and they would succeed.
        monkeypatch.setattr(views, "_time_limit_of", lambda _kind: 2 * PATIENCE_SECONDS)
        assert {post(node, "raft", body).status_code for _ in range(10)} == {503}
        assert len(answering_threads()) == time_limits.MAX_OVERDUE
    eventually(lambda: post(node, "raft", body).status_code == 200)


def test_heartbeats_that_have_piled_up_share_a_few_threads(node, monkeypatch):
    """Each thread has a connection, which no pool limits."""
    reply = node.receive(from_peer(node, append(1)))

    def receive_slowly(_envelope):
        time.sleep(0.1)
        return reply

    monkeypatch.setattr(node, "receive", receive_slowly)
    body = heartbeat(node)
    with ThreadPoolExecutor(12) as workers:
        responses = workers.map(lambda _: post(node, "raft", body), range(12))
        assert [response.status_code for response in responses] == [200] * 12
    assert len(answering_threads()) <= 3


def test_overdue_message_still_takes_effect(node, hanging):
    body = heartbeat(node, term=7)
    with hanging():
        assert post(node, "raft", body).status_code == 503
    eventually(lambda: node.state.current_term == 7)


def test_one_call_that_hangs_for_good_does_not_stop_the_others(node):
    is_over = threading.Event()
    try:
        with pytest.raises(time_limits.OverdueError):
            node.time_limits.run("ping", is_over.wait, 0.0)
        eventually(lambda: post(node, "ping").status_code == 200)
    finally:
        is_over.set()


def test_log_speaks_of_the_database_only_once_it_has_hung_for_a_while(
    node, hanging, monkeypatch, caplog
):
    monkeypatch.setattr(time_limits, "LASTING_SECONDS", PATIENCE_SECONDS)
    with caplog.at_level(logging.INFO), hanging():
        post(node, "ping")
        assert caplog.messages == []
        monkeypatch.setattr(time_limits, "LASTING_SECONDS", 0.0)
        post(node, "ping")
    (message,) = caplog.messages
    assert message.startswith("Other nodes get no answers, because the database of this node fails")


@pytest.mark.parametrize(
    ("max_age", "has_pool", "expected"), [(None, False, 1), (0, False, 3), (0, True, 1)]
)
def test_messages_share_one_thread_whose_connection_lasts_as_the_sites_would(
    node, monkeypatch, max_age, has_pool, expected
):
    opened = []

    def note(**_):
        if threading.current_thread() in answering_threads():
            opened.append(threading.current_thread())

    monkeypatch.setitem(connection.settings_dict, "CONN_MAX_AGE", max_age)
    monkeypatch.setattr(time_limits, "has_pool", lambda _entry: has_pool)
    connection_created.connect(note)
    try:
        assert [post(node, "ping").status_code for _ in range(3)] == [200] * 3
    finally:
        connection_created.disconnect(note)
    assert opened == answering_threads() * expected


def test_connection_that_expired_since_the_last_message_is_not_used_again(node, monkeypatch):
    """The server may have closed it: that is why a site sets CONN_MAX_AGE."""
    monkeypatch.setitem(connection.settings_dict, "CONN_MAX_AGE", None)

    def connect():
        connection.ensure_connection()
        return connections["default"], connection.connection

    wrapper, first = node.time_limits.run("ping", connect, PATIENCE_SECONDS)
    wrapper.close_at = 0.0
    _, second = node.time_limits.run("ping", connect, PATIENCE_SECONDS)
    assert second is not first


def test_receiver_that_calls_exit_ends_the_worker_and_not_the_thread(node):
    with pytest.raises(SystemExit):
        node.time_limits.run("ping", sys.exit, PATIENCE_SECONDS)
    assert post(node, "ping").status_code == 200


@pytest.mark.parametrize(("data", "is_awaited"), [(b"whole", True), (b"wh", False)])
def test_worker_that_exits_waits_only_for_the_last_chunk_of_a_snapshot(
    node, hanging, data, is_awaited
):
    meta = SnapshotMeta(9, 1, node.state.configuration, len(b"whole"), sha256(b"whole").hexdigest())
    body = wire.encode_envelope(from_peer(node, InstallSnapshot(1, meta, 0, data)))
    exit_handler = threading.Thread(target=time_limits._finish_before_exit)
    with hanging() as threads:
        assert post(node, "raft", body).status_code == 503
        eventually(lambda: threads)
        exit_handler.start()
        exit_handler.join(0.05 if is_awaited else PATIENCE_SECONDS / 2)
        assert exit_handler.is_alive() == is_awaited
    eventually(lambda: not exit_handler.is_alive())


def test_idle_thread_ends_and_the_next_message_gets_another(node, monkeypatch):
    monkeypatch.setattr(time_limits, "IDLE_SECONDS", 0.0)
    for _ in range(2):
        assert post(node, "ping").status_code == 200
        eventually(lambda: not answering_threads())


def test_operator_is_answered_in_the_language_of_the_request(node, monkeypatch):
    monkeypatch.setattr(node.copies, "marks", translation.get_language)
    with translation.override("de"):
        assert post(node, "ping").json()["marks"] == "de"


def test_process_that_cannot_start_a_thread_still_answers(node, monkeypatch):
    monkeypatch.setattr(time_limits, "try_spawn", lambda *_: False)
    assert post(node, "ping").status_code == 200

"""What a follower answers when it is behind, has lost an answer, or has a frozen leader."""

import json
import threading
import time
import uuid
from contextlib import contextmanager
from dataclasses import replace
from unittest import mock

import pytest
from django.contrib.auth.models import User
from django.core.files.uploadedfile import SimpleUploadedFile
from django.db import transaction

from raft_config import Setting, config, exchange
from raft_config.core.configuration import Member
from raft_config.core.log import Entry
from raft_config.core.state import PROTOCOL_VERSION
from raft_config.exceptions import (
    ConflictError,
    InvalidCommandError,
    OutcomeUnknownError,
    PeerSilentError,
)
from raft_config.management.cli.terminal import Exit
from raft_config.node.node import get_node
from raft_config.schema import declared
from raft_config.state_machine import (
    CloseRequest,
    Command,
    FileRequest,
    Note,
    RequestStatus,
    encode_command,
)

from ...support.peers import (
    GENERATION,
    PATIENCE_SECONDS,
    SECRETS,
    URLS,
    Peers,
    adopt,
    append,
    make_node,
    put,
    receive_apart,
)
from ..admin.conftest import HISTORY, LIST, Browser, text_of
from ..cli.conftest import run

FILE = {"PRICE": 30}


class Cluster:
    """The leader's log. The follower gets it only when it calls the leader."""

    def __init__(self, node):
        members = tuple(Member(name, url, version=PROTOCOL_VERSION) for name, url in URLS.items())
        configuration = replace(node.state.configuration, members=members, index=1)
        self.node = node
        self.log = [Entry(1, 1, configuration=configuration)]
        self.term = 1
        self.leader = "b"
        node.transport.answers |= {"propose": self.propose, "read_index": self.read_index}
        self.replicate()

    def set(self, name, value):
        """A change that the follower has not heard of."""
        index = len(self.log) + 1
        command = put(name, declared()[name].encode(value), f"change {index}")
        self.log.append(Entry(index, self.term, command))
        return index

    def add(self, command):
        """Any other command that the follower has not heard of."""
        index = len(self.log) + 1
        self.log.append(Entry(index, self.term, encode_command(command)))
        return index

    def replicate(self):
        receive_apart(self.node, append(self.term, *self.log, commit=len(self.log)), self.leader)

    def propose(self, commands, **_options):
        self.log.append(Entry(len(self.log) + 1, self.term, *commands))
        self.replicate()
        return {"index": len(self.log), "term": self.term, "generation": GENERATION}

    def read_index(self):
        self.replicate()
        return {"index": len(self.log)}


@pytest.fixture
def cluster(set_raft_config, tmp_path, transactional_db, monkeypatch):
    set_raft_config(
        SETTINGS={"PRICE": Setting(10), "OTHER": Setting(0), "OPEN": Setting(default=True)},
        NODE_ID="a",
        PEERS=URLS,
        SECRETS=SECRETS,
        VERSION_FILE=str(tmp_path / "version"),
        WRITE_TIMEOUT_SECONDS=PATIENCE_SECONDS,
    )
    monkeypatch.chdir(tmp_path)
    (tmp_path / "file.json").write_text(json.dumps(FILE))
    node = adopt(make_node(Peers()))
    yield Cluster(node)
    node.close()


@pytest.fixture
def behind(cluster):
    """PRICE is 30 here, as index 2 has set it, and 99 in the cluster."""
    cluster.set("PRICE", 30)
    cluster.replicate()
    cluster.set("PRICE", 99)
    return cluster


@pytest.fixture
def ada(cluster):
    return Browser(User.objects.create(username="ada", is_staff=True, is_superuser=True))


def post(browser, path, body):
    return browser.client.post(f"/api/settings/{path}", body, content_type="application/json")


def import_in_the_admin(browser):
    upload = SimpleUploadedFile("file.json", json.dumps(FILE).encode())
    browser.send_again(browser.post(f"{LIST}import/", {"file": upload}, status=200))


WAYS_BACK_TO_30 = {
    "import in Python": lambda _ada: exchange.plan_import(FILE).propose(),
    "import on the command line": lambda _ada: run("import", "file.json"),
    "import in the API": lambda ada: post(ada, "import/", FILE),
    "import in the admin": import_in_the_admin,
    "restore in Python": lambda _ada: config.restore(2),
    "restore on the command line": lambda _ada: run("restore", "2"),
    "restore in the API": lambda ada: post(ada, "restore/", {"index": 2}),
    "restore in the admin": lambda ada: ada.send(f"{HISTORY}2/restore/"),
}


@pytest.mark.parametrize("way", WAYS_BACK_TO_30)
def test_a_node_that_is_behind_does_not_say_that_there_is_nothing_to_do(way, behind, ada):
    WAYS_BACK_TO_30[way](ada)
    assert config.read("PRICE", consistency="linearizable") == 30


def test_a_dry_run_on_a_node_that_is_behind_shows_what_would_change(behind):
    assert len(run("import", "file.json", "--dry-run", "--json").json["changes"]) == 1


def test_a_confirmed_restore_does_not_leave_out_what_this_node_has_missed(cluster, ada):
    cluster.set("PRICE", 30)
    cluster.set("OTHER", 1)
    cluster.replicate()
    review = ada.get(f"{HISTORY}2/restore/")
    cluster.set("PRICE", 99)

    ada.send_again(ada.send_again(review, status=409))

    assert (config.PRICE, config.OTHER) == (30, 0)


def test_the_api_starts_a_rollout_from_a_value_that_this_node_has_missed(behind, ada):
    body = {"value": 30, "steps": [{"if": "staff", "duration": "1h"}]}
    post(ada, "PRICE/rollout/", body)
    assert (config.PRICE, config.context(staff=True).PRICE) == (99, 30)


def test_pruning_finds_a_stale_value_that_this_node_has_missed(cluster):
    cluster.log.append(Entry(2, 1, put("GONE", declared()["PRICE"].encode(1))))
    assert run("stale", "--prune", "--json").json["stale"] == ["GONE"]


def test_without_a_leader_an_import_fails_although_this_node_has_its_values(behind):
    behind.node.transport.down.add("b")
    assert run("import", "file.json", "--timeout", "0.1").code == Exit.TRY_AGAIN


def test_without_a_leader_the_admin_does_not_say_that_nothing_is_left_to_change(behind, ada):
    behind.node.transport.down.add("b")
    with mock.patch("raft_config.writing.sending.delivery.LONGEST_SECONDS", 0.1):
        page = text_of(ada.get(f"{HISTORY}2/restore/", status=503))
    assert "cannot confirm that its values are current" in page


@contextmanager
def leader_down(cluster):
    cluster.node.transport.down.add("b")
    with mock.patch("raft_config.writing.sending.delivery.LONGEST_SECONDS", 0):
        yield
    cluster.node.transport.down.clear()


@pytest.mark.parametrize(
    "command",
    ["import file.json", "restore 1", "revert 2", "set PRICE=5", "reset PRICE", "switch-off OPEN"],
)
def test_without_a_leader_a_dry_run_works_and_warns(behind, capsys, command):
    with leader_down(behind):
        ended = run(*command.split(), "--dry-run")
    assert ended.code == Exit.DONE
    assert capsys.readouterr().err.count("may be old") == 1


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("import/?dry_run=true", {"PRICE": 5}),
        ("restore/", {"index": 1, "dry_run": True}),
        ("revert/", {"index": 2, "dry_run": True}),
    ],
)
def test_a_dry_run_in_the_api_warns_only_without_a_leader(behind, ada, path, body):
    with leader_down(behind):
        answer = post(ada, path, body).json()
    assert [change["name"] for change in answer["changes"]] == ["PRICE"]
    assert [consequence["kind"] for consequence in answer["consequences"]] == ["not_current"]
    assert "consequences" not in post(ada, path, body).json()


def test_a_dry_run_that_cannot_catch_up_reports_no_conflict_with_a_newer_index(behind, ada):
    with leader_down(behind):
        answer = ada.client.delete("/api/settings/PRICE/?dry_run=true&expected=3").json()
    assert [consequence["kind"] for consequence in answer["consequences"]] == ["not_current"]
    assert ada.client.delete("/api/settings/PRICE/?dry_run=true&expected=2").status_code == 409


def test_without_a_leader_the_api_does_not_say_that_there_is_nothing_to_do(behind, ada):
    with leader_down(behind):
        assert post(ada, "import/", FILE).status_code == 503
        assert post(ada, "restore/", {"index": 2}).status_code == 503


@pytest.mark.parametrize(("missed", "prune"), [("PRICE", False), ("OTHER", True)])
def test_an_import_that_was_planned_from_old_values_is_a_conflict(cluster, caplog, missed, prune):
    cluster.set("PRICE", 30)
    cluster.replicate()
    cluster.set(missed, 99)
    with leader_down(cluster):
        plan = exchange.plan_import({"OPEN": False, **FILE}, prune=prune)
    assert "may be old" in caplog.text
    with pytest.raises(ConflictError):
        plan.propose()


def test_an_import_that_was_planned_without_a_leader_is_made_if_its_values_were_current(cluster):
    cluster.set("PRICE", 30)
    cluster.replicate()
    cluster.set("OPEN", value=False)
    with leader_down(cluster):
        plan = exchange.plan_import({"OTHER": 1, **FILE})
    plan.propose()
    assert config.OTHER == 1


def test_an_import_within_a_transaction_is_refused_as_a_change_and_not_as_a_read(cluster):
    with transaction.atomic():
        plan = exchange.plan_import(FILE)
        with pytest.raises(InvalidCommandError, match="cannot be changed within transaction"):
            plan.propose()


def test_a_retry_of_an_import_needs_no_leader(behind):
    first = run("import", "file.json", "--request-id", "same", "--json").json
    behind.node.transport.down.add("b")
    assert run("import", "file.json", "--request-id", "same", "--json").json == first


def file_request(cluster):
    """Bob asks for PRICE = 30 on another node."""
    texts = {"PRICE": declared()["PRICE"].encode(30)}
    note = Note(time.time(), "bob")
    requested = encode_command(Command("bob's", note=note)).decode()
    return cluster.add(FileRequest("filing", texts, requested, {}, time.time() + 3600, note))


def test_the_api_approves_a_request_that_this_node_has_missed(cluster, ada):
    number = file_request(cluster)
    response = post(ada, f"change-requests/{number}/", {"answer": "approve"})
    assert (response.status_code, config.PRICE) == (200, 30)


def test_the_api_answers_the_retry_of_an_approval_that_this_node_has_missed(cluster, ada):
    number = file_request(cluster)
    approval = CloseRequest("first", number, RequestStatus.APPROVED, Note(time.time(), "ada"))
    index = cluster.add(approval)
    body = {"answer": "approve", "request_id": "first"}
    response = post(ada, f"change-requests/{number}/", body)
    assert (response.status_code, response.json().get("index")) == (200, index)
    assert len(cluster.log) == index


def test_the_api_says_that_there_is_no_such_request_only_if_it_has_caught_up(cluster, ada):
    with leader_down(cluster):
        assert post(ada, "change-requests/7/", {"answer": "approve"}).status_code == 503
    assert post(ada, "change-requests/7/", {"answer": "approve"}).status_code == 404


def approve_in_the_admin(browser, number, status):
    """Send the form that another node has shown."""
    form = {"nonce": uuid.uuid4(), "_answer": "approved"}
    return browser.post(f"{LIST}requests/{number}/", form, status)


def test_the_admin_approves_a_request_that_this_node_has_missed(cluster, ada):
    page = approve_in_the_admin(ada, file_request(cluster), status=409)  # it has no fingerprint
    assert config.PRICE != 30
    ada.send_again(page, _answer="approved")
    assert config.PRICE == 30


def test_review_is_compared_with_a_change_that_this_node_has_missed(cluster, ada):
    review = ada.send(f"{LIST}edit/?name=PRICE", 200, **{"value-PRICE": "30", "_preview": "1"})
    texts = {"PRICE": declared()["PRICE"].encode(99)}
    cluster.add(Command("later", texts, apply_at=time.time() + 3600))

    new_review = ada.send_again(review, 409)

    assert "Another scheduled change sets PRICE to 99" in text_of(new_review)
    assert config.PRICE != 30


def test_the_admin_refuses_a_form_with_404_only_if_it_has_caught_up(cluster, ada):
    with leader_down(cluster):
        page = text_of(approve_in_the_admin(ada, 7, status=503))
    assert "cannot confirm that its values are current" in page
    approve_in_the_admin(ada, 7, status=404)


def test_the_admin_needs_no_leader_for_a_wrong_link_or_a_form_that_it_refuses(cluster, ada):
    with leader_down(cluster):
        ada.get(f"{LIST}requests/7/", status=404)
        ada.post(f"{LIST}switch-off/?name=PRICE", {"nonce": uuid.uuid4()}, status=400)


def test_an_answer_that_the_database_has_lost_is_not_taken_for_success(cluster):
    with (
        mock.patch.object(get_node().storage, "answer", return_value=None),
        pytest.raises(OutcomeUnknownError, match="request mine may still"),
    ):
        config.set("PRICE", 12, expected_index=7, request_id="mine")


@pytest.mark.parametrize(
    ("call", "act"),
    [
        ("propose", lambda: config.switch_off("OPEN")),
        ("read_index", lambda: config.read("OPEN", consistency="linearizable")),
    ],
)
def test_a_call_to_a_frozen_leader_goes_to_the_next_one(call, act, cluster):
    answers = cluster.node.transport.answers
    answer, thawed, timed_out = answers[call], threading.Event(), threading.Event()

    def freeze(**_payload):
        answers[call] = answer
        cluster.term += 1
        cluster.leader = "c"
        cluster.replicate()
        if not thawed.wait(PATIENCE_SECONDS):
            timed_out.set()
        raise PeerSilentError

    answers[call] = freeze
    act()
    thawed.set()

    called = [peer for peer, _url, name, _payload in cluster.node.transport.calls if name == call]
    assert (called, timed_out.is_set()) == (["b", "c"], False)

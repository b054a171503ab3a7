"""What operators of other members ask of this node, over signed HTTP."""

import json

import pytest
from django.test import Client
from django.urls import reverse

from raft_config import views
from raft_config.cluster.report.facts import Facts
from raft_config.exceptions import PeerUnavailableError
from raft_config.models import Event
from raft_config.transport.auth import Signer
from raft_config.transport.validation import load_json, read

from ...support.peers import SECRETS, put

OPERATION = {
    "name": "snapshot",
    "node_id": "a",
    "address": "",
    "promote": True,
    "user": "eve",
    "only_plan": False,
    "force": False,
}


@pytest.fixture(autouse=True)
def served(leader, monkeypatch):
    monkeypatch.setattr(views, "get_node", lambda: leader)


def post(name, body, sender="b"):
    path, data = reverse(f"raft_config:{name}"), json.dumps(body).encode()
    signer = Signer(SECRETS, "raft-config", sender)
    headers = signer.sign_request("POST", path, data, receiver="a")
    return Client().post(path, data, content_type="application/json", headers=headers)


def answer(name, body, sender="b"):
    """What the peer's own client makes of it."""
    response = post(name, body, sender)
    assert response.status_code == 200, response.content
    return load_json(response.content)


def test_member_has_an_operation_done_and_it_is_noted_who_wanted_it(leader):
    assert answer("operate", OPERATION)["refusal"] == ""
    assert leader.state.snapshot_index > 0
    noted = Event.objects.filter(user="eve").values_list("kind", "subject")
    assert list(noted) == [("operator", "a")]


def test_member_has_an_operation_planned(leader):
    assert "snapshot" in answer("operate", {**OPERATION, "only_plan": True})["text"]
    assert leader.state.snapshot_index == 0


def test_stranger_is_refused(leader):
    for name, body in {"operate": OPERATION, "probe": {}, "digest": {}}.items():
        assert post(name, body, "x").status_code == 404, name
    assert leader.state.snapshot_index == 0


def test_refused_operation_is_a_conflict_that_says_why():
    response = post("operate", {**OPERATION, "name": "remove", "node_id": "x"})
    assert response.status_code == 409
    assert "There is no member x" in response.json()["detail"]


def test_malformed_operation_is_refused(leader):
    for change, status in [
        ({"name": "erase"}, 422),
        ({"name": "set_url", "node_id": "c", "address": "ftp://c"}, 422),
        ({"node_id": "c"}, 400),
        ({"node_id": "-"}, 400),
        ({"force": 1}, 400),
        ({"promote": "yes"}, 400),
        ({"more": 1}, 400),
        ({"name": None}, 400),
    ]:
        assert post("operate", {**OPERATION, **change}).status_code == status, change
    assert leader.state.snapshot_index == 0


def test_question_with_more_in_it_is_refused():
    for name in ["describe", "probe", "digest"]:
        assert post(name, {"more": 1}).status_code == 400, name


def test_node_describes_itself_to_any_node_with_the_secret(leader):
    found = read(Facts, answer("describe", {}, "x"))
    assert (found.node_id, found.role) == ("a", "leader")
    assert found.up == ("a", "b", "c")
    assert found.log == (leader.state.last_log_term, leader.state.last_log_index)


def test_probe_tells_whether_the_caller_is_reached(leader, peers):
    assert answer("probe", {}) == {"address": "http://b.test/raft", "problem": ""}
    peers.answers["ping"] = lambda **_: (_ for _ in ()).throw(PeerUnavailableError("no route"))
    assert answer("probe", {})["problem"] == "no route"


def test_digest_is_that_of_all_that_is_applied(leader):
    assert answer("digest", {}) == dict(
        zip(("index", "digest"), leader.storage.digest(), strict=True)
    )


@pytest.mark.parametrize(("sender", "is_used"), [("x", False), ("b", False), ("x", True)])
def test_empty_node_remembers_a_caller_that_is_not_in_its_peers(
    leader, monkeypatch, sender, is_used
):
    noted = []
    monkeypatch.setattr(leader.journal, "note_stranger", noted.append)
    if is_used:
        leader.propose([put("LIMIT", "7")], timeout_seconds=10)
    assert post("describe", {}, sender).status_code == 200
    assert noted == ["x"] * (sender == "x" and not is_used)

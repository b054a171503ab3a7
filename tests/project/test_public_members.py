"""Each member that the reference lists exists on the object that a program really gets."""

from datetime import timedelta
from unittest import mock

import pytest
from django.apps import apps
from django.core.files.base import ContentFile
from django.utils import timezone

from raft_config import (
    Setting,
    Settings,
    approvals,
    config,
    exceptions,
    exchange,
    health,
    history,
    rollouts,
)
from raft_config.forms import SettingsFormView
from raft_config.memory import MemoryNetwork, MemoryNode
from tools.public_names import listed_entries

from ..app.forms.conftest import form_of

MEMBERS = {entry.path.split(".")[-1]: entry.members for entry in listed_entries() if entry.members}


@pytest.fixture
def site(set_raft_config, tmp_path, transactional_db):
    set_raft_config(
        VERSION_FILE=str(tmp_path / "version"),
        SETTINGS={
            "LIMIT": Setting(10),
            "PRICE": Setting(10, approval=True),
            "TERMS": Setting(None, type="file"),
        },
    )


def objects_of_a_node_in_memory():
    network = MemoryNetwork()
    nodes = [network.add(MemoryNode(node_id, network, members="ab")) for node_id in "ab"]
    with mock.patch.object(network, "send", wraps=network.send) as send:
        network.run_until(lambda: all(node.state.leader_id for node in nodes))
    node = nodes[0]
    return {
        "MemoryNode": nodes,
        "Ticket": [node.propose(b"42")],
        "StateMachine": [node.storage.machine],
        "Network": [network],
        "MemoryNetwork": [network],
        "NodeState": [node.state],
        "Configuration": [node.state.configuration],
        "Envelope": send.call_args.args,
        "Storage": [node.storage],
        "MemoryStorage": [node.storage],
        "LogView": [node.storage.log],
    }


@pytest.mark.slow
def test_each_documented_member_exists(site, admin_user):
    config.TERMS = ContentFile(b"None", name="terms.txt")
    config.set("LIMIT", 30, apply_at=timezone.now() + timedelta(days=1))
    rollouts.start("LIMIT", 20, [("10 %", "1h")])
    with pytest.raises(exceptions.AwaitingApprovalError) as waiting:
        config.set("PRICE", 12, user=admin_user, comment="Costs rose")
    with pytest.raises(exceptions.ConflictError) as conflict:
        config.set("LIMIT", 7, expected_index=1)
    received = {
        "Settings": [Settings],
        "DeclaredConfig": [config],
        "SettingsForm": [form_of("LIMIT")()],
        "SettingsFormView": [SettingsFormView],
        "Explanation": [config.explain("LIMIT")],
        "Verdict": [config.explain("LIMIT", user=admin_user).verdicts[0]],
        "Meta": [config.meta],
        "StoredFile": [config.TERMS],
        "Change": [history.changes()[0], history.latest()["LIMIT"]],
        "Scheduled": history.scheduled()[:1],
        "Plan": [next(history.plans())],
        "Note": [history.scheduled()[0].note, approvals.open_requests()[0].note],
        "RolloutStatus": [rollouts.status("LIMIT")],
        "RolloutState": [rollouts.RolloutState],
        "RequestStatus": [approvals.RequestStatus],
        "ChangeRequest": [*approvals.open_requests(), approvals.find_request(waiting.value.number)],
        "ChangePlan": [exchange.plan_import({"LIMIT": 5})],
        "Difference": [exchange.plan_import({"LIMIT": 5}).differences()[0]],
        "Answer": [exchange.plan_import({"LIMIT": 5}).propose()],
        "RaftConfigConfig": [apps.get_app_config("raft_config")],
        "Readiness": [health.check()],
        "ConflictError": [conflict.value],
        "AwaitingApprovalError": [waiting.value],
        "OutcomeUnknownError": [exceptions.OutcomeUnknownError("an id")],
        "CommandFailedError": [exceptions.CommandFailedError("stock", "Sold out")],
        **objects_of_a_node_in_memory(),
    }
    assert received.keys() == MEMBERS.keys()
    missing = [
        f"{name}.{member}"
        for name, members in MEMBERS.items()
        for member in members
        if not all(hasattr(found, member) for found in received[name])
    ]
    assert missing == []


def test_change_in_the_history_has_its_values_and_its_note(site):
    config.LIMIT = 20
    before = timezone.now().timestamp()
    index = config.set("LIMIT", 30, user="eve", comment="A busy week")
    change = history.latest()["LIMIT"]
    assert {name: getattr(change, name) for name in MEMBERS["Change"]} == {
        "index": index,
        "name": "LIMIT",
        "old_value": 20,
        "new_value": 30,
        "was_set": True,
        "is_set": True,
        "was_switched_off": False,
        "is_switched_off": False,
        "old_text": '{"type":"int","value":20}',
        "new_text": '{"type":"int","value":30}',
        "changed_at_datetime": pytest.approx(timezone.now(), abs=timedelta(minutes=10)),
        "changed_at": pytest.approx(before, abs=600),
        "user": "eve",
        "origin": "python",
        "node": config.meta.node_id,
        "comment": "A busy week",
    }


@pytest.mark.parametrize("enum", [rollouts.RolloutState, approvals.RequestStatus])
def test_each_value_of_an_enum_is_listed(enum):
    assert MEMBERS[enum.__name__] == [member.name for member in enum]

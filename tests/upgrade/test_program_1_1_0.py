"""A program written for 1.1.0 (c611763a): what it added to 1.0.0, and its ways of keeping lists.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that commit.
"""

import io
import json
from datetime import timedelta

import pytest
from asgiref.sync import async_to_sync
from celery.schedules import schedule
from django.core.management import call_command
from django.db import transaction
from django.template import Engine, RequestContext
from django.utils import timezone

from raft_config import Conditional, Setting, config, flags, history
from raft_config.exceptions import ConflictError, InvalidCommandError

pytestmark = pytest.mark.django_db(transaction=True)

SETTINGS = {
    "NEW_CHECKOUT": Setting(True),
    "LIVE_CHAT": Setting(False),
    "SYNC_SECONDS": Setting(3600),
    "BETA": Setting([], type=list[str]),
    "add_items": Setting(True),
    "base_value": Setting(5),
}


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {
        "SETTINGS": SETTINGS,
        "CONTEXT": lambda _request: {"customer": None, "listed": None},
        "VERSION_FILE": str(tmp_path / "version"),
    }


def manage(*words):
    output = io.StringIO()
    call_command(*words, stdout=output)
    return output.getvalue()


# -- what 1.1.0 added


def test_several_flags_are_switched_off_and_resumed_in_one_change():
    index = config.switch_off("NEW_CHECKOUT", "LIVE_CHAT", comment="An incident")
    assert [change.index for change in history.latest().values()] == [index, index]
    assert config.NEW_CHECKOUT is False
    async_to_sync(config.aresume)("NEW_CHECKOUT", "LIVE_CHAT")
    assert config.NEW_CHECKOUT is True
    answer = json.loads(manage("raft_config", "switch-off", "NEW_CHECKOUT", "LIVE_CHAT", "--json"))
    assert (answer["names"], answer["switched_off"]) == (["NEW_CHECKOUT", "LIVE_CHAT"], True)


def test_script_checks_its_backup(tmp_path):
    config.SYNC_SECONDS = 60
    file = str(tmp_path / "backup")
    manage("raft_backup", file)
    assert json.loads(manage("raft_backup", file, "--check", "--json"))["settings"] == 1


def test_context_processor_has_the_name_that_constance_uses(rf):
    engine = Engine(context_processors=["raft_config.context_processors.config"])
    template = engine.from_string("{{ config.SYNC_SECONDS }}")
    assert template.render(RequestContext(rf.get("/"))) == "3600"


def test_job_follows_its_interval():
    last_run_at = timezone.now() - timedelta(minutes=10)
    assert not schedule(config["SYNC_SECONDS"]).is_due(last_run_at).is_due
    config.SYNC_SECONDS = 60
    assert schedule(config["SYNC_SECONDS"]).is_due(last_run_at).is_due


def test_support_looks_a_user_up(admin_client):
    config.SYNC_SECONDS = Conditional(3600, {"user is admin": 777})
    page = admin_client.post("/admin/raft_config/storedvalue/lookup/", {"user": "admin"})
    assert b"777" in page.content


# -- lists and rules


def test_list_is_read_and_set_again():
    config.set("BETA", [*config.BETA, "deli"])
    assert config.compare_and_set("BETA", ["deli"], ["deli", "deli"])
    assert config.BETA == ["deli", "deli"]


def test_name_of_a_list_is_only_a_text_in_a_rule():
    config.BETA = ["deli"]
    config.LIVE_CHAT = Conditional(False, {"customer in BETA": True, "not listed in BETA": True})
    assert config.context(customer="BETA", listed="BETA").LIVE_CHAT
    assert not config.context(customer="deli", listed="BETA").LIVE_CHAT
    assert config.context(customer="deli", listed="deli").LIVE_CHAT


def test_script_edits_the_list_of_a_flag():
    assert flags.add_to_flag("live-chat", "customer", 7, 1.5, expected_index=0) is True
    with pytest.raises(ConflictError):
        flags.add_to_flag("LIVE_CHAT", "customer", 8, expected_index=0)
    tomorrow = timezone.now() + timedelta(days=1)
    config.set("LIVE_CHAT", Conditional(False, {"customer is 9": True}), apply_at=tomorrow)
    assert flags.add_to_flag("LIVE_CHAT", "customer", 7) is False
    assert flags.remove_from_flag("LIVE_CHAT", "customer", 7) is True
    assert config.explain("LIVE_CHAT", customer=7).reason == "no condition holds"


# -- Python


def test_settings_may_have_names_that_no_method_has_yet():
    config.base_value += 1
    assert (config.add_items, config.base_value) == (True, 6)


def test_change_waits_for_the_commit():
    with transaction.atomic():
        with pytest.raises(InvalidCommandError):
            config.set("SYNC_SECONDS", 1)
        transaction.on_commit(lambda: config.set("SYNC_SECONDS", 2))
    assert config.SYNC_SECONDS == 2

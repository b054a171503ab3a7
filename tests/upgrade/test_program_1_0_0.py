"""A program written for 1.0.0 (480f37d7): what its manual added to that of 1.0.0rc1, and scripts.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that commit.
"""

import io
import json
import pickle
import threading

import pytest
from django.contrib.auth.models import Group
from django.core.management import call_command
from django.db import connections, transaction
from django.template import Engine, RequestContext

import raft_config
from raft_config import Setting, config, flags, rollouts, signals
from raft_config.exceptions import ConflictError

pytestmark = pytest.mark.django_db(transaction=True)

SETTINGS = {
    "NEW_CHECKOUT": Setting(False),
    "MAX_ITEMS": Setting(20),
    "BANNER": Setting("Hello"),
    "BETA_CUSTOMERS": Setting([], type=list[str]),
    "restore": Setting("nightly"),
}


def context(request):
    return {"in_beta": lambda: request.GET.get("customer") in config.BETA_CUSTOMERS}


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {
        "SETTINGS": SETTINGS,
        "CONTEXT": context,
        "VERSION_FILE": str(tmp_path / "version"),
    }


def manage(*words):
    output = io.StringIO()
    call_command(*words, stdout=output)
    return output.getvalue()


# -- the recipes


def test_each_user_keeps_the_variant_of_an_experiment():
    manage("raft_config", "set", "MAX_ITEMS", "20", "--when", "50 %", "40")
    variants = [config.context(user=f"user{number}").MAX_ITEMS for number in range(50)]
    assert set(variants) == {20, 40}
    assert variants == [config.context(user=f"user{number}").MAX_ITEMS for number in range(50)]


def test_flag_follows_a_list_of_customers(rf):
    manage("raft_config", "set", "BETA_CUSTOMERS", '["bakery", "deli"]')
    manage("raft_config", "set", "NEW_CHECKOUT", "off", "--when", "in_beta", "on")
    assert flags.flag_is_active(rf.get("/?customer=deli"), "new-checkout")
    assert not flags.flag_is_active(rf.get("/?customer=garage"), "new-checkout")
    assert config.context(in_beta=True).NEW_CHECKOUT is True


def test_value_is_copied_only_while_the_setting_is_not_set():
    config.set("MAX_ITEMS", 30, expected_index=0, comment="From SiteOptions")
    with pytest.raises(ConflictError):
        config.set("MAX_ITEMS", 40, expected_index=0, comment="From SiteOptions")
    assert config.MAX_ITEMS == 30


def test_connections_are_released_after_the_commit():
    def release_connections():
        for connection in connections.all(initialized_only=True):
            if connection.autocommit:
                connection.close()

    with transaction.atomic():
        Group.objects.create(name=config.BANNER)
        transaction.on_commit(release_connections)
    assert Group.objects.get().name == config.BANNER == "Hello"


# -- Python


def test_receiver_that_is_connected_after_a_read_is_called():
    was_called = threading.Event()

    def receiver(*, name, new_value, **kwargs):
        if (name, new_value) == ("MAX_ITEMS", 21):
            was_called.set()

    before = config.MAX_ITEMS
    signals.config_changed.connect(receiver=receiver, weak=False, dispatch_uid="program")
    try:
        config.MAX_ITEMS = before + 1
        assert was_called.wait(60)
    finally:
        signals.config_changed.disconnect(dispatch_uid="program")


def test_status_of_a_rollout_can_be_cached():
    rollouts.start("NEW_CHECKOUT", True, [("10 %", "1d")], min_requests=50)
    cached = pickle.dumps(rollouts.status("NEW_CHECKOUT"))
    assert pickle.loads(cached).state == "running"  # noqa: S301 - our own data


def test_setting_may_have_the_name_of_a_method():
    assert config.restore == "nightly"
    config.restore = "weekly"
    assert config.restore == "weekly"


def test_library_can_ask_which_app_it_has():
    assert not hasattr(signals, "config_updated")
    assert getattr(raft_config, "flag_enabled", None) is None


def test_context_processor_gives_templates_the_settings(rf):
    engine = Engine(context_processors=["raft_config.context_processors.settings"])
    template = engine.from_string("{{ config.BANNER }}")
    assert template.render(RequestContext(rf.get("/"))) == "Hello"


def test_switch_takes_its_name_as_a_keyword():
    index = config.set("NEW_CHECKOUT", True)
    config.switch_off(name="NEW_CHECKOUT", expected_index=index)
    assert config.NEW_CHECKOUT is False
    config.resume(name="NEW_CHECKOUT")
    assert config.NEW_CHECKOUT is True


# -- an operator's scripts


def test_script_switches_one_flag_off():
    answer = json.loads(manage("raft_config", "switch-off", "NEW_CHECKOUT", "--json"))
    assert (answer["name"], answer["switched_off"]) == ("NEW_CHECKOUT", True)
    resumed = manage("raft_config", "resume", "NEW_CHECKOUT").splitlines()
    assert resumed == ["NEW_CHECKOUT = false", f"Resumed (index {answer['index'] + 1})"]


def test_script_takes_a_backup(tmp_path):
    config.MAX_ITEMS = 30
    answer = json.loads(manage("raft_backup", str(tmp_path / "backup"), "--json"))
    assert (answer["file"], answer["settings"]) == (str(tmp_path / "backup"), 1)


def test_load_balancer_asks_for_values(client):
    config.MAX_ITEMS = 30
    response = client.get("/raft/health/values")
    assert (response.status_code, response.json()["status"]) == (200, "has values")

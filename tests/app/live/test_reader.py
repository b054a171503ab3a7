"""Settings are read by name, without a query."""

from __future__ import annotations

import json
import re
import sys
import time
import timeit
import traceback
from datetime import datetime, timedelta, timezone

import pytest
from django.core.management import call_command
from django.core.management.base import SystemCheckError
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import translation
from django.utils.translation import gettext_lazy

from raft_config import Conditional, config
from raft_config.conf import get_config
from raft_config.models import Node, StoredValue
from raft_config.schema import Setting, declarations
from raft_config.schema.declarations import RESERVED_NAMES
from raft_config.storage.local.version_file import version_file_of

from ...support.single_node import stop_periodic_check, store

CLOCK_RESOLUTION = 0.016 if sys.platform == "win32" else 0

SETTINGS = {
    "SITE_NAME": Setting("Shop"),
    "LIMIT": Setting(10),
    "TAGS": Setting(["a"], type=list),
    "WAIT": Setting(timedelta(seconds=3)),
    "NOTHING": Setting(None, type=int),
}


@pytest.fixture(autouse=True)
def configured(set_raft_config, tmp_path):
    set_raft_config(SETTINGS=SETTINGS, VERSION_FILE=str(tmp_path / "version"))


# -- the value


def test_default_is_read_while_nothing_is_set(node):
    assert config.SITE_NAME == config["SITE_NAME"] == "Shop"
    assert config.source("SITE_NAME") == "default"


def test_source_is_the_default_if_the_stored_value_cannot_be_read(node, update_raft_config):
    store(SITE_NAME="Corner shop")
    assert config.source("SITE_NAME") == "cluster"
    update_raft_config(SETTINGS={"SITE_NAME": Setting(5)})
    assert (config.SITE_NAME, config.source("SITE_NAME")) == (5, "default")


def test_change_of_another_process_is_read_at_once(node):
    assert config.LIMIT == 10
    store(LIMIT=20)
    assert config.LIMIT == 20
    assert config.source("LIMIT") == "cluster"


def test_none_is_a_value(node):
    store(NOTHING=3)
    assert config.NOTHING == 3
    store(NOTHING=None)
    assert config.NOTHING is None
    assert config.source("NOTHING") == "cluster"


def test_stored_default_outlives_a_change_of_the_default(node, update_raft_config):
    store(LIMIT=10)
    update_raft_config(SETTINGS={"LIMIT": Setting(99)})
    assert config.LIMIT == 10
    StoredValue.objects.all().delete()
    version_file_of(get_config()).publish(1)
    assert config.LIMIT == 99


def test_other_declarations_are_read_from_then_on(node, update_raft_config):
    assert config.SITE_NAME == "Shop"
    update_raft_config(SETTINGS={"OTHER": Setting(1)})
    assert config.OTHER == 1
    with pytest.raises(AttributeError):
        _ = config.SITE_NAME


def test_value_of_an_unknown_type_is_the_default_and_is_kept(node, caplog):
    store(LIMIT=20)
    StoredValue.objects.filter(name="LIMIT").update(text='{"type":"of the future","value":1}')
    version_file_of(get_config()).publish(1)
    assert config.LIMIT == 10
    assert "LIMIT" in caplog.text
    assert StoredValue.objects.filter(name="LIMIT").exists()


def test_stored_value_of_an_undeclared_name_is_ignored(node):
    store(GONE='{"type":"int","value":1}')
    assert "GONE" not in config
    assert config.LIMIT == 10


def test_list_is_the_readers_own(node):
    config.TAGS.append("mine")
    config["TAGS"].append("mine")
    config.get_many("TAGS")["TAGS"].append("mine")
    assert config.TAGS == config["TAGS"] == ["a"]


def test_nested_value_is_the_readers_own_after_a_flat_one(node, update_raft_config):
    update_raft_config(SETTINGS={"SIZES": Setting({}, type=dict)})
    store(SIZES={"shoes": 42})
    config.SIZES["shoes"] = 43
    assert config.SIZES == {"shoes": 42}
    store(SIZES={"shoes": [42]})
    config.SIZES["shoes"].append(43)
    assert config.SIZES == {"shoes": [42]}


def test_nested_value_of_a_rule_is_the_readers_own_beside_a_flat_one(
    transactional_db, update_raft_config
):
    update_raft_config(SETTINGS={"ROWS": Setting([], type=list)})
    config.ROWS = Conditional([1], {"user is ada": [[2]]})
    assert config.ROWS == [1]
    config.context(user="ada").ROWS[0].append(3)
    assert config.context(user="ada").ROWS == [[2]]


@pytest.mark.parametrize("value", [list(range(5000)), dict.fromkeys(map(str, range(5000)), 1)])
def test_flat_value_is_read_about_as_fast_as_it_is_copied(node, update_raft_config, value):
    update_raft_config(SETTINGS={"IDS": Setting(value)})

    def seconds(read):
        return min(timeit.repeat(read, timer=time.thread_time, number=10, repeat=7))

    assert value == config.IDS
    assert seconds(lambda: config.IDS) <= 5 * seconds(value.copy) + CLOCK_RESOLUTION


def test_nested_value_is_read_faster_than_it_is_parsed(node, update_raft_config):
    limits = {f"limit {number}": number for number in range(30)}
    plans = {f"plan {number}": {"limits": limits, "tags": ["a"]} for number in range(10)}
    update_raft_config(SETTINGS={"PLANS": Setting(plans)})
    text = json.dumps(plans)

    def seconds(read):
        return min(timeit.repeat(read, timer=time.thread_time, number=10, repeat=7))

    mine = config.PLANS
    mine["plan 0"]["limits"].clear()
    assert len(mine["plan 1"]["limits"]) == 30
    assert json.loads(text) == config.PLANS
    assert seconds(lambda: config.PLANS) <= seconds(lambda: json.loads(text)) + CLOCK_RESOLUTION


def test_nested_default_is_translated_at_each_read(node, update_raft_config):
    yes = gettext_lazy("Yes")
    menu = Setting({"items": [(yes, 1)], "keys": {yes: []}})
    update_raft_config(SETTINGS={"MENU": menu})
    assert json.dumps(config.MENU) == '{"items": [["Yes", 1]], "keys": {"Yes": []}}'
    with translation.override("de"):
        assert config.MENU == {"items": [["Ja", 1]], "keys": {"Ja": []}}


# -- the names


def test_error_for_an_unknown_name_suggests_a_similar_one(node):
    with pytest.raises(AttributeError, match=r"no setting SITENAME.*SITE_NAME"):
        _ = config.SITENAME
    with pytest.raises(KeyError, match="no setting SITENAME"):
        config["SITENAME"]
    assert config.get("SITENAME", 5) == 5
    assert not hasattr(config, "SITENAME")


@pytest.mark.parametrize(
    "use", [lambda: config.SITENAME, lambda: setattr(config, "SITENAME", "Shop")]
)
def test_a_misspelt_name_gets_one_hint(node, use):
    with pytest.raises(AttributeError) as caught:
        use()
    printed = "".join(traceback.format_exception_only(caught.type, caught.value))
    assert printed.count("SITE_NAME") == 1  # Python 3.12 would add a hint of its own


def test_config_is_a_collection_of_names(node):
    assert list(config) == list(SETTINGS)
    assert len(config) == len(SETTINGS)
    assert "LIMIT" in config
    assert {"LIMIT", "SITE_NAME", "get_many"} <= set(dir(config))
    assert config.all() == {name: setting.default for name, setting in SETTINGS.items()}
    assert config.get_many("LIMIT", "SITE_NAME") == {"LIMIT": 10, "SITE_NAME": "Shop"}


def test_every_name_that_config_needs_is_reserved():
    own = {name for name in dir(type(config)) if not name.startswith("_")} - SETTINGS.keys()
    assert own == RESERVED_NAMES


@pytest.mark.parametrize("name", ["resume", "at"])
def test_setting_with_the_name_of_a_method_is_renamed_as_the_check_says(
    name, transactional_db, set_raft_config
):
    later = datetime(2999, 1, 1, tzinfo=timezone.utc)
    with pytest.MonkeyPatch.context() as earlier_release:
        earlier_release.setattr(declarations, "RESERVED_NAMES", frozenset())
        set_raft_config(NODE_ID="a", SETTINGS={name: Setting(1)})
        config.set(name, Conditional(2, {"user is ada": 3}))
        config.set(name, 4, apply_at=later)

    set_raft_config(NODE_ID="a", SETTINGS={name: Setting(1)})
    with pytest.raises(SystemCheckError) as refusal:
        call_command("check")
    advice = re.search(r'for example to (\w+), .*renamed_from="(\w+)"', str(refusal.value))
    new_name, former_name = advice.groups()

    set_raft_config(NODE_ID="a", SETTINGS={new_name: Setting(1, renamed_from=former_name)})
    call_command("check")
    assert config[new_name] == 2
    assert config.context(user="ada")[new_name] == 3
    assert config.at(later)[new_name] == 4
    call_command("raft_config", "stale", "--prune")
    set_raft_config(NODE_ID="a", SETTINGS={new_name: Setting(1)})
    assert config.context(user="ada").at(later)[new_name] == 3
    assert config.at(later)[new_name] == 4


# -- queries


def test_read_costs_no_query_until_something_is_applied(node):
    stop_periodic_check()
    _ = config.SITE_NAME
    with CaptureQueriesContext(connection) as queries:
        for _each in range(50):
            _ = config.SITE_NAME, config["LIMIT"], config.TAGS
    assert len(queries) == 0
    store(LIMIT=20)
    with CaptureQueriesContext(connection) as queries:
        _ = config.SITE_NAME, config.LIMIT, config.get("TAGS")
    assert len(queries) == 1


def test_read_writes_nothing(transactional_db):
    _ = config.SITE_NAME, config.meta, config.all()
    assert not Node.objects.exists()
    assert not StoredValue.objects.exists()


def test_list_for_some_visitors_is_copied_although_the_others_get_none(node, update_raft_config):
    update_raft_config(SETTINGS={"TAGS": Setting(None, type=list)})
    config.TAGS = Conditional(None, {"staff": ["a"]})
    for_staff = config.context(staff=True)
    for_staff.TAGS.append("b")
    assert (for_staff.TAGS, config.TAGS) == (["a"], None)

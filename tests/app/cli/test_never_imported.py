"""`check` and `raft_doctor` name the values of constance and waffle that were never imported."""

from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

from django.apps import apps
from django.core.checks import INFO
from django.db import ConnectionHandler, connections

from raft_config import Setting, config
from raft_config.checks import old_tables, old_values
from raft_config.checks.database_online import check_old_values_were_imported
from raft_config.conf import get_config
from raft_config.storage.queries import execute

from .conftest import SETTINGS, run


def messages():
    return list(check_old_values_were_imported(get_config()))


def named():
    return [message.msg.partition(": ")[2].rstrip(".") for message in messages()]


def import_without_record(stdin, text):
    """As earlier releases did."""
    stdin(text)
    assert run("import", "-").code == 0


def test_check_gives_a_hint_and_the_doctor_a_warning_until_the_import(old_table):
    old_table.fill(SITE_NAME="Corner shop", MAX_ITEMS=101)
    (message,) = messages()
    assert (message.id, message.level) == ("raft_config.I070", INFO)
    assert "import_constance" in message.hint
    (line,) = [line for line in run(command="raft_doctor").lines if "constance has" in line]
    assert line.startswith("WARN")
    assert named() == ["SITE_NAME, MAX_ITEMS"]

    run("set", "MAX_ITEMS=20")  # the default
    assert named() == ["SITE_NAME"]
    run(command="import_constance")
    assert named() == []


def test_defaults_and_other_names_are_not_reported(old_table, update_raft_config, monkeypatch):
    monkeypatch.setenv("SHOP_LIMIT", "5")
    file = Setting(None, type="file")
    more = {"LIMIT": Setting(1, env="SHOP_LIMIT"), "LOGO": file, "TERMS": file}
    update_raft_config(SETTINGS=SETTINGS | more)
    old_table.fill(MAX_ITEMS=20, TAX="0.19", OPEN=None, GONE=1, LIMIT=2, LOGO=False, TERMS="a.txt")
    assert named() == ["TERMS"]


def test_default_is_recognised_without_the_validators(old_table, monkeypatch):
    old_table.fill(MAX_ITEMS=20)
    assert named() == []
    monkeypatch.setattr(Setting, "clean", lambda *_: 1 / 0)
    assert old_values.left_in_constance() == []


def test_only_a_setting_declared_after_the_import_is_reported(old_table, update_raft_config):
    update_raft_config(IMPORT_FROM="constance")
    old_table.fill(MAX_ITEMS=20, OPEN=False, LATER=2)
    assert "migrate" in messages()[0].hint
    run(command="import_constance")
    update_raft_config(SETTINGS=SETTINGS | {"MAX_ITEMS": Setting(50), "LATER": Setting(1)})

    assert named() == ["LATER"]
    assert "import_constance" in messages()[0].hint
    run(command="import_constance")
    assert (named(), config.LATER, config.MAX_ITEMS) == ([], 2, 50)


def test_only_an_import_of_one_of_its_settings_counts_as_an_earlier_move(old_table, stdin):
    old_table.fill(SITE_NAME="Corner shop", MAX_ITEMS=30)
    import_without_record(stdin, '{"OPEN": false}')
    config.MAX_ITEMS = 40
    assert named() == ["SITE_NAME"]
    import_without_record(stdin, '{"MAX_ITEMS": 30}')
    assert named() == []


def test_full_history_may_have_dropped_the_move(old_table, monkeypatch):
    old_table.fill(MAX_ITEMS=30)
    monkeypatch.setattr(old_values, "HISTORY_ENTRIES", 2)
    config.update({"NOTE": "One entry", "OPEN": False})
    assert named() == ["MAX_ITEMS"]
    config.NOTE = "Two entries"
    assert named() == []


def test_wrong_declarations_are_left_to_their_own_check(old_table, update_raft_config):
    old_table.fill(MAX_ITEMS=30)
    update_raft_config(SETTINGS=SETTINGS | {"WRONG": Setting(object())})
    assert named() == []
    update_raft_config(SETTINGS=SETTINGS)


def test_table_that_cannot_be_read_is_not_reported(old_table):
    old_table.fill(MAX_ITEMS=30)
    with old_table.unreadable():
        assert named() == []


def test_waffle_is_reported_where_its_answer_is_not_the_default(site, update_raft_config):
    names = ("SWITCH_ON", "SWITCH_OFF", "ALL", "HALF", "NONE", "YES", "NO", "RULES")
    for name, active in {"switch-on": True, "switch-off": False, "gone": True}.items():
        apps.get_model("waffle.Switch").objects.create(name=name, active=active)
    for name, percent in {"all": 100, "half": 50, "none": 0}.items():
        apps.get_model("waffle.Sample").objects.create(name=name, percent=percent)
    for name, everyone in {"yes": True, "no": False, "rules": None}.items():
        site.Flag.objects.create(name=name, everyone=everyone)
    execute("default", "CREATE TABLE waffle_flag AS SELECT * FROM waffle_site_flag")
    try:
        update_raft_config(SETTINGS=dict.fromkeys(names, Setting(default=False)))
        assert named() == ["SWITCH_ON, ALL, HALF, YES, RULES"]
        update_raft_config(SETTINGS=dict.fromkeys(names, Setting(default=True)))
        config.NO = True
        assert named() == ["SWITCH_OFF, HALF, NONE, RULES"]
        assert "import_waffle" in messages()[0].hint
        run("import_waffle", "--partial")
        update_raft_config(SETTINGS=dict.fromkeys((*names, "GONE"), Setting(default=False)))
        assert named() == []
    finally:
        execute("default", "DROP TABLE waffle_flag")


def test_node_with_its_own_database_looks_into_the_default_one(
    old_table, second_database, monkeypatch
):
    old_table.fill(MAX_ITEMS=30)
    elsewhere = replace(get_config(), database=second_database)
    monkeypatch.setattr(old_values, "get_config", lambda: elsewhere)
    assert named() == ["MAX_ITEMS"]
    assert not Path(connections[second_database].settings_dict["NAME"]).exists()

    with monkeypatch.context() as patch:
        patch.setattr(old_values, "may_open_other_databases", lambda: False)
        assert named() == []
    monkeypatch.setattr(old_values, "query_in_thread", Mock(side_effect=TimeoutError))
    assert named() == []


def test_database_that_is_not_configured_or_not_for_tests_is_not_opened(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(old_tables, "connections", ConnectionHandler({"default": {}}))
        assert old_tables.table_names("default") == []
    monkeypatch.setattr(old_tables, "is_real_database", lambda _alias: True)
    assert old_tables.table_names("default") == []

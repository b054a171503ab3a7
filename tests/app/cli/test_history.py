"""`raft_config history|revert|restore|schedule|cancel|stale` on one node."""

from __future__ import annotations

import ast
import datetime as dt
from datetime import timedelta
from unittest import mock

import pytest
from django.utils import timezone

from raft_config import config, history
from raft_config.exceptions import ConflictError
from raft_config.history import records
from raft_config.management.cli import history as history_command
from raft_config.schema import Setting
from raft_config.writing.building.command_builder import Author
from raft_config.writing.planning.plan import ChangePlan

from ...support.single_node import shorten_history
from .conftest import SETTINGS, run


def put(*words):
    """The index of a change."""
    return run("set", *words, "--json").json["index"]


# -- history


def test_history_shows_who_when_from_where_what_and_why_newest_first():
    first = put("MAX_ITEMS=30", "--user", "eve", "--comment", "Sale")
    second = run("reset", "MAX_ITEMS", "--user", "bob", "--json").json["index"]
    newest, oldest = run("history").lines
    assert newest.startswith(f"{second}  20")
    assert newest.endswith("  bob (cli)  MAX_ITEMS: 30 -> default")
    assert oldest.endswith("  eve (cli)  MAX_ITEMS: default -> 30  # Sale")
    found = run("history", "--json").json
    assert [change["index"] for change in found] == [second, first]
    assert {key: found[1][key] for key in ("name", "new", "user", "origin", "node", "comment")} == {
        "name": "MAX_ITEMS",
        "new": 30,
        "user": "eve",
        "origin": "cli",
        "node": "a",
        "comment": "Sale",
    }
    assert "old" not in found[1]
    assert found[0]["old"] == 30
    assert found[0]["changed_at"].endswith("+00:00")


def test_history_of_a_misspelt_name_is_refused_and_that_of_a_former_setting_shown(
    update_raft_config,
):
    put("MAX_ITEMS=30")
    assert run("history", "NOTE").lines == []
    assert "Did you mean 'MAX_ITEMS'?" in run("history", "MAX_ITEM").error
    update_raft_config(SETTINGS={"NOTE": SETTINGS["NOTE"]})
    assert len(run("history", "MAX_ITEMS").lines) == 1


def test_period_is_printed_whole_and_a_list_that_is_cut_says_so(capsys, monkeypatch):
    monkeypatch.setattr(records, "DEFAULT_LIMIT", 2)
    indexes = [config.set("MAX_ITEMS", value) for value in (1, 2, 3)]
    assert len(run("history", "--since", "2020-01-01").lines) == 3
    assert len(history.changes(until=timezone.now() + timedelta(days=1))) == 3
    assert capsys.readouterr().err == ""
    for words in ([], ["--since", "2020-01-01", "--limit", "2"]):
        assert len(run("history", "--json", *words).json) == 2
        assert f"To see them, add --before {indexes[1]}," in capsys.readouterr().err


def test_period_that_begins_before_the_oldest_change_says_so(capsys, monkeypatch):
    shorten_history(monkeypatch, 2)
    indexes = [config.set("MAX_ITEMS", value) for value in range(8)]
    run("history", "--since", "2020-01-01")
    assert "may be missing" in capsys.readouterr().err
    run("history", "--after", indexes[-2])
    assert capsys.readouterr().err == ""


def test_history_may_be_limited():
    put("MAX_ITEMS=30", "--user", "eve")
    put("NOTE=x", "--user", "bob")
    put("TAX=0.07", "--user", "bob")
    for words, names in [
        (["NOTE"], ["NOTE"]),
        (["--by", "eve"], ["MAX_ITEMS"]),
        (["--origin", "admin"], []),
        (["--limit", "1"], ["TAX"]),
        (["--since", "2999-01-01"], []),
        (["--until", "2999-01-01", "NOTE", "TAX"], ["TAX", "NOTE"]),
        (["--until", "9999-12-31", "NOTE", "TAX"], ["TAX", "NOTE"]),
    ]:
        assert [change["name"] for change in run("history", *words, "--json").json] == names, words


def test_changes_until_a_day_include_those_of_that_day():
    put("MAX_ITEMS=30")
    today = timezone.localdate()
    yesterday = today - dt.timedelta(days=1)
    assert len(run("history", "--until", today).lines) == 1
    assert run("history", "--until", yesterday).lines == []
    assert run("history", "--until", f"{today}T00:00").lines == []
    assert len(run("history", "--since", today).lines) == 1


def test_nobody_can_forge_a_line_of_the_history_or_reach_the_terminal():
    forged = "x\n9999  2030-01-01 08:00:00  root (cli, a)  TAX: 1 -> 2\x1b[2J\x9b1m\u202eevil"
    put("NOTE=x", "--comment", forged, "--user", "eve\nroot")
    put("SITE_NAME=\x1b]0;title\x07")
    printed = run("history").out + run("list").out + run("get", "SITE_NAME").out
    assert len(run("history").lines) == 2
    assert not {"\x1b", "\x07", "\x9b", "\u202e"} & set(printed.replace(config.SITE_NAME, ""))
    assert run("history", "--json").json[1]["comment"] == forged


def test_history_is_read_page_by_page():
    indexes = [put(f"MAX_ITEMS={number}") for number in range(4)]
    page = run("history", "--limit", "2", "--json").json
    assert [change["index"] for change in page] == indexes[:1:-1]
    page = run("history", "--limit", "2", "--before", page[-1]["index"], "--json").json
    assert [change["index"] for change in page] == indexes[1::-1]
    assert len(run("history", "--after", indexes[2]).lines) == 1


# -- putting back


def test_revert_undoes_one_change_as_a_new_one():
    put("MAX_ITEMS=30", "TAX=0.07")
    bad = put("MAX_ITEMS=99", "NOTE=x")
    put("SITE_NAME=Deli")
    ended = run("revert", bad)
    index = history.changes()[0].index
    assert ended.lines == [
        "MAX_ITEMS: 99 -> 30",
        'NOTE: x -> "" (default)',
        f"Reverted {bad} (index {index})",
    ]
    assert (config.MAX_ITEMS, config.source("NOTE"), config.SITE_NAME) == (30, "default", "Deli")
    assert history.changes()[0].note.comment == f"Reverted {bad}"


def test_revert_of_what_was_changed_again_is_a_conflict_unless_forced():
    bad = put("MAX_ITEMS=30", "NOTE=x")
    put("MAX_ITEMS=40")
    ended = run("revert", bad)
    assert (ended.code, ended.out) == (5, "")
    assert ended.error.startswith("MAX_ITEMS was changed again since. Add --force")
    assert (config.MAX_ITEMS, config.NOTE) == (40, "x")
    assert run("revert", bad, "--force").code == 0
    assert (config.MAX_ITEMS, config.NOTE) == (20, "")


def test_reset_can_be_reverted():
    put("MAX_ITEMS=30")
    index = run("reset", "MAX_ITEMS", "--json").json["index"]
    assert run("revert", index).code == 0
    assert config.MAX_ITEMS == 30


def test_restore_brings_everything_back_to_how_it_was():
    then = put("MAX_ITEMS=30", "TAX=0.07")
    put("MAX_ITEMS=40", "NOTE=x")
    run("reset", "TAX")
    shown = ["MAX_ITEMS: 40 -> 30", "TAX: 0.19 (default) -> 0.07", 'NOTE: x -> "" (default)']
    ended = run("restore", then, "--dry-run")
    assert ended.lines == [*shown, "Nothing was changed: this is a dry run"]
    assert config.MAX_ITEMS == 40
    ended = run("restore", then)
    assert ended.lines[:3] == shown
    assert run("diff", then).code == 0
    assert run("restore", then).lines == ["Nothing to do"]


def test_value_that_would_be_refused_today_is_not_restored(update_raft_config):
    then = put("MAX_ITEMS=90", "NOTE=x")
    put("MAX_ITEMS=30", "NOTE=y")
    update_raft_config(
        SETTINGS={"MAX_ITEMS": Setting(20, choices=[(20, "few"), (30, "many")]), "NOTE": ("",)}
    )
    ended = run("restore", then)
    assert (ended.code, config.NOTE) == (1, "y")
    assert ended.error.startswith("MAX_ITEMS: ")


def test_name_that_nobody_declares_any_more_is_left_alone(update_raft_config):
    then = put("MAX_ITEMS=90", "NOTE=x")
    put("MAX_ITEMS=30", "NOTE=y")
    update_raft_config(SETTINGS={"MAX_ITEMS": (20,)})
    ended = run("restore", then)
    assert ended.lines[:2] == [
        "MAX_ITEMS: 30 -> 90",
        "NOTE: not declared here, skipped",
    ]
    update_raft_config(SETTINGS=SETTINGS)
    assert config.NOTE == "y"


def test_name_that_the_environment_decides_is_left_alone(update_raft_config, monkeypatch):
    update_raft_config(SETTINGS={"MAX_ITEMS": (20,), "PORT": Setting(1, env="SHOP_PORT")})
    then = put("MAX_ITEMS=90", "PORT=2")
    put("MAX_ITEMS=30", "PORT=3")
    monkeypatch.setenv("SHOP_PORT", "9")
    assert run("restore", then).lines[:2] == [
        "MAX_ITEMS: 30 -> 90",
        "PORT: set by an environment variable of this node, skipped",
    ]
    monkeypatch.delenv("SHOP_PORT")
    assert (config.MAX_ITEMS, config.PORT) == (90, 3)


def test_index_that_is_not_in_the_history_is_refused():
    put("MAX_ITEMS=90")
    for action in ("revert", "restore"):
        ended = run(action, 9999)
        assert (ended.code, "9999" in ended.error) == (1, True)


# -- scheduled changes


def test_schedule_shows_what_waits_and_cancel_takes_it_back():
    assert run("schedule").lines == ["Nothing is scheduled"]
    when = "2999-01-31T08:00:00+00:00"
    index = put("MAX_ITEMS=30", "NOTE=x", "--apply-at", when, "--user", "eve", "--comment", "Sale")
    assert run("schedule").lines == [
        f"{index}  at {when} by eve  # Sale",
        "    MAX_ITEMS = 30",
        "    NOTE = x",
        f"MAX_ITEMS is 20 until {when}, then 30.",
        f"NOTE is (empty) until {when}, then x.",
    ]
    assert run("schedule", "--json").json == [
        {
            "id": index,
            "apply_at": when,
            "expires_at": None,
            "reverts": False,
            "values": {"MAX_ITEMS": 30, "NOTE": "x"},
            "reset": [],
            "user": "eve",
            "comment": "Sale",
        }
    ]
    ended = run("cancel", index)
    assert (ended.code, ended.out.startswith(f"Cancelled {index} (index ")) == (0, True)
    assert run("schedule", "--json").json == []


def test_change_that_does_not_wait_cannot_be_cancelled():
    ended = run("cancel", 9999)
    assert (ended.code, ended.out) == (5, "")
    assert "9999" in ended.error


# -- stale


def test_stale_shows_what_nobody_declares_and_former_names(update_raft_config):
    put("NOTE=x", "MAX_ITEMS=30", "TAX=0.07")
    assert run("stale").lines == ["Nothing is stale"]
    update_raft_config(
        SETTINGS={"PAGE_SIZE": Setting(20, renamed_from=("MAX_ITEMS",)), "TAX": SETTINGS["TAX"]}
    )
    ended = run("stale")
    assert ended.code == 6
    assert ended.lines[0].startswith("NOTE: no longer declared: ")
    assert ended.lines[1:] == ["MAX_ITEMS: the former name of PAGE_SIZE: 30"]
    assert run("stale", "--json").json == {
        "stale": ["NOTE"],
        "renamed": {"MAX_ITEMS": "PAGE_SIZE"},
    }


def test_prune_removes_it_as_one_entry_and_keeps_values_under_their_present_name(
    update_raft_config,
):
    put("NOTE=x", "MAX_ITEMS=30", "TAX=0.07")
    update_raft_config(
        SETTINGS={"PAGE_SIZE": Setting(20, renamed_from=("MAX_ITEMS",)), "TAX": SETTINGS["TAX"]}
    )
    assert config.PAGE_SIZE == 30
    ended = run("stale", "--prune", "--user", "eve")
    found = history.changes(limit=3)
    index = found[0].index
    assert ended.code == 0
    assert ended.lines[-2:] == [
        "Removed the former name MAX_ITEMS; PAGE_SIZE keeps its value",
        f"Removed NOTE (index {index})",
    ]
    assert {(change.name, change.index, change.note.user) for change in found} == {
        (name, index, "eve") for name in ("NOTE", "MAX_ITEMS", "PAGE_SIZE")
    }
    assert config.PAGE_SIZE == 30
    assert run("stale").code == 0


def test_prune_does_not_bring_back_the_value_of_a_former_name(update_raft_config):
    put("MAX_ITEMS=30", "TAX=0.07")
    update_raft_config(SETTINGS={"TAX": SETTINGS["TAX"], "PAGE_SIZE": Setting(20)})
    put("PAGE_SIZE=40")
    update_raft_config(
        SETTINGS={"TAX": SETTINGS["TAX"], "PAGE_SIZE": Setting(20, renamed_from=("MAX_ITEMS",))}
    )
    assert run("stale", "--prune").code == 0
    assert config.PAGE_SIZE == 40


# -- stubs


def test_stubs_are_python_that_names_every_setting_and_its_type(tmp_path):
    text = run("stubs").out
    tree = ast.parse(text)
    (declared,) = [statement for statement in tree.body if isinstance(statement, ast.ClassDef)]
    types = {
        statement.target.id: ast.unparse(statement.annotation)
        for statement in declared.body
        if hasattr(statement, "target")
    }
    assert types.keys() == SETTINGS.keys()
    assert (types["MAX_ITEMS"], types["TAX"], types["PLANS"]) == (
        "int",
        "decimal.Decimal",
        "list[Any]",
    )
    path = tmp_path / "live.pyi"
    assert run("stubs", "--output", path).lines == ["Wrote the types of 7 settings"]
    assert path.read_text() == text


# -- somebody is faster


@pytest.fixture
def overtaken(monkeypatch):
    """Somebody changes MAX_ITEMS after a command has looked, and before it proposes."""
    real = ChangePlan.make

    def late(*arguments, **options):
        real(ChangePlan({"MAX_ITEMS": 77}), Author())
        return real(*arguments, **options)

    return lambda: monkeypatch.setattr(ChangePlan, "make", late)


@pytest.mark.parametrize("action", ["revert", "restore", "import"])
def test_change_that_was_overtaken_meanwhile_is_refused_whole(action, overtaken, tmp_path):
    first = put("MAX_ITEMS=30", "NOTE=x")
    second = put("MAX_ITEMS=40", "NOTE=y")
    path = tmp_path / "file.json"
    run("export", "--output", path)
    run("reset", "NOTE", "MAX_ITEMS")
    if action == "revert":
        second = history.changes()[0].index
    overtaken()
    ended = run(action, {"revert": second, "restore": first, "import": path}[action])
    assert (ended.code, ended.out) == (5, "")
    assert "MAX_ITEMS was changed" in ended.error
    assert (config.MAX_ITEMS, config.NOTE) == (77, "")


@pytest.mark.parametrize(("verb", "title"), [("revert", "Reverted"), ("restore", "Restored")])
def test_going_back_has_the_given_reason_or_else_says_what_it_is(verb, title):
    first, second = config.set("MAX_ITEMS", 30), config.set("MAX_ITEMS", 40)
    index = second if verb == "revert" else first
    run(verb, index, "--comment", "Too many")
    assert history.changes()[0].comment == "Too many"
    config.MAX_ITEMS = 40
    run(verb, index, *["--force"] * (verb == "revert"))
    assert history.changes()[0].comment == f"{title} {index}"


def test_revert_of_a_temporary_value_says_what_it_is_and_that_of_a_plan_cancels_it():
    later = timezone.now() + timedelta(days=1)
    sale = config.set("MAX_ITEMS", 30, expires_at=later)
    run("revert", sale)
    assert history.changes()[0].comment == f"Reverted {sale}"
    planned = config.set("MAX_ITEMS", 40, apply_at=later)
    assert run("revert", planned).lines[0] == f"Cancelled {planned} (index {planned + 1})"


def test_keeping_a_temporary_value_is_not_called_a_cancellation():
    sale = config.set("MAX_ITEMS", 30, expires_at=timezone.now() + timedelta(days=1))
    assert "Cancelled" not in run("keep", sale).out


def test_forced_undo_of_a_switch_off_keeps_the_later_value_as_it_says():
    index = config.switch_off("OPEN")
    config.OPEN = False
    assert "keeps the present value" in run("revert", index).error
    with pytest.raises(ConflictError, match="keeps the present value"):
        config.revert(index)
    assert (run("revert", index, "--force").code, config.OPEN) == (0, False)


def test_history_builds_no_json_that_it_does_not_print():
    put("MAX_ITEMS=30")
    with mock.patch.object(history_command, "pair_data", wraps=history_command.pair_data) as build:
        run("history")
        assert build.call_count == 0
        run("history", "--json")
        assert build.call_count == 1

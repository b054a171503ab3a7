"""switch-off, resume."""

from contextlib import closing

import pytest

from raft_config import Conditional, Setting, config, history
from raft_config.live.cache import latest
from raft_config.management.cli.terminal import Exit
from tests.support.peers import Peers, adopt, make_node

from .conftest import run

OFF = "OPEN = false (switched off for everybody; kept: staff: true; else: false)"


def test_every_action_shows_that_a_setting_is_off():
    config.set("OPEN", Conditional(False, {"staff": True}))
    assert run("switch-off", "OPEN", "--comment", "errors").lines[0] == OFF
    assert f"{OFF}  (stored)" in run("list").lines
    assert run("get", "OPEN").out == "false\n"
    assert "switched off for everybody" in run("explain", "OPEN", "--with", "staff=yes").out
    assert "OPEN: Switched off  # errors" in run("history").out
    found = run("get", "OPEN", "--json").json
    held = {"value": False, "when": [{"if": "staff", "value": True}]}
    assert (found["value"], found["switched_off"], found["held"]) == (False, True, held)

    first, second = run("resume", "OPEN").lines, run("resume", "OPEN").lines
    assert first[0] == second[0] == "OPEN = staff: true; else: false"
    assert first[1].startswith("Resumed")
    assert second[1].startswith("It was not switched off")


def test_set_says_who_does_not_get_the_value():
    config.set("OPEN", Conditional(True, {"staff": True}))
    assert "OPEN keeps its conditions" in run("set", "OPEN", "off").lines[-1]
    run("switch-off", "OPEN")
    assert run("set", "OPEN", "on", "--for-everybody", "--json").json["warnings"] == {
        "OPEN": ["OPEN stays switched off for everybody until it is resumed."]
    }
    assert "stays switched off" in run("reset", "OPEN").lines[-1]


class TestSeveralNames:
    @pytest.fixture(autouse=True)
    def _flags(self, node, update_raft_config):
        flags = {name: Setting(True) for name in "ABC"}
        update_raft_config(SETTINGS=flags | {"LIMIT": Setting(5)})

    def switched_off(self):
        return "".join(name for name in "ABC" if config.is_switched_off(name))

    def test_one_undo_takes_back_all_except_what_was_off_before(self):
        run("switch-off", "B")
        *values, ending, remark = run("switch-off", "C", "B", "A").lines
        index = latest().version
        assert [line[:9] for line in values] == ["C = false", "B = false", "A = false"]
        assert ending == f"Switched off (index {index})"
        assert (remark, self.switched_off()) == ("Already switched off before: B", "ABC")
        assert run("revert", index).code == 0
        assert self.switched_off() == "B"

    def test_resume_is_one_change_too(self):
        assert run("switch-off", "A", "C").lines[2:] == [f"Switched off (index {latest().version})"]
        lines = run("resume", "A", "B", "C").lines
        assert lines[3:] == [f"Resumed (index {latest().version})", "Not switched off before: B"]
        assert self.switched_off() == ""
        run("revert", latest().version)
        assert self.switched_off() == "AC"

    @pytest.mark.parametrize(
        ("words", "ending"),
        [
            ("resume B C", "None of them was switched off"),
            ("resume B", "It was not switched off"),
            ("switch-off A", "Switched off"),
        ],
    )
    def test_last_line_if_nothing_had_to_change(self, words, ending):
        run("switch-off", "A")
        assert run(*words.split()).lines[-1].startswith(f"{ending} (index ")

    @pytest.mark.parametrize(
        ("words", "cause"),
        [
            ("switch-off B TYPO C", "There is no setting TYPO."),
            ("switch-off B LIMIT C", "LIMIT cannot be switched off"),
            ("resume A TYPO", "There is no setting TYPO."),
        ],
    )
    def test_one_bad_name_changes_nothing(self, words, cause):
        run("switch-off", "A")
        ended = run(*words.split())
        assert ended.error.startswith(cause)
        assert (ended.code, self.switched_off()) == (1, "A")

    def test_dry_run_shows_each_and_changes_nothing(self):
        changes = run("switch-off", "A", "B", "--dry-run", "--json").json["changes"]
        assert list(changes) == ["A", "B"]
        assert not history.changes()

    def test_json_has_the_first_name_and_each_name_once(self):
        data = run("switch-off", "B", "A", "B", "--json").json
        assert (data["name"], data["names"], data["switched_off"]) == ("B", ["B", "A"], True)
        data = run("resume", "A", "--json").json
        assert (data["name"], data["names"], data["switched_off"]) == ("A", ["A"], False)

    def test_retry_gets_the_same_answer_unless_it_names_more(self):
        first = run("switch-off", "A", "B", "--request-id=incident")
        assert run("switch-off", "A", "B", "--request-id=incident") == first
        assert run("switch-off", "A", "B", "C", "--request-id=incident").code != 0
        assert self.switched_off() == "AB"


def test_resume_accepts_a_setting_that_could_not_be_switched_off():
    assert run("switch-off", "SITE_NAME").code == 1
    assert "It was not switched off" in run("resume", "SITE_NAME").out


def test_switch_off_without_a_leader_names_the_environment(raft_settings, update_raft_config):
    update_raft_config(SETTINGS={"A": Setting(True, env="SHOP_A"), "B": Setting(True)})
    with closing(adopt(make_node(Peers()))):
        ended = run("switch-off", "A", "B", "--timeout=0.01")
        assert "environment" not in run("resume", "A", "--timeout=0.01").error
    assert ended.code == Exit.TRY_AGAIN
    assert "override A with the environment variable SHOP_A on each node" in ended.error
    assert 'add env="B" to the declaration of B' in ended.error

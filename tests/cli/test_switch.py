"""switch-off, resume."""

import pytest

from raft_config import Conditional, config

from .conftest import run

OFF = "OPEN = false (switched off for everybody; kept: staff: true; else: false)"


@pytest.mark.slow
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


@pytest.mark.slow
def test_set_says_who_does_not_get_the_value():
    config.set("OPEN", Conditional(True, {"staff": True}))
    assert "OPEN keeps its conditions" in run("set", "OPEN", "off").lines[-1]
    run("switch-off", "OPEN")
    assert run("set", "OPEN", "on", "--for-everybody", "--json").json["warnings"] == {
        "OPEN": ["OPEN stays switched off for everybody until it is resumed."]
    }
    assert "stays switched off" in run("reset", "OPEN").lines[-1]

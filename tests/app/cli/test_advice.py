"""The examples in a refusal work on a new site, when they are typed into a shell."""

import re
import shlex

import pytest

from raft_config import Setting, config

from .conftest import run


@pytest.fixture(autouse=True)
def _declared(node, update_raft_config):
    update_raft_config(SETTINGS={"BETA": Setting(False), "COUNTRIES": Setting(["CH"])})


def test_each_example_for_an_unreadable_condition_is_accepted():
    refusal = run("set", "BETA", "off", "--when", "group beta", "on").error
    examples = re.findall("“(.+?)”", re.search("Write it like (.+?) The other", refusal)[1])
    assert "group is Beta" in examples
    for example in examples:
        assert run("set", "BETA", "off", "--when", example, "on").code == 0


def test_list_with_commas_is_led_to_json():
    refusal = run("set", "COUNTRIES=DE,FR").error
    example = refusal.partition("write the list as JSON: ")[2]
    assert run("set", *shlex.split(f"COUNTRIES={example}")).code == 0
    assert config.COUNTRIES == ["first", "second"]
    assert "JSON" not in run("set", "BETA=on,off").error

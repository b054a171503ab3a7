"""A new value cannot keep rules that were stored with another type, and says so."""

import io

import pytest
from django.core.management import call_command

from raft_config import Conditional, Setting, config

WARNING = "does not keep its rules"


@pytest.fixture(autouse=True)
def _rules_of_another_type(set_raft_config, tmp_path, transactional_db):
    as_text = {"SETTINGS": {"IDS": Setting("")}, "VERSION_FILE": str(tmp_path / "version")}
    set_raft_config(as_text)
    config.IDS = Conditional("1, n/a", {"staff": "2"})
    set_raft_config(as_text, SETTINGS={"IDS": Setting([], type=list[int])})


def output_of(*words):
    output = io.StringIO()
    call_command("raft_config", *words, stdout=output, stderr=output)
    return output.getvalue()


def test_new_value_says_that_it_drops_unreadable_rules():
    assert WARNING in output_of("set", "IDS", "1")
    assert WARNING not in output_of("set", "IDS", "2")


def test_reset_is_meant_to_drop_the_rules_and_does_not_warn():
    assert WARNING not in output_of("reset", "IDS")

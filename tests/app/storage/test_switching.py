"""Switches and replacements that never enter the log."""

import pytest

from raft_config.exceptions import InvalidCommandError
from raft_config.state_machine import SEAL, Command, Rewrite, encode_command
from raft_config.storage.command_validation import check_command


@pytest.mark.parametrize(
    ("command", "problem"),
    [
        (Command("r", switch={"A": 1}), "true and false"),
        (Command("r", switch={SEAL: True}), "must switch settings"),
        (Command("r", switch={"A": True}, apply_at=5.0), "at once"),
        (Command("r", {"A": '{"held":'}), "by its value"),
        (Rewrite("r", {"key": '{"held":'}), "by its value"),
    ],
)
def test_invalid_switch_is_refused(command, problem):
    with pytest.raises(InvalidCommandError, match=problem):
        check_command(encode_command(command))


def test_switch_without_a_time_is_accepted():
    command = Command("r", switch={"A": True, "B": False})
    assert check_command(encode_command(command)) == command


def test_replaced_changes_must_be_indexes():
    check_command(encode_command(Command("r", {"A": "1"}, replaces=(7,))))
    with pytest.raises(InvalidCommandError):
        check_command(encode_command(Command("r", {"A": "1"}, replaces=(-7,))))

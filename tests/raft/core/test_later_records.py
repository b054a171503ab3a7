"""The state machine's records, as a later release might write them."""

import json

import pytest

from raft_config.exceptions import UnknownCommandError
from raft_config.state_machine import ChangeRequest, has_conditions
from raft_config.state_machine.values import has_more_than_value


def test_request_with_an_unknown_command_is_shown_but_never_applied():
    note = [1.0, "eve", "admin", "a", "", "new"]
    items = [5, {"A": "1"}, '{"kind":"repeat"}', 2.0, note, "merged", None, "new"]
    request = ChangeRequest.from_text(json.dumps(items))
    assert (request.names, request.status, request.command.values) == (["A"], "merged", {"A": "1"})
    with pytest.raises(UnknownCommandError):
        request.command_to_apply()


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('{"type":"json","value":{"a":1,"if":[]}}', (False, False)),
        ('{"type":"int","unit":"s","value":1}', (False, True)),
        ('{"author":"eve","if":[["staff",2]],"type":"int","value":1}', (True, True)),
    ],
)
def test_conditions_and_unknown_fields_are_noticed_without_parsing(text, expected):
    assert (has_conditions(text), has_more_than_value(text)) == expected

"""What the entry that applies a scheduled plain value stores. These results must never change."""

import pytest

from raft_config.state_machine import (
    CancelSchedule,
    ChangeRequest,
    Command,
    FireSchedule,
    Note,
    decode_command,
    encode_command,
)
from raft_config.state_machine.kept_rules import without_copied_rules
from raft_config.state_machine.schedule import is_planned
from raft_config.state_machine.state import DUE_AT

from .test_schedules import Machine

PLAIN = '{"type":"int","value":7}'
COPY = '{"if":[["ada",1]],"type":"int","value":7}'
BOB = '{"hash_salt":"s","if":[["bob",2]],"type":"int","value":5}'
MERGED = '{"hash_salt":"s","if":[["bob",2]],"type":"int","value":7}'


def rolled_out(before):
    return f'{{"if":[["10 %",9]],"rollout":{{"before":{before}}},"type":"int","value":5}}'


def stored_after(present, scheduled, *, merges=True):
    machine = Machine()
    machine.do(Command("now", {"X": present} if present else {}))
    machine.do(Command("later", {"X": scheduled}, apply_at=9.0))
    machine.do(FireSchedule.of(2, 10.0, merges=merges))
    return machine.state.text_of("X")


@pytest.mark.parametrize(
    ("present", "scheduled", "expected"),
    [
        (BOB, COPY + "\t", MERGED),
        (BOB, PLAIN + "\t", MERGED),
        (BOB, COPY + " \t \t", MERGED),  # a mark of release 3.0
        (None, COPY + "\t", PLAIN),
        (None, PLAIN + "\t", PLAIN),
        (BOB, COPY + "\n", COPY),
        (BOB, COPY, COPY),
        (BOB.replace("int", "text"), COPY + "\t", COPY),
        (BOB[:-1], COPY + "\t", COPY),
        (rolled_out("null"), COPY + "\t", PLAIN),
        (rolled_out('"' + BOB.replace('"', '\\"') + '"'), COPY + "\t", MERGED),
        (rolled_out("null").replace("before", "unknown"), COPY + "\t", COPY),
        ('{"type":"json","value":{"rollout":1}}', COPY + "\t", PLAIN),
    ],
)
def test_plain_value_gets_the_rules_before_it_and_loses_its_mark(present, scheduled, expected):
    assert stored_after(present, scheduled) == expected


def test_entry_of_an_earlier_release_stores_the_value_as_it_is():
    assert stored_after(BOB, COPY + "\t", merges=False) == COPY + "\t"


@pytest.mark.parametrize(("until", "expected"), [(20.0, MERGED), (21.0, PLAIN), (None, PLAIN)])
def test_no_temporary_rule_outlasts_its_end(until, expected):
    machine = Machine()
    machine.do(Command("now", {"X": BOB}, expires_at=20.0))
    machine.do(Command("later", {"X": COPY + "\t"}, ("Y",), apply_at=9.0, expires_at=until))
    assert [is_planned(row) for row in machine.state.scheduled.values()] == [False, True]
    machine.do(FireSchedule.of(2, 10.0, merges=True))
    assert machine.state.text_of("X") == expected


def test_history_has_the_due_time_of_a_change_that_did_something():
    machine = Machine()
    machine.do(Command("first", {"X": PLAIN}, expires_at=8.0))
    machine.do(Command("second", {"X": PLAIN}, expires_at=9.0))
    machine.do(FireSchedule.of(1, 10.0, merges=True))
    machine.do(FireSchedule.of(2, 10.0, merges=True))
    due = [record for record in machine.history if record.name == DUE_AT]
    assert [(record.index, record.new, record.changed_at) for record in due] == [(4, "9.0", 10.0)]


@pytest.mark.parametrize(("merges", "kind"), [(False, "fire"), (True, "due")])
def test_each_kind_has_its_own_entry(merges, kind):
    command = FireSchedule.of(3, 10.0, merges=merges)
    data = f'{{"fired_at":10.0,"kind":"{kind}","request_id":"fire-3","schedule_id":3}}'.encode()
    assert (encode_command(command), decode_command(data)) == (data, command)


def test_only_a_plain_value_is_shown_without_its_rules():
    texts = [COPY + "\t", COPY + "\n", None]
    assert [*map(without_copied_rules, texts)] == [PLAIN + "\t", COPY + "\n", None]


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        (Command("", apply_at=9.0), PLAIN),
        (CancelSchedule("", 2), PLAIN),
        (Command(""), COPY),  # release 3.0 has left the mark on a value that it applied
        (CancelSchedule("", 2, keeps=True), COPY),
    ],
)
def test_request_about_a_scheduled_value_shows_no_copy(command, expected):
    request = ChangeRequest(5, {"X": COPY + "\t"}, encode_command(command).decode(), 99.0, Note())
    assert request.shown_texts == {"X": expected + "\t"}

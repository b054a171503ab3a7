"""The history as rows."""

from __future__ import annotations

from raft_config.state_machine import Note, Plan, Record, Scheduled
from raft_config.storage.rows import CHANGES, last_records, plan_row, record_row, scheduled_row


def test_last_records_are_the_newest_of_the_given_names(db):
    names = ["OLD", "OLD", "OTHER", "NEW", "OTHER"]
    note = Note(1.5, "ada", "admin", "a", "why")
    records = [Record(index, name, None, "1", note) for index, name in enumerate(names, 1)]
    CHANGES.insert("default", [record_row(record) for record in records])
    assert last_records("default", ["NEW", "OLD"], 2) == [records[3], records[1]]


def test_columns_that_0_2_0_does_not_know_stay_null_unless_they_are_used():
    note = Note(1.0)
    plan = Plan(2, 2, {"X": "1"}, 5.0, 9.0, is_cancelled=False, note=note)
    assert plan_row(plan).count(None) == 1
    assert scheduled_row(Scheduled(2, 5.0, {"X": "1"}, note, 9.0, end_of=2)).count(None) == 1

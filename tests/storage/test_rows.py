"""The history as rows."""

from __future__ import annotations

from raft_config.state_machine import Note, Record
from raft_config.storage.rows import CHANGES, last_records, record_row


def test_last_records_are_the_newest_of_the_given_names(db):
    names = ["OLD", "OLD", "OTHER", "NEW", "OTHER"]
    note = Note(1.5, "ada", "admin", "a", "why")
    records = [Record(index, name, None, "1", note) for index, name in enumerate(names, 1)]
    CHANGES.insert("default", [record_row(record) for record in records])
    assert last_records("default", ["NEW", "OLD"], 2) == [records[3], records[1]]

"""The state machine that keeps the contents of files."""

from base64 import b64encode

import pytest

from raft_config.models import FileContent
from raft_config.storage.machines.file_contents import FileContents

pytestmark = pytest.mark.django_db


def part(digest, offset, data):
    return {"digest": digest, "at": 1.0, "offset": offset, "data": b64encode(data).decode()}


def contents():
    return {row.digest: bytes(row.content) for row in FileContent.objects.all()}


def test_part_that_comes_twice_counts_once():
    files = FileContents()
    for command in (part("a", 0, b"one "), part("a", 0, b"one "), part("a", 4, b"two")):
        files.apply(1, command)
    assert contents() == {"a": b"one two"}


def test_snapshot_restores_what_there_was_and_nothing_else():
    files = FileContents()
    files.apply(1, part("b", 0, b"\n\x00"))
    files.apply(2, part("a", 0, b"first\n"))
    snapshot = files.snapshot()
    files.apply(3, part("c", 0, b"later"))
    files.apply(4, {"drop": ["a"], "before": 2.0})
    assert contents() == {"b": b"\n\x00", "c": b"later"}
    files.restore(snapshot)
    assert contents() == {"a": b"first\n", "b": b"\n\x00"}
    assert files.snapshot() == snapshot
    files.restore(b"")
    assert contents() == {}


def test_file_that_was_asked_for_lately_is_not_dropped():
    files = FileContents()
    files.apply(1, part("a", 0, b"one"))
    files.apply(2, part("a", 0, b"") | {"at": 5.0})
    files.apply(3, {"drop": ["a"], "before": 5.0})
    assert contents() == {"a": b"one"}

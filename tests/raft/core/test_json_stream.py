"""A snapshot is the same JSON however it is cut into pieces."""

import json
from base64 import b64encode

import pytest

from raft_config.exceptions import InvalidCommandError
from raft_config.state_machine import EMPTY_SNAPSHOT, json_stream, load_snapshot
from raft_config.state_machine.json_stream import (
    JsonReader,
    stream_array,
    stream_base64,
    stream_object,
)

ITEMS = [12.5, 'ü "]}', {"b": None, "a": [1]}, []]
BYTES = bytes(range(250, 256)) * 4 + b"end of it."
CONTENT = {"number": 1234.5, "items": ITEMS, "none": [], "bytes": b64encode(BYTES).decode()}


def cut(data, size):
    return [data[at : at + size] for at in range(0, len(data), size)]


@pytest.mark.parametrize("size", [1, 2, 7, 1000])
def test_pieces_are_written_as_json_writes_the_whole(size):
    streams = {
        "items": stream_array(ITEMS),
        "none": stream_array([]),
        "bytes": stream_base64(cut(BYTES, size)),
    }
    whole = json.dumps(CONTENT, sort_keys=True, separators=(",", ":"))
    assert "".join(stream_object(CONTENT | streams)) == whole


@pytest.mark.parametrize("size", [1, 2, 7, 1000])
def test_pieces_are_read_as_json_reads_the_whole(size):
    text = json.dumps(CONTENT, indent=1, ensure_ascii=False) + "\n"
    reader = JsonReader(cut(text.encode(), size))
    read = {
        "number": reader.value,
        "items": lambda: list(reader.items()),
        "none": lambda: list(reader.items()),
        "bytes": lambda: b"".join(reader.base64()),
    }
    assert {key: read[key]() for key in reader.keys()} == CONTENT | {"bytes": BYTES}  # noqa: SIM118
    reader.end()


def test_a_long_value_is_parsed_only_a_few_times(monkeypatch):
    attempts, decode = [], json_stream._decode
    monkeypatch.setattr(json_stream, "_decode", lambda *at: attempts.append(1) or decode(*at))
    assert list(JsonReader(cut(b'["%s"]' % (b"x" * 1000), 1)).items()) == ["x" * 1000]
    assert len(attempts) < 15


def test_what_follows_the_end_in_a_later_piece_is_noticed():
    reader = JsonReader([b"{}", b" ", b"{}"])
    assert list(reader.keys()) == []
    with pytest.raises(ValueError, match="follows its end"):
        reader.end()


def test_a_snapshot_that_is_cut_off_or_malformed_is_refused():
    changes = [(b',"history":[]', b""), (b',"format":1', b""), (b'1,"', b'1]"'), (b'":1', b'",1')]
    for data in (
        *(EMPTY_SNAPSHOT[:end] for end in range(len(EMPTY_SNAPSHOT))),
        *(EMPTY_SNAPSHOT.replace(*change) for change in changes),
        EMPTY_SNAPSHOT + b"x",
    ):
        with pytest.raises(InvalidCommandError, match="not a valid snapshot"):
            load_snapshot(data)


def test_snapshot_that_lacks_a_colon_is_refused():
    with pytest.raises(InvalidCommandError):
        load_snapshot(EMPTY_SNAPSHOT.replace(b":", b"=", 1))

"""Messages as JSON and back.

Reading is strict (`validation`). A field that is missing, unknown or of another type makes the
whole message invalid, and so does a number outside 0 <= n < 2**63. Only a sender with a newer
protocol may add fields. They are ignored: nodes use them once all members know them.

Bytes are sent as base64, because commands and snapshots have no structure here, and a chunk may end
within a character. Whether a message can be trusted is decided in `auth` and `core`.
"""

from __future__ import annotations

import base64
import json
from collections.abc import Callable, Mapping
from typing import Any

from ..core import messages
from ..core.configuration import FIRST_VERSION, Configuration, Member
from ..core.log import Entry, SnapshotMeta
from ..core.messages import Envelope, Message, Rejection
from ..core.state import PROTOCOL_VERSION
from ..exceptions import InvalidMessageError
from .validation import (
    Reader,
    boolean,
    counts,
    data,
    fields_of,
    identifier,
    integer,
    items_of,
    load_json,
    or_none,
    refuse,
    text,
    version,
)

MAX_BODY_BYTES = 16 * 1024 * 1024
"""The limit of a message, the same on all nodes. MAX_BATCH_BYTES and SNAPSHOT_CHUNK_BYTES of 5 MiB
fit, as base64 and with the other fields of each entry."""

MAX_REPLY_BYTES = 64 * 1024
"""Replies have a few numbers, or one error."""

ANSWERS: Mapping[type[Message], type[Message]] = {
    messages.RequestPreVote: messages.PreVoteResponse,
    messages.RequestVote: messages.RequestVoteResponse,
    messages.AppendEntries: messages.AppendEntriesResponse,
    messages.InstallSnapshot: messages.InstallSnapshotResponse,
    messages.TimeoutNow: messages.TimeoutNowResponse,
    messages.RequestTerm: messages.RequestTermResponse,
}


# -- JSON

_ENCODER = json.JSONEncoder(separators=(",", ":"), allow_nan=False)


def dump_json(content: object) -> bytes:
    """Return compact JSON in ASCII, with the keys in their order."""
    return _ENCODER.encode(content).encode("ascii")


def text_of(content: bytes) -> str:
    """Return bytes as base64."""
    return base64.b64encode(content).decode("ascii")


# -- parts of messages


def _rejection(value: Any) -> Rejection:
    try:
        return Rejection(value)
    except ValueError:
        refuse("an unknown reason of rejection")


_MEMBER: Mapping[str, Reader] = {
    "node_id": identifier,
    "address": text,
    "voter": boolean,
    "promote": boolean,
    "incarnation": text,
    "version": version,
}
_BOOLEANS = ("vote_granted", "removed", "transfer", "success", "installed")
_TEXTS = ("read_id", "digest")

_TYPES: tuple[type[Any], ...] = (
    messages.RequestPreVote,
    messages.PreVoteResponse,
    messages.RequestVote,
    messages.RequestVoteResponse,
    messages.AppendEntries,
    messages.AppendEntriesResponse,
    messages.InstallSnapshot,
    messages.InstallSnapshotResponse,
    messages.TimeoutNow,
    messages.TimeoutNowResponse,
    messages.RequestTerm,
    messages.RequestTermResponse,
    messages.Rejected,
)
_FIELDS: Mapping[str, tuple[str, ...]] = {
    made.__name__: tuple(made.__dataclass_fields__) for made in _TYPES
}


Maker = Callable[[type[Any], Mapping[str, Reader]], Reader]
"""Returns a reader that makes values of a type from objects with these fields."""


def _maker(*, is_newer: bool) -> Maker:
    def made_of(made: type[Any], readers: Mapping[str, Reader]) -> Reader:
        return lambda value: made(**fields_of(value, readers, is_newer=is_newer))

    return made_of


def _part_readers(made_of: Maker) -> dict[str, Reader]:
    """Return a reader for each field of a message. The others are integers."""
    members = items_of(made_of(Member, _MEMBER))
    configuration = _checked(
        made_of(
            Configuration,
            {
                "members": members,
                "index": integer,
                "removed": items_of(identifier),
                "generation": text,
            },
        ),
        _check_members,
    )
    entry = {
        "index": integer,
        "term": integer,
        "command": data,
        "configuration": or_none(configuration),
    }
    meta = {
        "last_included_index": integer,
        "last_included_term": integer,
        "configuration": configuration,
        "size_bytes": integer,
        "digest": text,
    }
    return {
        **dict.fromkeys(_BOOLEANS, boolean),
        **dict.fromkeys(_TEXTS, text),
        "data": data,
        "reason": _rejection,
        "entries": items_of(made_of(Entry, entry)),
        "meta": made_of(SnapshotMeta, meta),
    }


def _message_readers(*, is_newer: bool) -> dict[str, Reader]:
    """Return a reader for each message, from a sender of our version or of a newer one."""
    made_of = _maker(is_newer=is_newer)
    parts = _part_readers(made_of)
    readers = {
        made.__name__: made_of(
            made, {name: parts.get(name, integer) for name in _FIELDS[made.__name__]}
        )
        for made in _TYPES
    }
    readers["AppendEntries"] = _checked(readers["AppendEntries"], _check_entries)
    readers["InstallSnapshot"] = _checked(readers["InstallSnapshot"], _check_chunk)
    return readers


def _checked(read: Reader, check: Callable[[Any], None]) -> Reader:
    def read_and_check(value: Any) -> Any:
        found = read(value)
        check(found)
        return found

    return read_and_check


def _check_members(configuration: Configuration) -> None:
    if len(configuration.by_id) != len(configuration.members):
        refuse("a member is listed twice")


def _check_entries(message: messages.AppendEntries) -> None:
    """Accept only entries that a leader's log can have (Raft §5.3)."""
    term = message.prev_log_term
    for index, entry in enumerate(message.entries, message.prev_log_index + 1):
        if entry.index != index or not term <= entry.term <= message.term:
            refuse("the entries do not follow each other")
        if entry.configuration is not None and (
            entry.command or entry.configuration.index != index
        ):
            refuse("a configuration has the index of another entry, or a command beside it")
        term = entry.term


def _check_chunk(message: messages.InstallSnapshot) -> None:
    if message.offset + len(message.data) > message.meta.size_bytes:
        refuse("a chunk is longer than the rest of its snapshot")


# -- writing


def _plain(value: Any) -> Any:
    if isinstance(value, int):  # most fields
        return value
    if isinstance(value, bytes):
        return text_of(value)
    if isinstance(value, Rejection):
        return value.value
    if isinstance(value, tuple):
        return [_plain(each) for each in value]
    names = _WRITTEN.get(type(value))
    return value if names is None else {name: _plain(getattr(value, name)) for name in names}


_WRITTEN: Mapping[type[Any], tuple[str, ...]] = {
    Member: tuple(_MEMBER),
    Configuration: ("members", "index", "removed", "generation"),
    Entry: ("index", "term", "command", "configuration"),
    SnapshotMeta: tuple(SnapshotMeta.__dataclass_fields__),
    **{made: _FIELDS[made.__name__] for made in _TYPES},
}


# -- envelopes

_MESSAGES = {is_newer: _message_readers(is_newer=is_newer) for is_newer in (False, True)}

SAVES_VERSION = 2
"""From this protocol version on, an envelope has `saves`."""

_ENVELOPE: Mapping[str, Reader] = {
    "version": version,
    "sender": identifier,
    "sender_incarnation": text,
    "recipient": identifier,
    "recipient_incarnation": text,
    "generation": text,
    "type": text,
    "message": lambda value: value,
}
_ENVELOPE_WITH_SAVES = {**_ENVELOPE, "saves": counts}


def encode_envelope(envelope: Envelope) -> bytes:
    """Return the body of a request or of a reply."""
    saves = {"saves": envelope.saves} if envelope.version >= SAVES_VERSION else {}
    return dump_json(
        {
            "version": envelope.version,
            "sender": envelope.sender,
            "sender_incarnation": envelope.sender_incarnation,
            "recipient": envelope.recipient,
            "recipient_incarnation": envelope.recipient_incarnation,
            "generation": envelope.generation,
            "type": type(envelope.message).__name__,
            "message": _plain(envelope.message),
            **saves,
        }
    )


def decode_envelope(body: bytes) -> Envelope:
    """Return the envelope in a body. Raises InvalidMessageError."""
    found = load_json(body)
    spoken = version(found.get("version")) if type(found) is dict else FIRST_VERSION
    is_newer = spoken > PROTOCOL_VERSION
    fields = _ENVELOPE_WITH_SAVES if spoken >= SAVES_VERSION else _ENVELOPE
    envelope = fields_of(found, fields, is_newer=is_newer)
    name, content = envelope.pop("type"), envelope.pop("message")
    read = _MESSAGES[is_newer].get(name)
    if read is None:
        refuse(f"there is no message {name[:40]!r}")
    message: Message = read(content)
    return Envelope(message=message, **envelope)


def decode_reply(request: Envelope, body: bytes) -> Envelope:
    """Return the reply to `request` in a body. Raises InvalidMessageError."""
    reply = decode_envelope(body)
    if (reply.sender, reply.recipient) != (request.recipient, request.sender):
        raise InvalidMessageError("The reply's envelope and its signature name different nodes.")
    if not isinstance(reply.message, (ANSWERS[type(request.message)], messages.Rejected)):
        found, asked = type(reply.message).__name__, type(request.message).__name__
        raise InvalidMessageError(f"{found} is not a reply to {asked}.")
    return reply

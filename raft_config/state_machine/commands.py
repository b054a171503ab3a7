"""The commands, and how they are encoded in the log."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from ..exceptions import InvalidCommandError, UnknownCommandError
from .packing import PACKED_VERSION, is_packed, pack, unpack
from .state import NO_NOTE, Note
from .values import SALTED, has_conditions

UPDATE, FIRE, CANCEL, COMBINE, REPLICATE = "update", "fire", "cancel", "combine", "replicate"
"""The kinds of commands. A release that does not know a kind stops applying, and reports it."""

SKIP, SKIP_PREFIX = "skip", b'{"entry":'
"""Keys are sorted, so every `SkipCommand` has this prefix. The log is searched for it."""

CONDITIONAL_UPDATE = "conditional update"
"""An update whose value has conditions. The first release would read the default instead."""

SALTED_UPDATE = "salted update"
"""An update whose value includes the salt of its shares, which earlier releases cannot read."""

SWITCH = "switch"
"""An update that switches settings off, or resumes them."""

REPLACE = "replace"
"""An update that replaces scheduled changes."""

REPLACE_VERSION = 4

NEST = "nest"
"""An update that uses `nests`, `encloses`, `resumes` or `returns`; see `setting_values`."""

NEST_VERSION = 5

BOOKMARK = "bookmark"

REWRITE = "rewrite"

FILE, CLOSE = "request", "answer"

REWRITE_VERSION = 3
"""The protocol version that added `Rewrite`, and each other command that `_VERSIONS` omits."""

_UPDATES = {
    1: UPDATE,
    2: CONDITIONAL_UPDATE,
    REWRITE_VERSION: SALTED_UPDATE,
    REPLACE_VERSION: REPLACE,
    NEST_VERSION: NEST,
}
_OTHER_KINDS = (SWITCH, FIRE, CANCEL, COMBINE, REWRITE, REPLICATE, SKIP, FILE, CLOSE, BOOKMARK)


FIRE_PREFIX = "fire-"
"""The prefix of `FireSchedule` request ids. All nodes use the same id for one scheduled change."""


@dataclass(frozen=True, slots=True)
class Command:
    """Set `values` (JSON strings) and reset the names in `reset`, if `expected` still holds.

    `expected` maps a name to the index that last set it, or to 0 if it is not set. With `apply_at`
    (seconds since the epoch) the change is scheduled for that time, but `expected` is checked now.
    With `expires_at` the previous values are restored at that time. Finally, each name in `switch`
    is switched off for everybody (True) or resumed (False); see `switching`.

    The scheduled changes in `replaces` are removed by the same entry. If one of them is no longer
    pending, nothing is changed.

    By default, a change ends the running temporary values of its settings. `nests`, `encloses`,
    `resumes` and `returns` let temporary values overlap instead; `setting_values` explains them.
    """

    request_id: str
    values: Mapping[str, str] = field(default_factory=dict)
    reset: tuple[str, ...] = ()
    expected: Mapping[str, int] = field(default_factory=dict)
    note: Note = NO_NOTE
    apply_at: float | None = None
    expires_at: float | None = None
    switch: Mapping[str, bool] = field(default_factory=dict)
    replaces: tuple[int, ...] = ()
    nests: bool = False
    encloses: tuple[int, ...] = ()
    """The ids of shorter temporary changes that should interrupt this one instead of ending it."""
    resumes: Mapping[str, int] = field(default_factory=dict)
    """For each setting that gets a temporary value back, the id of the end that applies again."""
    returns: Mapping[str, tuple[str | None, int]] = field(default_factory=dict)
    """For each setting, the value to restore at `expires_at`, and the id of its end or 0."""

    @property
    def has_nesting(self) -> bool:
        return bool(self.nests or self.encloses or self.resumes or self.returns)

    @property
    def makes_schedule(self) -> bool:
        """Whether the change has a scheduled start or a scheduled end."""
        return self.apply_at is not None or self.expires_at is not None

    @property
    def has_conditions(self) -> bool:
        return any(map(has_conditions, self.values.values()))


@dataclass(frozen=True, slots=True)
class FireSchedule:
    """Apply a scheduled change. The leader proposes this once its clock has passed `apply_at`."""

    request_id: str
    schedule_id: int
    fired_at: float

    @classmethod
    def of(cls, schedule_id: int, fired_at: float) -> FireSchedule:
        """Build the command. Every leader uses the same request id for one scheduled change."""
        return cls(f"{FIRE_PREFIX}{schedule_id}", schedule_id, fired_at)


@dataclass(frozen=True, slots=True)
class CancelSchedule:
    """Cancel a scheduled change. Cancelling an expiry makes a temporary change permanent."""

    request_id: str
    schedule_id: int
    note: Note = NO_NOTE
    keeps: bool = False
    """For display only: the request cancels an expiry, and lists the values that would stay."""


@dataclass(frozen=True, slots=True)
class CombineParts:
    """Apply the scheduled changes in `parts` now, as one change, if `expected` still holds.

    This lets a change be larger than one entry: its parts are stored first, scheduled for a time
    that never comes. This command removes the parts, even if there is a conflict.
    """

    request_id: str
    parts: tuple[int, ...]
    reset: tuple[str, ...] = ()
    expected: Mapping[str, int] = field(default_factory=dict)
    note: Note = NO_NOTE


@dataclass(frozen=True, slots=True)
class Rewrite:
    """Store values and scheduled changes differently, without changing them; see `rewriting`."""

    request_id: str
    texts: Mapping[str, str] = field(default_factory=dict)
    """New encoded values, keyed by the `text_key` of the old ones. Each occurrence is replaced."""
    renamed: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """Maps current names to their former names, in the order in which a read tries them."""
    removed: Mapping[str, int] = field(default_factory=dict)
    """Unused names to remove from the values and the schedule, each with its expected index."""
    note: Note = NO_NOTE


@dataclass(frozen=True, slots=True)
class FileRequest:
    """Store a change as a request for approval, if `expected` still holds; see `ChangeRequest`."""

    request_id: str
    texts: Mapping[str, str | None]
    encoded_command: str
    expected: Mapping[str, int]
    deadline: float
    note: Note


@dataclass(frozen=True, slots=True)
class CloseRequest:
    """Close a request. An approval applies the change, with `comment`, if `expected` holds."""

    request_id: str
    number: int
    status: str
    note: Note
    expected: Mapping[str, int] = field(default_factory=dict)
    comment: str = ""


@dataclass(frozen=True, slots=True)
class Bookmark:
    """Set or remove a notification record, if its current index is `expected`.

    It adds nothing to the history: these records track how much of the history was sent.
    """

    request_id: str
    name: str
    text: str | None
    expected: int


@dataclass(frozen=True, slots=True)
class MachineCommand:
    """A command for a state machine of the project: `text` is the command as JSON."""

    request_id: str
    machine: str
    text: str


@dataclass(frozen=True, slots=True)
class SkipCommand:
    """Skip the `MachineCommand` at `index`. `text` is the start of its text, for the record."""

    request_id: str
    index: int
    skipped_request_id: str
    machine: str
    text: str
    note: Note = NO_NOTE


AnyCommand = (
    Command
    | FireSchedule
    | CancelSchedule
    | CombineParts
    | Rewrite
    | MachineCommand
    | SkipCommand
    | FileRequest
    | CloseRequest
    | Bookmark
)

_VERSIONS: Final = {FireSchedule: 1, CancelSchedule: 1, CombineParts: 2, MachineCommand: 2}


def version_needed(command: AnyCommand) -> int:
    """The protocol version that all members must support before this command may enter the log."""
    if isinstance(command, FileRequest):
        # An older node could not apply the change once it is approved.
        for version in (NEST_VERSION, REPLACE_VERSION):
            if f'"kind":"{_UPDATES[version]}"' in str(command.encoded_command):
                return version
    if not isinstance(command, Command):
        return _VERSIONS.get(type(command), REWRITE_VERSION)
    if command.has_nesting or command.replaces:
        return NEST_VERSION if command.has_nesting else REPLACE_VERSION
    if not (command.switch or command.has_conditions):
        return 1
    has_salt = any(str(text).startswith(SALTED) for text in command.values.values())
    return REWRITE_VERSION if command.switch or has_salt else 2


# Reused, because json.dumps would build an encoder for each call. Non-ASCII characters are not
# escaped, because escapes would take up more of an entry's limited size.
_ENCODER: Final = json.JSONEncoder(sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def encode_command(command: AnyCommand, max_bytes: int | None = None) -> bytes:
    """Encode a command for the log. The result is packed if it would exceed `max_bytes`."""
    content = {"request_id": command.request_id, **_content_of(command)}
    # Let lone surrogates through: `check_command` rejects them with a helpful message.
    data = _ENCODER.encode(content).encode(errors="surrogatepass")
    return data if max_bytes is None or len(data) <= max_bytes else pack(data)


def entry_version(command: AnyCommand, data: bytes) -> int:
    """Like `version_needed`, but also considers whether the encoded command `data` is packed."""
    return max(version_needed(command), PACKED_VERSION if is_packed(data) else 1)


def _content_of(command: AnyCommand) -> dict[str, Any]:  # noqa: PLR0911 - one for each kind
    if isinstance(command, FireSchedule):
        return {
            "kind": FIRE,
            "schedule_id": command.schedule_id,
            "fired_at": command.fired_at,
        }
    if isinstance(command, MachineCommand):
        return {"kind": REPLICATE, "machine": command.machine, "text": command.text}
    if isinstance(command, Bookmark):
        return {"kind": BOOKMARK, "record": [command.name, command.text, command.expected]}
    noted = command.note
    note = [noted.changed_at, noted.user, noted.origin, noted.node, noted.comment]
    if isinstance(command, SkipCommand):
        entry = [command.index, command.skipped_request_id, command.machine, command.text]
        return {"kind": SKIP, "entry": entry, "note": note}
    if isinstance(command, FileRequest):
        request = [dict(command.texts), command.encoded_command, command.deadline]
        return {"kind": FILE, "request": request, "expected": dict(command.expected), "note": note}
    if isinstance(command, CloseRequest):
        outcome = [command.number, command.status, command.comment]
        return {"kind": CLOSE, "answer": outcome, "expected": dict(command.expected), "note": note}
    if isinstance(command, CancelSchedule):
        keeps = {"keeps": True} if command.keeps else {}
        return {"kind": CANCEL, "schedule_id": command.schedule_id, "note": note, **keeps}
    if isinstance(command, CombineParts):
        return {
            "kind": COMBINE,
            "parts": list(command.parts),
            "reset": list(command.reset),
            "expected": dict(command.expected),
            "note": note,
        }
    if isinstance(command, Rewrite):
        return {
            "kind": REWRITE,
            "texts": dict(command.texts),
            "renamed": dict(command.renamed),
            "removed": dict(command.removed),
            "note": note,
        }
    is_nest = command.has_nesting
    nesting = [command.nests, list(command.encloses), dict(command.resumes), dict(command.returns)]
    return {
        "kind": SWITCH if command.switch and not is_nest else _UPDATES[version_needed(command)],
        **({"switch": dict(command.switch)} if command.switch or is_nest else {}),
        **({"replaces": list(command.replaces)} if command.replaces or is_nest else {}),
        **({"nesting": nesting} if is_nest else {}),
        "values": dict(command.values),
        "reset": list(command.reset),
        "expected": dict(command.expected),
        "note": note,
        "apply_at": command.apply_at,
        "expires_at": command.expires_at,
    }


def decode_command(data: bytes) -> AnyCommand:
    """Decode the command in a log entry. Raises UnknownCommandError, InvalidCommandError.

    This checks only that the fields are present, and that timestamps are numbers.
    `storage.check_command` checks the other types.
    """
    try:
        found = json.loads(unpack(data))
        kind = found["kind"]
        if kind not in (*_UPDATES.values(), *_OTHER_KINDS):
            raise UnknownCommandError(kind)
        return _decode(kind, found)
    except (ArithmeticError, ValueError, KeyError, TypeError, RecursionError) as error:
        raise InvalidCommandError(f"The log entry is not a valid command: {error!r}.") from error


def _decode(kind: str, found: Mapping[str, Any]) -> AnyCommand:  # noqa: PLR0911 - likewise
    request_id = found["request_id"]
    if kind == FIRE:
        return FireSchedule(request_id, found["schedule_id"], _instant(found["fired_at"]))
    if kind == REPLICATE:
        return MachineCommand(request_id, found["machine"], found["text"])
    if kind == BOOKMARK:
        return Bookmark(request_id, *found["record"])
    if kind == SKIP:
        index, skipped_id, machine, text = found["entry"]
        return SkipCommand(request_id, index, skipped_id, machine, text, _note(found.get("note")))
    if kind == FILE:
        (texts, requested, deadline), note = found["request"], _note(found["note"])
        return FileRequest(
            request_id, texts, requested, found["expected"], _instant(deadline), note
        )
    if kind == CLOSE:
        (number, status, comment), note = found["answer"], _note(found["note"])
        return CloseRequest(request_id, number, status, note, found["expected"], comment)
    if kind == CANCEL:
        note = _note(found.get("note"))
        return CancelSchedule(request_id, found["schedule_id"], note, "keeps" in found)
    if kind == REWRITE:
        note = _note(found["note"])
        return Rewrite(request_id, found["texts"], found["renamed"], found["removed"], note)
    if kind == COMBINE:
        return CombineParts(
            request_id,
            tuple(found["parts"]),
            tuple(found["reset"]),
            found["expected"],
            _note(found.get("note")),
        )
    nests, encloses, resumes, returns = found["nesting"] if kind == NEST else (False, (), {}, {})
    return Command(
        request_id=request_id,
        values=found["values"],
        reset=tuple(found["reset"]),
        expected=found["expected"],
        note=_note(found.get("note")),
        apply_at=_instant_or_none(found.get("apply_at")),
        expires_at=_instant_or_none(found.get("expires_at")),
        switch=found["switch"] if kind in (SWITCH, NEST) else {},
        replaces=tuple(found["replaces"]) if kind in (REPLACE, NEST) else (),
        nests=nests,
        encloses=tuple(encloses),
        resumes=resumes,
        returns={name: (text, id_) for name, (text, id_) in {**returns}.items()},
    )


def _note(found: Any) -> Note:
    if found is None:
        return NO_NOTE
    changed_at, user, origin, node, comment = found
    return Note(_instant(changed_at), user, origin, node, comment)


def _instant(found: Any) -> float:
    """A timestamp as a float, so that it equals what any database returns for it."""
    if type(found) not in (int, float):
        raise TypeError(f"{found!r} is not an instant")
    return float(found) + 0.0  # turns -0.0 into 0.0


def _instant_or_none(found: Any) -> float | None:
    return None if found is None else _instant(found)

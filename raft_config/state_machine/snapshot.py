"""Snapshots of the state. Equal states give equal bytes, so nodes can compare digests.

Earlier releases kept the history only as long as the answers to requests, and kept no `Plan`
records. So how much of either a node has depends on when it was upgraded. The extra records are
stored under the keys `older_history`, `plans` and `replaced`, which those releases ignore, and
which are left out when nodes are compared.

The history, the `Plan` records and the files may be too large for memory. So they are written from
an `Archive` and read into an `ArchiveSink`, piece by piece. The rest is the snapshot's *head*.
"""

from __future__ import annotations

import hashlib
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import fields
from itertools import chain, groupby
from operator import attrgetter
from typing import Any, Final, NamedTuple

from ..exceptions import InvalidCommandError, UnknownCommandError
from .json_stream import JsonReader, stream_array, stream_base64, stream_object
from .state import Answer, Note, Plan, Record, Scheduled, State, note_from
from .values import Value

SETTINGS_FORMAT = 1
MACHINES_FORMAT = 2
"""Adds the snapshots and the results of the project's own state machines."""
NESTED_FORMAT = 3
"""Adds `Scheduled.interrupts`."""
FORMATS = (SETTINGS_FORMAT, MACHINES_FORMAT, NESTED_FORMAT)
"""A later format is used only where the state needs it."""

_note_fields = attrgetter(*(field.name for field in fields(Note)))
"""Returns the fields of a note. `dataclasses.astuple` would copy each, and is much slower."""


NO_END: Final = 1 << 62
"""An index that is larger than any real one."""


class Archive(NamedTuple):
    """The sources of the parts of a snapshot that grow over time. Records come in log order."""

    history: Callable[[int, int], Iterable[Record]]
    """`history(after, through)` returns the records with `after < index <= through`."""
    plans: Callable[[], Iterable[Plan]]
    machines: Mapping[str, Iterable[bytes]]
    """The snapshots of the state machines that are not in the head, each in pieces."""


class ArchiveSink:
    """Receives the archive of a snapshot. This base class discards it.

    Each method must consume the whole iterable that it is given.
    """

    def add_history(self, records: Iterable[Record]) -> None:
        """Called for each part of the history, in any order."""
        deque(records, maxlen=0)

    def add_plans(self, plans: Iterable[Plan]) -> None:
        """A `Plan` replaces any earlier one with the same index."""
        deque(plans, maxlen=0)

    def add_machine(self, name: str, pieces: Iterable[bytes]) -> bytes | None:  # noqa: ARG002
        """Return the state machine's snapshot to keep it in the head, or None to leave it out."""
        deque(pieces, maxlen=0)
        return None


class _InMemory(ArchiveSink):
    def __init__(self) -> None:
        self.history: list[Record] = []
        self.plans: dict[int, Plan] = {}

    def add_history(self, records: Iterable[Record]) -> None:
        self.history += records

    def add_plans(self, plans: Iterable[Plan]) -> None:
        self.plans |= {plan.index: plan for plan in plans}

    def add_machine(self, name: str, pieces: Iterable[bytes]) -> bytes:  # noqa: ARG002
        return b"".join(pieces)


# -- writing


def dump_snapshot(state: State, history: Iterable[Record], *, only_settings: bool = False) -> bytes:
    """Encode the whole state and history as bytes. `history` must be in the order of the log.

    `only_settings` keeps only what is identical on all nodes, whatever their release. It leaves out
    the project's own state machines, the older history and the `Plan` records.
    """
    records = list(history)

    def between(after: int, through: int) -> Iterator[Record]:
        return (record for record in records if after < record.index <= through)

    archive = Archive(between, lambda: state.plans, {})
    return b"".join(stream_snapshot(state, archive, only_settings=only_settings))


def stream_snapshot(
    head: State, archive: Archive, *, only_settings: bool = False
) -> Iterator[bytes]:
    """Like `dump_snapshot`, in pieces."""
    oldest_answer = min((answer.index for answer in head.answered.values()), default=NO_END)
    last_older = oldest_answer - 1  # the last index of `older_history`
    values = {name: [value.text, value.index] for name, value in head.values.items()}
    answered = {
        request_id: [answer.index, list(answer.conflicts)]
        for request_id, answer in head.answered.items()
    }
    scheduled = [dump_scheduled(row) for _id, row in sorted(head.scheduled.items())]
    content: dict[str, object] = {
        "format": SETTINGS_FORMAT,
        "values": values,
        "answered": answered,
        "scheduled": scheduled,
        "history": _dump_history(archive.history(last_older, NO_END)),
    }
    if not only_settings:
        content |= _uncompared_parts(archive, last_older) | _machines_part(head, archive)
    if any(row.interrupts for row in head.scheduled.values()):
        content["format"] = NESTED_FORMAT
    return map(str.encode, stream_object(content))


def _uncompared_parts(archive: Archive, last_older: int) -> dict[str, object]:
    parts: dict[str, object] = {}
    if any(chain(archive.history(0, last_older), archive.plans())):
        parts["older_history"] = _dump_history(archive.history(0, last_older))
        parts["plans"] = stream_array(map(_dump_plan, archive.plans()))
    if any(plan.replaced for plan in archive.plans()):
        # Repeat these records under a separate key, because 0.2.0 would reject the extra item.
        parts["replaced"] = stream_array(
            [*_dump_plan(plan), [*map(dump_scheduled, plan.replaced)]]
            for plan in archive.plans()
            if plan.replaced
        )
    return parts


def _machines_part(head: State, archive: Archive) -> dict[str, object]:
    results = {id_: answer.result for id_, answer in head.answered.items() if answer.result}
    machines: dict[str, Iterable[bytes]] = {name: [data] for name, data in head.machines.items()}
    machines.update(archive.machines)
    if not (machines or results):
        return {}
    encoded = stream_object({name: stream_base64(pieces) for name, pieces in machines.items()})
    return {"format": MACHINES_FORMAT, "machines": encoded, "results": results}


def _dump_history(history: Iterable[Record]) -> Iterator[str]:
    # All changes of one entry share its note.
    return stream_array(
        (index, _note_fields(note), {record.name: [record.old, record.new] for record in records})
        for (index, note), records in groupby(history, attrgetter("index", "note"))
    )


def digest_of(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


# -- reading


def load_snapshot(data: bytes) -> tuple[State, list[Record]]:
    """The state, with its answers in the order of the log, and the history.

    Raises UnknownCommandError for a newer format, InvalidCommandError if it is not a snapshot.
    """
    archive = _InMemory()
    state = read_snapshot([data], archive)
    state.plans = list(archive.plans.values())
    return state, sorted(archive.history, key=attrgetter("index"))


def read_snapshot(pieces: Iterable[bytes], sink: ArchiveSink) -> State:
    """Pass the archive to `sink`, and return the head.

    Raises the errors of `load_snapshot`, possibly after `sink` has received part of the archive.
    """
    try:
        return _load_head(_read_head(JsonReader(pieces), sink))
    except (AttributeError, LookupError, RecursionError, TypeError, ValueError) as error:
        raise InvalidCommandError(f"This is not a valid snapshot: {error!r}.") from error


def _read_head(reader: JsonReader, sink: ArchiveSink) -> dict[str, Any]:
    head: dict[str, Any] = {"machines": {}}
    for key in reader.keys():  # noqa: SIM118 - it is not a dict
        if key in ("history", "older_history"):
            sink.add_history(record for entry in reader.items() for record in _load_records(*entry))
            head[key] = ()
        elif key in ("plans", "replaced"):
            sink.add_plans(_load_plan(*plan) for plan in reader.items())
        elif key == "machines":
            head[key] = {name: sink.add_machine(name, reader.base64()) for name in reader.keys()}  # noqa: SIM118
        else:
            head[key] = reader.value()
            if key == "format" and head[key] not in FORMATS:
                raise UnknownCommandError(f"snapshot format {head[key]}")
    reader.end()
    if missing := {"format", "history"} - head.keys():
        raise KeyError(min(missing))
    return head


def _load_head(head: Mapping[str, Any]) -> State:
    results = head.get("results", {})
    answers = {
        request_id: Answer(index, tuple(conflicts), results.get(request_id, ""))
        for request_id, (index, conflicts) in head["answered"].items()
    }
    rows = [load_scheduled(items) for items in head["scheduled"]]
    values = {name: Value(text, index) for name, (text, index) in head["values"].items()}
    answers_in_log_order = dict(sorted(answers.items(), key=lambda item: item[1].index))
    scheduled = {row.schedule_id: row for row in rows}
    machines = {name: data for name, data in head["machines"].items() if data is not None}
    return State(values, answers_in_log_order, scheduled, machines)


# -- the rows


def _dump_plan(plan: Plan) -> list[Any]:
    return [
        _note_fields(plan.note),
        plan.index,
        plan.schedule_id,
        dict(plan.values),
        plan.apply_at,
        plan.expires_at,
        plan.is_cancelled,
    ]


def _load_plan(note: list[Any], *items: Any) -> Plan:
    # Only the records under the key "replaced" have the last item, a list of rows.
    index, schedule_id, values, apply_at, expires_at, is_cancelled, *optional = items
    return Plan(
        index=index,
        schedule_id=schedule_id,
        values=values,
        apply_at=apply_at,
        expires_at=expires_at,
        is_cancelled=is_cancelled,
        note=Note(*note),
        replaced=tuple(load_scheduled(row) for row in chain(*optional)),
    )


def dump_scheduled(scheduled: Scheduled) -> list[Any]:
    """Convert a row of the schedule to a list that can be encoded as JSON."""
    items = [
        scheduled.schedule_id,
        scheduled.apply_at,
        dict(scheduled.values),
        _note_fields(scheduled.note),
        scheduled.expires_at,
        scheduled.end_of,
    ]
    if scheduled.interrupts:
        items.append(dict(scheduled.interrupts))
    return items


def load_scheduled(items: list[Any]) -> Scheduled:
    schedule_id, apply_at, values, note, expires_at, end_of, *rest = items
    interrupts = rest[0] if rest else {}  # a later release may add further items
    return Scheduled(schedule_id, apply_at, values, note_from(note), expires_at, end_of, interrupts)


def _load_records(
    index: int, note: list[Any], changed: dict[str, tuple[str | None, str | None]]
) -> list[Record]:
    shared = Note(*note)
    return [Record(index, name, old, new, shared) for name, (old, new) in sorted(changed.items())]


EMPTY_SNAPSHOT: Final = dump_snapshot(State(), ())
"""The snapshot of a node that has applied nothing."""

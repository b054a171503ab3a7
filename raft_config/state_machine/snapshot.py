"""Snapshots of the state. Equal states give equal bytes, so nodes can compare digests.

Earlier releases kept the history only as long as the answers, and no plans. So how much a node has
of both depends on when it was upgraded. They are stored under the keys `older_history` and `plans`
(and `replaced`), which those releases ignore, and which are left out when nodes are
compared.
"""

from __future__ import annotations

import hashlib
import json
import math
from base64 import b64decode, b64encode
from collections.abc import Iterable
from dataclasses import fields
from itertools import groupby
from operator import attrgetter
from typing import Any, Final

from ..exceptions import InvalidCommandError, UnknownCommandError
from .state import Answer, Note, Plan, Record, Scheduled, State
from .values import Value

SETTINGS_FORMAT, MACHINES_FORMAT, NESTED_FORMAT = FORMATS = 1, 2, 3
"""MACHINES_FORMAT adds the snapshots and the results of the project's own state machines.

NESTED_FORMAT adds `Scheduled.interrupts`. Each is used only where the state needs it.
"""

_fields_of = attrgetter(*(field.name for field in fields(Note)))
"""Returns the fields of a note. `dataclasses.astuple` would copy each, and is much slower."""


def dump_snapshot(state: State, history: Iterable[Record], *, only_settings: bool = False) -> bytes:
    """The whole state and history as bytes. `history` must be in the order of the log.

    `only_settings` gives what is the same on all nodes, of any release: neither the project's own
    state machines, nor the older history and the plans.
    """
    # All changes of one entry share its note.
    entries = [
        (index, _fields_of(note), {record.name: [record.old, record.new] for record in records})
        for (index, note), records in groupby(history, attrgetter("index", "note"))
    ]
    first_answer = min((answer.index for answer in state.answered.values()), default=math.inf)
    older = [entry for entry in entries if entry[0] < first_answer]
    content: dict[str, Any] = {
        "format": SETTINGS_FORMAT,
        "values": {name: [value.text, value.index] for name, value in state.values.items()},
        "answered": {
            request_id: [answer.index, list(answer.conflicts)]
            for request_id, answer in state.answered.items()
        },
        "scheduled": [dump_scheduled(schedule) for _, schedule in sorted(state.scheduled.items())],
        "history": entries[len(older) :],
    }
    if (older or state.plans) and not only_settings:
        content |= {"older_history": older, "plans": [_dump_plan(plan) for plan in state.plans]}
        if replaced := [plan for plan in state.plans if plan.replaced]:
            content["replaced"] = {
                str(plan.index): [*map(dump_scheduled, plan.replaced)] for plan in replaced
            }
    results = {id_: answer.result for id_, answer in state.answered.items() if answer.result}
    if (state.machines or results) and not only_settings:
        machines = {name: b64encode(data).decode() for name, data in state.machines.items()}
        content |= {"format": MACHINES_FORMAT, "machines": machines, "results": results}
    if any(schedule.interrupts for schedule in state.scheduled.values()):
        content["format"] = NESTED_FORMAT
    return json.dumps(content, sort_keys=True, separators=(",", ":")).encode()


def digest_of(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def load_snapshot(data: bytes) -> tuple[State, list[Record]]:
    """The state, with its answers in the order of the log, and the history.

    Raises UnknownCommandError for a newer format, InvalidCommandError if it is not a snapshot.
    """
    try:
        found = json.loads(data)
        if found["format"] not in FORMATS:
            raise UnknownCommandError(f"snapshot format {found['format']}")
        return _load(found)
    except (AttributeError, LookupError, RecursionError, TypeError, ValueError) as error:
        raise InvalidCommandError(f"This is not a valid snapshot: {error!r}.") from error


def _load(found: Any) -> tuple[State, list[Record]]:
    results = found.get("results", {})
    answers = {
        request_id: Answer(index, tuple(conflicts), results.get(request_id, ""))
        for request_id, (index, conflicts) in found["answered"].items()
    }
    scheduled = [load_scheduled(schedule) for schedule in found["scheduled"]]
    state = State(
        {name: Value(text, index) for name, (text, index) in found["values"].items()},
        dict(sorted(answers.items(), key=lambda item: item[1].index)),
        {schedule.schedule_id: schedule for schedule in scheduled},
        {name: b64decode(text) for name, text in found.get("machines", {}).items()},
        [_load_plan(found.get("replaced", {}), *plan) for plan in found.get("plans", ())],
    )
    entries = [*found.get("older_history", ()), *found["history"]]
    return state, [record for entry in entries for record in _load_records(*entry)]


def _dump_plan(plan: Plan) -> list[Any]:
    what = plan.index, plan.schedule_id, dict(plan.values)
    return [_fields_of(plan.note), *what, plan.apply_at, plan.expires_at, plan.is_cancelled]


def _load_plan(replaced: dict[str, list[Any]], note: list[Any], *others: Any) -> Plan:
    rows = tuple(map(load_scheduled, replaced.get(str(others[0]), ())))
    return Plan(*(*others, Note(*note), rows))


def dump_scheduled(scheduled: Scheduled) -> list[Any]:
    """A row of the schedule, for JSON."""
    return [
        scheduled.schedule_id,
        scheduled.apply_at,
        dict(scheduled.values),
        _fields_of(scheduled.note),
        scheduled.expires_at,
        scheduled.end_of,
        *([dict(scheduled.interrupts)] if scheduled.interrupts else ()),
    ]


def load_scheduled(found: list[Any]) -> Scheduled:
    schedule_id, apply_at, values, note, expires_at, guard, *interrupts = found
    return Scheduled(schedule_id, apply_at, values, Note(*note), expires_at, guard, *interrupts)


def _load_records(
    index: int, note: list[Any], changed: dict[str, tuple[str | None, str | None]]
) -> list[Record]:
    shared = Note(*note)
    return [Record(index, name, old, new, shared) for name, (old, new) in sorted(changed.items())]


EMPTY_SNAPSHOT: Final = dump_snapshot(State(), ())
"""The snapshot of a node that has applied nothing."""

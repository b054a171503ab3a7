"""Converts history records, scheduled changes and answers to and from database rows."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from dataclasses import fields
from operator import attrgetter

from django.db.models import QuerySet

from ..core.encoding import dump_json
from ..models import AnsweredRequest, Change, PlanRecord, ScheduledChange
from ..state_machine import Answer, Note, Origin, Plan, Record, Scheduled
from ..state_machine.snapshot import dump_scheduled, load_scheduled
from .queries import Table, placeholders, select
from .vendors import Row

NOTE_COLUMNS = tuple(field.name for field in fields(Note))
_note_row = attrgetter(*NOTE_COLUMNS)
RECORD_COLUMNS = ("index", "name", "old_text", "new_text", *NOTE_COLUMNS)
CHANGES = Table(Change, *RECORD_COLUMNS)

SCHEDULE_COLUMNS = (
    "schedule_id",
    "apply_at",
    "values",
    "expires_at",
    "guard",
    "interrupts",
    *NOTE_COLUMNS,
)
SCHEDULE = Table(ScheduledChange, *SCHEDULE_COLUMNS)

PLAN_COLUMNS = (
    "index",
    "schedule_id",
    "values",
    "apply_at",
    "expires_at",
    "is_cancelled",
    "replaced",
)
PLANS = Table(PlanRecord, *PLAN_COLUMNS, *NOTE_COLUMNS)

ANSWERS = Table(AnsweredRequest, "request_id", "index", "conflicts", "result")
NO_CONFLICTS = dump_json([])


def answer_row(answered: tuple[str, Answer]) -> Row:
    """A request id with its answer as a row of ANSWERS."""
    request_id, answer = answered
    conflicts = dump_json(answer.conflicts) if answer.conflicts else NO_CONFLICTS
    return request_id, answer.index, conflicts, answer.result


def answers_in(rows: Iterable[Row]) -> dict[str, Answer]:
    answers = {}
    for request_id, index, names, result in rows:
        conflicts = () if names == NO_CONFLICTS else tuple(json.loads(names))
        answers[request_id] = Answer(index, conflicts, result)
    return answers


def record_row(record: Record) -> Row:
    """A change in the history as a row with RECORD_COLUMNS."""
    return record.index, record.name, record.old, record.new, *_note_row(record.note)


def iter_records(rows: QuerySet[Change]) -> Iterator[Record]:
    """The records in these rows, without a model object for each: there may be many."""
    return map(record_from_row, rows.values_list(*RECORD_COLUMNS))


def last_records(
    alias: str, names: Iterable[str], limit: int, *, with_maintenance: bool = False
) -> list[Record]:
    """Return the latest changes of these settings, newest first."""
    wanted = [*names]
    where = f'WHERE "name" IN {placeholders(wanted)} AND (%s OR "origin" <> %s)'
    statement = f'{CHANGES.select} {where} ORDER BY "index" DESC, "name" LIMIT %s'
    rows = select(alias, statement, [*wanted, with_maintenance, Origin.MAINTENANCE, limit])
    return [record_from_row(row) for row in rows]


def record_from_row(row: Row) -> Record:
    """The record in a row with RECORD_COLUMNS."""
    index, name, old, new, *note = row
    return Record(index, name, old, new, Note(*note))


def plan_row(plan: Plan) -> Row:
    """A `Plan` as a row of PLANS."""
    values = dump_json(dict(plan.values))
    replaced = dump_json([*map(dump_scheduled, plan.replaced)]) if plan.replaced else None
    return (
        plan.index,
        plan.schedule_id,
        values,
        plan.apply_at,
        plan.expires_at,
        plan.is_cancelled,
        replaced,
        *_note_row(plan.note),
    )


def iter_plans(rows: QuerySet[PlanRecord]) -> Iterator[Plan]:
    """The `Plan` objects in these rows, decoded lazily."""
    return map(plan_from_row, rows.values_list(*PLAN_COLUMNS, *NOTE_COLUMNS))


def plan_from_row(row: Row) -> Plan:
    """The `Plan` in a row of PLANS."""
    index, schedule_id, values, apply_at, expires_at, is_cancelled, replaced, *note = row
    return Plan(
        index=index,
        schedule_id=schedule_id,
        values=json.loads(values),
        apply_at=apply_at,
        expires_at=expires_at,
        is_cancelled=bool(is_cancelled),
        note=Note(*note),
        replaced=tuple(map(load_scheduled, json.loads(replaced))) if replaced else (),
    )


def whole_schedule(alias: str) -> list[Scheduled]:
    """All scheduled changes, the next one first."""
    rows = select(alias, f'{SCHEDULE.select} ORDER BY "apply_at", "schedule_id"')
    return [scheduled_from_row(row) for row in rows]


def temporary_values_during(alias: str, start: float, end: float) -> list[Scheduled]:
    """All ends of temporary values, and the scheduled temporary values that touch this period."""
    where = 'WHERE "guard" <> 0 OR ("apply_at" <= %s AND "expires_at" >= %s)'
    rows = select(alias, f"{SCHEDULE.select} {where}", [end, start])
    return [scheduled_from_row(row) for row in rows]


def scheduled_names(alias: str) -> set[str]:
    """The names in all rows of the schedule, as they are stored."""
    rows = select(alias, f'SELECT "values" FROM {SCHEDULE.name}')  # noqa: S608 - our own name
    return {name for (values,) in rows for name in json.loads(values)}


def scheduled_row(scheduled: Scheduled) -> Row:
    """A scheduled change as a row with SCHEDULE_COLUMNS."""
    values = dump_json(dict(scheduled.values))
    interrupts = dump_json(dict(scheduled.interrupts)) if scheduled.interrupts else None
    return (
        scheduled.schedule_id,
        scheduled.apply_at,
        values,
        scheduled.expires_at,
        scheduled.end_of,
        interrupts,
        *_note_row(scheduled.note),
    )


def scheduled_from_row(row: Row) -> Scheduled:
    """The scheduled change in a row with SCHEDULE_COLUMNS."""
    schedule_id, apply_at, values, expires_at, guard, interrupts, *note = row
    return Scheduled(
        schedule_id=schedule_id,
        apply_at=apply_at,
        values=json.loads(values),
        note=Note(*note),
        expires_at=expires_at,
        end_of=guard,
        interrupts=json.loads(interrupts) if interrupts else {},
    )

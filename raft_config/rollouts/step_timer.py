"""When the timer of a roll-out's step started.

Every change of the setting restarts the timer, except for an edit of the other rules. If those
restarted it too, a daily `add_to_flag` would keep a step of one day from ending.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import Final, NamedTuple

from ..live.setting_state import is_rule_edit, state_in
from ..state_machine import Record


class _Answer(NamedTuple):
    latest_change: Record
    started_at: float


_last_answers: Final[dict[str, _Answer]] = {}
"""By setting. A roll-out is polled often, and a step may have thousands of edits to go through."""


def timer_start(name: str, rows: Iterable[Record]) -> float:
    """The time of the latest change that restarted the timer.

    `rows` is the setting's history, newest first and not empty. It is read only as far as needed.
    """
    changes = _one_row_for_each_change(rows)
    latest_change = next(changes)
    started_at = _search(latest_change, changes, _last_answers.get(name))
    _last_answers[name] = _Answer(latest_change, started_at)
    return started_at


def _search(change: Record, older: Iterable[Record], known: _Answer | None) -> float:
    for previous in older:
        if known and known.latest_change == change:
            return known.started_at
        before = state_in(previous.name, previous.new)
        after = state_in(change.name, change.new)
        if not is_rule_edit(before, after):
            break
        change = previous
    return change.note.changed_at


def _one_row_for_each_change(rows: Iterable[Record]) -> Iterator[Record]:
    """The first change after a rename has a second row, which removes the former name."""
    for _index, rows_of_change in groupby(rows, key=lambda row: row.index):
        yield max(rows_of_change, key=lambda row: row.new is not None)

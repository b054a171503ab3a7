"""Planned and cancelled changes, for the history.

The replicated history records what has changed. That somebody planned or cancelled something is
known from the log alone, so these lines disappear when the log is compacted.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from itertools import islice
from typing import Any, Final

from ..conf import get_config
from ..exceptions import RaftConfigError
from ..live import history
from ..live.large_changes import PART_ORIGIN
from ..models import AnsweredRequest, LogEntry
from ..permissions import may_change_all
from ..state_machine import AnyCommand, CancelSchedule, Command, decode_command
from ..storage import stored_version
from .differences import NEW, Part, shortened
from .setting_details import Author, author_of, in_words, moment, step_of

MAX_ENTRIES: Final = 500
"""Entries with a time or a cancellation that one page looks through."""

MAY_SCHEDULE: Final = re.compile(rb'"(?:apply_at|expires_at|schedule_id)":\s*\d')
"""Most entries have none of these, and need not be decoded."""


@dataclass(frozen=True, slots=True)
class ScheduleEntry:
    """Somebody planned a change, or cancelled a planned one."""

    index: int
    author: Author
    values: Mapping[str, str]
    """What was planned, as far as the log still has it; the texts are for display."""
    starts: str
    """Empty if only the end of a temporary change was planned or cancelled."""
    ends: str
    is_cancelled: bool
    can_cancel: bool

    @property
    def lines(self) -> list[tuple[str, str]]:
        """The names and values; long values are shortened in the middle."""
        parts = shortened([Part(NEW, text) for text in self.values.values()])
        return [(name, part.text) for name, part in zip(self.values, parts, strict=True)]


def schedule_entries(
    after: int, before: int | None, visible: Collection[str] | None, user: Any
) -> Iterator[ScheduleEntry]:
    """The entries between two indexes, newest first, for `visible` settings (None: all)."""
    alias = get_config().database
    applied = stored_version(alias) + 1
    until = applied if before is None else min(before, applied)
    rows = LogEntry.objects.using(alias).exclude(command=b"").order_by("-index")
    between = rows.filter(index__gt=after, index__lt=until).values_list("index", "command")
    entries = islice((each for each in between if MAY_SCHEDULE.search(each[1])), MAX_ENTRIES)
    commands = {index: command for index, data in entries if (command := _command(data))}
    refused = _refused(alias, commands)
    cancelled = {each.schedule_id for each in commands.values() if isinstance(each, CancelSchedule)}
    pending = {each.schedule_id: each.values for each in history.scheduled()}
    planned = {row.index: _command(row.command) for row in rows.filter(index__in=cancelled)}
    for index, command in commands.items():
        is_cancelled = isinstance(command, CancelSchedule)
        change = (
            planned.get(command.schedule_id) if isinstance(command, CancelSchedule) else command
        )
        if index in refused:
            continue
        texts: Mapping[str, str | None] = {}
        starts_at = ends_at = None
        if isinstance(change, Command):
            texts = {**change.values, **dict.fromkeys(change.reset)}
            starts_at, ends_at = change.apply_at, change.expires_at
        elif isinstance(command, CancelSchedule):  # an end has the index of the change that it ends
            at = command.schedule_id
            made = history.changes(after_index=at - 1, before_index=at + 1)
            texts = {each.name: each.new for each in made}
        values = {
            name: step_of(name, None, text).new
            for name, text in sorted(texts.items())
            if visible is None or name in visible
        }
        if values:
            yield ScheduleEntry(
                index,
                author_of(command.note),
                values,
                in_words(moment(starts_at)),
                in_words(moment(ends_at)),
                is_cancelled,
                index in pending and may_change_all(user, pending[index]),
            )


def _command(data: bytes | memoryview) -> Command | CancelSchedule | None:
    """The command, if it plans or cancels something that people see."""
    try:
        found = decode_command(bytes(data))
    except RaftConfigError:
        return None
    if isinstance(found, Command):
        return found if found.note.origin != PART_ORIGIN else None
    return found if isinstance(found, CancelSchedule) else None


def _refused(alias: str, commands: Mapping[int, AnyCommand]) -> set[int]:
    """The indexes of those that had no effect: a conflict, or the repetition of a request."""
    ids = [command.request_id for command in commands.values()]
    rows = AnsweredRequest.objects.using(alias).filter(request_id__in=ids)
    answers = {row.request_id: row for row in rows}
    return {
        index
        for index, command in commands.items()
        if (answer := answers.get(command.request_id))
        if answer.index != index or answer.conflicts != "[]"
    }

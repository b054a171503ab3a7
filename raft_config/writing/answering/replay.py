"""Recomputes the consequences of a change that is already stored, so that a retry reports them too.

Consequences are not stored. So the command is run in a trial again, on the settings as they were
before the change.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace
from typing import Any

from ... import permissions
from ...history import records
from ...history.timeline_text import PLAIN, Wording
from ...schema import declared
from ...state_machine import AnyCommand, CancelSchedule, Command, decode_command
from ...storage.log import DatabaseLog
from ..forecasting.change_effects import effects_of, effects_of_cancelling
from ..forecasting.consequences import Effects, muted_warnings
from ..forecasting.earlier_state import StateBeforeEntry
from ..forecasting.trial import Present


@dataclass(frozen=True, slots=True)
class Replay:
    """Replays the entry at `index`. Its settings, `names`, must not have changed since."""

    index: int
    names: Collection[str]

    def effects(self, reader: Any = None, wording: Wording = PLAIN) -> Effects:
        visible = declared() if reader is None else permissions.viewable(reader)
        names = set(self.names) & set(visible)
        command = self._command()
        record = records.plan_at(self.index)
        if not (names and isinstance(command, Command | CancelSchedule)):
            return Effects([], muted_warnings())
        present = Present.of(StateBeforeEntry(self.index).state)
        if isinstance(command, CancelSchedule):
            texts = {name: record.values[name] for name in names} if record else {}
            return effects_of_cancelling(command.schedule_id, texts, present, wording)
        values = {name: text for name, text in command.values.items() if name in names}
        kept = {name for name, text in values.items() if present.has_conditions_of(name, text)}
        command = replace(
            command,
            values=values,
            expected={},
            reset=tuple(names.intersection(command.reset)),
            switch={name: off for name, off in command.switch.items() if name in names},
            apply_at=record.apply_at if record else None,  # an approval may come after the start
        )
        typed = values.keys() - kept
        return effects_of(
            command,
            present,
            kept_conditions=kept,
            typed_conditions=typed,
            reader=reader,
            wording=wording,
        )

    def _command(self) -> AnyCommand | None:
        """The entry's command or, for an approval, the requested one. None if it was compacted."""
        for _index, request in records.request_events(index=self.index):
            return request.command
        entries = DatabaseLog(records.database()).entries(self.index, max_entries=1, max_bytes=0)
        return decode_command(entries[0].command) if entries else None

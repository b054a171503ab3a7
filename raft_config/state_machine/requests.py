"""A request for approval: a change that waits for a second person.

An open request is stored as a scheduled change. So it is renamed and re-encrypted together with the
values, its files are kept, and it is in every snapshot. Its `apply_at` and `expires_at` are both
the deadline, so firing it changes nothing, even in a release without requests. A request cannot be
edited.

Filing a request, and closing it, each add a record with the name REQUEST to the history.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import astuple, dataclass, replace
from datetime import datetime
from typing import Any, Final

from .._time import utc_datetime_at
from ..exceptions import InvalidCommandError, UnknownCommandError
from .commands import CancelSchedule, Command, decode_command
from .kept_rules import without_copied_rules
from .state import REQUEST, Answer, Changes, Note, Record, Scheduled, decode_values, note_from
from .string_enum import RequestStatus

DECISIONS: Final = (RequestStatus.APPROVED, RequestStatus.DECLINED, RequestStatus.WITHDRAWN)
"""The statuses with which a person can close a request."""


@dataclass(frozen=True, slots=True)
class ChangeRequest:
    """A request, and what became of it. `number` is the index of the entry that filed it."""

    number: int
    texts: Mapping[str, str | None]
    """The requested values, encoded; None is a reset."""
    encoded_command: str
    """The requested command without its values. They are in `texts`, for `Rewrite` to find."""
    deadline: float
    note: Note
    """The author and the reason."""
    status: RequestStatus = RequestStatus.OPEN
    answer: Note | None = None
    """Who has closed it, when and why."""

    @classmethod
    def of(cls, planned: Scheduled) -> ChangeRequest:
        """The open request that is stored as this scheduled change."""
        texts = dict(planned.values)
        command = str(texts.pop(REQUEST))
        return cls(planned.schedule_id, texts, command, planned.apply_at, planned.note)

    @classmethod
    def from_text(cls, text: str) -> ChangeRequest:
        """Parse the request that is stored in a history record, perhaps by a later release."""
        number, texts, command, deadline, note, status, answer, *_unknown = json.loads(text)
        with suppress(ValueError):  # an unknown status stays a string, and counts as closed
            status = RequestStatus(status)
        return cls(
            number=number,
            texts=texts,
            encoded_command=command,
            deadline=deadline,
            note=note_from(note),
            status=status,
            answer=note_from(answer) if answer else None,
        )

    @property
    def command(self) -> Command | CancelSchedule:
        """The command that an approval applies.

        For a cancellation, `texts` is only for display: the values that are scheduled, or that
        would become permanent. If the request is not `is_readable`, this has only its values.
        """
        return self.command_to_apply() if self.is_readable else self._with_values(Command(""))

    @property
    def is_readable(self) -> bool:
        """False if a later release has made it. This one can show it, but not approve it."""
        try:
            command = decode_command(self.encoded_command.encode())
        except (InvalidCommandError, UnknownCommandError):
            return False
        return isinstance(command, Command | CancelSchedule)

    def command_to_apply(self) -> Command | CancelSchedule:
        """Internal: like `command`, but raises unless the request `is_readable`."""
        command = decode_command(self.encoded_command.encode())
        if isinstance(command, CancelSchedule):
            return command
        assert isinstance(command, Command)  # noqa: S101 - `check_command` lets no other in
        return self._with_values(command)

    def _with_values(self, command: Command) -> Command:
        values = {name: text for name, text in self.texts.items() if text is not None}
        reset = tuple(sorted(self.texts.keys() - values))
        return replace(command, values={**command.values, **values}, reset=reset)

    @property
    def switch(self) -> Mapping[str, bool]:
        """The settings that the request switches off (True) or resumes (False)."""
        if '"switch"' not in self.encoded_command:  # a write asks this of every open request
            return {}
        command = self.command
        return command.switch if isinstance(command, Command) else {}

    @property
    def names(self) -> list[str]:
        """The settings that it is about."""
        return sorted({*self.texts, *self.switch})

    @property
    def deadline_datetime(self) -> datetime:
        return utc_datetime_at(self.deadline)

    @property
    def decoded_values(self) -> dict[str, Any]:
        """The values by name, as `history.decode` returns them. A secret is masked."""
        return decode_values(self.shown_texts)

    @property
    def shown_texts(self) -> Mapping[str, str | None]:
        """Internal: `texts`, but a scheduled plain value lacks its copy of the rules."""
        command = self.command
        is_scheduled = command.apply_at if isinstance(command, Command) else not command.keeps
        if not is_scheduled:
            return self.texts
        return {name: without_copied_rules(text) for name, text in self.texts.items()}

    def filed(self) -> Changes:
        values = {**self.texts, REQUEST: self.encoded_command}
        row = Scheduled(
            self.number,
            apply_at=self.deadline,
            values=values,
            note=self.note,
            expires_at=self.deadline,
        )
        record = _record(self, self.number, self.note)
        return Changes(Answer(self.number), records=(record,), scheduled={self.number: row})

    def closed(self, status: str, answer: Note, index: int, note: Note | None = None) -> Changes:
        """The changes that close the request. The history record gets `note`, or else `answer`.

        All records of one entry must share a note, so an approval passes the note of its change.
        """
        closed = replace(self, status=RequestStatus(status), answer=answer)
        record = _record(closed, index, note or answer)
        return Changes(Answer(index), records=(record,), scheduled={self.number: None})


def _record(request: ChangeRequest, index: int, note: Note) -> Record:
    text = json.dumps(astuple(request), sort_keys=True, separators=(",", ":"))
    return Record(index, REQUEST, None, text, note)

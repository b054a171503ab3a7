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
from dataclasses import astuple, dataclass, replace
from typing import Final

from .commands import CancelSchedule, Command, decode_command
from .state import REQUEST, Answer, Changes, Note, Record, Scheduled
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
        """Parse the request that is stored in a history record."""
        number, texts, command, deadline, note, status, answer = json.loads(text)
        return cls(
            number=number,
            texts=texts,
            encoded_command=command,
            deadline=deadline,
            note=Note(*note),
            status=RequestStatus(status),
            answer=Note(*answer) if answer else None,
        )

    @property
    def command(self) -> Command | CancelSchedule:
        """The command that an approval applies.

        For a cancellation, `texts` is only for display: the values that are scheduled, or that
        would become permanent.
        """
        command = decode_command(self.encoded_command.encode())
        if isinstance(command, CancelSchedule):
            return command
        assert isinstance(command, Command)  # noqa: S101 - `check_command` lets no other in
        values = {name: text for name, text in self.texts.items() if text is not None}
        reset = tuple(sorted(self.texts.keys() - values))
        return replace(command, values={**command.values, **values}, reset=reset)

    @property
    def switch(self) -> Mapping[str, bool]:
        """The settings that the request switches off (True) or resumes (False)."""
        command = self.command
        return command.switch if isinstance(command, Command) else {}

    @property
    def names(self) -> list[str]:
        """The settings that it is about."""
        return sorted({*self.texts, *self.switch})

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

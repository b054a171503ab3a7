"""Who made a change, when, from where and why, prepared for display."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from ...history import records
from ...history.comments import ROLLOUT_ACTIONS, comment_in_words, expected_sentences
from ...state_machine import ROLLOUTS, ChangeRequest, Command, Note, Origin
from ...writing.admitting.gate import WITHOUT_APPROVAL
from .times import in_words, moment

ORIGINS: Final[Mapping[str, Any]] = {
    Origin.ADMIN: gettext_lazy("admin"),
    Origin.API: gettext_lazy("API"),
    Origin.CLI: gettext_lazy("command line"),
    Origin.PYTHON: gettext_lazy("Python"),
    Origin.SCHEDULE: gettext_lazy("schedule"),
    Origin.EXPIRY: gettext_lazy("end of a temporary change"),
    Origin.ROLLOUT: gettext_lazy("roll-out"),
    Origin.GUARD: gettext_lazy("guard of a roll-out"),
    Origin.IMPORT: gettext_lazy("import"),
    Origin.MAINTENANCE: gettext_lazy("maintenance"),
}
"""Where a change came from, in words."""


@dataclass(frozen=True, slots=True)
class Byline:
    """Who made a change, when, from where and why: a `Note`, prepared for display."""

    user: str
    at: datetime | None
    origin: str
    node: str
    comment: str

    @property
    def when(self) -> str:
        return in_words(self.at)

    @property
    def name(self) -> str:
        """The user's name, or the origin of the change if there was no user."""
        return self.user or self.origin_name

    @property
    def automatic_event(self) -> str:
        """What happened, if the schedule made the change; else "". `user` then scheduled it."""
        if self.origin == Origin.SCHEDULE:
            return _("Started automatically")
        if self.origin == Origin.EXPIRY:
            return _("Ended automatically")
        return ""

    @property
    def is_emergency(self) -> bool:
        """Whether the change skipped a required approval."""
        return self.comment.startswith(WITHOUT_APPROVAL)

    @property
    def reason(self) -> str:
        """The comment without the prefix WITHOUT_APPROVAL, which is not translated."""
        return self.comment.removeprefix(WITHOUT_APPROVAL)

    @property
    def origin_name(self) -> str:
        return str(ORIGINS.get(self.origin, self.origin))


def author_of(note: Note, changed_name: str = "", expected: Sequence[str] = ()) -> Byline:
    """`expected` are the sentences that the app may have put before the comment."""
    comment = comment_in_words(note, changed_name, expected)
    return Byline(note.user, moment(note.changed_at), note.origin, note.node, comment)


def author_of_change(change: records.Change) -> Byline:
    return author_of(change.note, change.name, expected_sentences(change))


def sentences_of_request(request: ChangeRequest) -> Sequence[str]:
    """The sentences that the app may have put before the reason of a request."""
    command = request.command
    return sentences_for(command.values) if isinstance(command, Command) else ()


def sentences_for(names: Collection[str]) -> Sequence[str]:
    """The sentences that belong to an entry which sets these names, internal ones included."""
    return ROLLOUT_ACTIONS if ROLLOUTS in names else ()

"""The node's events and the tail of its log, in sentences."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from ...exceptions import RaftConfigError
from ...models import Event, LogEntry
from ...permissions import visible_names
from ...schema import display_text, shorten
from ...state_machine import Command, decode_command
from ..showing.times import moment
from .raft_tables import summary, with_timing

SHOWN_EVENTS = 40
SHOWN_ENTRIES = 20
SHOWN_CHARACTERS = 120
SHOWN_VALUES = 10
"""For an entry with more settings, only their names are shown."""

SENTENCES: Final = {
    "election": gettext_lazy("Node %(subject)s campaigned in term %(term)d."),
    "leader": gettext_lazy("Node %(subject)s leads term %(term)d."),
    "no leader": gettext_lazy("The leader was lost in term %(term)d."),
    "transfer": gettext_lazy("The leader asked node %(subject)s to take over in term %(term)d."),
    "members": gettext_lazy("The members are: %(detail)s."),
    "snapshot": gettext_lazy("A snapshot was taken, through index %(detail)s."),
    "restored": gettext_lazy("A snapshot was received and restored, through index %(detail)s."),
    "refused": gettext_lazy("Refused: %(subject)s. %(detail)s"),
    "stranger": gettext_lazy(
        "Node %(subject)s has contacted this node, but is neither a member nor in PEERS."
    ),
    "removed": gettext_lazy("Node %(subject)s says that this node was removed."),
    "rebuilt": gettext_lazy(
        "This node has lost its database, and left service: node %(subject)s counts it as a member."
    ),
    "reachable": gettext_lazy("This node answers at its own URL again, and may lead."),
    "unreachable": gettext_lazy("This node does not answer at its own URL, and will not lead."),
    "disagreement": gettext_lazy("Node %(subject)s has applied different changes."),
    "agreement": gettext_lazy("Node %(subject)s agrees again."),
    "skipping": gettext_lazy("An operator asked all nodes to skip entry %(detail)s."),
    "driver stopped": gettext_lazy("A driver stopped, and drained this node."),
    "driver resumed": gettext_lazy("The drain has ended: this node may lead again."),
    "operator": gettext_lazy("%(detail)s"),
}
REASONS: Final = {
    "wrong_incarnation": gettext_lazy("Its database is not the one that the members expect."),
    "other_generation": gettext_lazy("Its database belongs to another cluster."),
    "AuthenticationError": gettext_lazy("Its signature is missing or wrong: compare SECRETS."),
    "ClockSkewError": gettext_lazy("It was signed too long ago, or in the future: compare clocks."),
    "ReplayedError": gettext_lazy("The same message was received before."),
    "WrongClusterError": gettext_lazy("It belongs to a cluster with a different CLUSTER_ID."),
    "MisdirectedError": gettext_lazy("Its message was for another node: compare the URLs."),
    "UnknownNodeError": gettext_lazy("It is not a member."),
    "RemovedNodeError": gettext_lazy("It was removed from the cluster."),
    "InvalidMessageError": gettext_lazy("Its message was malformed: compare the releases."),
    "MessageTooLargeError": gettext_lazy("Its message was too large."),
}
SERIOUS: Final = {"disagreement", "rebuilt", "refused", "removed", "unreachable", "no leader"}


@dataclass(frozen=True, slots=True)
class ShownEvent:
    at: datetime | None
    text: str
    user: str
    is_serious: bool


def shown_event(event: Event) -> ShownEvent:
    """Describe the event, even if this release does not know its kind."""
    # During a transfer there is no leader either, but the event names the next one.
    kind = "transfer" if event.kind == "no leader" and event.subject else event.kind
    sentence = str(SENTENCES.get(kind, "%(detail)s"))
    facts = {
        "subject": event.subject or _("somebody unknown"),
        "term": event.term,
        "detail": str(REASONS.get(event.detail, event.detail)) if event.detail else "",
    }
    text = (sentence % facts).strip()
    return ShownEvent(moment(event.at), text, event.user, kind in SERIOUS)


@dataclass(frozen=True, slots=True)
class Line:
    index: int
    term: int
    text: str
    by: str
    is_committed: bool


def lines(entries: Sequence[LogEntry], commit_index: int, user: Any) -> list[Line]:
    """Entries as this user may read them: hidden settings are counted, secrets are masked."""
    visible = visible_names(user)
    return [_line(entry, commit_index, visible) for entry in entries]


def _line(entry: LogEntry, commit_index: int, visible: Collection[str] | None) -> Line:
    text = summary(entry, visible)
    author = ""
    command = None
    with suppress(RaftConfigError):  # `summary` already reports the decoding error
        command = decode_command(bytes(entry.command)) if entry.command else None
    if isinstance(command, Command):
        author = command.note.user
        values = sorted(command.values.items())
        is_visible = visible is None or all(name in visible for name in command.values)
        if is_visible and 0 < len(values) <= SHOWN_VALUES and not (command.reset or command.switch):
            change = ", ".join(
                f"{name} = {shorten(display_text(name, value), SHOWN_CHARACTERS)}"
                for name, value in values
            )
            text = with_timing(command, change)
    return Line(entry.index, entry.term, text, by=author, is_committed=entry.index <= commit_index)

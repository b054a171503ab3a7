"""Makes sure that confirming a page saves what the page showed.

A page that asks for confirmation carries a fingerprint of its preview. When it is sent, the preview
is computed again, and the change is saved only if the fingerprint is the same. Expected indexes
would not be enough: a switch, the schedule and the time all change without a new index.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Final

from django.http import HttpRequest
from django.utils.crypto import salted_hmac

from ...history.forecast import Timeline
from ...history.records import recent
from ...live.setting_state import SettingState, state_in
from ...writing.forecasting.consequences import Consequence, ConsequenceKind
from ...writing.forecasting.differences import Difference

REVIEWED: Final = "_reviewed"
"""The hidden field with the fingerprint. Like a button, it is not carried to the next page."""

_ABOUT_THIS_NODE: Final = frozenset(
    {
        ConsequenceKind.MUTED,
        ConsequenceKind.NOT_ON_TIME,
        ConsequenceKind.DOUBTFUL_CONDITION,
        ConsequenceKind.DOUBTFUL_ITEM,
    }
)
"""These may differ between nodes, as their users do. A page can be sent to another node."""


def fingerprint_of(*facts: object) -> str:
    """A digest of facts that JSON can hold. It has a key, because a value may be a password."""
    return salted_hmac("raft_config.preview", json.dumps(facts), algorithm="sha256").hexdigest()


def fingerprint_of_effects(
    differences: Iterable[Difference], consequences: Iterable[Consequence], *more: object
) -> str:
    """The fingerprint of a page that shows these effects, and `more`."""
    values: list[object] = []
    for name, old, new in differences:
        before = state_in(name, old)
        after = state_in(name, new)
        values.append((name, _value_in(before), _value_in(after)))
        if before.is_off and not after.is_off:
            # All switch-offs look alike, but a page may only end the one that it was opened for.
            values += [(name, change.index) for change in recent(name, 1)]
    notes = []
    for consequence in consequences:
        if consequence.kind not in _ABOUT_THIS_NODE:
            # The text is not enough: it cuts long values, and masks secrets.
            spans = _spans_of(consequence.timeline) if consequence.timeline else []
            notes.append((consequence.kind, consequence.name, consequence.text, spans))
    # Some plans take their settings from a set, whose order differs between processes.
    return fingerprint_of(sorted(values, key=repr), sorted(notes, key=repr), *more)


def is_as_shown(request: HttpRequest, fingerprint: str) -> bool:
    """Whether the posted page had this fingerprint."""
    return request.POST.get(REVIEWED) == fingerprint


def _value_in(state: SettingState) -> tuple[str | None, str]:
    default = state.in_words if state.is_default else ""  # a deployment may change it
    return state.text, default


def _spans_of(timeline: Timeline) -> list[object]:
    spans = (*timeline.changes, *timeline.waiting)
    return [(span.start, span.end, span.until, _value_in(span.state)) for span in spans]

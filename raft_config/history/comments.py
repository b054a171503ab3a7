"""The comments that the app writes itself, in the reader's language.

A comment is stored as text, and a driver or a command writes it in English. Ours always come before
what a person has added. So the sentences at its beginning that are on the list below are
translated, and the rest stays as it is.
"""

from __future__ import annotations

import re
from functools import cache
from typing import Final

from django.utils.formats import number_format
from django.utils.translation import gettext

from ..exceptions import noop
from ..schema.formatting import duration_in_words
from ..schema.text import parse_duration

APPROVED: Final = noop("Approved by %(user)s (request %(number)d):")
RESTORED: Final = noop("Restored from the backup of node %(node)s, index %(index)d.")
DETACHED: Final = noop("Detached: this database was a copy of that of node %(node)s.")
UNDOES: Final = noop("Undoes the change of %s.")
OF_EARLIER_RELEASES: Final = (
    noop("Replaces scheduled change %d."),
    noop("Undoes the change at index %d."),
    noop("Restores what was in force after index %d."),
)
SENTENCES: Final = (
    *OF_EARLIER_RELEASES,
    APPROVED,
    RESTORED,
    DETACHED,
    UNDOES,
    noop("Ended early."),
    noop("Reverted %d"),
    noop("Restored %d"),
    # roll-outs
    noop("Roll-out: %s, then everybody."),
    noop("It has no guard."),
    noop("Step %(number)d of %(count)d: %(condition)s"),
    noop("The step before had too few requests to judge, and no sign of harm."),
    noop("Roll-out paused."),
    noop("Roll-out continued."),
    noop("Roll-out finished."),
    noop("Taken back."),
    noop("Taken back: %s"),
    # why the guard takes one back, or lets it wait
    noop(
        "%(failed)s of %(requests)s requests failed with the new value, %(old_failed)s of "
        "%(old_requests)s with the old one."
    ),
    noop("Adjusted for heavy users, that is %(new)s against %(old)s."),
    noop("That includes requests which have no answer yet."),
    noop("The new value seems to be worse, but it is too early to say."),
    noop("At least half of the requests fail with the new value."),
    noop("More requests are needed to show that the new value does no harm."),
    noop(
        "About %(new)s of %(all)s visitors were counted with the new value, but the share predicts "
        "%(expected)s. Counts may have been lost, as when a value crashes its process."
    ),
    noop(
        "No request has been counted in this step. The guard counts web requests that read the "
        "setting, but not tasks or commands."
    ),
    noop(
        "Too few visitors: %(new)s with the new value and %(old)s with the old one. Each value "
        "needs %(needed)s."
    ),
    noop(
        "Too few requests: %(new)s with the new value and %(old)s with the old one. Each value "
        "needs at least %(needed)s."
    ),
    noop("%(what)s: %(new)s with the new value, %(old)s with the old one."),
    noop("A client without cookies, such as a health check, counts once."),
    noop("These nodes run an older release, and must be upgraded first: %s."),
    noop("The counts of these nodes are missing: %s."),
    noop("No request has come in the last %s."),
    noop("It needs more visitors, and no new one has come in the last %s."),
    noop("At this rate, the step will never pass."),
    noop("At the present rate, there will be enough visitors in about %s."),
    noop("If these figures stay, the step will never pass."),
    noop(
        "It needs about %(requests)s more requests with the new value, which takes %(duration)s "
        "at the present rate."
    ),
    noop("Let it wait, or take the next step without evidence."),
    noop("Let it wait for more requests, or take it back."),
    noop("If that is intended, take the next step. If not, take it back."),
)
"""Each is spelt as where it is written; a test checks that."""

_PLACE: Final = r"%(?:\((\w+)\))?([sd])"
_WITHIN_SENTENCE: Final = r"(?:(?!\. ).)+?"
_NUMBER: Final = r"(\d{1,3}(?:,\d{3})*(?:\.\d+)?)( %| ms|)"
_DURATION: Final = r"\d{1,6} (second|minute|hour|day)s?"
_NAMES: Final = ("user", "node", "condition")


def comment_in_words(comment: str) -> str:
    for sentence in SENTENCES:
        if found := _pattern(sentence).match(comment):
            translated = gettext(sentence)
            if translated == sentence:
                return found[0] + comment_in_words(comment[found.end() :])
            places = zip(re.findall(_PLACE, sentence), found.groups(), strict=False)
            facts = {name: _fact(name, kind, text) for (name, kind), text in places}
            filled = translated % facts.get("", facts) if facts else translated
            return filled + found["end"] + comment_in_words(comment[found.end() :])
    return comment


def without_undo(comment: str) -> str:
    """Remove the sentence that calls a change an undo, in English or in the reader's language."""
    for sentence in (UNDOES, gettext(UNDOES)):
        pattern = re.escape(sentence).replace("%s", r"[\d-]{10} [\d:]{5} [\w+-]+")
        comment = re.sub(f"^{pattern} ?", "", comment)
    return comment


@cache
def _pattern(sentence: str) -> re.Pattern[str]:
    """It has a group for each place, and then one for what separates it from the next sentence."""
    words = re.split(_PLACE, sentence)
    pattern = "".join(
        re.escape(text) + {"d": r"(\d{1,19})", "s": f"({_WITHIN_SENTENCE})", "": ""}[kind]
        for text, kind in zip(words[::3], [*words[2::3], ""], strict=True)
    )
    end = r" |\Z" if sentence.endswith((".", ":")) else r"\. |\.?\Z"
    return re.compile(f"{pattern}(?P<end>{end})")


def _fact(name: str, kind: str, text: str) -> int | str:
    if kind == "d":
        return int(text)
    if name == "what":
        return gettext(text)
    if name not in _NAMES and (number := re.fullmatch(_NUMBER, text)):
        return number_format(number[1].replace(",", ""), force_grouping=True) + number[2]
    if name not in _NAMES and re.fullmatch(_DURATION, text):
        return duration_in_words(parse_duration(text))
    return text if name else comment_in_words(f"{text}.").removesuffix(".")  # after "Taken back:"

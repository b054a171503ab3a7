"""Translates the comments that the app generates into the reader's language.

The steps of a roll-out, its guard and a restore store their comments in English, and no user can
add text to them. Those comments are translated sentence by sentence, using SENTENCES. Any other
comment may have been typed by a user, so it is shown as it is stored.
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
from ..state_machine import AUDIT_NAME, Note, Origin

RESTORED: Final = noop("Restored from the backup of node %(node)s, index %(index)d.")
DETACHED: Final = noop("Detached: this database was a copy of that of node %(node)s.")
UNDOES: Final = noop("Undoes the change of %s.")
SENTENCES: Final = (
    RESTORED,
    DETACHED,
    # roll-outs
    noop("Step %(number)d of %(count)d: %(condition)s"),
    noop("The step before had too few requests to judge, and no sign of harm."),
    noop("Roll-out finished."),
    noop("Taken back: %s"),
    noop("The new value stays, without a guard, for %(condition)s."),
    # why the guard takes a roll-out back, or makes it wait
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
"""Each sentence must match the code that generates it exactly. A test checks that."""

_PLACEHOLDER: Final = r"%(?:\((\w+)\))?([sd])"
_WITHIN_SENTENCE: Final = r"(?:(?!\. ).)+?"
_NUMBER: Final = r"(\d{1,3}(?:,\d{3})*(?:\.\d+)?)( %| ms|)"
_DURATION: Final = r"\d{1,6} (second|minute|hour|day)s?"
_NAMES: Final = ("node", "condition")


def comment_in_words(note: Note, name: str = "") -> str:
    """The comment of a change to `name`, translated if the app generated all of it."""
    is_generated = note.origin in (Origin.ROLLOUT, Origin.GUARD) or name == AUDIT_NAME
    if is_generated:
        return translate_generated(note.comment)
    return note.comment


def translate_generated(text: str) -> str:
    """Translate a text that the app has stored in English, up to its first unknown sentence."""
    for sentence in SENTENCES:
        match = _pattern(sentence).match(text)
        if match:
            rest = text[match.end() :]
            return _translate_sentence(sentence, match) + translate_generated(rest)
    return text


def _translate_sentence(sentence: str, match: re.Match[str]) -> str:
    translated = gettext(sentence)
    if translated == sentence:
        return match[0]
    placeholders = re.findall(_PLACEHOLDER, sentence)
    facts = {}
    for (name, kind), text in zip(placeholders, match.groups(), strict=False):
        facts[name] = _localized_argument(name, kind, text)
    if "" in facts:  # one placeholder without a name
        translated %= facts[""]
    elif facts:
        translated %= facts
    return translated + match["end"]


def without_undo(comment: str) -> str:
    """Remove a leading UNDOES sentence, in English or in the reader's language."""
    for sentence in (UNDOES, gettext(UNDOES)):
        pattern = re.escape(sentence).replace("%s", r"[\d-]{10} [\d:]{5} [\w+-]+")
        comment = re.sub(f"^{pattern} ?", "", comment)
    return comment


@cache
def _pattern(sentence: str) -> re.Pattern[str]:
    """A regex for `sentence`, with a group per placeholder and one for the separator after it."""
    pattern = ""
    position = 0
    for placeholder in re.finditer(_PLACEHOLDER, sentence):
        pattern += re.escape(sentence[position : placeholder.start()])
        is_integer = placeholder[2] == "d"
        pattern += r"(\d{1,19})" if is_integer else f"({_WITHIN_SENTENCE})"
        position = placeholder.end()
    pattern += re.escape(sentence[position:])
    end = r" |\Z" if sentence.endswith((".", ":")) else r"\. |\.?\Z"
    return re.compile(f"{pattern}(?P<end>{end})")


def _localized_argument(name: str, kind: str, text: str) -> int | str:
    if kind == "d":
        return int(text)
    if name == "what":
        return gettext(text)
    if name not in _NAMES:
        if match := re.fullmatch(_NUMBER, text):
            number, unit = match.groups()
            return number_format(number.replace(",", ""), force_grouping=True) + unit
        if re.fullmatch(_DURATION, text):
            return duration_in_words(parse_duration(text))
    if name:
        return text
    return translate_generated(f"{text}.").removesuffix(".")  # the reason after "Taken back:"

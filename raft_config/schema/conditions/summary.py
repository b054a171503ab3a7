"""Who gets which value, in one short line: “On for Beta testers”, “5 for staff, else 3”."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ..wording import isolated, shorten
from .conditional import Conditional, parse_condition
from .localized import audience, joined

MAX_AUDIENCE: Final = 50
MAX_NAMED: Final = 3
MAX_BESIDE: Final = 26
"""The maximum length of a value that is shown next to others on one line."""


def flag_summary(flag: Conditional) -> str:
    cases = list(flag.cases)
    while cases and cases[-1][1] == flag.value:  # they make no difference
        cases.pop()
    if not cases:
        return _("On for everybody") if flag.value else _("Off for everybody")
    others = audiences([text for text, value in cases if value != flag.value])
    line = (_("On, except for %s") if flag.value else _("On for %s")) % others
    if spared := [text for text, value in cases if value == flag.value]:
        text = (
            _("%(line)s, but on for %(who)s") if flag.value else _("%(line)s, but not for %(who)s")
        )
        return text % {"line": line, "who": audiences(spared)}
    return line


def cases_summary(whole: Conditional, write: Callable[[Any], str]) -> str:
    """Summarise a conditional value. With many or long values, only the base value is shown."""
    values = [whole.value, *(value for _text, value in whole.cases)]
    if len(whole.cases) > MAX_NAMED or any(len(write(value)) > MAX_BESIDE for value in values):
        line = ngettext(
            "%(value)s, and another value for %(who)s",
            "%(value)s, and other values for %(who)s",
            len(whole.cases),
        )
        who = audiences([text for text, _value in whole.cases])
        return line % {"value": write(whole.value), "who": who}
    cases = (
        _("%(value)s for %(who)s") % {"value": write(value), "who": audiences([text])}
        for text, value in whole.cases
    )
    return _("%(cases)s, else %(value)s") % {"cases": ", ".join(cases), "value": write(whole.value)}


def audiences(conditions: Sequence[str]) -> str:
    """Who the first few conditions are for, and how many more there are."""
    named = [audience(parse_condition(condition)) for condition in conditions[:MAX_NAMED]]
    named = [isolated(shorten(name, MAX_AUDIENCE)) for name in named]
    if more := len(conditions[MAX_NAMED:]):
        named.append(ngettext("%(more)d more", "%(more)d more", more) % {"more": more})
    return joined(named).replace(" %", "\N{NO-BREAK SPACE}%")

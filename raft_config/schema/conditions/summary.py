"""Who gets which value, in one short line: “On for Beta testers”, “5 for staff, else 3”."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

from django.utils.text import capfirst
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ..showing.wording import isolated
from .conditional import Condition, Conditional, parse_condition
from .localized import any_of, for_each, joined
from .named_users import order_matters
from .phrases import audience

MAX_NAMED: Final = 3
MAX_BESIDE: Final = 26
"""The maximum length of a value that is shown next to others on one line."""

Audience = Callable[[Condition], str]
"""Says whom a condition is for, in words that can follow “for”."""


def flag_summary(flag: Conditional, describe: Audience = audience) -> str:
    cases = list(flag.cases)
    while cases and cases[-1][1] == flag.value:  # they make no difference
        cases.pop()
    if not cases:
        return _("On for everybody") if flag.value else _("Off for everybody")
    if order_matters(flag):
        return capfirst(_in_order(flag, lambda is_on: _("on") if is_on else _("off"), describe))
    differing = [text for text, value in cases if value != flag.value]
    exceptions = [text for text, value in cases if value == flag.value]
    if flag.value:
        line = _("On, except for %s") % audiences(differing, any_of, describe)
        with_exceptions = _("%(line)s, but on for %(who)s")
    else:
        line = _("On for %s") % audiences(differing, describe=describe)
        with_exceptions = _("%(line)s, but not for %(who)s")
    if not exceptions:
        return line
    who = audiences(exceptions, for_each if flag.value else any_of, describe)
    return with_exceptions % {"line": line, "who": who}


def cases_summary(
    conditional: Conditional,
    write: Callable[[Any], str],
    describe: Audience = audience,
    *,
    is_masked: bool = False,
) -> str:
    """Summarise a conditional value.

    Only the base value is shown if the values are many or long, or if different ones look alike.
    """
    values = [conditional.value, *(value for _text, value in conditional.cases)]
    has_many = len(conditional.cases) > MAX_NAMED
    if has_many or not _can_stand_together(values, write, is_masked=is_masked):
        line = ngettext(
            "%(value)s, and another value for %(who)s",
            "%(value)s, and other values for %(who)s",
            len(conditional.cases),
        )
        who = audiences([text for text, _value in conditional.cases], describe=describe)
        return line % {"value": write(conditional.value), "who": who}
    if order_matters(conditional):
        return _in_order(conditional, write, describe)
    cases = (_case(text, write(value), describe) for text, value in conditional.cases)
    return _("%(cases)s, else %(value)s") % {
        "cases": ", ".join(cases),
        "value": write(conditional.value),
    }


def _can_stand_together(
    values: Sequence[Any], write: Callable[[Any], str], *, is_masked: bool
) -> bool:
    texts = [write(value) for value in values]
    if any(len(text) > MAX_BESIDE for text in texts):
        return False
    if is_masked:  # the summary must not reveal whether two secrets are equal
        return True
    # Two lists of the same size both read "27 items".
    value_by_text = dict(zip(texts, values, strict=True))
    return all(value_by_text[text] == value for text, value in zip(texts, values, strict=True))


def _in_order(conditional: Conditional, write: Callable[[Any], str], describe: Audience) -> str:
    """Show which rule comes first: “on for Panel, else off for ada, else on”."""
    line = "…" if len(conditional.cases) > MAX_NAMED else write(conditional.value)
    for text, value in reversed(conditional.cases[:MAX_NAMED]):
        case = _case(text, write(value), describe)
        line = _("%(cases)s, else %(value)s") % {"cases": case, "value": line}
    return line


def _case(condition: str, value: str, describe: Audience) -> str:
    who = audiences([condition], describe=describe)
    return _("%(value)s for %(who)s") % {"value": value, "who": who}


def audiences(
    conditions: Sequence[str],
    join: Callable[[Sequence[str]], str] = for_each,
    describe: Audience = audience,
) -> str:
    """Who the first few conditions are for, and how many more there are. It follows “for”."""
    named = []
    for text in conditions[:MAX_NAMED]:
        who = describe(parse_condition(text))
        named.append(isolated(who))
    if more := len(conditions[MAX_NAMED:]):
        named.append(ngettext("%(more)d more", "%(more)d more", more) % {"more": more})
        line = joined(named)
    else:
        line = join(named)
    return line.replace(" %", "\N{NO-BREAK SPACE}%")

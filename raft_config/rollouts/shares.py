"""Which visitors the guard can compare: those whom a share has given one of the values by chance.

The guard watches the last share below 100 % among the conditions of the new value. A visitor who
matches another condition is in neither group: staff, for example, behave unlike customers.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Any, Final

from django.utils.translation import gettext as _

from ..live.rollout import Rollout, covers, finished, widened
from ..schema import Conditional
from ..schema.conditions.conditional import ALL, Condition, VisitorFacts, parse_condition
from ..schema.sameness import is_same
from ..schema.stored_format import parse_cases

Cases = Sequence[tuple[str, Any]]
"""Conditions with their values as they are stored. The last one gives the new value."""

MAX_CHANCE_WITHOUT_EVIDENCE: Final = 0.5
"""The largest share that a step may defer to. A larger one leaves too few visitors to compare."""


def watched_case(cases: Cases) -> int | None:
    """The position of the condition whose share the guard watches; None if there is none."""
    for position, (text, value) in reversed([*enumerate(cases)]):
        if not is_same(value, cases[-1][1]):
            break
        if _divides(text):
            return position if _plain_chance(cases[: position + 1]) < 1 else None
    return None


def watched_share(rollout: Rollout, text: str) -> float | None:
    """The chance of the new value for most counted visitors; None if nothing is counted."""
    _type, _value, cases = parse_cases(text)
    if not rollout.has_guard:
        return None
    position = watched_case(cases)
    if position is None:
        return None
    return _plain_chance(cases[: position + 1])


def has_later_share(rollout: Rollout) -> bool:
    """Whether a later step divides the visitors again."""
    return any(_divides(step.condition) for step in rollout.steps[rollout.step + 1 :])


def can_defer(rollout: Rollout, cases: Cases) -> bool:
    """Whether the present step may end without evidence, because the next one will collect it.

    A larger share finds harm sooner, and leaves less of it unnoticed. But each failure proves less
    there, so more requests fail before a take-back: see the figures in docs/design/reliability.md.
    """
    if not rollout.defers_evidence:
        return False
    steps = _remaining_steps(rollout, cases)
    present = next(steps)
    following = next(steps, None)
    return _is_covered_by_next_step(present, following)


def steps_that_need_evidence(rollout: Rollout, text: str) -> list[int]:
    """The numbers, from 1, of the remaining steps that pass only on evidence."""
    _type, _value, present_cases = parse_cases(text)
    steps = pairwise([*_remaining_steps(rollout, present_cases), None])
    if not rollout.has_guard:
        return []
    numbers = []
    for number, (cases, following) in enumerate(steps, start=rollout.step + 1):
        if not cases or watched_case(cases) is None:
            continue
        defers = rollout.defers_evidence and _is_covered_by_next_step(cases, following)
        if not defers:
            numbers.append(number)
    return numbers


def _is_covered_by_next_step(cases: Cases, following: Cases | None) -> bool:
    """Whether the `following` step watches a new share that includes the one watched now."""
    if following is None:
        return False
    before, after = watched_case(cases), watched_case(following)
    if before is None or after is None or len(following) > after + 1:
        return False
    is_wider = covers(parse_condition(following[after][0]), parse_condition(cases[before][0]))
    # A step such as "staff" leaves the share as it is, and adds visitors who are not watched.
    adds_no_others = all(case in cases for case in following[:after])
    return is_wider and adds_no_others and _plain_chance(following) <= MAX_CHANCE_WITHOUT_EVIDENCE


def _remaining_steps(rollout: Rollout, cases: Cases) -> Iterator[Cases]:
    """The conditions of the present step, which are `cases`, and those of each later one."""
    yield cases
    present = Conditional(None, cases)
    for step in rollout.steps[rollout.step + 1 :]:
        present = widened(present, step.condition, cases[-1][1])
        yield present.cases


def suggested_conditions(present: Conditional, value: Any) -> list[str]:
    """Steps that fit the `present` conditions: staff, then a tenth and half of the other visitors.

    A share that has the value already is not made smaller.
    """
    conditions = [condition for _text, condition, _value in present.rules]
    shares = []
    for condition in conditions:
        if condition.comparisons or condition.share_of:
            shares.append(0.0)  # not a plain share of all visitors
        else:
            shares.append(condition.share or 0)
    kept = len(finished(present, value).cases)
    available = ALL - sum(shares[:kept])
    reached = sum(shares[kept:])
    sizes = [size for size in (available / 10, available / 2) if size > reached]
    if not sizes:
        sizes = [reached]

    suggestions = []
    staff = parse_condition("staff")
    if not any(covers(condition, staff) for condition in conditions):
        suggestions.append("staff")
    suggestions.extend(f"{size:g} %" for size in sizes if size)
    return suggestions


def chance_of(visitor: VisitorFacts, share: Condition, earlier: Sequence[Condition]) -> float:
    """The chance that `share` holds for this visitor, given that no `earlier` condition does."""
    alike = [condition for condition in earlier if condition.share_of == share.share_of]
    applicable = [condition for condition in alike if condition.is_meant_for(visitor)]
    return _chance(share, applicable)


def unwatched_steps(rollout: Rollout, text: str) -> list[str]:
    """A warning for each remaining step that the guard cannot watch. `text` is the stored value."""
    if not rollout.has_guard:
        return [_("The roll-out has no guard: each step passes when its time is over.")]
    sentences = []
    _type, _value, present_cases = parse_cases(text)
    for number, cases in enumerate(_remaining_steps(rollout, present_cases), start=rollout.step):
        step = rollout.steps[number]
        position = watched_case(cases)
        if position is None or cases[position][0] != step.condition:
            sentence = _(
                "Nothing watches the visitors of step %(number)d (%(condition)s). The guard can "
                "only compare a share that leaves some visitors with the old value."
            )
            sentences.append(sentence % {"number": number + 1, "condition": step.condition})
    return sentences


def _divides(condition: str) -> bool:
    return 0 < (parse_condition(condition).share or 0) < ALL


def _plain_chance(cases: Cases) -> float:
    """The chance of the last share, for a visitor who matches only that condition's comparisons."""
    *earlier, share = (parse_condition(text) for text, _value in cases)
    alike = [condition for condition in earlier if condition.share_of == share.share_of]
    comparisons = set(share.comparisons)
    applicable = [condition for condition in alike if comparisons.issuperset(condition.comparisons)]
    return _chance(share, applicable)


def _chance(share: Condition, earlier: Sequence[Condition]) -> float:
    """The size of `share`, relative to the visitors that the `earlier` shares leave over."""
    size = share.share or 0.0
    left_over = ALL - sum(condition.share or 0.0 for condition in earlier)
    return size / left_over if size < left_over else 1.0

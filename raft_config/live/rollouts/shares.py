"""Which visitors the guard can compare: those whom a share has given one of the values by chance.

The guard watches the last share below 100 % among the conditions of the new value. A visitor whom
another condition chooses is in neither group, because staff, say, do other things than customers.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from django.utils.translation import gettext as _

from ...schema import Conditional
from ...schema.conditions.conditional import ALL, Condition, VisitorFacts, parse_condition
from ...schema.strict_json import parse_cases
from .rollout import Rollout, widened

Cases = Sequence[tuple[str, Any]]
"""Conditions with their values as they are stored. The last one gives the new value."""


def watched_case(cases: Cases) -> int | None:
    """The position of the condition whose share the guard watches; None if there is none."""
    for position, (text, value) in reversed([*enumerate(cases)]):
        if repr(value) != repr(cases[-1][1]):  # as text, because True == 1
            break
        if _divides(text):
            return position if _plain_chance(cases[: position + 1]) < 1 else None
    return None


def watched_share(rollout: Rollout, text: str) -> float | None:
    """The chance of the new value for most counted visitors; None if nothing is counted."""
    cases = parse_cases(text)[2]
    position = watched_case(cases) if rollout.has_guard else None
    return None if position is None else _plain_chance(cases[: position + 1])


def has_later_share(rollout: Rollout) -> bool:
    """Whether a later step divides the visitors again."""
    return any(_divides(each.condition) for each in rollout.steps[rollout.step + 1 :])


def chance_of(visitor: VisitorFacts, share: Condition, earlier: Sequence[Condition]) -> float:
    """The chance that `share` holds for this visitor, given that no `earlier` condition does."""
    met = [each for each in earlier if each.share_of == share.share_of]
    return _chance(share, [each for each in met if each.is_meant_for(visitor)])


def unwatched_steps(rollout: Rollout, text: str) -> list[str]:
    """A warning for each remaining step that the guard cannot watch. `text` is the stored value."""
    if not rollout.has_guard:
        return [_("The roll-out has no guard: each step passes when its time is over.")]
    cases = parse_cases(text)[2]
    present, sentences = Conditional(None, cases), []
    for number, step in [*enumerate(rollout.steps)][rollout.step :]:
        if number > rollout.step:
            present = widened(present, step.condition, cases[-1][1])
        position = watched_case(present.cases)
        if position is None or present.cases[position][0] != step.condition:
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
    alike = [each for each in earlier if each.share_of == share.share_of]
    return _chance(share, [each for each in alike if {*each.comparisons} <= {*share.comparisons}])


def _chance(share: Condition, earlier: Sequence[Condition]) -> float:
    """The size of `share`, relative to the visitors that the `earlier` shares leave over."""
    size, places = share.share or 0.0, ALL - sum(each.share or 0.0 for each in earlier)
    return size / places if size < places else 1.0

"""What one visitor gets from each of many settings, when somebody else asks on their behalf.

This builds on `explain`, but does not guess what only the visitor's own request could tell.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from typing import Any

from django.utils.translation import gettext as _

from ...schema import Conditional
from ...schema.conditions import Condition
from ..explanation import Explanation, Verdict, explain, with_visible_lists
from ..visitor.attributes import NoValueError, ProjectAttributes
from ..visitor.visitors import Visitor

logger = logging.getLogger("raft_config")


class AbsentVisitor(Visitor):
    """A visitor who has not sent the current request, and so does not share its language.

    A function of the project that fails is called and logged once, not once for each setting.
    """

    _context_error: Exception | None = None

    @cached_property
    def _errors(self) -> dict[str, Exception]:
        """The error of each attribute that could not be found."""
        return {}

    def attribute(self, name: str) -> Any:
        if name == "language" and not self._known.get(name):
            self.unavailable |= {name}
            return None
        if name not in self._errors:
            try:
                return super().attribute(name)
            except Exception as error:
                cause = error.cause if isinstance(error, NoValueError) else error
                if cause not in self._errors.values():
                    text = "The attribute %s cannot be found for this visitor"
                    logger.error(text, name, exc_info=cause)  # noqa: TRY400 - not our wrapper
                self._errors[name] = cause
        self.has_failed = True
        return None

    def _project_attributes(self) -> ProjectAttributes:
        if self._context_error is not None:
            raise self._context_error
        try:
            return super()._project_attributes()
        except Exception as error:
            self._context_error = error
            raise


def look_up(name: str, visitor: Visitor) -> Explanation:
    """Like `explain`, for an `AbsentVisitor`. The value means nothing unless it `is_certain`."""
    visitor.has_failed = False  # the failure was that of another setting
    explanation = explain(name, visitor)
    if visitor.has_failed:
        return replace(explanation, is_certain=False)
    deciding = [verdict.condition for verdict in explanation.verdicts if verdict.decides]
    if explanation.is_certain and explanation.condition not in ("", *deciding):
        # A rule such as "language is not de" only seems to hold, because the language is unknown.
        return replace(explanation, condition="", reason=_("the same for every condition"))
    return explanation


def rules_before_decision(
    explanation: Explanation, visitor: Visitor
) -> Iterator[tuple[Condition, Verdict]]:
    """The rules that were checked, and did not certainly hold. Call this right after `look_up`."""
    if visitor.has_failed:
        return
    cases = [(verdict.condition, verdict) for verdict in explanation.verdicts]
    for _text, condition, verdict in with_visible_lists(Conditional(None, cases), visitor).rules:
        if verdict.decides:
            return
        yield condition, verdict


def missing_attributes(explanation: Explanation, visitor: Visitor) -> list[str]:
    """The unknown attributes of the rules that may decide. Call this right after `look_up`."""
    if explanation.is_certain:
        return []
    missing: set[str] = set()
    for condition, _verdict in rules_before_decision(explanation, visitor):
        unknown = condition.attributes & visitor.unavailable
        others = (clause for clause in condition.comparisons if clause.attribute not in unknown)
        if unknown and all(clause.holds(visitor) for clause in others):
            missing |= unknown
    return sorted(missing - {"user"})  # that is not typed as an attribute

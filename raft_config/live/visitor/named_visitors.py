"""The visitor of `config.context(user=..., plan=...)`, whom the caller has described.

Without a request, CONTEXT cannot be called. If its attributes counted as None, `plan is not free`
would hold for a free user. So a read raises if one could change the value, and neither the caller
nor WITHOUT_REQUEST has it. The built-in attributes never raise: a user who is given only by name is
not staff.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

from django.http import HttpRequest

from ...compat import is_user_of
from ...conf import get_config
from ...schema import Conditional
from ...schema.conditions.conditional import ALL, SHARE, WAFFLE_COOKIE, Condition
from ...schema.sameness import is_same
from .attributes import NoValueError
from .exclusions import case_skipping_missing
from .visitors import NestedVisitor, Visitor, current_visitor, dummy_request, examples_from

_names_by_context: Final[dict[object, frozenset[str]]] = {}


def named_visitor(request: HttpRequest | None, known: Mapping[str, Any]) -> Visitor:
    """Return the visitor for the arguments of `config.context`. Raises TypeError."""
    around = current_visitor.get()
    served = None if around is None else around.served()
    user = known.get("user")
    if request is not None:
        visitor = Visitor(request, **known)
    elif served and user is not None and (user is served.user or is_user_of(served.request, user)):
        visitor = UserOfRequest(served.request, **known)
    else:
        visitor = VisitorWithoutRequest(None, **known)
    if isinstance(around, NestedVisitor):
        is_same_user = around.user is not None and visitor.user is around.user
        if is_same_user:
            around.hand_over_to(visitor)
    return visitor


class UserOfRequest(Visitor):
    """`user=request.user`. The request gives its attributes, but puts no guest into a share.

    It must be that very object. An eager task that loads the user again then fails as in a worker.
    """

    @property
    def _cookies(self) -> None:
        return None

    @property
    def is_only_a_user(self) -> bool:
        return not self._known

    def takes_from(self, request: HttpRequest | None, attributes: frozenset[str]) -> bool:
        needs_cookies = SHARE in attributes or WAFFLE_COOKIE in attributes
        return not needs_cookies and super().takes_from(request, attributes)


class VisitorWithoutRequest(Visitor):
    """The user or the tenant of a task, or somebody other than the visitor of the request."""

    def default_attributes(self) -> Mapping[str, Any]:
        config = get_config()
        if config.user_context and self.is_given("user"):
            return {}  # USER_CONTEXT might replace any of them, but cannot be called with a name
        return config.without_request

    def needed_attributes(
        self, reader: Visitor, conditional: Conditional, salt: str
    ) -> Collection[str]:
        unknown = self._left_out(reader.absent_attributes(conditional))
        return _deciding_attributes(conditional, reader, salt, unknown) if unknown else ()

    def _left_out(self, absent: frozenset[str]) -> frozenset[str]:
        """Those of the absent attributes that this visitor may have on a page."""
        config = get_config()
        if config.user_context is None:
            return absent if config.context else frozenset()
        if not absent or self.is_given("user"):  # USER_CONTEXT cannot be called with a name
            return absent
        # A guest has no attributes of USER_CONTEXT on a page either.
        names = _names_from(config.context)
        return absent if names is None else absent.intersection(names)


def _deciding_attributes(
    conditional: Conditional, visitor: Visitor, salt: str, unknown: frozenset[str]
) -> set[str]:
    """Those of the unknown attributes whose value could change what the visitor gets."""
    # A plain `Conditional`, so that no roll-out counts this as a read.
    others = Conditional(conditional.value).with_rules(conditional.skipping(unknown).rules)
    deciding, usual = case_skipping_missing(others, visitor, salt, {})
    needed: set[str] = set()
    shares = sum(condition.share or 0 for _text, condition, _value in conditional.rules)
    for text, condition, value in conditional.rules:
        if text == deciding:
            break
        # A share matters even with the usual value, because it moves the shares after it.
        is_harmless = condition.share is None and is_same(value, usual)
        if is_harmless or condition.attributes.isdisjoint(unknown):
            continue
        if _may_hold(condition, visitor, salt, unknown, shares):
            needed |= condition.attributes & unknown
    return needed


def _may_hold(
    condition: Condition, visitor: Visitor, salt: str, unknown: frozenset[str], shares: float
) -> bool:
    """Whether the known attributes leave the condition open. `shares` is the sum of all shares."""
    clauses = (clause for clause in condition.comparisons if clause.attribute not in unknown)
    try:
        if not all(clause.holds(visitor) for clause in clauses):
            return False
        if condition.share is None or condition.share_of in unknown:
            return True
        is_for_all = condition.share == ALL and not condition.share_of
        return is_for_all or condition.visitor_position(visitor, salt) < shares
    except NoValueError:
        return False


def _names_from(context: object) -> frozenset[str] | None:
    """The names of CONTEXT's attributes; None if it fails for an example request.

    A failure is not remembered, because its cause may be a short outage.
    """
    if context not in _names_by_context:
        examples = examples_from(context, "CONTEXT", dummy_request())
        if examples is None:
            return None
        _names_by_context[context] = frozenset(examples)
    return _names_by_context[context]

"""Decides for which visitor a setting is read.

    middleware  -->  visiting(Visitor(request))  -->  config.NAME uses it, if NAME has conditions

A task or a command has no visitor, unless it gives one. Only conditions on the node and the
active language hold there.
"""

from __future__ import annotations

from contextlib import AbstractContextManager
from typing import Any, Final

from ...compat import authenticate, is_api_request, is_refusal_by_test
from ...conf import get_config
from ...conf.loader import active_language
from ...exceptions import UnavailableError
from ...schema import Conditional
from .attributes import own_attributes
from .visitors import (
    Everybody,
    NestedVisitor,
    RequestVisitor,
    Visitor,
    current_visitor,
    fragment_reads,
    log_unavailable,
    note_for_fragment,
)

_read_without_visitor: Final[dict[str, tuple[Conditional, dict[str, Any]]]] = {}
"""Each setting's conditions at its last read without a visitor, and their value by language."""


def served_visitor() -> RequestVisitor | None:
    """Return the visitor of the current request, even inside `config.context()`."""
    visitor = current_visitor.get()
    return None if visitor is None else visitor.served()


def visitor_of(request: Any) -> Visitor:
    """Return a visitor for `request`.

    For the current request, the existing visitor is reused, with its cookie and cached attributes.
    """
    if is_api_request(request):
        authenticate(request)  # until then, the Django request lacks a token-authenticated user
    served = served_visitor()
    if not (served and served.has_sent(request)):
        return Visitor(request)
    current = current_visitor.get()
    return current if isinstance(current, NestedVisitor) else served


class visiting:  # noqa: N801 - used like a function; a generator would slow down each read
    """Make every read in the block return the values for this visitor."""

    def __init__(self, visitor: Visitor | None) -> None:
        self._visitor = visitor

    def __enter__(self) -> None:
        visitor = self._visitor
        if visitor is not None and visitor.served() is not visitor:
            visitor.within = served_visitor()
        self._token = current_visitor.set(visitor)

    def __exit__(self, *error: object) -> None:
        if current_visitor.get() is not self._visitor and self._is_in_stream():
            # The stream was cut off within the block, and is closed by the server or the garbage
            # collector. The stream's visitor must not come back, perhaps into another request.
            return
        current_visitor.reset(self._token)

    def _is_in_stream(self) -> bool:
        served = None if self._visitor is None else self._visitor.served()
        return served is not None and served.is_answered


def for_everybody() -> AbstractContextManager[None]:
    """Let every read in the block ignore all conditions, even those on the node."""
    return visiting(Everybody())


def value_for_visitor(name: str, conditional: Conditional) -> Any:
    """The value for the current visitor, if there is one."""
    visitor = current_visitor.get()
    if visitor is None:
        return value_without_visitor(name, conditional)
    try:
        return visitor.value_of(name, conditional)
    except UnavailableError as error:
        return value_for_unknown_visitor(conditional, error)


def value_for_unknown_visitor(conditional: Conditional, error: UnavailableError) -> Any:
    """Raise the error, unless the caller has to work with the base value: see `missing_values`."""
    from ..missing_values import refuse_read  # noqa: PLC0415 - a healthy process never needs it

    cause = error.__cause__
    is_test_without_database = isinstance(cause, Exception) and is_refusal_by_test(cause)
    if not is_test_without_database:
        refuse_read(error)
    return conditional.value


def value_without_visitor(name: str, conditional: Conditional) -> Any:
    """Return the value when there is no visitor, so that only the node and the language count.

    A warning is logged once for conditions that need a request.
    """
    last_read = _read_without_visitor.get(name)
    if last_read is None or last_read[0] is not conditional:
        last_read = _read_without_visitor[name] = (conditional, {})
        log_unavailable(name, _request_only_attributes(conditional))
    value = conditional.value
    if rules := conditional.without_visitor:
        _conditional, values = last_read
        language = active_language()
        if language not in values:
            _condition, values[language] = Visitor(language=language).decide(name, rules)
        value = values[language]
    if fragment_reads.get() is not None:  # for speed
        note_for_fragment(name, conditional, value)
    return value


def _request_only_attributes(conditional: Conditional) -> frozenset[str]:
    """Return the tested attributes that need a request: the site, and those from CONTEXT."""
    site = conditional.attributes & {"site"}
    return site if get_config().context is None else site | own_attributes(conditional)

"""After an edit of rules, makes the same edit in the schedule; see `building.copied_rules`."""

from __future__ import annotations

import uuid
from collections.abc import Collection, Mapping
from typing import Any

from django.db import Error as DatabaseFailure

from ...conf import get_config
from ...history.states import current_states, may_be_scheduled
from ...schema import Conditional, declared
from ...state_machine import Rewrite, has_conditions
from ..building.command_builder import Author
from ..building.copied_rules import texts_with_present_rules
from . import delivery
from .large_changes import split_rewrite


def names_with_rules(new_values: Mapping[str, Any]) -> set[str]:
    """The settings that get rules, or that have rules and a schedule. Only these need an update."""
    names = {name for name, value in new_values.items() if _has_rules(value)}
    others = (declared().keys() & new_values) - names
    try:
        is_scheduled = new_values and may_be_scheduled(new_values)
        states = current_states(others) if others and is_scheduled else {}
    except DatabaseFailure:  # the write itself reports that
        return names | others
    for name, state in states.items():
        if state.planned and any(value.cases for value in (state, *state.later_values)):
            names.add(name)
    return names


def _has_rules(value: object) -> bool:
    """`value` may be encoded already."""
    if isinstance(value, Conditional):
        return bool(value.cases)
    return isinstance(value, str) and has_conditions(value)


def update_copied_rules(names: Collection[str], author: Author) -> None:
    """Bring the scheduled values of these settings up to date. Raises as `config.set`.

    It starts from what is stored, so a retry or a later edit finishes what a failure has left.
    """
    names = declared().keys() & names
    if not (names and may_be_scheduled(names)):
        return
    sent: dict[str, str] = {}
    while True:
        texts = {}
        for state in current_states(names).values():
            texts.update(texts_with_present_rules(state))
        if not texts or texts == sent:
            return
        rewrite = Rewrite(uuid.uuid4().hex, texts, note=author.note())
        for part in split_rewrite(rewrite, get_config().timing.max_command_bytes):
            delivery.submit(part, author.timeout_seconds)
        sent = texts  # look again, because somebody else may have edited the rules meanwhile

"""Adds values to the list in a rule such as "customer is one of 7, 12: on", and removes them."""

from __future__ import annotations

import logging
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

from django.db.models import Model

from ..exceptions import ConflictError, InvalidCommandError, noop
from ..history.states import current_state
from ..live.setting_state import SettingState
from ..live.visitors import check_attributes
from ..schema import Conditional
from ..schema.conditions import Clause, Condition
from ..schema.conditions.comparisons import text_of
from ..schema.conditions.conditional import EXACT, SHARE, WAFFLE_COOKIE
from .command_builder import known_setting
from .delivery import read_latest
from .proposals import propose

logger = logging.getLogger("raft_config")

MAX_ATTEMPTS: Final = 100
"""Each conflict means that another edit has succeeded."""


def edit_list(
    name: str, attribute: str, values: Sequence[Any], *, adds: bool, **author: Any
) -> bool:
    """Return whether the flag was changed. After a concurrent edit, it starts again from that."""
    if not known_setting(name).is_flag:
        raise InvalidCommandError(noop("%(name)s is not a flag."), name=name)
    if not (str(attribute).isidentifier() and values):
        raise TypeError(f'Give an attribute and its values, as in ("{name}", "customer", 7).')
    attribute = attribute.lower()
    check_attributes({name: Conditional(value=False, when={attribute: True})})
    texts = {text_of(value, is_exact=attribute in EXACT): _operand(value) for value in values}

    def attempt() -> bool:
        read_latest(name)
        state = current_state(name)
        present = _editable(state)
        edited = _with(present, attribute, texts) if adds else _without(present, attribute, texts)
        if edited != present:
            propose({name: edited}, expected={name: state.index}, **author)
        if adds:
            _log_earlier_exceptions(name, edited, attribute)
        return edited != present

    for _ in range(MAX_ATTEMPTS - 1):
        with suppress(ConflictError):
            return attempt()
    return attempt()


def _log_earlier_exceptions(name: str, edited: Conditional, attribute: str) -> None:
    for text, condition, value in edited.rules:
        is_list = _list_in(condition, attribute) is not None
        if is_list and value:
            return
        if not (is_list or value):
            problem = "%s stays off for a listed %s if its earlier rule “%s” holds."
            logger.warning(problem, name, attribute, text)


def _operand(value: Any) -> str:
    is_several = isinstance(value, Iterable) and not isinstance(value, str)
    if value is None or value == "" or isinstance(value, Model) or is_several:
        raise TypeError(
            "Give each value as the attribute has it, such as an id or, for a user or a group, the "
            f"name; not {type(value).__name__}. For several, write *ids."
        )
    return text_of(value, is_exact=True)


def _editable(state: SettingState) -> Conditional:
    if state.problem:
        raise state.problem
    if state.rollout or state.end:  # a change would end the one, and make the other permanent
        problem = noop(
            "%(name)s is in a roll-out or has a temporary value. Change its list after that has "
            "ended."
        )
        raise InvalidCommandError(problem, name=state.name)
    return state.conditional or Conditional(state.value)


def _list_in(condition: Condition, attribute: str) -> Clause | None:
    """Its only clause, if that lists values of the attribute."""
    clause, *others = condition.clauses
    is_list = clause.attribute == attribute and clause.operator in {"is", "is one of"}
    return clause if is_list and not others else None


def _without(
    present: Conditional, attribute: str, texts: Mapping[str, str], *, gives: bool = True
) -> Conditional:
    """Remove them from the lists that give this value, and remove a rule that is left empty."""
    cases = []
    for text, condition, value in present.rules:
        clause = _list_in(condition, attribute) if value is gives else None
        if clause is None or clause.folded.isdisjoint(texts):
            cases.append((text, value))
        elif kept := tuple(
            operand
            for operand in clause.operands
            if text_of(operand, is_exact=attribute in EXACT) not in texts
        ):
            cases.append((str(replace(clause, operands=kept)), value))
    return replace(present, when=cases)


def _with(present: Conditional, attribute: str, texts: Mapping[str, str]) -> Conditional:
    present = _without(present, attribute, texts, gives=False)
    lists = {
        place: clause
        for place, (_text, condition, value) in enumerate(present.rules)
        if value is True and (clause := _list_in(condition, attribute))
    }
    new = [texts[key] for key in texts if not any(key in found.folded for found in lists.values())]
    if not new:
        return present
    cases = list(present.cases)
    if lists:
        place = min(lists)
        cases[place] = str(Clause(attribute, "is one of", (*lists[place].operands, *new))), True
    else:
        # After the editors' own exceptions, but before the rules that leave it to chance.
        by_chance = [bool(rule[1].attributes & {SHARE, WAFFLE_COOKIE}) for rule in present.rules]
        place = [*by_chance, True].index(True)
        cases.insert(place, (str(Clause(attribute, "is one of", tuple(new))), True))
    return replace(present, when=cases)

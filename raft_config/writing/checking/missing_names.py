"""Finds stored rules that name a group, a user or an attribute that does not exist (any more).

Rules use names instead of ids, because ids differ between nodes. They cannot follow every rename
(see `background.renames`). A group's members then lose the flag, and nothing else reports that.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from django.apps import apps
from django.db import DatabaseError
from django.utils.translation import gettext as _

from ...exceptions import ConfigurationError, SchemaError
from ...history.states import current_states
from ...live.cache import latest
from ...live.inspecting.attribute_checks import attribute_names
from ...live.inspecting.visible_accounts import accounts_for
from ...live.segment_uses import SegmentUse, conditions_of, uses_of
from ...live.setting_state import SettingState, state_in
from ...live.visitor.attributes import ATTRIBUTES
from ...schema import Conditional, shorten
from ...schema.conditions import Condition
from ...schema.conditions.conditional import EXACT, SHARE, WAFFLE_COOKIE
from ...schema.conditions.operators import EQUALITIES
from ...schema.conditions.segments import NamedList
from .accounts import existing_names

MAX_NAMED: Final = 5
MAX_LENGTH: Final = 60
_OWN: Final = "attribute"


def missing_names(
    values: Mapping[str, Conditional], reader: Any = None, uses: Iterable[SegmentUse] = ()
) -> dict[str, list[str]]:
    """Map each setting whose rules use missing names to sentences that list those names.

    The items of the named lists in `uses` are checked too, and reported under the list's name.
    Users are looked up only if `reader` may see all of them, or is None.
    """
    used = {setting: _names_by_kind(value) for setting, value in values.items()}
    in_lists = names_in_lists(uses)
    used |= in_lists
    missing: dict[str, set[str]] = {}
    for kind in ("group", "user", _OWN):
        names = {name for by_kind in used.values() for name in by_kind.get(kind, ())}
        if not names:
            continue
        with suppress(DatabaseError, ConfigurationError):  # other checks report these
            if kind == "user" and not accounts_for(reader).is_complete:
                continue
            missing[kind] = names.difference(_existing(kind, names))

    sentences: dict[str, list[str]] = {}
    for setting, by_kind in used.items():
        for kind, absent in missing.items():
            listed = [name for name in by_kind.get(kind, ()) if name in absent]
            if listed:
                sentence = _sentence(kind, listed, is_list=setting in in_lists)
                sentences.setdefault(setting, []).append(sentence)
    return sentences


def names_in_lists(uses: Iterable[SegmentUse]) -> dict[str, dict[str, list[str]]]:
    """For each list that rules compare with users or groups: its items, under that attribute."""
    names: dict[str, dict[str, list[str]]] = {}
    for use in uses:
        named_list = latest().find_list(use.segment)
        if named_list and use.attribute in EXACT:
            names.setdefault(use.segment, {})[use.attribute] = named_list.texts
    return names


def names_by_setting(kind: str) -> dict[str, set[str]]:
    """The users or the groups that each setting names, in its rules or as a named list.

    Values count even if they are switched off, scheduled, or waiting for approval.
    """
    states = list(_present_and_future_states())
    lists = {use.segment for state in states for use in uses_of(state) if use.attribute == kind}
    named: dict[str, set[str]] = {}
    for state in states:
        names = named.setdefault(state.name, set())
        for condition in conditions_of(state):
            names.update(name for attribute, name in _accounts_in(condition) if attribute == kind)
        if state.name in lists and isinstance(state.in_force, list):
            names.update(NamedList(state.in_force).texts)
    return {setting: names for setting, names in named.items() if names}


def _present_and_future_states() -> Iterator[SettingState]:
    for name, state in current_states().items():
        yield state
        yield from state.later_values
        for request in state.requests:
            if name in request.texts:
                yield state_in(name, request.texts[name])


def _names_by_kind(value: Conditional) -> dict[str, list[str]]:
    """The distinct names that the rules use, in the order of their first use."""
    by_kind: dict[str, list[str]] = {}
    for kind, name in dict.fromkeys(_names_in(value)):
        by_kind.setdefault(kind, []).append(name)
    return by_kind


def _names_in(value: Conditional) -> Iterator[tuple[str, str]]:
    with suppress(SchemaError):  # the value was written by a later release
        for _text, condition, _value in value.rules:
            yield from _accounts_in(condition)
        own = value.attributes.difference(ATTRIBUTES, (SHARE, WAFFLE_COOKIE))
        yield from ((_OWN, name) for name in sorted(own))


def _accounts_in(condition: Condition) -> Iterator[tuple[str, str]]:
    for clause in condition.comparisons:
        if clause.attribute in EXACT and clause.operator in EQUALITIES:
            yield from ((clause.attribute, name) for name in clause.operands)


def _existing(kind: str, names: set[str]) -> Iterable[str]:
    """Names of this kind that exist, possibly more than `names`. If unknown, all of `names`."""
    if not apps.is_installed("django.contrib.auth"):
        return names
    if kind == _OWN:
        return attribute_names() or names
    return existing_names(kind, names)


def _sentence(kind: str, names: list[str], *, is_list: bool) -> str:
    texts = {
        "group": _("Its rules name groups that do not exist on this site: %s."),
        "user": _("Its rules name users who do not exist on this site: %s."),
        _OWN: _("Its rules name attributes that visitors do not have: %s."),
    }
    if is_list:
        texts["group"] = _("It lists groups that do not exist on this site: %s.")
        texts["user"] = _("It lists users who do not exist on this site: %s.")
    return texts[kind] % quoted_names(names)


def quoted_names(names: list[str]) -> str:
    """The first few names, for a sentence."""
    quoted = [_("“%s”") % shorten(name, MAX_LENGTH) for name in names[:MAX_NAMED]]
    if len(names) > MAX_NAMED:
        quoted.append("…")
    return ", ".join(quoted)

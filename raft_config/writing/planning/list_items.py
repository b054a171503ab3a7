"""Adds items to a list setting, and removes them."""

from __future__ import annotations

import json
from collections.abc import Hashable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from django.core.exceptions import ValidationError

from ...exceptions import InvalidCommandError, noop
from ...history.states import current_state, segment_uses
from ...live.cache import latest
from ...live.setting_state import SettingState
from ...live.tracebacks import hides_secrets
from ...live.visitor.attributes import user_model
from ...schema import Setting
from ...schema.conditions.segments import NamedList
from ...schema.strict_json import is_flat, plain_value
from ..answering.options import Options
from ..building.command_builder import Author, changeable_setting, require_room
from ..checking.accounts import existing_names
from .flag_lists import checked_attribute, plan_flag_edit
from .list_edits import ListEdit, edit_from_python, refuse_if_not_lasting
from .plan import ChangePlan, plan_fields


@hides_secrets
def edit_items(name: str, items: Sequence[Any], options: Options, *, adds: bool) -> bool:
    """Add or remove `items`, and return whether the list changed."""
    require_list(name)
    for item in plain_value(list(items)):
        if isinstance(item, Iterable) and not isinstance(item, str | Mapping):
            kind = type(item).__name__
            raise TypeError(
                f"Give each item as an argument, not a {kind}. For several, write *ids."
            )
    return edit_from_python(name, partial(plan_items, name, items, adds=adds), Author(**options))


def plan_items(
    name: str, items: Sequence[Any], attribute: str = "", *, adds: bool, reader: Any = None
) -> ListEdit:
    """Plan the edit of a list or, with an `attribute`, of the names in a flag's rule.

    Raises ValidationError, or InvalidCommandError if the edit is not possible or would not last.
    """
    if attribute:
        attribute = _check_flag_edit(name, attribute, items)
        return plan_flag_edit(name, attribute, items, adds=adds, reader=reader)
    setting = require_list(name)
    if adds:
        _refuse_empty(items)
    require_room({name: list(items)})
    given = plain_value(list(items))
    try:
        cleaned = _cleaned(setting, given)
    except ValidationError as error:
        raise ValidationError({name: error}) from None
    if not (adds or setting.checks_items):
        cleaned += given  # such a list may hold "7" as well as 7
    return _plan_list_edit(name, cleaned, adds=adds)


def require_list(name: str) -> Setting:
    """The declaration of a list whose items can be edited. Raises InvalidCommandError."""
    setting = changeable_setting(name)
    if setting.is_secret:  # "Nothing to do" would reveal an item
        problem = noop("%(name)s is secret, so it can only be set as a whole.")
    elif setting.is_flag:
        problem = noop(
            "%(name)s is a flag, so name the attribute that its rule lists: --attribute user on "
            "the command line, or attribute in the API. In Python, use add_to_flag or "
            "remove_from_flag."
        )
    elif setting.kind_name not in ("list", "choices"):
        problem = noop("%(name)s is not a list. Set its whole value instead.")
    else:
        return setting
    raise InvalidCommandError(problem, name=name)


def _check_flag_edit(name: str, attribute: str, items: Sequence[Any]) -> str:
    """Return the attribute as rules spell it."""
    setting = changeable_setting(name)
    if setting.is_secret or not setting.is_flag:
        require_list(name)
        raise InvalidCommandError(
            noop("%(name)s is a list, so leave the attribute out."), name=name
        )
    if not attribute.isidentifier():
        raise InvalidCommandError(noop("The attribute must be one word, such as user."))
    if not all(type(item) in (str, int) for item in items):
        raise InvalidCommandError(noop("Give each item as a name or a whole number."))
    _refuse_empty(items)
    return checked_attribute(name, attribute)


def _refuse_empty(items: Sequence[Any]) -> None:
    """An empty item comes from a variable that is not set."""
    for item in items:
        if item is None or (isinstance(item, str) and not item.strip()):
            raise InvalidCommandError(noop("An item cannot be empty."))


def _cleaned(setting: Setting, items: list[Any]) -> list[Any]:
    """The items as they would be stored. The whole list is validated when it is saved."""
    if setting.checks_items:
        return setting.items.clean(items)
    items = setting.items.converted(items, texts=items)
    with suppress(ValidationError):  # a validator may demand the other items too
        items = plain_value(setting.clean(items)) or []
    return items


def _plan_list_edit(name: str, items: Sequence[Any], *, adds: bool) -> ListEdit:
    def lacks_edit(state: SettingState) -> bool:
        values = [state.value, *(value for _text, value in state.cases)]
        return any(len(_edited(value, items, adds=adds)) != len(value or ()) for value in values)

    state = current_state(name)
    _refuse_unless_plain(state)
    edited = _edited(state.value, items, adds=adds)
    if not adds and state.setting and state.setting.segment:
        attributes = {use.attribute for use in segment_uses(latest().stored) if use.segment == name}
        _refuse_if_still_matched(name, edited, items, attributes)
        if "user" in attributes and user_model():
            _refuse_wrong_case(state, items)
    plan = ChangePlan({})
    if len(edited) != len(state.value or ()):
        plan = ChangePlan({name: edited}, expected={name: state.index})
    returning = [end.returns for _temporary, end in state.running]
    # A change that empties the list, as at the end of a beta, is meant for later items too.
    scheduled = [change.sets for change in state.planned if change.sets.given]
    is_undone = any(map(lacks_edit, [*returning, *scheduled]))
    if is_undone or not plan.is_empty:
        refuse_if_not_lasting(state, plan, is_undone=is_undone)
    plan_again = partial(_plan_list_edit, name, items, adds=adds)
    return ListEdit(**plan_fields(plan), plan_again=plan_again, lacks_edit=lacks_edit)


def _refuse_unless_plain(state: SettingState) -> None:
    if state.problem:
        problem = noop("The stored value of %(name)s cannot be read. Set its whole value instead.")
        raise InvalidCommandError(problem, name=state.name)
    if state.cases:
        problem = noop(
            "%(name)s has rules, so it has a list for each of them. Edit them in the admin."
        )
        raise InvalidCommandError(problem, name=state.name)


def _refuse_if_still_matched(
    name: str, edited: Sequence[Any], removed: Sequence[Any], attributes: set[str]
) -> None:
    """Rules match more than equal items: "ACME" matches "acme", and a network its addresses."""
    remaining = NamedList(edited)
    for item in removed:
        if any(remaining.lookup_for(attribute).include(item) for attribute in attributes):
            problem = noop(
                "%(name)s would still match %(item)s, because it has another spelling of it, or a "
                "range. Remove that item as the list has it."
            )
            raise InvalidCommandError(problem, name=name, item=item)


def _refuse_wrong_case(state: SettingState, removed: Sequence[Any]) -> None:
    """Removing "Ada" leaves "ada" in the list. That is right only if both are accounts."""
    listed = set(NamedList(state.value).texts)
    given = set(NamedList(removed).texts)
    remaining = {item.casefold(): item for item in listed - given}
    similar = {item for item in given - listed if item.casefold() in remaining}
    if mistyped := similar - existing_names("user", similar):
        item = min(mistyped)
        problem = noop("%(name)s has %(listed)s, but not %(item)s. Write it as the list does.")
        raise InvalidCommandError(
            problem, name=state.name, listed=remaining[item.casefold()], item=item
        )


def _edited(value: Any, items: Sequence[Any], *, adds: bool) -> list[Any]:
    """The list `value`, which may be None, with or without `items`."""
    present = list(plain_value(value) or ())
    by_key = {_key(item): item for item in items}
    keys = present if is_flat(present) else list(map(_key, present))
    if not adds:
        return [item for item, key in zip(present, keys, strict=True) if key not in by_key]
    present_keys = by_key.keys() & keys
    return present + [item for key, item in by_key.items() if key not in present_keys]


def _key(item: object) -> Hashable:
    """Equal for equal items. A list without a declared type may hold any JSON, and True == 1."""
    if isinstance(item, bool | list | dict):
        return ("json", json.dumps(item, sort_keys=True, default=str))
    return item

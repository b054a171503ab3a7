"""Prepares the two sides of a change for comparing them, in a summary or rule by rule."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import Any, Final, NamedTuple

from django.utils.translation import gettext as _

from ..live.setting_state import SettingState
from ..schema import Conditional, Setting, for_everybody, setting_of
from ..schema.conditions import Condition
from ..schema.conditions.phrases import phrase
from ..schema.encryption import token_of
from ..schema.lists.list_changes import ListChange
from ..schema.sameness import key_of
from ..schema.showing.differences import Splitter, items_in, words_in
from ..schema.showing.formatting import written_text

MAX_COMPARED_RULES: Final = 20
"""How many old rules an edited one is compared with, to keep the time linear."""
MAX_SHORT: Final = 60
"""Two values up to this many characters are shown in full. Longer ones show only what differs."""

WriteValue = Callable[[Setting[Any], Any], str]


@dataclass(frozen=True)
class DisplayValue:
    """A value for display. Values are compared by `key`, because `text` may be masked."""

    write: Callable[[], str]
    key: Hashable
    is_default: bool = False
    items: Sequence[Any] | None = None
    """The items, if the value is a list that is not masked."""
    is_known: bool = True
    """False for the default at some time in the past."""

    @cached_property
    def text(self) -> str:
        """Formatted lazily, because two long lists are compared by their items instead."""
        return self.write()

    @property
    def splitter(self) -> Splitter:
        """For `difference`: a list is compared by whole items."""
        return words_in if self.items is None else items_in

    @property
    def is_long(self) -> bool:
        return len(self.items or ()) > MAX_SHORT or len(self.text) > MAX_SHORT


class RuleKey(NamedTuple):
    """Identifies a rule. Its condition alone does not: `33 %: red; 33 %: blue` are two rules."""

    condition: Condition
    occurrence: int


class Side(NamedTuple):
    """The setting before or after the change."""

    base: DisplayValue
    rules: dict[RuleKey, DisplayValue]
    salt: str = ""


def side_of(name: str, text: str | None, write: WriteValue) -> Side:
    """Decode one side of a change. None stands for the default. A masked value has no rules."""
    if text is not None:
        decoded = written_text(name, text, partial(decoded_side, write))
        if isinstance(decoded, str):  # the mask, or a value that no declaration can decode
            return Side(DisplayValue(lambda: decoded, text), {})
        return decoded
    setting = setting_of(name)
    if setting is None or setting.is_secret:
        return Side(DisplayValue(lambda: _("default"), ""), {})
    default = decoded_side(write, setting, setting.default).base
    return Side(replace(default, is_default=True), {})


def past_side_of(name: str, text: str | None, write: WriteValue) -> Side:
    """Like `side_of`, for the history, which does not record what the default was then."""
    if text is None:
        return Side(DisplayValue(lambda: _("default"), "", is_known=False), {})
    return side_of(name, text, write)


def decoded_side(write: WriteValue, setting: Setting[Any], decoded: Any) -> Side:
    """Like `side_of`, for a value that is decoded already. Its rules are never left out."""

    def for_display(value: Any) -> DisplayValue:
        items = value if isinstance(value, list | tuple) and not setting.is_secret else None
        return DisplayValue(lambda: write(setting, value), key_of(value), items=items)

    if not isinstance(decoded, Conditional):
        return Side(for_display(decoded), {})
    rules = {}
    occurrences: Counter[Condition] = Counter()
    for _text, condition, value in decoded.rules:
        occurrences[condition] += 1
        rules[RuleKey(condition, occurrences[condition])] = for_display(value)
    base = for_display(for_everybody(decoded))
    return Side(base, rules, salt=decoded.salt if decoded.has_shares else "")


def shown_items(state: SettingState) -> Sequence[Any] | None:
    """The items, if everybody gets this one list, and it is not masked."""
    setting = state.setting
    if setting is None or setting.is_secret or state.is_off or state.problem:
        return None
    if not isinstance(state.given, list | tuple):
        return None
    was_secret = token_of(state.value_text or "") is not None
    return None if was_secret else state.given


def list_change(old: SettingState, new: SettingState) -> ListChange | None:
    """The difference between two states; None unless both have `shown_items`."""
    old_items = shown_items(old)
    new_items = shown_items(new)
    if old_items is None or new_items is None:
        return None
    return ListChange(old_items, new_items)


def splitter_for(old: Condition, new: Condition) -> Splitter:
    """For the `difference` between the phrases of two conditions: it keeps each name whole."""
    pieces = {phrase(condition): _pieces_of(condition) for condition in (old, new)}
    return pieces.__getitem__


def _pieces_of(condition: Condition) -> list[str]:
    pieces = []
    rest = phrase(condition)
    for clause in condition.comparisons:
        before, written, rest = rest.partition(clause.phrase)
        pieces += words_in(before + written.removesuffix(clause.listed))
        if written:  # a translation may have changed the order of the clauses
            pieces += items_in(clause.listed)
    return pieces + words_in(rest)


def lost_rules(old: Side, new: Side) -> set[RuleKey]:
    """The old rules whose condition is gone, even if an edited rule has taken their place.

    If a split into equal shares has fewer arms now, these are the arms whose values are gone.
    """
    lost_conditions = Counter(rule.condition for rule in old.rules if rule not in new.rules)
    lost_values = _count_values(old) - _count_values(new)
    lost = set()
    for rule, value in reversed(old.rules.items()):
        if lost_conditions[rule.condition] and lost_values[rule.condition, value.key]:
            lost_conditions[rule.condition] -= 1
            lost_values[rule.condition, value.key] -= 1
            lost.add(rule)
    return lost


def _count_values(side: Side) -> Counter[tuple[Condition, Hashable]]:
    return Counter((rule.condition, value.key) for rule, value in side.rules.items())


def edited_rules(old: Side, new: Side) -> dict[RuleKey, RuleKey]:
    """Map each rule of which only the share or the operands were edited to the old rule."""
    candidates: dict[tuple[object, Hashable], list[RuleKey]] = {}
    for rule, value in old.rules.items():
        if rule not in new.rules:
            candidates.setdefault((_structure(rule), value.key), []).append(rule)
    unmatched = {
        rule: candidates.get((_structure(rule), value.key), [])
        for rule, value in new.rules.items()
        if rule not in old.rules
    }
    edited = {}
    # If one list is edited while another is added or removed, their names tell which is which.
    for rule, similar in unmatched.items():
        for earlier in similar[:MAX_COMPARED_RULES]:
            if _share_operands(earlier, rule):
                edited[rule] = earlier
                similar.remove(earlier)
                break
    for rule, similar in unmatched.items():
        if similar and rule not in edited:
            edited[rule] = similar.pop(0)
    return edited


def _share_operands(old: RuleKey, new: RuleKey) -> bool:
    """Whether each comparison of the old rule has kept at least one of its operands."""
    pairs = zip(old.condition.comparisons, new.condition.comparisons, strict=True)
    for before, after in pairs:
        if before.operands and set(before.operands).isdisjoint(after.operands):
            return False
    return True


def _structure(rule: RuleKey) -> Sequence[tuple[str, str]]:
    """The attributes and operators of a rule, which survive an edit of its share or operands."""
    clauses = rule.condition.clauses
    return tuple((part.attribute, part.operator.removesuffix(" one of")) for part in clauses)

"""Warnings about rules that may have no effect, and about list items of an unexpected type.

The usual mistake is to turn a flag on and to add "Beta testers: on", which gives it to everybody.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import islice
from typing import Any, Final

from django.utils.translation import gettext as _

from ...history.comparison import edited_rules, side_of
from ...history.timeline_text import Wording
from ...live.rollout import Rollout
from ...live.setting_state import SettingState, state_in
from ...schema import Conditional, display, setting_of, shorten
from ...schema.conditions import parse_condition
from ...schema.conditions.checks import narrows
from ...schema.conditions.conditional import Condition
from ...schema.conditions.localized import any_of, for_each
from ...schema.conditions.mistakes import is_pattern
from ...schema.conditions.named_users import overridden_rules, overriding_rules
from ...schema.conditions.operators import TEXTS
from ...schema.conditions.phrases import audience
from ...schema.conditions.redundancy import redundant_rules
from ...schema.resolution import declared_salt
from ...schema.sameness import is_same, key_of
from ...schema.stored_format import UnreadableValue
from ...schema.stored_values import rule_problems

MAX_WARNINGS: Final = 5
MAX_QUOTED: Final = 60
MAX_AUDIENCES: Final = 200
"""How many characters a list of audiences may take in the comment of a change."""


def order_warnings(
    before: SettingState, value: Any, wording: Wording, exceptions: Collection[Condition] = ()
) -> list[str]:
    """Warn of each rule for named users, or in `exceptions`, that an earlier rule can override.

    Of two prices, either may be meant to win. So only a flag is warned of an order that it had
    `before`.
    """
    if not isinstance(value, Conditional):
        return []
    accepted = set()
    if before.conditional and not _is_flag(before):
        accepted = set(overridden_rules(before.conditional))
    doubtful = (pair for pair in overridden_rules(value, exceptions) if pair not in accepted)
    return [
        _order_in_words(wording.name(before.name), rule, earlier, advises=True)
        for rule, earlier in islice(doubtful, MAX_WARNINGS)
    ]


def order_notes(state: SettingState, value: Any, wording: Wording) -> list[str]:
    """Like `order_warnings`, for the setting's page. Only the notes of a flag have the advice."""
    if not isinstance(value, Conditional):
        return []
    return [
        _order_in_words(wording.name(state.name), rule, earlier, advises=_is_flag(state))
        for rule, earlier in islice(overridden_rules(value), MAX_WARNINGS)
    ]


def _order_in_words(name: str, rule: Condition, earlier: Condition, *, advises: bool) -> str:
    if advises:
        text = _(
            "%(name)s: the earlier rule for %(earlier)s can override the rule for %(who)s, because "
            "the first rule that holds decides. To prevent that, move the rule for %(who)s up."
        )
    else:
        text = _(
            "%(name)s: the earlier rule for %(earlier)s can override the rule for %(who)s, because "
            "the first rule that holds decides."
        )
    facts = {
        "name": name,
        "who": audience(rule, MAX_QUOTED),
        "earlier": audience(earlier, MAX_QUOTED),
    }
    return text % facts


def _is_flag(state: SettingState) -> bool:
    return state.setting is not None and state.setting.is_flag


def placement_warnings(before: SettingState, after: SettingState, wording: Wording) -> list[str]:
    """Say who wins if a new rule stands above one with another value. Only for the admin."""
    if before.rollout and after.rollout:
        # A roll-out's own rules always come last, so compare only the others.
        before = state_in(before.name, before.rollout.before)
        after = state_in(after.name, after.rollout.before)
    setting = after.setting
    if not wording.places_rules or setting is None or not after.conditional:
        return []
    overriding = overriding_rules(after.conditional, _new_conditions(before, after))
    warnings = []
    for rule, value, later_rules in islice(overriding, MAX_WARNINGS):
        text = _(
            "%(name)s: the new rule for %(who)s comes first, so somebody who also matches the rule "
            "for %(later)s gets %(value)s."
        )
        written = wording.value(setting, value)
        later_audiences = [audience(later, MAX_QUOTED) for later in later_rules]
        facts = {
            "name": wording.name(after.name),
            "who": audience(rule, MAX_QUOTED),
            "later": shorten(any_of(later_audiences), MAX_AUDIENCES),
            "value": _("“%s”") % written if setting.is_flag else written,
        }
        warnings.append(text % facts)
    return warnings


def _new_conditions(before: SettingState, after: SettingState) -> set[Condition]:
    """The conditions of the added rules. One that is narrowed, or gets other names, is not new."""
    old = side_of(before.name, before.value_text, display)
    new = side_of(after.name, after.value_text, display)
    added = new.rules.keys() - old.rules.keys() - edited_rules(old, new).keys()
    conditions = {rule.condition for rule in added}
    for removed in old.rules.keys() - new.rules.keys():
        alike = [rule.condition for rule in added if new.rules[rule].key == old.rules[removed].key]
        conditions -= {narrow for narrow in alike if narrows(narrow, removed.condition)}
    return conditions


def salt_warnings(before: SettingState, after: SettingState, wording: Wording) -> list[str]:
    """Warn if the shares get another salt, as from the export of another site."""
    old, new = before.conditional, after.conditional
    if not (old and new and old.has_shares and new.has_shares):
        return []
    if new.salt in ("", old.salt or declared_salt(before.name)):  # "" keeps the salt
        return []
    text = _(
        "%s: the shares will have other visitors than before, because their salt changes. Some "
        "visitors lose their value, and others get it."
    )
    return [text % wording.name(after.name)]


def has_new_pattern(before: SettingState, after: SettingState) -> bool:
    """Whether the rules gain a value like `*@spam.example`, which is compared literally."""
    added = _literal_operands(after) - _literal_operands(before)
    return any(map(is_pattern, added))


def _literal_operands(state: SettingState) -> set[str]:
    operands: set[str] = set()
    for condition, _value in state.cases:
        for clause in parse_condition(condition).comparisons:
            if clause.operator in TEXTS:
                operands.update(clause.operands)
    return operands


def redundancy_warnings(name: str, value: Any, wording: Wording) -> list[str]:
    """A sentence for each rule of this value that could be removed without any effect."""
    setting = setting_of(name)
    if setting is None or not isinstance(value, Conditional):
        return []
    facts = {"name": wording.name(name), "value": wording.value(setting, value.value)}
    overridden = dict(overridden_rules(value))
    warnings = []
    for rule, later in list(redundant_rules(value).items())[:MAX_WARNINGS]:
        if rule in overridden:  # it should be moved, not removed: see `order_warnings`
            continue
        facts["who"] = audience(rule, MAX_QUOTED)
        if later:
            facts["later"] = audience(later, MAX_QUOTED)
            text = _(
                "%(name)s: the rule for %(who)s makes no difference, because the rule for "
                "%(later)s gives the same value."
            )
        else:
            text = _(
                "%(name)s: the rule for %(who)s makes no difference, because it is %(value)s "
                "for everybody else too."
            )
        warnings.append(text % facts)
    return warnings


def item_warnings(state: SettingState, wording: Wording) -> list[str]:
    """Warn of list items whose type differs from that of the default's items.

    A list without a declared type accepts any item, but "17" is not 17 to the site's code.
    """
    setting = state.setting
    if setting is None or setting.kind_name != "list" or setting.is_secret:
        return []
    lists = [state.value, *(value for _condition, value in state.cases)]
    mismatched: list[Any] = []
    for items in lists:
        if not isinstance(items, UnreadableValue):
            mismatched += setting.items.mistyped_items(items or ())
    if not mismatched:
        return []
    text = _("%(name)s: the default has items of type %(kind)s, but these are not: %(items)s.")
    facts = {
        "name": wording.name(state.name),
        "kind": setting.items.kind,
        "items": wording._replace(counts_items=False).value(setting, mismatched),
    }
    return [text % facts]


def unreadable_rule_warnings(
    before: SettingState, after: SettingState, wording: Wording
) -> list[str]:
    """Name each rule that this release cannot read, whether the change keeps it or removes it."""
    name = wording.name(after.name)
    warnings = [f"{name}: {problem}" for problem in rule_problems(after.given)]
    remaining = {condition for condition, _value in after.cases}
    for condition, _value in before.unreadable_rules:
        if condition not in remaining:
            text = _(
                "%(name)s loses the rule “%(condition)s”, which another release may be able to "
                "read."
            )
            warnings.append(text % {"name": name, "condition": shorten(condition, MAX_QUOTED)})
    return warnings[:MAX_WARNINGS]


def who_keeps_new_value(rollout: Rollout, state: SettingState) -> str:
    """A sentence on who gets the roll-out's value in the `state` after it; "" if nobody does."""
    new = state_in(state.name, rollout.value)
    if state.is_off or state.problem or new.problem:
        return ""
    cases = [case for case in state.cases if is_same(case[1], new.value)]
    is_base_value = is_same(state.value, new.value)
    if is_base_value and len(cases) == len(state.cases):
        return _("Everybody gets the new value, without a guard.")
    others = [_("visitors who match no rule")] if is_base_value else []
    who = audiences_in_words(state, cases, others)
    if not who:
        return ""
    return _("The new value stays, without a guard, for %(condition)s.") % {"condition": who}


def shares_removed_by_guard(name: str, rollout: Rollout) -> str:
    """A sentence on the shares from before the roll-out that the guard removes; "" if none."""
    before = state_in(name, rollout.before)
    restored = state_in(name, rollout.before_without_shares)
    kept = set(map(key_of, restored.cases))
    removed = [case for case in before.cases if key_of(case) not in kept]
    if not removed:
        return ""
    text = _("An earlier share loses the new value too: %(condition)s.")
    return text % {"condition": audiences_in_words(before, removed)}


def audiences_in_words(
    state: SettingState, cases: Sequence[tuple[str, Any]], others: Sequence[str] = ()
) -> str:
    """Whom these rules of a setting are for, and `others`, to follow a “for”; "" for nobody."""
    audiences = [audience(parse_condition(condition), MAX_QUOTED) for condition, _value in cases]
    audiences += others
    if not audiences:
        return ""
    if state.setting and state.setting.is_secret:  # its rules are masked too
        return _("some visitors")
    return shorten(for_each(audiences), MAX_AUDIENCES)


def rules_matter(value: Any) -> bool:
    """Whether some visitors get a different value from everybody else."""
    return isinstance(value, Conditional) and len(redundant_rules(value)) < len(value.cases)

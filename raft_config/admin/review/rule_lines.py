"""Compares the rules of two values for a review: one line per rule, marked with what happens."""

from __future__ import annotations

from difflib import SequenceMatcher
from typing import Final, Literal, NamedTuple

from django.utils.html import format_html
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

from ...history.comparison import DisplayValue, RuleKey, Side, edited_rules, splitter_for
from ...schema.conditions.phrases import phrase
from ...schema.showing.differences import NEW, OLD, SAME, Part, difference
from .differences import inline_difference

LineKind = Literal["same", "added", "removed", "changed", "moved"]

LABELS: Final = {
    "same": "",
    "added": gettext_lazy("Added"),
    "removed": gettext_lazy("Removed"),
    "changed": gettext_lazy("Edited"),
    "moved": gettext_lazy("Moved"),
}

MAX_UNSCROLLED: Final = 400
"""A condition of more characters than this is shown in a box that scrolls."""


class RuleLine(NamedTuple):
    """One rule, or the value for everybody else. Nothing is shortened: somebody may approve it."""

    kind: LineKind
    who: list[Part]
    value: list[Part]

    @property
    def label(self) -> str:
        return str(LABELS[self.kind])

    @property
    def html(self) -> str:
        who = inline_difference(self.who)
        value = inline_difference(self.value)
        if sum(len(part.text) for part in self.who) <= MAX_UNSCROLLED:
            return format_html("{}: {}", who, value)
        # The value stays in view.
        markup = '<span class="raft-long-rule" tabindex="0">{}</span> {}: {}'
        return format_html(markup, who, _("Value"), value)

    @property
    def length(self) -> int:
        return sum(len(part.text) for part in self.who + self.value)


def compare_rules(old: Side, new: Side) -> list[RuleLine]:
    """The new rules in their order, with each removed rule where it used to be."""
    edited = edited_rules(old, new)
    # An edited rule is identified by its old condition, so that it keeps its place.
    successors = {edited.get(rule, rule): rule for rule in new.rules}
    old_order = list(old.rules)
    new_order = list(successors)

    lines = []
    matcher = SequenceMatcher(None, old_order, new_order, autojunk=False)
    for operation, old_start, old_end, new_start, new_end in matcher.get_opcodes():
        removed = [rule for rule in old_order[old_start:old_end] if rule not in successors]
        lines += [_whole_line("removed", OLD, rule, old) for rule in removed]
        for rule in new_order[new_start:new_end]:
            if rule not in old.rules:
                lines.append(_whole_line("added", NEW, rule, new))
                continue
            line = _kept_line(rule, successors[rule], old, new)
            lines.append(line if operation == "equal" else line._replace(kind="moved"))
    return [*lines, _base_line(old, new)]


def _whole_line(kind: LineKind, mark: str, rule: RuleKey, side: Side) -> RuleLine:
    return RuleLine(kind, [Part(mark, phrase(rule.condition))], [Part(mark, side.rules[rule].text)])


def _kept_line(old_rule: RuleKey, new_rule: RuleKey, old: Side, new: Side) -> RuleLine:
    old_value = old.rules[old_rule]
    new_value = new.rules[new_rule]
    if old_rule == new_rule:
        return _value_line(phrase(new_rule.condition), old_value, new_value)
    split = splitter_for(old_rule.condition, new_rule.condition)
    who = difference(phrase(old_rule.condition), phrase(new_rule.condition), split)
    return RuleLine("changed", who, [Part(SAME, new_value.text)])


def _base_line(old: Side, new: Side) -> RuleLine:
    who = _("everybody else") if new.rules else _("everybody")
    line = _value_line(who, old.base, new.base)
    if new.base.is_default:
        line.value.append(Part(SAME, f" ({_('default')})"))
    return line


def _value_line(who: str, old: DisplayValue, new: DisplayValue) -> RuleLine:
    if old.key == new.key:
        return RuleLine("same", [Part(SAME, who)], [Part(SAME, new.text)])
    return RuleLine("changed", [Part(SAME, who)], difference(old.text, new.text, new.splitter))

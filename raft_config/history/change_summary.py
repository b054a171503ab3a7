"""Summarizes a change of a setting in one sentence, for the history, notifications and commands.

    Switched off
    4.90 (default) → 0.00
    Share 25 % → 50 %; removed Wholesale

`summarize` builds the clauses. A `Style` formats them as plain text or as HTML. Every value passes
through `written_text` and the style's `write`, which mask what must not be shown.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import groupby
from typing import Any, ClassVar, Final, NamedTuple

from django.utils.safestring import SafeString
from django.utils.text import capfirst
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ..live.rollout import Rollout
from ..live.setting_state import SettingState, state_in
from ..schema import MASK, Setting, display, shorten
from ..schema.conditions import Clause, Condition
from ..schema.conditions.conditional import quoted_operand
from ..schema.conditions.phrases import audience, phrase, quoted_if_word, short_list
from ..schema.lists.list_changes import ListChange
from ..schema.lists.list_phrases import few_items
from ..schema.lists.list_text import ListText
from ..schema.sameness import is_same
from ..schema.showing.differences import (
    NEW,
    OLD,
    SAME,
    Part,
    Splitter,
    difference,
    shortened,
    words_in,
)
from ..schema.showing.formatting import count_remark, counted
from .comparison import (
    MAX_SHORT,
    DisplayValue,
    Side,
    WriteValue,
    edited_rules,
    side_of,
    splitter_for,
)

MAX_EDITED_LIST: Final = 36
"""How many characters of an edited list are enough to tell which list it is: one UUID."""
MAX_RULE_VALUE: Final = 32
"""How many characters are shown of an edited rule's value, which has not changed."""
SAME_BEGINNING_CHARACTERS: Final = 10
"""How many characters of their common prefix are shown when two long values are truncated."""


@dataclass(frozen=True)
class Style:
    """How an interface writes a summary. This class writes plain text; the admin has one for HTML.

    The text may contain control characters from a value, which the interface has to escape.
    """

    write: Callable[[Setting[Any], Any], str] = display
    width: int = 300
    """The maximum length of one value, in characters."""
    max_clauses: int = 10
    arrow: str = "→"
    marks_defaults: bool = True
    begins_sentence: bool = True
    read_side: Callable[[str, str | None, WriteValue], Side] = side_of
    """The history passes `past_side_of`, because today's default may not be the one it had."""
    quotes_words: ClassVar[bool] = True
    """Whether added and removed names need quotes, because `mark` does not set them apart."""
    itemizes_named_lists: ClassVar[bool] = False
    """Whether even a short named list is described by its added and removed items."""

    def fill(self, template: str, **facts: str) -> str:
        return template % facts

    def value(self, text: str, kind: str = SAME) -> str:
        """Format a value or a condition for use within the sentence."""
        return self.mark(shorten(text, self.width), kind)

    def mark(self, line: str, kind: str = SAME) -> str:  # noqa: ARG002 - HTML marks each kind
        """Like `value`, for a line that is already short enough."""
        return line

    def pair(self, old: str, new: str) -> tuple[str, str]:
        """Format both values, truncated so that their first difference stays visible."""
        differing = (i for i, (a, b) in enumerate(zip(old, new, strict=False)) if a != b)
        common_length = next(differing, min(len(old), len(new)))
        is_cut = max(len(old), len(new)) > self.width and not isinstance(old, SafeString)
        if is_cut and old != new and common_length > self.width // 2:
            start = common_length - SAME_BEGINNING_CHARACTERS
            if start > 0:
                old, new = f"…{old[start:]}", f"…{new[start:]}"
        return self.value(old, OLD), self.value(new, NEW)

    def between(self, old: str, new: str) -> str:
        """Join two formatted values with the arrow."""
        return f"{old} {self.arrow} {new}"

    def by_word(self, parts: list[Part]) -> str:
        """Show each difference in brackets, with a few unchanged words as context."""
        short = zip(parts, shortened(parts), strict=True)
        parts = [cut if cut.kind == SAME else part for part, cut in short]
        pieces = []
        for is_common, group in groupby(parts, lambda part: part.kind == SAME):
            if is_common:
                pieces += ["; " if part.text == "\n" else part.text for part in group]
                continue
            texts = {part.kind: part.text for part in group}
            if len(texts) == 1:
                ((kind, text),) = texts.items()
                sign = "+" if kind == NEW else "-"
                pieces.append(f"[{sign} {self.value(text)}]")
            else:
                old, new = self.pair(texts[OLD], texts[NEW])
                pieces.append(f"[{self.between(old, new)}]")
        return "".join(pieces).replace("\n", "↵")


PLAIN: Final = Style()


def summarize(
    name: str,
    old: str | None,
    new: str | None,
    style: Style = PLAIN,
    *,
    is_temporary: bool = False,
    is_expiry: bool = False,
) -> str:
    """Describe the change between two encoded values of a setting. None stands for the default."""
    before, after = state_in(name, old), state_in(name, new)
    clauses = list(_Summarizer(before, after, style, is_temporary, is_expiry).clauses())
    more = len(clauses) - style.max_clauses
    if more > 0:
        text = ngettext("and %(more)s more", "and %(more)s more", more)
        clauses[style.max_clauses :] = [_Statement(text, {"more": str(more)})]
    # Only our own words get a capital letter, never a value.
    (template, facts), *others = clauses
    if style.begins_sentence:
        template = capfirst(template)
    sentence = style.fill(template, **facts)
    for template, facts in others:
        sentence = style.fill("%(all)s; %(next)s", all=sentence, next=style.fill(template, **facts))
    return sentence


class _Statement(NamedTuple):
    template: str
    facts: dict[str, str] = {}  # noqa: RUF012 - never changed


@dataclass(frozen=True)
class _Summarizer:
    before: SettingState
    after: SettingState
    style: Style
    is_temporary: bool
    """Whether the new value is known to have an end."""
    is_expiry: bool
    """Whether the change is known to be the end of a temporary value."""

    def clauses(self) -> Iterator[_Statement]:
        """Yield the clauses of the summary. There is always at least one."""
        before, after = self.before, self.after
        old, new = self._side(before.value_text), self._side(after.value_text)
        if before.is_off and after.is_off and before.value_text == after.value_text:
            # A temporary value has ended while the setting is off. Compare the values that apply
            # while it is off, which have no rules.
            old = Side(self._side(before.meanwhile_text).base, {})
            new = Side(self._side(after.meanwhile_text).base, {})
        clauses = [
            *self._describe_switch(),
            *self._describe_rollout(),
            *self._describe_rules(old, new),
            *self._describe_base(old, new),
        ]
        # A preview contains only the mask of a secret, so two secrets with the same `key` may
        # differ.
        if not clauses and (old.base.is_default != new.base.is_default or new.base.text == MASK):
            clauses = list(self._describe_replacement(old.base, new.base))
        elif new.base.is_default and old.rules and old.base.key == new.base.key:
            clauses += self._back_to_default()
        if clauses:
            yield from clauses
        elif new.rules:
            yield _Statement(_("the same rules as before"))
        else:
            value = self._mark_default(new.base, self._value(new.base))
            yield _Statement(_("%(value)s, as before"), {"value": value})
        if before.is_off and after.is_off:
            yield _Statement(_("still switched off"))
            yield from self._describe_value_while_off()

    def _describe_value_while_off(self) -> Iterator[_Statement]:
        """Say what visitors get, which the values before and after the change do not tell."""
        setting = self.after.setting
        if setting is None or setting.is_flag:
            return
        old = self._side(self.before.meanwhile_text).base
        new = self._side(self.after.meanwhile_text).base
        is_kept = old.key == new.key
        template = _("visitors keep %(value)s") if is_kept else _("visitors get %(value)s")
        yield _Statement(template, {"value": self._value(new)})

    def _side(self, text: str | None) -> Side:
        return self.style.read_side(self.after.name, text, self.style.write)

    def _describe_switch(self) -> Iterator[_Statement]:
        if self.before.is_off != self.after.is_off:
            yield _Statement(_("switched off") if self.after.is_off else _("resumed"))

    def _describe_rollout(self) -> Iterator[_Statement]:
        old, new = self.before.rollout, self.after.rollout
        new_text = self.after.value_text
        if new and new.is_paused and not (old and old.is_paused):
            yield _Statement(_("roll-out paused"))
        elif new and not old:
            # A new roll-out stores the value it started from in `before`. If that is not the
            # previous value, the roll-out is continuing after a temporary value.
            started_from = state_in(self.after.name, new.before).value
            is_continued = new.step or not is_same(started_from, self.before.value)
            yield _Statement(_("roll-out continued") if is_continued else _("roll-out started"))
        elif new and old and old.is_paused and not new.is_paused:
            yield _Statement(_("roll-out continued"))
        elif old and not new and self.is_expiry:
            yield _Statement(_("roll-out stopped"))
        elif old and not new and self.is_temporary:
            # The last step of a roll-out with an end looks like a temporary value that gives
            # everybody the new value. Only the comment tells them apart.
            if not self._gives_everybody(old):
                yield _Statement(_("roll-out interrupted"))
        elif old and not new and old.is_taken_back_by(new_text):
            yield _Statement(_("roll-out taken back"))
        elif old and not new:
            is_finished = old.is_finished_by(new_text)  # otherwise it may only be interrupted
            yield _Statement(_("roll-out finished") if is_finished else _("roll-out stopped"))

    def _gives_everybody(self, rollout: Rollout) -> bool:
        drops_step = rollout.steps[-1].condition not in dict(self.after.cases)
        return drops_step and rollout.is_finished_by(self.after.value_text)

    def _describe_rules(self, old: Side, new: Side) -> Iterator[_Statement]:
        """Describe the new rules from top to bottom, and then the rules that were removed."""
        removed = {rule: value for rule, value in old.rules.items() if rule not in new.rules}
        edited = edited_rules(old, new)
        kept = []
        for rule, value in new.rules.items():
            if rule in old.rules:
                kept.append(rule)
                if value.key != old.rules[rule].key:
                    who = self._audience(rule.condition)
                    for change in self._changes(old.rules[rule], value):
                        yield _Statement(
                            _("for %(who)s: %(change)s"), {"who": who, "change": change}
                        )
            elif rule in edited:
                earlier = edited[rule]
                kept.append(earlier)
                del removed[earlier]
                yield from self._describe_edited_rule(earlier.condition, rule.condition, value)
            else:
                who = self._audience(rule.condition)
                facts = {"who": who, "value": self._value(value, NEW)}
                yield _Statement(_("added %(who)s: %(value)s"), facts)
        for rule, value in removed.items():
            removal = _Statement(_("removed %(what)s"), {"what": self._audience(rule.condition)})
            excludes = self._turns_flag(value, on=False)
            yield self._with_value(removal, value) if excludes else removal
        if kept != [rule for rule in old.rules if rule not in removed]:
            yield _Statement(_("rules reordered"))
        if old.salt and new.salt and old.salt != new.salt:
            yield _Statement(_("visitors reassigned to the shares"))

    def _describe_edited_rule(
        self, old: Condition, new: Condition, value: DisplayValue
    ) -> Iterator[_Statement]:
        """Describe what each of a rule's lists gained and lost, and then any other edit."""
        described = list(old.clauses)
        for place, (before, after) in enumerate(zip(old.clauses, new.clauses, strict=True)):
            if _is_list_edit(before, after):
                described[place] = after
                # The edited list comes first: another one may have the opposite effect.
                others = [clause for clause in new.clauses if clause is not after]
                who = self.style.mark(audience(Condition((after, *others)), MAX_EDITED_LIST))
                change = self._list_change(before.operands, after.operands)
                edit = _Statement(_("for %(who)s: %(change)s"), {"who": who, "change": change})
                yield edit if self._turns_flag(value, on=True) else self._with_value(edit, value)
        if tuple(described) != new.clauses:
            edit = self._describe_edit(Condition(tuple(described)), new)
            yield self._with_value(edit, value) if self._turns_flag(value, on=False) else edit

    def _turns_flag(self, value: DisplayValue, *, on: bool) -> bool:
        """Whether a rule with this value turns a flag on, as readers assume, or off."""
        setting = self.after.setting
        if setting is None or not setting.is_flag:
            return False
        return value.text == self.style.write(setting, on)

    def _with_value(self, statement: _Statement, value: DisplayValue) -> _Statement:
        """Add the value, without which “added gerd” could mean that he is in, or out."""
        written = self.style.value(shorten(value.text, MAX_RULE_VALUE))
        written = self._with_count(written, value, MAX_RULE_VALUE)
        remark = self.style.fill(_("(rule value: %(value)s)"), value=written)
        return _Statement(f"{statement.template} %(remark)s", {**statement.facts, "remark": remark})

    def _list_change(self, old: Sequence[str], new: Sequence[str]) -> str:
        change = ListChange(old, new)
        width = self.style.width
        write = quoted_if_word if self.style.quotes_words else quoted_operand
        changes = []
        for template, kind, names in _added_and_removed(change.added, change.removed):
            listed = short_list(names, width, max_named=width, write=write)
            changes.append(self.style.fill(template, what=self.style.mark(listed, kind)))
        if not changes:
            return _("nothing added or removed")
        if len(changes) == 1:
            return changes[0]
        added, removed = changes
        return self.style.fill(_("%(first)s and %(second)s"), first=added, second=removed)

    def _describe_edit(self, old: Condition, new: Condition) -> _Statement:
        """Describe a rule that has the same value, but a different share or different operands."""
        if old.comparisons != new.comparisons or old.share_of != new.share_of:
            change = self._format_difference(phrase(old), phrase(new), splitter_for(old, new))
            return _Statement(_("rule %(change)s"), {"change": change})
        facts = {"change": self._format_difference(_share_phrase(old), _share_phrase(new))}
        if not new.comparisons:
            return _Statement(_("share %(change)s"), facts)
        facts["who"] = self._audience(Condition(new.comparisons))
        return _Statement(_("share %(change)s for %(who)s"), facts)

    def _describe_base(self, old: Side, new: Side) -> Iterator[_Statement]:
        if old.base.key == new.base.key:
            return
        if not new.rules:
            yield from self._describe_replacement(old.base, new.base)
            return
        if old.base.is_known:
            changes = self._changes(old.base, new.base)
        else:  # an arrow would suggest a change, but a first rule usually keeps the value
            changes = [self._value(new.base)]
        for change in changes:
            yield _Statement(_("for everybody else: %(change)s"), {"change": change})

    def _changes(self, old: DisplayValue, new: DisplayValue) -> list[str]:
        return [
            self.style.fill(template, **facts)
            for template, facts in self._describe_replacement(old, new)
        ]

    def _describe_replacement(self, old: DisplayValue, new: DisplayValue) -> Iterator[_Statement]:
        """Describe a replaced value: both values in full if they are short, else the difference."""
        are_known = old.is_known and new.is_known
        by_item: list[_Statement] = []
        setting = self.after.setting
        is_itemized = self.style.itemizes_named_lists and setting and setting.segment
        if is_itemized or old.is_long or new.is_long:
            by_item = list(self._describe_items(old, new))
        if by_item:
            yield from by_item
        elif are_known and (parts := _long_difference(old.text, new.text, new.splitter)):
            change = self._with_count(self.style.by_word(parts), new)
            yield _Statement("%(change)s", {"change": change})
        else:
            first, second = self.style.pair(old.text, new.text)
            first = self._with_count(first, old)
            second = self._with_count(second, new)
            change = self.style.between(
                self._mark_default(old, first), self._mark_default(new, second)
            )
            yield _Statement("%(change)s", {"change": change})
            return
        if new.is_default:
            yield from self._back_to_default()

    def _describe_items(self, old: DisplayValue, new: DisplayValue) -> Iterator[_Statement]:
        """Describe the items added to or removed from a list; nothing for other values."""
        setting = self.after.setting
        if setting is None or old.items is None or new.items is None:
            return
        change = ListChange(old.items, new.items)
        if change.is_only_reordered:
            yield from self._describe_order(setting, old, new)
        yield from self._describe_members(setting, change)

    def _describe_order(
        self, setting: Setting[Any], old: DisplayValue, new: DisplayValue
    ) -> Iterator[_Statement]:
        """A list such as a menu also shows its positions, if it is short enough."""
        yield _Statement(_("changed only the order"))
        if not (setting.segment or counted(setting, new.items, self.style.width)):
            change = self._format_difference(old.text, new.text, new.splitter)
            yield _Statement("%(change)s", {"change": change})

    def _describe_members(self, setting: Setting[Any], change: ListChange) -> Iterator[_Statement]:
        groups = [
            *_added_and_removed(change.added, change.removed),
            (_("added a duplicate of %(what)s"), SAME, change.added_duplicates),
            (_("removed a duplicate of %(what)s"), SAME, change.removed_duplicates),
        ]
        for template, kind, items in groups:
            if items:
                written = few_items(items, partial(self._write_items, setting), self.style.width)
                yield _Statement(template, {"what": self.style.mark(written, kind)})

    def _write_items(self, setting: Setting[Any], items: Sequence[Any]) -> str:
        written = self.style.write(setting, items)
        texts = [str(item) for item in items]
        if written.replace('"', "") != ", ".join(texts).replace('"', ""):
            return written  # masked, labelled or written as JSON
        # `written` quotes several items, but not a single one, and a sentence may have both.
        typed = ListText(setting.items).write_each(items)
        if not self.style.quotes_words:
            return ", ".join(typed)
        return ", ".join(
            quoted_if_word(text) if text == as_typed else _("“%s”") % text
            for text, as_typed in zip(texts, typed, strict=True)
        )

    def _format_difference(self, old: str, new: str, split: Splitter = words_in) -> str:
        if parts := _long_difference(old, new, split):
            return self.style.by_word(parts)
        return self.style.between(*self.style.pair(old, new))

    def _value(self, value: DisplayValue, kind: str = SAME) -> str:
        return self._with_count(self.style.value(value.text, kind), value)

    def _with_count(self, written: str, value: DisplayValue, width: int | None = None) -> str:
        """Add the size of a list that was cut to `width`, which defaults to that of the style."""
        if value.items is None or len(value.text) <= (width or self.style.width):
            return written
        return self.style.fill("%(list)s%(count)s", list=written, count=count_remark(value.items))

    def _mark_default(self, value: DisplayValue, written: str) -> str:
        if not (value.is_default and self.style.marks_defaults):
            return written
        return self.style.fill(_("%(value)s (default)"), value=written)

    def _back_to_default(self) -> list[_Statement]:
        return [_Statement(_("back to the default"))] if self.style.marks_defaults else []

    def _audience(self, rule: Condition) -> str:
        width = self.style.width
        return self.style.mark(audience(rule, width, max_named=width))


def _is_list_edit(old: Clause, new: Clause) -> bool:
    """Whether the edit is best described by added and removed names, instead of “old → new”."""
    has_list = max(len(old.operands), len(new.operands)) > 1
    return has_list and old != new and not new.is_share


def _added_and_removed(
    added: list[Any], removed: list[Any]
) -> Iterator[tuple[str, str, list[Any]]]:
    """Yield a template, a kind of mark and the items: for the added ones, then the removed ones."""
    if added:
        yield _("added %(what)s"), NEW, added
    if removed:
        yield _("removed %(what)s"), OLD, removed


def _share_phrase(rule: Condition) -> str:
    """The rule's share in words, without its comparisons."""
    shares = tuple(clause for clause in rule.clauses if clause.is_share)
    return phrase(Condition(shares))


def _long_difference(old: str, new: str, split: Splitter) -> list[Part]:
    """The difference between two values if they are long and similar; otherwise an empty list."""
    if max(len(old), len(new)) <= MAX_SHORT:
        return []
    parts = difference(old, new, split)
    return parts if any(part.kind == SAME for part in parts) else []

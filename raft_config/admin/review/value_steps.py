"""One setting before and after a change, prepared for display. Secrets are masked."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, Final
from urllib.parse import urlencode

from django.utils.html import escape, format_html
from django.utils.translation import gettext as _

from ...forms.list_differences import edits_of_list
from ...history import records
from ...history.change_summary import summarize
from ...history.comparison import Side, list_change, past_side_of, shown_items
from ...history.timeline_text import PLAIN
from ...live.setting_state import SettingState, state_in
from ...schema import Setting, declared, display, display_text, present_name, setting_of, shorten
from ...schema.files import StoredFile, file_preview
from ...schema.lists.list_changes import ListChange
from ...schema.showing.differences import (
    MAX_SHORTENED,
    NEW,
    OLD,
    SAME,
    Part,
    difference,
    items_in,
    words_in,
)
from ...schema.showing.formatting import counted, written_text
from ..showing.switched_off import is_missed
from ..showing.wording import BRIEF
from .differences import HtmlStyle, first_differences
from .long_lists import LongList, is_long
from .rule_lines import RuleLine, compare_rules

MAX_QUOTED: Final = 80


@dataclass(frozen=True)
class ValueStep:
    """One setting before and after a change.

    `old` and `new` are formatted lazily: a value may be long, and few pages show it in full.
    """

    name: str
    texts: tuple[str | None, str | None] = field(repr=False)
    """The encoded values behind `old` and `new`. Templates must never show them."""
    _display: Callable[[str | None], str]
    style: HtmlStyle
    is_temporary: bool = False
    own_end: str = ""
    """When the new value ends, in words, unless all settings of its change share that end."""
    is_expiry: bool = False
    proposed_at: int = 0
    """For a row of the history that has no old value: the entry that scheduled or requested it."""

    @cached_property
    def old(self) -> str:
        return self._display(self.texts[0])

    @cached_property
    def new(self) -> str:
        return self._display(self.texts[1])

    @property
    def title(self) -> str:
        """The name as HTML, after the setting's label if it has one."""
        setting = setting_of(self.name)
        if setting is None or not setting.label:
            return escape(self.name)
        return format_html('{} <code class="raft-code">{}</code>', setting.label, self.name)

    @property
    def linked_title(self) -> str:
        """The title as a link that filters the history. The filter takes only declared names."""
        name = present_name(self.name)
        if name not in declared():
            return format_html('<span class="raft-name">{}</span>', self.title)
        query = urlencode({"name": name})
        return format_html('<a href="?{}" class="raft-name">{}</a>', query, self.title)

    @property
    def is_change(self) -> bool:
        return self.texts[0] != self.texts[1]

    @property
    def has_rules(self) -> bool:
        """Whether the old or the new value has conditions or is switched off."""
        return any(state.is_off or state.conditional for state in self._states)

    @property
    def is_list(self) -> bool:
        _old, new = self._sides
        return new.base.items is not None

    @cached_property
    def _states(self) -> list[SettingState]:
        return [state_in(self.name, text) for text in self.texts]

    @cached_property
    def _sides(self) -> list[Side]:
        style = self.style
        return [style.read_side(self.name, state.value_text, style.write) for state in self._states]

    @property
    def was_off(self) -> bool:
        return self._states[0].is_off

    @property
    def is_off(self) -> bool:
        return self._states[1].is_off

    @property
    def is_missed(self) -> bool:
        """Whether a switch-off keeps visitors from getting the new value."""
        return is_missed(self._states[1])

    @cached_property
    def rule_lines(self) -> list[RuleLine]:
        """Each rule, marked with what happens to it; [] if neither value has rules to show."""
        old, new = self._sides
        return compare_rules(old, new) if old.rules or new.rules else []

    @cached_property
    def old_rule_lines(self) -> list[RuleLine]:
        """The rules before the change, unmarked."""
        old, _new = self._sides
        return compare_rules(old, old) if old.rules else []

    @property
    def needs_summary(self) -> bool:
        """Whether `marked` says something about the rules that is hard to see in `rule_lines`."""
        if not (self.has_rules and self.is_change):
            return False
        before, after = self._states
        if before.is_off or after.is_off or before.rollout != after.rollout:
            return True
        old, new = self._sides
        if old.salt and new.salt and old.salt != new.salt:
            return True
        changed = [line for line in self.rule_lines if line.kind != "same"]
        return not changed or any(line.length > self.style.width for line in changed)

    @cached_property
    def _list_change(self) -> ListChange | None:
        are_known = all(side.base.is_known for side in self._sides)
        return list_change(*self._states) if are_known else None

    @cached_property
    def long_list(self) -> LongList | None:
        """What a page shows instead of `columns`, if both values are lists and one is long."""
        before, after = self._states
        change = self._list_change
        if change is None or after.setting is None or not is_long(after.setting, change):
            return None
        return LongList(after.setting, change, before.is_default, after.is_default)

    @property
    def list_edits(self) -> str:
        """The items that are added and removed, as sentences, unless `long_list` shows them."""
        change = self._list_change
        if change is None or self.long_list:
            return ""
        return edits_of_list(list(change.old), list(change.new))

    @property
    def order_note(self) -> str:
        """A sentence if a list is rearranged, which marks could show as names that leave."""
        change = self._list_change
        if change is None or not change.moved_places:
            return ""
        if change.is_only_reordered:
            return _("Only the order changes.")
        return _("The order changes too.")

    @property
    def columns(self) -> tuple[list[Part], list[Part]]:
        """The parts of the difference in two columns: the old value and the new one."""
        if self.has_rules:  # `marked` says what differs
            return [Part(SAME, self.old)], [Part(SAME, self.new)]
        parts = difference(self.old, self.new, items_in if self.is_list else words_in)
        old = [part for part in parts if part.kind != NEW]
        new = [part for part in parts if part.kind != OLD]
        return old, new

    @property
    def cells(self) -> tuple[list[Part], list[Part]]:
        """Like `columns`, but without the value that a switch-off keeps: `marked` shows that."""
        old, new = self.columns
        before, after = self._states
        if before.is_off and before.setting:
            old = [Part(SAME, PLAIN.served(before))]
        if after.is_off and after.setting:
            new = [Part(SAME, PLAIN.served(after))]
        return old, new

    @property
    def short_old(self) -> str:
        before, _after = self._states
        return _summary_of_lists(before, MAX_QUOTED) or shorten(self.old, MAX_QUOTED)

    @property
    def stays(self) -> str:
        """The value to show if the step leaves it unchanged."""
        _before, after = self._states
        return _summary_of_lists(after, self.style.width) or shorten(self.new, self.style.width)

    @property
    def short_new(self) -> list[Part]:
        """The new value for a list, with differences marked: two long values may begin alike."""
        _before, after = self._states
        if summary := _summary_of_lists(after, MAX_SHORTENED):
            return [Part(NEW, summary + BRIEF.difference(after, self._state_when_proposed()))]
        parts = [Part(NEW, self.new)] if self.has_rules else self.columns[1]
        return first_differences(parts)

    def _state_when_proposed(self) -> SettingState | None:
        """None if it is not known. This makes a query, so call it only for a long list."""
        if not self.proposed_at:
            return None
        earlier = records.changes(names=[self.name], before_index=self.proposed_at, limit=1)
        if not earlier or not earlier[0].is_set:  # the default may have been another one then
            return None
        return state_in(self.name, earlier[0].new)

    @property
    def marked(self) -> str:
        """What happens, as a sentence in HTML."""
        return summarize(
            self.name,
            *self.texts,
            self.style,
            is_temporary=self.is_temporary,
            is_expiry=self.is_expiry,
        )


def _summary_of_lists(state: SettingState, length: int) -> str:
    if state.is_off:  # the summary would not say that the setting is switched off
        return ""
    return size_of(state, length) or state.summary_of_lists(length)


def size_of(state: SettingState, length: int) -> str:
    """The size of a long list that would be cut to `length` characters; else ""."""
    return counted(state.setting, shown_items(state), length) if state.setting else ""


def value_display(setting: Setting[Any], value: object) -> str:
    """A value in the list. An empty secret is shown as empty, because it still has to be set."""
    if isinstance(value, StoredFile):
        return file_preview(value)
    if not value and setting.is_secret:
        return display(setting, None)
    return display(setting, value)


def step_of(name: str, old: str | None, new: str | None) -> ValueStep:
    """The step between two encoded values. None stands for the default."""

    def shown(text: str | None) -> str:
        return _("default") if text is None else display_text(name, text)

    return ValueStep(name, (old, new), shown, HtmlStyle())


def compared_step(name: str, old: str | None, new: str | None) -> ValueStep:
    """Like `step_of`, for two points of the history. It names the default that a restore gives."""
    setting = declared().get(name)

    def shown(text: str | None) -> str:
        if text is not None:
            return display_text(name, text)
        if setting is None or setting.is_secret:
            return _("default")
        return _("default (today: %s)") % display(setting, setting.default)

    return ValueStep(name, (old, new), shown, HtmlStyle(read_side=past_side_of))


def proposed_step(name: str, new: str | None, index: int) -> ValueStep:
    """The value that the entry at `index` schedules or requests, or that it gives up."""
    return replace(step_of(name, None, new), proposed_at=index)


def coming_step(name: str, old: str | None, new: str | None) -> ValueStep:
    """Like `step_of`, for a future change: it shows the default's value, and previews images."""
    setting = declared().get(name)

    def shown(text: str | None) -> str:
        if state_in(name, text).is_off:
            return display_text(name, text)
        if text is not None:
            return written_text(name, text, value_display)
        if setting is None or setting.is_secret:
            return _("default")
        return f"{display(setting, setting.default)} ({_('default')})"

    return ValueStep(name, (old, new), shown, HtmlStyle(value_display))

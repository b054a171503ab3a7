"""The complete state of one setting at one moment, as a frozen object.

A setting can be temporary, scheduled, switched off, in a roll-out, awaiting approval and renamed,
all at once. This is stored in a wrapper around the encoded value and in rows of the schedule.
`setting_state_of` reads both, so that callers need not parse either.

`history.states` returns the states of this node's settings, and `before_and_after` returns the
states for a history row.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple

from django.utils.translation import gettext as _

from ..schema import (
    Conditional,
    SchemaError,
    Setting,
    all_names,
    display,
    display_text,
    for_everybody,
    present_name,
    setting_of,
    shorten,
)
from ..schema.conditions import parse_condition
from ..schema.conditions.phrases import has_long_list
from ..schema.showing.formatting import brief, written_text
from ..schema.showing.wording import without_isolation
from ..schema.stored_format import ROLLOUT, parse_cases, parse_typed, unknown_fields_in
from ..schema.stored_values import Reading, read_stored, unreadable_rules
from ..schema.strict_json import parse_json
from ..state_machine import (
    ChangeRequest,
    Note,
    Origin,
    Pending,
    PlannedChange,
    Record,
    TemporaryEnd,
    Value,
    inner_texts,
    is_off,
)
from .rollout import Rollout

if TYPE_CHECKING:
    from ..schema.parts import Parts


class End(NamedTuple):
    """When a temporary value ends, and the state that is restored then."""

    at: float
    returns: SettingState
    schedule_id: int
    """Cancelling this schedule makes the value permanent."""
    note: Note
    interrupts: bool = False
    """Whether a longer temporary value resumes afterwards. If one does, `returns` has an `end`."""


class Planned(NamedTuple):
    """The part of a scheduled change that affects one setting."""

    at: float
    sets: SettingState
    until: float | None
    """When the scheduled value expires; None if it is permanent."""
    schedule_id: int
    note: Note
    interrupts: bool = False
    """Whether a longer temporary value resumes when this one ends."""


@dataclass(frozen=True, repr=False)  # the encoded values may be secret
class SettingState:
    """One setting. Its values are decoded on first use."""

    name: str
    """The setting's current name."""
    stored_name: str | None
    """The name that the value is stored under, perhaps a former one; None if nothing is stored."""
    index: int
    """The index that set the value; 0 if nothing is stored, and for a state from the history."""
    text: str | None
    """The encoded value, exactly as it is stored."""
    is_off: bool
    """Switched off for everybody: the value, its conditions and its roll-out are kept for later."""
    value_text: str | None
    """The value with its conditions and roll-out, whether on or off; None for the default."""
    meanwhile_text: str | None
    """The encoded value that applies while switched off; otherwise the same as `value_text`."""
    end: End | None = None
    """None unless the value is temporary."""
    planned: tuple[Planned, ...] = ()
    """The scheduled changes, the earliest first."""
    requests: tuple[ChangeRequest, ...] = ()
    """The open approval requests for this setting, oldest first."""

    def __repr__(self) -> str:
        return f"<SettingState {self.name} at {self.index}>"

    @property
    def setting(self) -> Setting[Any] | None:
        """The declaration; None if this node has none, as for an old row of the history."""
        return setting_of(self.name)

    @property
    def is_default(self) -> bool:
        """Whether no value is stored. The setting may still be switched off."""
        return self.value_text is None

    @cached_property
    def rollout(self) -> Rollout | None:
        """The roll-out in progress, even if it is paused or the setting is switched off."""
        if self.value_text and self.rollout_record is not None:
            with suppress(SchemaError, ValueError):  # see `has_unreadable_rollout`
                parse_typed(self.value_text)
                return Rollout.from_record(self.rollout_record)
        return None

    @cached_property
    def rollout_record(self) -> Any:
        """The roll-out as it is stored, even in a form that is unknown here; None without one."""
        if self.value_text and f'"{ROLLOUT}":' in self.value_text:
            # The key may belong to a JSON value instead.
            with suppress(SchemaError, KeyError, TypeError):
                return parse_json(self.value_text)[ROLLOUT]
        return None

    @property
    def has_unreadable_rollout(self) -> bool:
        """Whether there is a roll-out that only another release can advance."""
        if self.rollout is None:
            return self.rollout_record is not None
        if self.problem or self.unreadable_rules:
            return True
        return not all(parse_condition(step.condition).is_readable for step in self.rollout.steps)

    @property
    def rollout_problem(self) -> str:
        """`has_unreadable_rollout` as a sentence, or an empty string."""
        if not self.has_unreadable_rollout:
            return ""
        return _("This release cannot read all of the roll-out, so it takes no further step.")

    @property
    def unreadable_rules(self) -> list[tuple[str, Any]]:
        """Those of `cases` that readers skip; see `schema.stored_values`."""
        return unreadable_rules(self.given)

    @property
    def whole(self) -> Conditional:
        """The value with all that a save keeps: its rules, if it has any, and unknown fields."""
        if self.conditional:
            return self.conditional
        fields = {}
        if self.value_text:
            with suppress(SchemaError):
                fields = unknown_fields_in(self.value_text)
        return Conditional(self.value, unknown_fields=fields)

    @cached_property
    def parts(self) -> Parts:
        from ..schema.parts import Parts  # noqa: PLC0415 - a process that only reads needs none

        return Parts(self.whole, has_order=not (self.setting and self.setting.segment))

    @property
    def given(self) -> Any:
        """The value as it would be passed to `config.set`: a `Conditional` if it has conditions."""
        return self._reading.given

    @property
    def value(self) -> Any:
        """The value for visitors who match no condition, while the setting is on."""
        return for_everybody(self.given)

    @property
    def conditional(self) -> Conditional | None:
        """The value with its conditions, whether on or off; None if it has none."""
        return self.given if isinstance(self.given, Conditional) else None

    @property
    def cases(self) -> tuple[tuple[str, Any], ...]:
        """Each condition with its value, in the order in which they are checked."""
        return self.conditional.cases if self.conditional else ()

    @property
    def problem(self) -> SchemaError | None:
        """The error if the base value cannot be decoded. `value` is then the default."""
        return self._reading.problem

    @cached_property
    def in_force(self) -> Any:
        """What visitors get on this node now: a `Conditional` if not all get the same."""
        setting = self.setting
        if setting is not None and setting.is_from_environment:
            return setting.environment_value()
        if setting is not None and self.text is not None and self.is_off:
            return setting.decode_or_default(self.text)
        return self.given

    @property
    def is_temporary_while_off(self) -> bool:
        """Whether it was switched off during a temporary value, which is still in force."""
        is_in_force = self.meanwhile_text == self.value_text != self.lasting.value_text
        return self.is_off and is_in_force and not (self.setting and self.setting.is_flag)

    @property
    def in_words(self) -> str:
        """The value with its conditions, whether on or off, for display. A secret is masked."""
        if self.is_default and self.setting:
            return display(self.setting, self.setting.default)
        return display_text(self.name, self.value_text)

    def in_few_words(self, length: int) -> str:
        """`in_words`, cut to about `length` characters."""
        if summary := self.summary_of_lists(length):
            return summary
        if self.setting and self.cases and not (self.problem or self.setting.is_secret):
            first_cases = self.cases[: 1 + length // 4]  # no rule takes fewer than four characters
            return shorten(display(self.setting, Conditional(self.value, first_cases)), length)
        return shorten(self.in_words, length)

    def summary_of_lists(self, length: int) -> str:
        """Who gets which value, if cutting `in_words` to `length` might cut a name; else ""."""
        if self.conditional is None or self.value_text is None:
            return ""
        conditions = [condition for _text, condition, _value in self.conditional.rules]
        # If the values take most of the room, their beginning says more than a summary.
        is_mostly_names = any(has_long_list(condition, length // 2) for condition in conditions)
        if not is_mostly_names or len(self.in_words) <= length:
            return ""
        return without_isolation(written_text(self.name, self.value_text, brief, length))

    @property
    def running(self) -> list[tuple[SettingState, End]]:
        """The temporary value and those that it interrupts, each with its end."""
        if self.end is None:
            return []
        return [(self, self.end), *self.end.returns.running]

    @property
    def later_values(self) -> list[SettingState]:
        """The values that temporary values will restore, and those that scheduled changes set."""
        returning = [end.returns for _temporary, end in self.running]
        scheduled = [change.sets for change in self.planned]
        return returning + scheduled

    @property
    def lasting(self) -> SettingState:
        """The state that remains when all temporary values have ended."""
        return self.end.returns.lasting if self.end else self

    @property
    def unfinished_rollout(self) -> Rollout | None:
        """The roll-out in progress, or one that goes on when a temporary value has ended."""
        if self.rollout or self.end is None:
            return self.rollout
        return self.end.returns.unfinished_rollout

    def has_value_of(self, other: SettingState) -> bool:
        """Whether both have the same value and conditions. A salt or a roll-out does not count."""
        return self._comparable == other._comparable

    @cached_property
    def _comparable(self) -> str | None:
        if not self.value_text:
            return self.value_text
        try:
            return repr(parse_cases(self.value_text))
        except SchemaError:  # written by a later release
            return self.value_text

    @cached_property
    def _reading(self) -> Reading:
        setting = self.setting
        return Reading(None) if setting is None else read_stored(setting, self.value_text)


def setting_state_of(
    name: str, stored: Mapping[str, Value], pending: Iterable[Pending] = ()
) -> SettingState:
    """Build a setting's state from the stored values and the schedule, under any of its names."""
    name = present_name(name)
    names = all_names(name)

    values = {candidate: stored[candidate] for candidate in names if candidate in stored}
    stored_name = None
    text = None
    index = 0
    if values:
        stored_name = next(iter(values))  # the current name wins over a former one
        text = values[stored_name].text
        index = values[stored_name].index

    planned = []
    requests = []
    ends = {}
    for scheduled in pending:
        if isinstance(scheduled, TemporaryEnd):
            ends[scheduled.schedule_id] = scheduled
        elif isinstance(scheduled, ChangeRequest) and not set(scheduled.names).isdisjoint(names):
            requests.append(scheduled)
        elif isinstance(scheduled, PlannedChange) and not scheduled.texts.keys().isdisjoint(names):
            planned.append(_planned_part(scheduled, name, names))
    planned.sort(key=lambda change: (change.at, change.schedule_id))
    requests.sort(key=lambda request: request.number)

    value_text, meanwhile_text = inner_texts(text)
    return SettingState(
        name=name,
        stored_name=stored_name,
        index=index,
        text=text,
        is_off=is_off(text),
        value_text=value_text,
        meanwhile_text=meanwhile_text,
        end=_find_end(name, values, ends),
        planned=tuple(planned),
        requests=tuple(requests),
    )


def _planned_part(change: PlannedChange, name: str, names: tuple[str, ...]) -> Planned:
    """What `change` does to the setting `name`. `names` are its current and former names."""
    text = _first_not_none(change.texts.get(known) for known in names)
    return Planned(
        at=change.apply_at,
        sets=state_in(name, text),
        until=change.expires_at,
        schedule_id=change.schedule_id,
        note=change.note,
        interrupts=any(known in change.interrupts for known in names),
    )


def state_in(name: str, text: str | None) -> SettingState:
    """Build a state from one encoded value (None for the default), without any schedule."""
    stored = {} if text is None else {name: Value(text, 0)}
    return setting_state_of(name, stored)


def before_and_after(change: Record) -> tuple[SettingState, SettingState]:
    """Return the state of a history row's setting before and after that change."""
    return state_in(change.name, change.old), state_in(change.name, change.new)


def is_rule_edit(before: SettingState, after: SettingState) -> bool:
    """Whether both are the same step of the same roll-out, and differ only in the other rules."""
    old, new = before.rollout, after.rollout
    if old is None or new is None or before.is_off != after.is_off:
        return False
    is_edited = old.before != new.before or not before.has_value_of(after)
    return is_edited and replace(old, before=new.before) == new


def is_take_back(change: Record) -> bool:
    """Whether a person or the guard restored the value from before a roll-out with this row."""
    if change.origin == Origin.EXPIRY:
        return False
    before, after = before_and_after(change)
    return before.rollout is not None and before.rollout.is_taken_back_by(after.value_text)


def _find_end(
    name: str, values: Mapping[str, Value], ends: Mapping[int, TemporaryEnd]
) -> End | None:
    """Return the end of the setting's temporary value, if any.

    `values` maps stored names to values. Its first item is the value in use.
    """

    def end_under(stored_name: str) -> TemporaryEnd | None:
        end = ends.get(values[stored_name].index)
        return end if end and stored_name in end.texts else None

    def lasting_text(stored_name: str) -> str | None:
        end = end_under(stored_name)
        return end.texts[stored_name] if end else inner_texts(values[stored_name].text)[0]

    name_in_use = next(iter(values), None)
    end = end_under(name_in_use) if name_in_use else None
    if name_in_use is None or end is None:
        return None
    # A temporary value may hide a value stored under a former name, which applies again afterwards.
    restored_text = _first_not_none(map(lasting_text, values))
    return _chain_ends(name, name_in_use, end, restored_text, ends)


def _chain_ends(
    name: str,
    stored_name: str,
    end: TemporaryEnd,
    text: str | None,
    ends: Mapping[int, TemporaryEnd],
) -> End:
    """Build the `End` that restores `text`, linked to the ends of the values it interrupts."""
    returns = state_in(name, text)
    later = ends.get(end.interrupts.get(stored_name, 0))
    if later and stored_name in later.texts:
        others = {id_: other for id_, other in ends.items() if other is not end}  # prevents a cycle
        rest = _chain_ends(name, stored_name, later, later.texts[stored_name], others)
        returns = replace(returns, index=later.schedule_id, end=rest)
    return End(
        at=end.apply_at,
        returns=returns,
        schedule_id=end.schedule_id,
        note=end.note,
        interrupts=stored_name in end.interrupts,
    )


def _first_not_none(texts: Iterable[str | None]) -> str | None:
    return next((text for text in texts if text is not None), None)

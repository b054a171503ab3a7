"""A change that is shown before it is made: an import, a revert, a switch-off, a form.

    plan = plan_restore(42).limited_to(user)     what this user may do on this node
    plan.differences()                           shown to them
    plan.propose(user=user)                      exactly that, as one entry

The plan has the index that last set each of its settings. So a change that somebody makes in the
meantime is a conflict, and is not overwritten. The admin, the API and the command line only put a
plan into their own words.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple, TypeVar

from ... import permissions
from ...conf import get_config
from ...conf.translation import localized_message
from ...exceptions import InvalidCommandError, noop
from ...schema import (
    MASK,
    Conditional,
    SchemaError,
    declared,
    for_everybody,
    present_names,
    resolve,
)
from ...schema.encryption import STORED as ENCRYPTED
from ...schema.strict_json import typed_text
from ...state_machine import Answer, changed_text, held_text, is_off, switched_text
from ...storage import stored_settings
from .. import history
from ..cache import latest
from ..tracebacks import hides_secrets
from . import proposals
from .advice import notices
from .command_builder import changeable_setting, involves_conditions

T = TypeVar("T")


class Difference(NamedTuple):
    """One setting before and after, as stored texts; None where it is not set."""

    name: str
    old: str | None
    new: str | None

    @classmethod
    def of_values(cls, name: str, old: Any, new: Any) -> Difference:
        return cls(name, text_to_show(name, old), text_to_show(name, new))


def text_to_show(name: str, value: Any) -> str:
    """The text that would be stored, except that of a secret has only the mask."""
    setting = declared()[name]
    if setting.is_secret:
        return typed_text(ENCRYPTED, MASK)
    cases = value.cases if isinstance(value, Conditional) else ()
    raw_cases = [(condition, setting.to_json(each)) for condition, each in cases]
    return typed_text(setting.kind.stored, setting.to_json(for_everybody(value)), raw_cases)


def differences(texts: Mapping[str, str | None], switch: Mapping[str, bool]) -> list[Difference]:
    """What is stored on this node now, and after a change with these texts and switches."""
    stored = resolve(stored_settings(get_config().database)[1])
    found = []
    for name in dict.fromkeys((*texts, *switch)):
        old = text = stored[name].text if name in stored else None
        if name in texts:
            text = changed_text(old, texts[name], is_direct=True)
        if name in switch:
            text = switched_text(text, off=switch[name])
        found.append(Difference(name, old, text))
    return found


class Unreadable(NamedTuple):
    """An old value that does not match the type that is declared now."""

    text: str
    problem: SchemaError


@dataclass(frozen=True, slots=True)
class ChangePlan:
    """What one entry would change, and what it leaves out."""

    values: Mapping[str, Any] = field(repr=False)  # some may be secret
    reset: tuple[str, ...] = ()
    unchanged: tuple[str, ...] = ()
    """Left out: they have the value already."""
    unknown: tuple[str, ...] = ()
    """Left out: no setting here has these names."""
    from_environment: tuple[str, ...] = ()
    """Left out: an environment variable decides them on this node."""
    expected: Mapping[str, int] = field(default_factory=dict)
    """The index that last set each name, 0 for none."""
    forbidden: tuple[str, ...] = ()
    """Left out: the user may see them, but not change them."""
    unreadable: Mapping[str, Unreadable] = field(default_factory=dict)
    """They cannot be set again. The plan is not proposed until `only` has left them out."""
    changed_since: tuple[str, ...] = ()
    """Settings that were changed again after the entry that is reverted."""
    switch: Mapping[str, bool] = field(default_factory=dict)
    """True switches a setting off for everybody, and False resumes it."""

    @property
    def names(self) -> list[str]:
        """The settings that it would change."""
        return sorted({*self.values, *self.reset, *self.unreadable, *self.switch})

    @property
    def is_empty(self) -> bool:
        return not (self.values or self.reset or self.unreadable or self.switch)

    def only(self, names: Collection[str]) -> ChangePlan:
        """The part that changes these settings."""
        kept = frozenset(names)

        def part(given: Mapping[str, T]) -> dict[str, T]:
            return {name: each for name, each in given.items() if name in kept}

        return replace(
            self,
            values=part(self.values),
            reset=tuple(name for name in self.reset if name in kept),
            expected=part(self.expected),
            unreadable=part(self.unreadable),
            switch=part(self.switch),
            changed_since=tuple(name for name in self.changed_since if name in kept),
        )

    def limited_to(self, user: Any = None) -> ChangePlan:
        """The part that this node and this user may change; None is a user who may do anything.

        A setting that the user may not see is not even listed as left out.
        """
        visible = declared() if user is None else permissions.viewable(user)
        changeable = declared() if user is None else permissions.changeable(user)
        names = [name for name in self.names if name in visible]
        fixed = {name for name in names if visible[name].is_from_environment}
        forbidden = {name for name in names if name not in changeable} - fixed
        return replace(
            self.only({*names} - fixed - forbidden),
            from_environment=tuple(sorted({*self.from_environment, *fixed} & visible.keys())),
            forbidden=tuple(sorted({*self.forbidden, *forbidden} & visible.keys())),
            unchanged=tuple(name for name in self.unchanged if name in visible),
            unknown=self.unknown if user is None or permissions.views_all(user) else (),
        )

    def differences(self) -> list[Difference]:
        """What is stored on this node now, and what would be stored in its place."""
        new = {name: text_to_show(name, value) for name, value in self.values.items()}
        new |= {name: each.text for name, each in self.unreadable.items()}
        return differences({name: new.get(name) for name in (*new, *self.reset)}, self.switch)

    def notices(self, asker: Any = None, *, is_scheduled: bool = False) -> dict[str, str]:
        """By name, why not every visitor would get what it sets. Ask before proposing it."""
        if not involves_conditions(self.values, self.reset):
            return {}
        return notices(
            latest(), self.values, self.reset, self.switch, asker, is_scheduled=is_scheduled
        )

    @hides_secrets
    def propose(self, **options: Any) -> Answer:
        """Make the change. It takes the options of `proposals.propose`, and raises its errors."""
        self.require_readable()
        return proposals.propose(
            self.values, reset=self.reset, expected=self.expected, switch=self.switch, **options
        )

    def require_readable(self) -> None:
        """Raise InvalidCommandError if an old value cannot be set again."""
        for name, (_text, problem) in self.unreadable.items():
            raise InvalidCommandError(
                noop("%(name)s: the old value %(problem)s, so it cannot be set again."),
                name=name,
                problem=localized_message(problem),
            )


def plan_switch(name: str, *, off: bool) -> ChangePlan:
    """Switch a setting off for everybody, or resume it. Raises InvalidCommandError.

    It expects no index, and switching off asks no validator: an emergency stop must not fail.
    """
    changeable_setting(name)
    if off and not latest().has_switch(name):
        problem = noop(
            "%(name)s cannot be switched off: it is no flag, and has no conditions. Set another "
            "value instead."
        )
        raise InvalidCommandError(problem, name=name)
    return ChangePlan({}, switch={name: off})


def plan_revert(index: int) -> ChangePlan:
    """Undo what the entry at `index` changed. Raises HistoryUnavailableError."""
    plan = _going_back(*history.undoing(index))
    # Undoing a change neither switches off nor resumes, and undoing a switch changes no value.
    made = history.changes(after_index=index - 1, before_index=index + 1)
    present = present_names()
    switched = {present.get(c.name, c.name): c for c in made if is_off(c.old) != is_off(c.new)}
    only_switched = {name for name, c in switched.items() if held_text(c.old) == held_text(c.new)}
    switch = {name: off for name, off in plan.switch.items() if name in switched}
    plan = replace(plan.only({*plan.names} - only_switched), switch=switch, expected=plan.expected)
    plan = plan.only(plan.names)
    last = history.latest(plan.expected)
    later = tuple(sorted(name for name, change in last.items() if change.index > index))
    return replace(plan, changed_since=later)


def plan_restore(index: int) -> ChangePlan:
    """Bring everything back to how it was after the entry at `index`. Raises like `plan_revert`."""
    return _going_back(*history.restoring(index))


def _going_back(
    texts: history.Texts, reset: tuple[str, ...], expected: dict[str, int]
) -> ChangePlan:
    """A new write, made of old values."""
    settings, loaded = declared(), latest()
    values: dict[str, Any] = {}
    unreadable: dict[str, Unreadable] = {}
    switch: dict[str, bool] = {}
    resets = []
    for name in filter(settings.__contains__, (*texts, *reset)):
        stored = loaded.stored_value(name)
        then, now = texts.get(name), stored.text if stored else None
        if is_off(then) != is_off(now):
            switch[name] = is_off(then)
        if (is_off(then) or is_off(now)) and held_text(then) == held_text(now):
            continue
        if held_text(then) is None:
            resets.append(name)
            continue
        try:
            values[name] = loaded.exactly(name, settings[name].decode_given(texts[name]))
        except SchemaError as error:
            unreadable[name] = Unreadable(texts[name], error)
    unknown = tuple(name for name in (*texts, *reset) if name not in settings)
    plan = ChangePlan(values, tuple(resets), expected=expected, unreadable=unreadable)
    plan = replace(plan, unknown=unknown, switch=switch)
    return plan.only(plan.names)

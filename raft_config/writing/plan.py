"""Every change of a setting is a plan: a form, an import, a revert, a roll-out, a request.

    plan = plan_restore(42).limited_to(user)     what this user may do on this node
    plan.effects()                               shown to them: differences and consequences
    plan.propose(user=user)                      exactly that, as one entry

The plan has the index that last set each of its settings. So a change that somebody makes in the
meantime is a conflict, and is not overwritten. The admin, the API and the command line only present
a plan, each in its own way.
"""

from __future__ import annotations

import hashlib
import logging
import time
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, fields, replace
from datetime import datetime, timezone
from typing import Any, NamedTuple, TypeVar

from django.utils.translation import gettext as _

from .. import permissions
from ..conf.translation import localized_message
from ..exceptions import InvalidCommandError, noop
from ..history import records
from ..history.forecast import timeline_of
from ..history.states import current_states
from ..history.timeline_text import PLAIN, Wording
from ..live.cache import latest
from ..live.rollout import Rollout
from ..live.setting_state import before_and_after, setting_state_of, state_in
from ..live.tracebacks import hides_secrets
from ..live.visitors import check_attributes
from ..node.node import get_node
from ..schema import Conditional, SchemaError, declared
from ..state_machine import ROLLOUTS, Answer, Command
from .command_builder import (
    Author,
    changeable_setting,
    encoded,
    expectations,
    involves_conditions,
    period,
    with_conditions,
    with_former_names,
)
from .consequences import (
    Consequence,
    ConsequenceKind,
    Effects,
    effects_of,
    if_approval_needed,
    of_timeline,
)
from .differences import Difference, text_to_show
from .encryption_keys import require_known_keys
from .trial import Present

logger = logging.getLogger("raft_config")

T = TypeVar("T")


class Encoded(NamedTuple):
    """The valid values of a plan, as they will be stored."""

    texts: dict[str, str]
    kept: dict[str, int]
    """The settings that keep their conditions, each with the index at which they were read."""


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
    """Old values that cannot be restored. `propose` raises until `only` has left them out."""
    changed_since: tuple[str, ...] = ()
    """Settings that were changed again after the entry that is reverted."""
    switch: Mapping[str, bool] = field(default_factory=dict)
    """True switches a setting off for everybody, and False resumes it."""
    apply_at: datetime | None = None
    expires_at: datetime | None = None
    rollouts: Mapping[str, Rollout] = field(default_factory=dict, repr=False)
    """The roll-out to store with each value. One without an id starts with this change."""
    is_rollout_step: bool = False
    """Whether it pauses, continues or advances a roll-out, which conflicts with a switch-off."""
    stops_rollout: bool = False
    """Whether the plan pauses a roll-out, or takes it back."""
    texts: Mapping[str, str] = field(default_factory=dict, repr=False)
    """Values that are encoded already, and are stored as they are. Used instead of `values`."""
    is_requested: bool = False
    """The texts are those of a request, which is validated again when it is approved."""
    summary: str = ""
    """A generated description. It is put before the comment, but is not the author's reason."""

    @property
    def names(self) -> list[str]:
        """The settings that it would change."""
        return sorted({*self.values, *self.reset, *self.texts, *self.unreadable, *self.switch})

    @property
    def is_empty(self) -> bool:
        return not self.names

    @property
    def stops(self) -> bool:
        """Whether this is an emergency stop, which must go ahead even if `effects` fails."""
        only_switches = not (self.values or self.reset or self.texts)
        return self.stops_rollout or (only_switches and any(self.switch.values()))

    def only(self, names: Collection[str]) -> ChangePlan:
        """The part that changes these settings."""
        kept = frozenset(names)

        def part(given: Mapping[str, T]) -> dict[str, T]:
            return {name: value for name, value in given.items() if name in kept}

        return replace(
            self,
            values=part(self.values),
            reset=tuple(name for name in self.reset if name in kept),
            expected=part(self.expected),
            unreadable=part(self.unreadable),
            switch=part(self.switch),
            rollouts=part(self.rollouts),
            texts=part(self.texts),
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

    # -- what it would do

    def effects(
        self,
        reader: Any = None,
        wording: Wording = PLAIN,
        present: Present | None = None,
    ) -> Effects:
        """Preview the plan. This changes nothing, and shows no secret.

        A warning that a user does not exist is given only if `reader` may see users, or is None.
        """
        try:
            whole, kept = self._with_kept_conditions(only_plain=True)
            texts = {name: text_to_show(name, value) for name, value in whole.items()}
            return self.effects_with(Encoded(texts, kept), present or Present(), reader, wording)
        except Exception as error:
            if not self.stops:
                raise
            # Log only the type: the message may contain a secret.
            logger.warning("What follows from a change is not known: %s", type(error).__name__)
            return Effects([], [])

    def effects_with(
        self, made: Encoded, present: Present, reader: Any = None, wording: Wording = PLAIN
    ) -> Effects:
        """Like `effects`, for values that are encoded already."""
        texts, kept = dict(made.texts), made.kept
        texts |= {name: change.added_to(texts[name]) for name, change in self.rollouts.items()}
        texts |= {**self.texts, **{name: value.text for name, value in self.unreadable.items()}}
        # Checking conditions queries the site's database, which may be down in an emergency.
        typed = () if self.stops else self.names if self.texts else self.values.keys() - kept
        # A request does not say whether its author has typed the conditions, or has kept them.
        requested = self.texts if self.is_requested else ()
        perhaps_kept = [name for name in requested if present.has_conditions_of(name, texts[name])]
        return effects_of(
            self._command_for(texts),
            present,
            kept_conditions={*kept, *perhaps_kept},
            typed_conditions=typed,
            reader=reader,
            wording=wording,
        )

    def dry_run(self, reader: Any = None) -> Effects:
        """Like `effects`; it also says if the change would become a request."""
        differences, consequences = self.effects(reader)
        changed = () if self.stops else (*self.values, *self.reset, *self.texts)
        return Effects(differences, consequences + if_approval_needed(changed, self.switch))

    def differences(self) -> list[Difference]:
        """What the change will find on this node, and what it would store in its place."""
        return self.effects().differences

    def notices(self, asker: Any = None, *, is_scheduled: bool = False) -> dict[str, str]:
        """By name, the consequences that may surprise. `effects` has all of them."""
        soon = datetime.fromtimestamp(time.time() + 1, timezone.utc) if is_scheduled else None
        return replace(self, apply_at=self.apply_at or soon).effects(asker).warnings

    # -- making it

    @hides_secrets
    def propose(self, **options: Any) -> Answer:
        """Make the change. It takes options such as `user`, and raises as `config.set` does."""
        from .proposals import make  # noqa: PLC0415 - it builds plans itself

        times = {key: options.pop(key) for key in options.keys() & {"apply_at", "expires_at"}}
        return make(replace(self, **times), Author(**options))

    @hides_secrets
    def validate(self) -> None:
        """Raise what `propose` would raise for its values and times, and change nothing."""
        period(self.apply_at, self.expires_at, is_retry=self.is_requested)
        self.encoded()
        if not self.is_requested:
            return
        # The declarations, the keys or other settings may have changed since it was filed.
        values = {name: _requested_value(name, text) for name, text in self.texts.items()}
        check_attributes(values)
        encoded(values, self.reset, self.switch)
        for name, text in self.texts.items():
            if rollout := state_in(name, text).rollout:
                encoded({name: _requested_value(name, rollout.value)})
        require_known_keys(get_node(), self.texts.values())

    def encoded(self) -> Encoded:
        """Raises InvalidCommandError, or ValidationError with all problems."""
        self.require_readable()
        self._refuse_if_switched_off()
        whole, kept = self._with_kept_conditions()
        return Encoded(dict(self.texts) or encoded(whole, self.reset, self.switch), kept)

    def command(self, author: Author, made: Encoded) -> Command:
        """The entry, under the names that the settings are stored under now."""
        texts = dict(made.texts)
        for name, rollout in self.rollouts.items():
            id_ = rollout.id or _rollout_id(author.id, name)
            texts[name] = replace(rollout, id=id_).added_to(texts[name])
        # What a temporary change hides under a former name comes back at its end.
        replaced = () if self.expires_at is not None else texts
        # The ROLLOUTS record conflicts with a switch-off. Leave it out when an undo restores a
        # paused roll-out to a setting that is off.
        is_marked = self.is_rollout_step or (self.rollouts and not self._goes_back_while_off)
        return replace(
            self._command_for(texts | ({ROLLOUTS: "true"} if is_marked else {})),
            request_id=author.id,
            reset=with_former_names(replaced, self.reset),
            expected={**expectations(made.kept), **expectations(self.expected)},
            note=author.note(),
        )

    def _command_for(self, texts: Mapping[str, str]) -> Command:
        """What the entry and its trial have in common."""
        start, end = period(self.apply_at, self.expires_at, is_retry=True)
        return Command(
            "", texts, self.reset, apply_at=start, expires_at=end, switch=dict(self.switch)
        )

    @property
    def _goes_back_while_off(self) -> bool:
        is_paused = all(change.is_paused for change in self.rollouts.values())
        return is_paused and not latest().off.keys().isdisjoint(self.values)

    def _with_kept_conditions(
        self, *, only_plain: bool = False
    ) -> tuple[dict[str, Any], dict[str, int]]:
        """See `with_conditions`. The conditions of a roll-out are complete, and have their salt."""
        values = {
            name: value
            for name, value in self.values.items()
            if name not in self.rollouts and not (only_plain and isinstance(value, Conditional))
        }
        if not (values and (self.apply_at or involves_conditions(values, self.reset))):
            return dict(self.values), {}
        whole, kept = with_conditions(values, self.apply_at.timestamp() if self.apply_at else None)
        return {**self.values, **whole}, kept

    def _refuse_if_switched_off(self) -> None:
        names = [name for name in (*self.values, *self.texts) if name in declared()]
        if self.expires_at is None or self.apply_at or not involves_conditions({}, names):
            return
        for name, state in current_states(latest().off.keys() & names).items():
            if state.is_temporary_while_off:  # the old value would lose its expiry, and stay
                problem = noop(
                    "%(name)s was switched off during a temporary value, which has to end first. "
                    "Resume it, or set a value without an end."
                )
                raise InvalidCommandError(problem, name=name)

    def require_readable(self) -> None:
        """Raise InvalidCommandError if an old value cannot be set again."""
        for name, (_text, problem) in self.unreadable.items():
            raise InvalidCommandError(
                noop("%(name)s: the old value %(problem)s, so it cannot be set again."),
                name=name,
                problem=localized_message(problem),
            )


@dataclass(frozen=True)
class Restoration(ChangePlan):
    """A plan that restores the values after an index. It leaves the schedule as it is."""

    index: int = 0

    def effects_with(
        self, made: Encoded, present: Present, reader: Any = None, wording: Wording = PLAIN
    ) -> Effects:
        """It also warns of each change that was scheduled after the index."""
        differences, consequences = super().effects_with(made, present, reader, wording)
        visible = declared() if reader is None else permissions.viewable(reader)
        for name in sorted({name for row in present.schedule for name in row.values} & {*visible}):
            state = present.setting_state_of(name)
            if later := [
                plan.schedule_id for plan in state.planned if plan.schedule_id > self.index
            ]:
                text = _(
                    "A restore does not cancel what was scheduled for %(name)s since (%(ids)s)."
                )
                facts = {"name": name, "ids": ", ".join(map(str, later))}
                consequences.append(
                    Consequence(ConsequenceKind.STILL_SCHEDULED, name, text % facts)
                )
                if name not in self.names:
                    consequences.append(of_timeline(timeline_of(state, time.time()), wording))
        return Effects(differences, consequences)


def _rollout_id(request_id: str, name: str) -> str:
    """An id that is the same on a retry, and otherwise unique: counts are stored under it."""
    return hashlib.sha256(ascii([request_id, name]).encode()).hexdigest()[:16]


def _requested_value(name: str, text: str) -> Any:
    try:
        return changeable_setting(name).decode_given(text)
    except SchemaError as error:
        problem = noop("%(name)s: the requested value %(problem)s. Request the change again.")
        raise InvalidCommandError(problem, name=name, problem=localized_message(error)) from error


def plan_switch(name: str, *, off: bool) -> ChangePlan:
    """Switch a setting off for everybody, or resume it. Raises InvalidCommandError.

    It has no expected index, and switching off runs no validator: an emergency stop must not fail.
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
    plan = _going_back(*records.undoing(index))
    # Undoing a change neither switches off nor resumes, and undoing a switch changes no value.
    made = records.changes(after_index=index - 1, before_index=index + 1)
    switched = {
        old.name: old.value_text == new.value_text
        for old, new in map(before_and_after, made)
        if old.is_off != new.is_off
    }
    only_switched = {name for name, has_same_value in switched.items() if has_same_value}
    switch = {name: off for name, off in plan.switch.items() if name in switched}
    plan = replace(plan.only({*plan.names} - only_switched), switch=switch, expected=plan.expected)
    plan = plan.only(plan.names)
    last = records.latest(plan.expected)
    later = tuple(sorted(name for name, change in last.items() if change.index > index))
    return replace(plan, changed_since=later)


def plan_restore(index: int) -> ChangePlan:
    """Bring everything back to how it was after the entry at `index`. Raises like `plan_revert`."""
    plan = _going_back(*records.restoring(index))
    given = {field.name: getattr(plan, field.name) for field in fields(plan)}
    return Restoration(**given, index=index)


def _going_back(
    texts: records.Texts, reset: tuple[str, ...], expected: dict[str, int]
) -> ChangePlan:
    """A plan that restores old values. A roll-out comes back paused, with its guard."""
    settings, loaded = declared(), latest()
    values: dict[str, Any] = {}
    unreadable: dict[str, Unreadable] = {}
    switch: dict[str, bool] = {}
    rollouts: dict[str, Rollout] = {}
    resets = []
    for name in filter(settings.__contains__, (*texts, *reset)):
        then, now = state_in(name, texts.get(name)), setting_state_of(name, loaded.stored)
        if then.is_off != now.is_off:
            switch[name] = then.is_off
        if (then.is_off or now.is_off) and then.value_text == now.value_text:
            continue
        if then.is_default:
            resets.append(name)
            continue
        try:
            values[name] = loaded.exactly(name, settings[name].decode_given(texts[name]))
        except SchemaError as error:
            unreadable[name] = Unreadable(texts[name], error)
            continue
        if then.rollout and not settings[name].secret:
            # Paused, or it would bring the value to everybody again. Its counts begin again.
            rollouts[name] = replace(then.rollout, id="", is_paused=True)
    unknown = tuple(name for name in (*texts, *reset) if name not in settings)
    plan = ChangePlan(values, tuple(resets), expected=expected, unreadable=unreadable)
    plan = replace(plan, unknown=unknown, switch=switch, rollouts=rollouts)
    return plan.only(plan.names)

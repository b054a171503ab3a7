"""What an interface has said of a change is what the model then does, and nothing is left out.

The model's future is found by letting time pass in a copy. The story then shows that the node does
the same. Steps of a roll-out are left out here, because their time is not known in advance.
"""

from __future__ import annotations

from copy import deepcopy
from typing import NamedTuple

from raft_config import Conditional
from raft_config.writing.forecasting.consequences import OVERLAP_WARNINGS

from .comparison import seconds
from .model import is_rule_edit


class Event(NamedTuple):
    at: int
    is_end: bool
    old: object
    new: object


def future_of(model, setting):
    """What the schedule will do to the setting."""
    model, events = deepcopy(model), []
    model.timed_steps = dict
    while model.data.plans:
        plan, old = min(model.data.plans, key=lambda plan: plan.at), model.when_on(setting)
        is_decided = setting in model.still_wanted(plan)
        model.pass_time(plan.at)
        if is_decided:
            events.append(
                Event(seconds(plan.at), bool(plan.ends_change), old, model.when_on(setting))
            )
    return events


def check_consequences(said, before, after, setting, *, is_cancellation):
    """`before` and `after` are the model, and `said` is the list of `Consequence`."""
    kinds = {consequence.kind for consequence in said}
    without, future = future_of(before, setting), future_of(after, setting)
    known = {(plan.at, plan.until) for plan in before.data.plans}  # an edit moves the end
    changes = (plan for plan in after.data.plans if not plan.ends_change)
    new_plans = [plan for plan in changes if (plan.at, plan.until) not in known]
    start = seconds(new_plans[0].at) if new_plans else 0
    made = next((firing.new for firing in future if firing.at == start), after.when_on(setting))

    following = [
        (firing.at, firing.new.plain, firing.new.when) for firing in future if firing.at > start
    ]
    predicted = [
        (
            consequence.at,
            consequence.then.value,
            consequence.then.conditional.cases if consequence.then.conditional else (),
        )
        for consequence in said
        if consequence.at and consequence.then and consequence.kind != "redundant_change"
    ]
    assert all(one in following for one in predicted), f"it says {predicted}, of {following}"
    is_temporary = new_plans[0].until if new_plans else after.end_of(setting)
    lasting = [plan for plan in after.data.plans if not (plan.until or plan.ends_change)]
    if not (is_cancellation or is_temporary or setting in after.data.off):
        replaced_at = [seconds(plan.at) for plan in lasting if seconds(plan.at) > start]
        assert not replaced_at or kinds & OVERLAP_WARNINGS, (
            "it does not say that the value is replaced"
        )
    assert sum(one.kind in OVERLAP_WARNINGS for one in said) <= 1, f"it warns twice: {kinds}"

    for consequence in said:
        if consequence.kind == "redundant_change":
            _check_redundancy(consequence, before, after, setting, start)
    _check_timeline(said, before, after, setting)
    ends = {firing.at for firing in future if firing.is_end}
    dropped = [firing for firing in without if firing.is_end and firing.at not in ends]
    announced = {consequence.at for consequence in said if consequence.kind == "end_dropped"}
    assert announced <= {firing.at for firing in dropped}, (
        f"it says that an end is dropped: {announced}"
    )
    announced |= {seconds(plan.until) for plan in before.data.plans if plan not in after.data.plans}
    # A temporary change has an end of its own. Of a sale within a sale, the last end counts.
    missed = [
        firing
        for firing in (() if is_temporary else dropped[-1:])
        if firing.new not in (firing.old, made) and firing.at not in announced
    ]
    assert not missed or "cut_short" in kinds, f"it does not say that an end is dropped: {missed}"

    if not start and not is_cancellation:
        _check_rollout(said, before, after, setting)
        is_hidden = setting in before.data.off and made != before.when_on(setting)
        if is_hidden and setting in after.data.off and after.in_force(setting) != made:
            assert "hidden" in kinds, "it does not say that visitors will not get the value"
    if "hidden" in kinds:
        assert setting in after.data.off, "it says that the setting is switched off"


def _served_by(model, setting):
    """What visitors get from now on: the time, and the value with its conditions."""
    model = deepcopy(model)
    model.timed_steps = dict
    served = {0: model.in_force(setting)}
    while model.data.plans:
        at = min(plan.at for plan in model.data.plans)
        model.pass_time(at)
        served[seconds(at)] = model.in_force(setting)
    return served


def _check_redundancy(warning, before, after, setting, start):
    """The earlier change exists, and visitors get the same values with or without the new one."""
    earlier = [
        (event.at, event.new.plain) for event in future_of(after, setting) if event.at < start
    ]
    assert (warning.at, warning.then.value) in earlier, f"it names none of {earlier}"
    without = _noticeable_changes(before, setting)
    assert _noticeable_changes(after, setting) == without, "it says that it makes no difference"


def _noticeable_changes(model, setting):
    """Like `_served_by`, but only the times at which visitors get something else."""
    changes = {}
    previous = None
    for at, value in _served_by(model, setting).items():
        served = (value.plain, value.when)
        if served != previous:
            changes[at] = served
        previous = served
    return changes


def _check_timeline(said, before, after, setting):
    """The timeline in the answer is true, and a value that loses time gives a warning."""
    served = _served_by(after, setting)
    timeline = next((consequence.timeline for consequence in said if consequence.timeline), None)
    assert timeline or len({*served.values()}) == 1, "it has no timeline"
    for at, value in served.items() if timeline else ():
        *_earlier, span = (span for span in timeline.spans if (span.start or 0) <= at)
        shown = span.state.in_force
        shown = (shown.value, shown.cases) if isinstance(shown, Conditional) else (shown, ())
        assert shown == (value.plain, value.when), f"at {at} it says {shown}, and not {value}"

    lost_before, lost = _lost_times(before, setting), _lost_times(after, setting)
    is_worse = any(not lost_before.get(plan) for plan, times in lost.items() if times)
    if is_worse and not any(consequence.kind == "cancels" for consequence in said):
        assert any(consequence.kind == "cut_short" for consequence in said), f"no warning of {lost}"


def _lost_times(model, setting):
    """For each scheduled temporary value, the times within it at which another one is set.

    Those do not count that are meant to interrupt it, if it is in force just before its end.
    """
    future, lost = future_of(model, setting), {}
    meant = [
        (seconds(plan.at), seconds(plan.until))
        for plan in model.data.plans
        if setting in plan.interrupts
    ]
    for plan in (plan for plan in model.data.plans if plan.until and setting in plan.values):
        own = model.meaning_of(setting, plan.values[setting])
        events = [event for event in future if seconds(plan.at) < event.at < seconds(plan.until)]
        goes_on = events and events[-1].new == own
        lost[plan.at, plan.until] = [
            event.at
            for event in events
            if event.new != own
            if not (goes_on and any(start <= event.at < end for start, end in meant))
        ]
    return lost


def check_promise(interface, spans, now, got):
    """Visitors get what `interfaces.read_timeline` has said of this time."""
    *_earlier, span = (span for span in spans if span["start"] <= now)
    cases = {case["if"]: case["value"] for case in span.get("when", ())}
    promised = {span["value"], *cases.values(), span.get("rolls_out", span["value"])}
    assert {*got["visitors"], got["everybody"]} <= promised, (
        f"{interface} said {span}; they get {got}"
    )
    if "rolls_out" not in span:
        assert got["everybody"] == span["value"], f"{interface} said {span}; they get {got}"
        if [*cases][:1] == ["staff"]:
            assert got["staff"] == cases["staff"], f"{interface} said {span}; they get {got}"


def _check_rollout(said, before, after, setting):
    old, new = before.rollouts().get(setting), after.rollouts().get(setting)
    kinds = {consequence.kind for consequence in said}
    if old and not new:
        assert kinds & {"rollout", "rollout_ended"}, "it does not say that the roll-out ends"
    if new:
        assert "rollout_ended" not in kinds, "it says that the roll-out ends"
    is_edit = is_rule_edit(before.data.values.get(setting), after.data.values.get(setting))
    if new and new != old and not is_edit and setting not in after.data.off:
        final = [consequence.then.value for consequence in said if consequence.kind == "rollout"]
        assert final == [new.new], f"the end of the roll-out: it says {final}"
        assert ("unguarded" in kinds) != new.has_guard, f"the guard: it says {kinds}"

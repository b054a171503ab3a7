"""A roll-out as the pages show it: its steps with their times, the verdict, and the chart."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from itertools import groupby
from typing import Any, Literal, NamedTuple

from django.utils.formats import number_format
from django.utils.translation import gettext as _

from ...history.comments import comment_in_words, expected_sentences, translate_generated
from ...live.rollout import Rollout, Step
from ...live.setting_state import SettingState, before_and_after, is_rule_edit
from ...rollouts.finish import other_audiences, removal_note
from ...rollouts.guard import GuardOutcome
from ...rollouts.progress import FINISHED, INTERRUPTED, STATES, TAKEN_BACK, RolloutStatus, status
from ...schema.conditions import parse_condition
from ...schema.conditions.phrases import phrase
from ...schema.showing.formatting import duration_in_words
from ...state_machine import Origin, Record
from ...storage.tallies import Point
from ...writing.checking.rule_warnings import shares_removed_by_guard, who_keeps_new_value
from ..forms.rollouts import ActionForm, StartForm
from ..showing.bylines import author_of
from ..showing.times import in_words, moment, with_weekday
from .details import SettingDetails
from .summary import Summary, Tone

WIDTH, HEIGHT = 600, 160


class TimelineStep(NamedTuple):
    """A step on the timeline."""

    who: str
    duration: str
    begins: str = ""
    stage: Literal["done", "current", "coming"] = "coming"
    is_deferred: bool = False


class VerdictNote(NamedTuple):
    """The verdict above the chart."""

    tone: Tone
    headline: str
    text: str = ""


def rollout_section(details: SettingDetails) -> dict[str, Any]:
    """The context for `_rollout.html`, with unbound forms."""
    rollout_status = details.rollout or status(details.name)
    state = details.state
    context: dict[str, Any] = {
        "details": details,
        "summary": Summary(details),
        "rollout": rollout_status,
    }
    # live.js reloads the whole page when this version changes.
    request_numbers = [request.number for request in state.requests]
    context["version"] = "-".join(map(str, [state.index, *request_numbers]))
    if details.can_edit:
        context["acting"] = ActionForm(auto_id="act_%s")
        context["starting"] = StartForm(state, details.setting, None)
    if rollout_status is None:
        return context
    rollout = rollout_status.rollout
    if state.rollout and rollout.is_at_last_step:
        context |= _finish(state, rollout, context["summary"].rolled_out_value)
    return context | {
        "timeline": _timeline(rollout_status),
        "note": _note(rollout_status, state),
        "state_in_words": STATES[rollout_status.state],
        "chart": Chart.of(rollout_status.progress.points),
        "events": [
            (author_of(change.note), _event(change)) for change in rollout_status.changes[::-1]
        ],
    }


def _finish(state: SettingState, rollout: Rollout, value: str) -> dict[str, str]:
    """The button that finishes the roll-out, and the context for `_finish_notes.html`."""
    others = other_audiences(state, rollout)
    if others:
        label = _("Finish with %(value)s for everybody else")
    else:
        label = _("Finish with %(value)s for everybody")
    return {
        "finish_label": label % {"value": value},
        "other_audiences": others,
        "removal_note": removal_note(state, rollout),
    }


def timeline_steps(steps: Sequence[Step], start: float | None) -> list[TimelineStep]:
    """The steps and a final "Everybody", each with its earliest start if `start` is known."""
    timeline = []
    for step in steps:
        who = phrase(parse_condition(step.condition))
        duration = duration_in_words(timedelta(seconds=step.seconds))
        timeline.append(TimelineStep(who, duration, with_weekday(moment(start))))
        if start:
            start += step.seconds
    return [*timeline, TimelineStep(_("Everybody"), "", with_weekday(moment(start)))]


def _timeline(rollout_status: RolloutStatus) -> list[TimelineStep]:
    steps = rollout_status.rollout.steps
    number = rollout_status.rollout.step
    *done, current, _everybody = timeline_steps(steps[: number + 1], None)
    for step in rollout_status.rollout.deferred_steps:
        done[step] = done[step]._replace(is_deferred=True)
    next_start = None if rollout_status.waiting_for else rollout_status.due_at
    coming = timeline_steps(steps[number + 1 :], next_start)
    if rollout_status.state == FINISHED:
        return [row._replace(stage="done") for row in (*done, current, *coming)]
    done = [row._replace(stage="done") for row in done]
    return [*done, current._replace(stage="current"), *coming]


def _note(rollout_status: RolloutStatus, state: SettingState) -> VerdictNote:
    verdict = rollout_status.verdict
    if rollout_status.is_over:
        return _final_note(rollout_status, state)
    if rollout_status.state == INTERRUPTED:
        text = _("The temporary value has kept this step's rule, so a take-back ends that too.")
        headline = _("The roll-out continues when the temporary value ends.")
        return VerdictNote(
            "waiting", headline, text if rollout_status.is_within_temporary_value else ""
        )
    if verdict.outcome is GuardOutcome.FAILS:
        headline = _("The guard cannot take it back:") if rollout_status.waiting_for else ""
        return VerdictNote(
            "stopped", verdict.reason, f"{headline} {rollout_status.waiting_for}".strip()
        )
    if rollout_status.waiting_for:
        return VerdictNote(
            "waiting",
            _("The step waits."),
            f"{rollout_status.waiting_for} {rollout_status.advice}".strip(),
        )
    if not rollout_status.rollout.has_guard:
        return VerdictNote("plain", _("It has no guard."))
    return _guard_note(rollout_status)


def _final_note(rollout_status: RolloutStatus, state: SettingState) -> VerdictNote:
    headline = translate_generated(rollout_status.progress.verdict) or str(rollout_status)
    if rollout_status.state != TAKEN_BACK:
        return VerdictNote("plain", headline)
    text = who_keeps_new_value(rollout_status.rollout, state)
    if any(change.origin == Origin.GUARD for change in rollout_status.changes):
        text = f"{shares_removed_by_guard(state.name, rollout_status.rollout)} {text}".strip()
    return VerdictNote("stopped", headline, text)


def _guard_note(rollout_status: RolloutStatus) -> VerdictNote:
    verdict = rollout_status.verdict
    if verdict.outcome is GuardOutcome.UNWATCHED:
        text = _("It compares only while a random share of visitors has the new value.")
        return VerdictNote("plain", _("The guard does not watch this step."), text)
    if verdict.outcome is GuardOutcome.PASSES:
        return VerdictNote("some", _("The guard found no sign of harm."), rollout_status.counts)
    if verdict.outcome is GuardOutcome.DOUBTS:
        return VerdictNote("waiting", _("The guard has doubts."), verdict.reason)
    return VerdictNote("plain", _("The guard cannot tell yet."), verdict.reason)


def _event(change: Record) -> str:
    """Describe a change for the roll-out's log. For steps and take-backs, the comment does."""
    before, after = before_and_after(change)
    if change.origin == Origin.EXPIRY and not after.rollout:  # it has the last step's comment
        return _("Ended at its scheduled time.")
    comment = comment_in_words(change.note, expected=expected_sentences(change))
    if is_rule_edit(before, after):
        sentence = _("The other rules were edited.")
        return f"{sentence} {comment}"
    if before.is_off == after.is_off:
        return comment or _("The setting was changed.")
    sentence = _("Switched off for everybody.") if after.is_off else _("Resumed.")
    return f"{sentence} {comment}"


@dataclass(frozen=True, slots=True)
class Chart:
    """The failure rates of the new and the old value, for the SVG. Each step starts a new line."""

    new: str
    old: str
    steps: str
    """`new`, `old` and `steps` are each the `d` attribute of an SVG path."""
    top: str
    start: str
    end: str

    @classmethod
    def of(cls, points: Sequence[Point]) -> Chart | None:
        rates: list[float] = []
        for point in points:
            rates.extend(rate for rate in (point.new, point.old) if rate is not None)
        if not rates:
            return None
        first, last = points[0].at, points[-1].at
        top = max(0.01, *rates)
        runs = [list(run) for _step, run in groupby(points, lambda point: point.step)]

        def x(point: Point) -> str:
            position = WIDTH * (point.at - first) / (last - first) if last > first else WIDTH
            return f"{position:.1f}"

        def lines(get_rate: Callable[[Point], float | None]) -> Iterator[str]:
            for run in runs:
                places = []
                for point in run:
                    rate = get_rate(point)
                    if rate is not None:
                        y = HEIGHT * (1 - rate / top)
                        places.append(f"{x(point)} {y:.1f}")
                yield f"M{' L'.join(places)} h0" if places else ""  # h0 draws a single point

        return cls(
            new=" ".join(lines(lambda point: point.new)),
            old=" ".join(lines(lambda point: point.old)),
            steps=" ".join(f"M{x(run[0])} 0 V{HEIGHT}" for run in runs[1:]),
            top=number_format(100 * top, 1),
            start=in_words(moment(first)),
            end=in_words(moment(last)),
        )

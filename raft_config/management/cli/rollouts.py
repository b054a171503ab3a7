"""rollout: start a roll-out, show its progress, advance it or take it back."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Iterator

from django.core.management.base import CommandError
from django.utils.translation import gettext as _

from ...exceptions import noop
from ...history.states import current_state
from ...live.cache import latest
from ...rollouts import changes
from ...rollouts.progress import RolloutStatus, status, under_way
from ...writing.answering.outcomes import WriteOutcome
from ...writing.planning.plan import ChangePlan
from ...writing.sending.delivery import catch_up
from .command import Subcommand, one_version, require_setting
from .diffs import present_line
from .terminal import Exit, Terminal, local_time, one_line
from .values import given_text
from .write_options import consequence_lines, plan_options, write, write_plan


def _arguments(parser: ArgumentParser) -> None:
    parser.add_argument("name", nargs="?", help=_("without it, all that are under way are shown"))
    parser.add_argument("value", nargs="?", help=_("the new value: starts a roll-out"))
    parser.add_argument(
        "--step",
        nargs=2,
        action="append",
        default=[],
        metavar=("CONDITION", "DURATION"),
        help=_('who gets the value next, and for how long, like --step "10 %%" 1d'),
    )
    parser.add_argument(
        "--no-guard",
        action="store_true",
        help=_("do not count requests, and never take the value back automatically"),
    )
    parser.add_argument(
        "--min-requests",
        type=int,
        metavar="NUMBER",
        help=_("each step with a share waits for this many requests with each value"),
    )
    actions = parser.add_mutually_exclusive_group()
    for action, text in (
        (changes.PAUSE, _("take no further step; the guard goes on")),
        (changes.CONTINUE, _("go on after a pause")),
        (changes.NEXT, _("take the next step now")),
        (changes.TAKE_BACK, _("set the setting as it was before")),
    ):
        actions.add_argument(
            f"--{action}", dest="do", action="store_const", const=action, help=text
        )
    parser.add_argument(
        "--expected-index",
        type=int,
        metavar="INDEX",
        help=_("only if this index changed the setting last (0: nothing has changed it)"),
    )
    plan_options(parser)


def _rollout(terminal: Terminal, options: Namespace) -> Exit:
    name = options.name
    starts = options.value is not None
    has_start_options = options.step or options.no_guard or options.min_requests is not None
    lacks_value = has_start_options and not starts
    has_misplaced_action = options.do and (starts or not name)
    if lacks_value or has_misplaced_action:
        raise CommandError(
            _("Write NAME VALUE --step ... to start a roll-out, or NAME and what to do with it.")
        )
    if name is None:
        with one_version():
            running = under_way()
        lines = [line for progress in running for line in _lines(progress)]
        return terminal.answer(
            [progress.as_data() for progress in running], lines or [_("No roll-out is under way")]
        )
    require_setting(name)
    outcome = WriteOutcome(0)
    if starts or options.do:
        catch_up(options.timeout)
        if options.dry_run:
            return write_plan(terminal, options, lambda: _plan(options))
        outcome = write(options, lambda: _plan(options))
    with one_version():
        last = status(name)
    if last is None:
        raise CommandError(_("%s has had no roll-out lately.") % name)
    data = last.as_data()
    if outcome.index:
        data = data | outcome.as_data()
    return terminal.answer(data, [*_lines(last), *consequence_lines(outcome)])


def _plan(options: Namespace) -> ChangePlan:
    name = options.name
    expected = options.expected_index
    if options.do:
        return changes.plan_action(name, options.do, expected_index=expected)
    setting = require_setting(name)
    return changes.plan_rollout(
        name,
        setting.parse(given_text(setting, name, options.value)),
        options.step,
        guard=not options.no_guard,
        min_requests=options.min_requests,
        expected_index=expected,
    )


def _lines(progress: RolloutStatus) -> Iterator[str]:
    if progress.is_over:  # the setting may not have the value of the roll-out
        facts = {"name": progress.name, "value": progress.value}
        title = _("The roll-out of %(name)s to %(value)s") % facts
        # a setting that was reset has no index
        index = progress.changes[-1].index if progress.changes else progress.index
        yield one_line(f"{title}: {progress} (index {index})")
    else:
        yield one_line(f"{progress.name} = {progress.value}: {progress} (index {progress.index})")
    for number, step in enumerate(progress.rollout.steps):
        mark = ">" if number == progress.rollout.step else " "
        is_deferred = number in progress.rollout.deferred_steps
        note = f" ({_('too few requests to judge')})" if is_deferred else ""
        yield one_line(f"  {mark} {step.condition}, {step.duration}{note}")
    yield from (f"  {one_line(note)}" for note in _notes(progress) if note)
    if progress.is_over:
        yield present_line(progress.name, latest())


def _notes(progress: RolloutStatus) -> Iterator[str]:
    if progress.is_over:
        if progress.changes and not progress.has_expired:
            yield progress.changes[-1].note.comment
        return
    if waiting_for := progress.waiting_for:
        yield from (waiting_for, progress.advice)
    elif progress.due_at:
        yield _("The step lasts until %s.") % local_time(progress.due_at)
    state = current_state(progress.name)
    if state.rollout and state.end:
        yield _("The roll-out ends %s, and the previous value returns.") % local_time(state.end.at)
    if not waiting_for and progress.tally.rollout:
        yield progress.verdict.reason
    if progress.tally.rollout and progress.counts not in progress.verdict.reason:
        yield progress.counts


ACTIONS = (
    Subcommand(
        "rollout", noop("roll out a value to visitors in guarded steps"), _arguments, _rollout
    ),
)

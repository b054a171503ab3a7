"""rollout: start a roll-out, show its progress, advance it or take it back."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Iterator

from django.core.management.base import CommandError
from django.utils.translation import gettext as _

from ...exceptions import noop
from ...live.cache import latest
from ...rollouts import changes
from ...rollouts.progress import RolloutStatus, status, under_way
from ...writing.delivery import catch_up
from ...writing.outcomes import Outcome
from ...writing.plan import ChangePlan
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
        "--no-guard", action="store_true", help=_("count nothing, and never take it back")
    )
    parser.add_argument(
        "--min-requests",
        type=int,
        metavar="NUMBER",
        help=_("let every step with a share wait for so many requests with each value"),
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
    name, starts = options.name, options.value is not None
    has_plan = options.step or options.no_guard or options.min_requests is not None
    if (has_plan and not starts) or (options.do and (starts or not name)):
        raise CommandError(
            _("Write NAME VALUE --step ... to start a roll-out, or NAME and what to do with it.")
        )
    if name is None:
        with one_version():
            found = under_way()
        lines = [line for progress in found for line in _lines(progress)]
        return terminal.answer(
            [progress.as_data() for progress in found], lines or [_("No roll-out is under way")]
        )
    require_setting(name)
    outcome = Outcome(0)
    if starts or options.do:
        catch_up(options.timeout)
        if options.dry_run:
            return write_plan(terminal, options, lambda: _plan(options))
        outcome = write(options, lambda: _plan(options))
    with one_version():
        last = status(name)
    if last is None:
        raise CommandError(_("%s has had no roll-out lately.") % name)
    data = last.as_data() | (outcome.as_data() if outcome.index else {})
    return terminal.answer(data, [*_lines(last), *consequence_lines(outcome)])


def _plan(options: Namespace) -> ChangePlan:
    name, expected = options.name, options.expected_index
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


def _lines(found: RolloutStatus) -> Iterator[str]:
    if found.is_over:  # the setting may not have the value of the roll-out
        facts = {"name": found.name, "value": found.value}
        title = _("The roll-out of %(name)s to %(value)s") % facts
        # a setting that was reset has no index
        index = found.changes[-1].index if found.changes else found.index
        yield one_line(f"{title}: {found} (index {index})")
    else:
        yield one_line(f"{found.name} = {found.value}: {found} (index {found.index})")
    for number, step in enumerate(found.rollout.steps):
        mark = ">" if number == found.rollout.step else " "
        is_deferred = number in found.rollout.deferred_steps
        note = f" ({_('too few requests to judge')})" if is_deferred else ""
        yield one_line(f"  {mark} {step.condition}, {step.duration}{note}")
    yield from (f"  {one_line(note)}" for note in _notes(found) if note)
    if found.is_over:
        yield present_line(found.name, latest())


def _notes(found: RolloutStatus) -> Iterator[str]:
    if found.is_over:
        yield from (change.note.comment for change in found.changes[-1:])
        return
    if waiting_for := found.waiting_for:
        yield from (waiting_for, found.advice)
    elif found.due_at:
        yield _("The step lasts until %s.") % local_time(found.due_at)
    if not waiting_for and found.tally.rollout:
        yield found.verdict.reason
    if found.tally.rollout and found.counts not in found.verdict.reason:
        yield found.counts


ACTIONS = (
    Subcommand(
        "rollout", noop("bring a value to the visitors in guarded steps"), _arguments, _rollout
    ),
)

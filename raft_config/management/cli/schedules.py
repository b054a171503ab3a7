"""schedule, timeline, edit, cancel, end, keep: show and modify scheduled changes."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from functools import partial
from typing import Any

from django.core.management.base import CommandError
from django.utils.translation import gettext as _

from ... import history
from ...exceptions import noop
from ...history.forecast import Timeline, timeline_of
from ...history.states import current_states
from ...history.timeline_text import timeline_data, timeline_in_words
from ...node.node import get_node
from ...state_machine import Scheduled, TemporaryEnd, read_scheduled
from ...writing.planning.schedule_changes import plan_cancel, plan_edit, plan_end, plan_keep
from .command import Subcommand, require_setting
from .diffs import text_data, text_line
from .terminal import Exit, Terminal, json_option, local_time, one_line, utc_time
from .times import instant
from .values import assigned_values, condition_options, with_given_conditions
from .write_options import answer_cancellation, catch_up, plan_options, write, write_plan


def _schedule(terminal: Terminal, _options: Namespace) -> Exit:
    changes = history.scheduled()
    lines = [line for change in changes for line in _scheduled_lines(change)]
    lines += map(_timeline_line, _timelines())
    data = [_scheduled_data(change) for change in changes]
    return terminal.answer(data, lines or [_("Nothing is scheduled")])


def _scheduled_data(change: Scheduled) -> dict[str, Any]:
    values = {}
    reset = []
    for name, text in change.values.items():
        if text is None:
            reset.append(name)
        else:
            values[name] = text_data(name, text)
    return {
        "id": change.schedule_id,
        "apply_at": utc_time(change.apply_at),
        "expires_at": utc_time(change.expires_at) if change.expires_at else None,
        "reverts": isinstance(read_scheduled(change), TemporaryEnd),
        "values": values,
        "reset": reset,
        "user": change.note.user,
        "comment": change.note.comment,
    }


def _scheduled_lines(change: Scheduled) -> list[str]:
    facts = {"when": local_time(change.apply_at), "who": one_line(change.note.user)}
    title = (_("at %(when)s by %(who)s") if change.note.user else _("at %(when)s")) % facts
    if change.expires_at:
        title += ", " + _("until %s") % local_time(change.expires_at)
    elif isinstance(read_scheduled(change), TemporaryEnd):
        title += ", " + _("end of a temporary change")
    comment = f"  # {one_line(change.note.comment)}" if change.note.comment else ""
    values = {one_line(name): text_line(name, text) for name, text in change.values.items()}
    return [
        f"{change.schedule_id}  {title}{comment}",
        *(f"    {name} = {value}" for name, value in values.items()),
    ]


def _timeline_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "names",
        nargs="*",
        metavar="NAME",
        help=_("by default, all settings that have a scheduled change"),
    )
    json_option(parser)


def _timeline(terminal: Terminal, options: Namespace) -> Exit:
    for name in options.names:
        require_setting(name)
    timelines = _timelines(options.names)
    data = {timeline.name: timeline_data(timeline) for timeline in timelines}
    lines = [_timeline_line(timeline) for timeline in timelines]
    return terminal.answer(data, lines or [_("Nothing is scheduled")])


def _timelines(names: Sequence[str] = ()) -> list[Timeline]:
    """The timelines of `names`; by default, of all settings for which something is scheduled."""
    states = list(current_states(names or None).values())
    now = get_node().clock()
    if not names:
        states = [state for state in states if state.planned or state.end]
    return [timeline_of(state, now) for state in states]


def _timeline_line(timeline: Timeline) -> str:
    return one_line(timeline_in_words(timeline))


# -- modifying a scheduled change


def _id_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("id", type=int, help=_("the number that `schedule` shows first"))
    plan_options(parser)


def _edit_arguments(parser: ArgumentParser) -> None:
    _id_arguments(parser)
    parser.add_argument("assignments", nargs="*", metavar="NAME=VALUE", help=_("the new values"))
    condition_options(parser)
    start = parser.add_mutually_exclusive_group()
    start.add_argument(
        "--apply-at", dest="new_apply_at", type=instant, metavar="WHEN", help=_("the new start")
    )
    start.add_argument("--now", action="store_true", help=_("make the change now"))
    end = parser.add_mutually_exclusive_group()
    end.add_argument(
        "--expires-at", dest="new_expires_at", type=instant, metavar="WHEN", help=_("the new end")
    )
    end.add_argument("--no-end", action="store_true", help=_("make it permanent"))


def _edit(terminal: Terminal, options: Namespace) -> Exit:
    values = assigned_values(options.assignments) if options.assignments else {}
    values = with_given_conditions(values, options)
    # For `plan_edit`, None removes a time and ... leaves it unchanged.
    start = options.new_apply_at or ...
    if options.now:
        start = None
    end = options.new_expires_at or ...
    if options.no_end:
        end = None
    if not values and start is ... and end is ...:
        raise CommandError(_("Give a new value or a new time."))
    make_plan = partial(plan_edit, options.id, values, apply_at=start, expires_at=end)
    return write_plan(terminal, options, make_plan, _("Replaced %d") % options.id)


def _end(terminal: Terminal, options: Namespace) -> Exit:
    return write_plan(terminal, options, lambda: plan_end(options.id), _("Ended %d") % options.id)


def _keep(terminal: Terminal, options: Namespace) -> Exit:
    catch_up(terminal, options)
    outcome = write(options, lambda: plan_keep(options.id))
    return answer_cancellation(terminal, outcome, options.id, _("Kept %d for good"))


def _cancel(terminal: Terminal, options: Namespace) -> Exit:
    catch_up(terminal, options)
    outcome = write(options, lambda: plan_cancel(options.id))
    return answer_cancellation(terminal, outcome, options.id)


ACTIONS = (
    Subcommand("schedule", noop("show the changes that are scheduled"), json_option, _schedule),
    Subcommand(
        "timeline",
        noop("show from when until when visitors get which value"),
        _timeline_arguments,
        _timeline,
    ),
    Subcommand("edit", noop("replace a scheduled or temporary change"), _edit_arguments, _edit),
    Subcommand(
        "cancel",
        noop("cancel a scheduled change; a temporary value that has begun then stays (see `end`)"),
        _id_arguments,
        _cancel,
    ),
    Subcommand("end", noop("end a temporary value now"), _id_arguments, _end),
    Subcommand("keep", noop("keep a temporary value for good"), _id_arguments, _keep),
)

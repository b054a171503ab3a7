"""The options of every subcommand that changes a setting, and how the change is proposed."""

from __future__ import annotations

import getpass
import re
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta, timezone
from typing import Any, Final

from django.core.management.base import CommandError
from django.utils.dateparse import parse_date, parse_datetime
from django.utils.timezone import is_naive, make_aware
from django.utils.translation import gettext as _

from ...state_machine import Origin
from ...writing.consequences import ConsequenceKind
from ...writing.delivery import earlier_answer
from ...writing.plan import ChangePlan
from ...writing.schedule_changes import Cancellation
from .diffs import difference_data, difference_lines, skipped_lines
from .terminal import Exit, Terminal, json_option, one_line

_UNITS: Final = {"s": "seconds", "m": "minutes", "h": "hours", "d": "days"}


def plan_options(parser: ArgumentParser) -> None:
    parser.add_argument("--dry-run", action="store_true", help=_("only show what would change"))
    write_options(parser)


def write_options(parser: ArgumentParser) -> None:
    note_options(parser)
    parser.add_argument(
        "--without-approval",
        metavar="REASON",
        help=_("in an emergency: do not wait for a second person; the history says so"),
    )


def note_options(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--user",
        default=login_name(),
        help=_("who makes the change, for the history (default: the login name)"),
    )
    parser.add_argument("--comment", default="", help=_("why, for the history"))
    parser.add_argument(
        "--request-id", help=_("use the same one when you try again: the change is made once")
    )
    parser.add_argument(
        "--timeout", type=seconds, metavar="SECONDS", help=_("how long to wait until it is saved")
    )
    json_option(parser)


def time_options(parser: ArgumentParser) -> None:
    when = _(
        "make the change later: a time like 2030-01-31T08:00, in the project's time zone unless it "
        "names another, or +30m from now (s, m, h, d)"
    )
    parser.add_argument("--apply-at", type=instant, metavar="WHEN", help=when)
    parser.add_argument(
        "--expires-at",
        type=instant,
        metavar="WHEN",
        help=_("then go back to the value that was there before"),
    )


def login_name() -> str:
    """The name of the operating system's user, "" if it has none, as in many containers."""
    try:
        return getpass.getuser()
    except (ImportError, KeyError, OSError):
        return ""


def seconds(text: str) -> float:
    try:
        found = timedelta(seconds=float(text)).total_seconds()
    except (ValueError, OverflowError):
        found = 0.0
    if found <= 0:
        raise ArgumentTypeError(_("%r is not a number of seconds above 0") % text)
    return found


def instant(text: str) -> datetime:
    """An aware datetime; a date means the start of that day."""
    try:
        if match := re.fullmatch(r"\+(\d+)([smhd])", text):
            return datetime.now(timezone.utc) + timedelta(**{_UNITS[match[2]]: int(match[1])})
        found = parse_datetime(text)
    except (ValueError, OverflowError):
        found = None
    if found is None:
        raise ArgumentTypeError(_("%r is neither like 2030-01-31T08:00 nor like +30m") % text)
    return make_aware(found) if is_naive(found) else found


def end_of(text: str) -> datetime:
    """An aware datetime; a date means the end of that day, so that its changes are included."""
    try:
        day = parse_date(text) if re.fullmatch(r"\d{4}-\d\d-\d\d", text) else None
        return instant(f"{day + timedelta(days=1)}" if day else text)
    except (ValueError, OverflowError):
        return instant(text)


def expected_indexes(given: Sequence[str], names: Sequence[str]) -> dict[str, int]:
    """The index for each name in `--expected-index [NAME=]INDEX`, for a change of `names`."""
    found: dict[str, int] = {}
    for text in given:
        name, _equals, index = text.rpartition("=")
        if not name and len(names) > 1:
            raise CommandError(
                _("With several settings, name the one you mean: --expected-index NAME=INDEX.")
            )
        name = name or names[0]
        if name not in names or not re.fullmatch(r"[0-9]{1,18}", index):
            problem = _(
                "--expected-index %s is neither INDEX nor NAME=INDEX of a setting in this change."
            )
            raise CommandError(problem % text)
        found[name] = int(index)
    return found


def change_options(options: Namespace, origin: str = Origin.CLI) -> dict[str, Any]:
    """What `note_options` and `time_options` have read, as `proposals.propose` takes it."""
    keys = vars(options).keys() & {"user", "comment", "request_id", "apply_at", "expires_at"}
    given = {key: getattr(options, key) for key in keys}
    return {**given, "origin": origin, "timeout_seconds": options.timeout}


def write(
    options: Namespace, plan: ChangePlan | Cancellation, origin: str = Origin.CLI
) -> dict[str, Any]:
    """Propose the plan, unless it is a dry run. Return the part of --json that all writes share."""
    if isinstance(plan, ChangePlan):
        plan = _with_times(options, plan)
        if plan.is_empty:
            return {"index": None, **plan.effects().as_data()}
    if getattr(options, "dry_run", False):
        plan.validate()
        return {"index": None, **plan.dry_run().as_data()}
    # On a retry the change is already applied, so its effects would be computed wrongly.
    described = {} if earlier_answer(options.request_id) else plan.effects().as_data()
    return {"index": plan.propose(**change_options(options, origin)).index, **described}


def _with_times(options: Namespace, plan: ChangePlan) -> ChangePlan:
    times = {key: getattr(options, key, getattr(plan, key)) for key in ("apply_at", "expires_at")}
    return replace(plan, apply_at=times["apply_at"], expires_at=times["expires_at"])


def consequence_lines(done: Mapping[str, Any]) -> list[str]:
    """The consequences in a result of `write`, as lines. The timeline says which value returns.

    If the change was made, its times are left out: the caller has already printed them.
    """
    found = done.get("consequences", ())
    already_printed = (
        ConsequenceKind.RETURNS,
        *((ConsequenceKind.PERIOD, ConsequenceKind.CANCELS) if done["index"] else ()),
    )
    return [
        one_line(consequence["text"])
        for consequence in found
        if consequence["kind"] not in already_printed
    ]


def write_plan(
    terminal: Terminal, options: Namespace, plan: ChangePlan, done: str, origin: str = Origin.CLI
) -> Exit:
    """Show what the plan changes, and propose it unless --dry-run is given; then say `done`."""
    plan.require_readable()
    changes = _with_times(options, plan).differences()
    if changes and not options.dry_run:
        with terminal.progress(_("Saving ...")):
            answer = write(options, plan, origin)
        ending = _("%(done)s (index %(index)d)") % {"done": done, "index": answer["index"]}
    else:
        answer = write(options, plan)
        ending = _("Nothing was changed: this is a dry run") if changes else _("Nothing to do")
    data = {"changes": difference_data(changes), "unknown": list(plan.unknown), **answer}
    lines = [*difference_lines(changes), *skipped_lines(plan), ending, *consequence_lines(answer)]
    return terminal.answer(data, lines)


def dry_run(terminal: Terminal, options: Namespace, plan: ChangePlan) -> Exit:
    """The answer to --dry-run, for an action that has its own words for a change that is made."""
    return write_plan(terminal, options, plan, "")

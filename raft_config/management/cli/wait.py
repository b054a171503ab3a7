"""wait: holds back a worker or a job until this node has the cluster's values."""

from __future__ import annotations

import time
from argparse import ArgumentParser, Namespace
from functools import partial
from typing import Final

from django.db import Error as DatabaseFailure
from django.utils.translation import gettext as _

from ...conf.translation import localized_message
from ...exceptions import RaftConfigError, noop
from ...live.freshness import Freshness, freshness_for_tasks
from ...node.node import Node, get_node
from ...process.time_limits import OverdueError
from .command import Subcommand, require_own_tables
from .terminal import Exit, Terminal, json_option, one_line
from .write_options import seconds

TIMEOUT_SECONDS: Final = 60.0

CHECK_SECONDS = 0.5
"""The time between two checks."""


def _wait_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--timeout",
        type=seconds,
        default=TIMEOUT_SECONDS,
        metavar="SECONDS",
        help=_("give up after this time (default: %d)") % TIMEOUT_SECONDS,
    )
    json_option(parser)


def _wait(terminal: Terminal, options: Namespace) -> Exit:
    state = _wait_for_values(terminal, options.timeout)
    warnings = [reason.value for reason in state.reasons]
    if warnings:
        text = _("This node has its values, but they may not be current (%s).")
        line = text % state.listed_reasons
    else:
        line = _("This node has the current values.")
    return terminal.answer({"status": "has values", "warnings": warnings}, [line])


def _wait_for_values(terminal: Terminal, timeout_seconds: float) -> Freshness:
    """Return once this node may serve. Raises UnavailableError after the timeout."""
    deadline = time.monotonic() + timeout_seconds
    shown: set[str] = set()

    def notify_once(text: str) -> None:
        if text not in shown:
            shown.add(text)
            terminal.notify(one_line(text))

    while True:
        state = freshness_for_tasks()
        if state.may_serve_visitors:
            return state
        checked_at = time.monotonic()
        if checked_at >= deadline:
            raise state.as_error()
        notify_once(_("Waiting for the current values (%s) ...") % state.listed_reasons)
        if state.has_values:  # otherwise the database is down, or has not been migrated yet
            problem = _try_to_catch_up(deadline - checked_at)
            if problem:
                notify_once(problem)
        time.sleep(max(0.0, checked_at + CHECK_SECONDS - time.monotonic()))


def _try_to_catch_up(seconds_left: float) -> str:
    """Stand in for the driver, which may be the very worker that starts after this command.

    Return what went wrong, or "".
    """
    node = get_node()
    try:
        node.time_limits.run("wait", partial(_catch_up, node), seconds_left)
    except OverdueError:
        return ""  # the caller reports the timeout
    except RaftConfigError as error:
        return localized_message(error)
    except DatabaseFailure as error:
        return str(error).strip()
    return ""


def _catch_up(node: Node) -> None:
    from ...background.driver import drive_to_catch_up  # noqa: PLC0415 - keeps startup fast

    require_own_tables()
    drive_to_catch_up(node, CHECK_SECONDS)


ACTIONS = (
    Subcommand(
        "wait",
        noop("wait until this node has its values; the exit code is 3 after the timeout"),
        _wait_arguments,
        _wait,
    ),
)

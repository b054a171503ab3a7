"""notify: show the notification targets and their pending messages."""

from __future__ import annotations

import time
from argparse import ArgumentParser, Namespace
from typing import Any

from django.core.management.base import CommandError
from django.utils.translation import gettext as _

from ...cluster.report import findings
from ...cluster.report.notify_check import check_notifications
from ...conf import did_you_mean
from ...conf.loader import wrong_targets
from ...conf.notify_target import Target
from ...exceptions import noop
from ...node.node import Node, get_node
from ...state_machine import HISTORY_ENTRIES, Note
from ...writing.sending.delivery import catch_up
from .command import Subcommand
from .terminal import Exit, Terminal, json_option
from .write_options import login_name

# ruff: noqa: PLC0415 - the other actions do not need these modules


def _arguments(parser: ArgumentParser) -> None:
    parser.add_argument("targets", nargs="*", metavar="TARGET", help=_("only these targets"))
    actions = {
        "--test": _("send a test message from this process"),
        "--send": _("send the pending messages from this process now, even after a failure"),
        "--skip-one": _("drop the first pending message of each named target"),
        "--skip": _("drop all pending messages of the named targets"),
        "--unmute": _("send from this database, although it was copied or moved"),
    }
    group = parser.add_mutually_exclusive_group()
    for option, text in actions.items():
        group.add_argument(option, action="store_true", help=text)
    json_option(parser)


def _notify(terminal: Terminal, options: Namespace) -> Exit:
    from ...notify.muting import is_muted, unmute

    node = get_node()
    targets = _select_targets(node, options.targets)
    skips = options.skip or options.skip_one
    if options.test:
        return _send_test_message(terminal, node, targets)
    dropped: list[str] = []
    if options.unmute:
        unmute(node)
    elif skips and not options.targets:
        raise CommandError(_("Name the targets whose messages are to be dropped."))
    elif skips or (options.send and not is_muted(node)):
        catch_up()
        for target in targets:
            dropped += _send_or_skip(node, target, options)
    states = [_target_state(node, target) for target in targets]
    sentences = [finding.sentence for finding in check_notifications(node)]
    lines = [
        _("%(name)s: %(waiting)d waiting") % state + _failure_suffix(state) for state in states
    ]
    data: dict[str, object] = {"targets": states, "findings": sentences}
    if dropped:
        data["dropped"] = dropped
    dropped_lines = [_("Dropped: %s") % subject for subject in dropped]
    terminal.answer(data, [*dropped_lines, *lines, *sentences])
    if sentences or any(state["problem"] for state in states):
        return Exit.FOUND
    return Exit.DONE


def _select_targets(node: Node, names: list[str]) -> list[Target]:
    known = {target.name: target for target in node.config.notify}
    if not known and not wrong_targets():
        raise CommandError(
            _("RAFT_CONFIG has no targets in NOTIFY. In tests, those of the project are left out.")
        )
    for name in {*names} - known.keys():
        facts = {"name": name, "hint": did_you_mean(name, known)}
        raise CommandError(_("There is no target %(name)s. %(hint)s") % facts)
    return [known[name] for name in names or known]


def _send_test_message(terminal: Terminal, node: Node, targets: list[Target]) -> Exit:
    from ...notify.channels import deliver
    from ...notify.messages import Message
    from ...notify.muting import is_muted

    site_findings = [
        findings.NOTIFY_WRONG("notifications", problem=problem) for problem in wrong_targets()
    ]
    if is_muted(node):  # staging must not post to production's chat, even as a test
        site_findings.append(findings.NOTIFY_MUTED("notifications"))
        problems = [_("muted")] * len(targets)
    else:
        message = Message("test", 0, Note(time.time(), login_name(), "cli", node.node_id))
        outcomes = (deliver(target, message) for target in targets)
        problems = [outcome.problem or outcome.refused for outcome in outcomes]
    results = []
    lines = []
    for target, problem in zip(targets, problems, strict=True):
        result = {"name": target.name, "problem": problem}
        results.append(result)
        if problem:
            lines.append(target.name + _failure_suffix(result))
        else:
            lines.append(target.name + ": " + _("delivered"))
    sentences = [finding.sentence for finding in site_findings]
    terminal.answer({"targets": results, "findings": sentences}, [*lines, *sentences])
    return Exit.REFUSED if site_findings or any(problems) else Exit.DONE


def _send_or_skip(node: Node, target: Target, options: Namespace) -> list[str]:
    """Send or skip. Return the subject of the message that `--skip-one` has dropped, if any."""
    from ...notify.messages import waiting_messages
    from ...notify.positions import DeliveryPosition, begin, positions, store
    from ...notify.sender import send_waiting

    begin(node)
    position = positions(node).get(target.name)
    if options.send:
        send_waiting(node, target, at_once=True)
    elif position and options.skip:
        store(target, DeliveryPosition(node.storage.version(), stored_at=position.stored_at))
    elif position:
        first = next(waiting_messages(target, position.index), None)
        if first:
            store(target, DeliveryPosition(first.index, stored_at=position.stored_at))
            return [first.subject]
    return []


def _target_state(node: Node, target: Target) -> dict[str, Any]:
    from ...notify.messages import next_entries
    from ...notify.positions import positions

    position = positions(node).get(target.name)
    waiting = len(next_entries(position.index, 2 * HISTORY_ENTRIES)) if position else 0
    return {
        "name": target.name,
        "waiting": waiting,
        "problem": position.problem if position else "",
    }


def _failure_suffix(state: dict[str, Any]) -> str:
    problem: str = state["problem"]
    if not problem:
        return ""
    return ": " + _("failed (%s)") % problem


ACTIONS = (
    Subcommand(
        "notify",
        noop("show the targets of notifications; the exit code is 6 if one is not reached"),
        _arguments,
        _notify,
    ),
)

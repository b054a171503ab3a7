"""notify: the targets of notifications, and what waits for them."""

from __future__ import annotations

import time
from argparse import ArgumentParser, Namespace
from typing import Any

from django.core.management.base import CommandError
from django.utils.translation import gettext as _

from ...cluster.report.notify_check import check_notifications
from ...conf import did_you_mean
from ...conf.options import Target
from ...exceptions import noop
from ...live.writing.proposals import catch_up
from ...node.node import Node, get_node
from ...state_machine import HISTORY_ENTRIES, Note
from .command import Action
from .terminal import Exit, Terminal, json_option
from .write_options import login_name

# ruff: noqa: PLC0415 - the other actions do not need these modules


def _arguments(parser: ArgumentParser) -> None:
    parser.add_argument("targets", nargs="*", metavar="TARGET", help=_("only these targets"))
    ways = {
        "--test": _("send a test message from this process"),
        "--send": _("send what waits from this process, without the pause after a failure"),
        "--skip": _("drop all that waits for the targets that you name"),
        "--unmute": _("send from this database, although it was copied or moved"),
    }
    group = parser.add_mutually_exclusive_group()
    for option, text in ways.items():
        group.add_argument(option, action="store_true", help=text)
    json_option(parser)


def _notify(terminal: Terminal, options: Namespace) -> Exit:
    from ...live.notify.positions import unmute

    node = get_node()
    targets = _chosen(node, options.targets)
    if options.test:
        return _test(terminal, node, targets)
    if options.unmute:
        unmute(node)
    elif options.skip and not options.targets:
        raise CommandError(_("Name the targets whose messages are to be dropped."))
    elif options.skip or (options.send and not node.copies.was_copied()):
        catch_up()
        for target in targets:
            _move_on(node, target, skips=options.skip)
    states = [_state(node, each) for each in targets]
    found = [each.sentence for each in check_notifications(node)]
    lines = [_("%(name)s: %(waiting)d waiting") % each + _problem(each) for each in states]
    terminal.answer({"targets": states, "findings": found}, [*lines, *found])
    return Exit.FOUND if found or any(each["problem"] for each in states) else Exit.DONE


def _chosen(node: Node, names: list[str]) -> list[Target]:
    known = {each.name: each for each in node.config.notify}
    if not known:
        raise CommandError(
            _("RAFT_CONFIG has no targets in NOTIFY. In tests, those of the project are left out.")
        )
    for name in {*names} - known.keys():
        facts = {"name": name, "hint": did_you_mean(name, known)}
        raise CommandError(_("There is no target %(name)s. %(hint)s") % facts)
    return [known[name] for name in names or known]


def _test(terminal: Terminal, node: Node, targets: list[Target]) -> Exit:
    from ...live.notify.channels import deliver
    from ...live.notify.messages import Message

    message = Message("test", 0, Note(time.time(), login_name(), "cli", node.node_id))
    results = [{"name": each.name, "problem": deliver(each, message)} for each in targets]
    lines = [each["name"] + (_problem(each) or ": " + _("delivered")) for each in results]
    terminal.answer({"targets": results}, lines)
    return Exit.REFUSED if any(each["problem"] for each in results) else Exit.DONE


def _move_on(node: Node, target: Target, *, skips: bool) -> None:
    from ...live.notify.positions import Position, begin, positions, store
    from ...live.notify.sender import send_waiting

    begin(node)
    if not skips:
        send_waiting(node, target, at_once=True)
    elif position := positions(node).get(target.name):
        store(target, Position(node.storage.version(), stored_at=position.stored_at))


def _state(node: Node, target: Target) -> dict[str, Any]:
    from ...live.notify.messages import next_entries
    from ...live.notify.positions import positions

    position = positions(node).get(target.name)
    waiting = len(next_entries(position.index, 2 * HISTORY_ENTRIES)) if position else 0
    return {
        "name": target.name,
        "waiting": waiting,
        "problem": position.problem if position else "",
    }


def _problem(state: dict[str, Any]) -> str:
    return ": " + _("failed (%s)") % state["problem"] if state["problem"] else ""


ACTIONS = (
    Action(
        "notify",
        noop("show the targets of notifications; the exit code is 6 if one is not reached"),
        _arguments,
        _notify,
    ),
)

"""`manage.py raft_members`: list and change the members of the cluster."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from typing import Any

from django.utils.translation import gettext as _

from ...cluster.operate.plans import Operation
from ...cluster.report.survey import PeerAnswer, query_all
from ...core.configuration import Member
from ...exceptions import noop
from ...node.node import get_node
from ..cli.command import TerminalCommand
from ..cli.operator_command import FORCE, operate, operation_options
from ..cli.terminal import Exit, Terminal, json_option

ROW = "{:16} {:8} {:10} {:>8} {:>8} {:10} {}"


class Command(TerminalCommand):
    """Each action first shows how it changes the quorum."""

    help = noop("List the members, or add, promote, remove or move one.")

    def add_arguments(self, parser: ArgumentParser) -> None:
        json_option(parser)
        actions = parser.add_subparsers(dest="action", metavar="ACTION")
        json_option(
            actions.add_parser("list", help=_("list the members; each one reports its own state"))
        )
        add = self._action(
            actions, "add", _("add a node; first set JOIN on it, and start only its web server")
        )
        add.add_argument(
            "url", help=_("where the members can reach it, like http://10.0.0.4:8000/raft")
        )
        add.add_argument("--learner", action="store_true", help=_("never give it a vote"))
        promote = self._action(actions, "promote", _("give a learner a vote"))
        promote.add_argument("--force", action="store_true", help=_(FORCE))
        self._action(actions, "remove", _("remove a member, also one that is down"))
        move = self._action(actions, "set-url", _("change the address of a member"))
        move.add_argument("url", help=_("its new address"))
        move.add_argument("--force", action="store_true", help=_(FORCE))

    def _action(self, actions: Any, name: str, text: str) -> ArgumentParser:
        parser: ArgumentParser = actions.add_parser(name, help=text)
        parser.add_argument("node", help=_("the node's id"))
        operation_options(parser)
        json_option(parser)
        return parser

    def run(self, terminal: Terminal, options: Namespace) -> Exit:
        if options.action in (None, "list"):
            return show(terminal)
        operation = Operation(
            options.action.replace("-", "_"),
            options.node,
            getattr(options, "url", "").rstrip("/"),
            promote=not getattr(options, "learner", False),
        )
        return operate(terminal, options, operation)


def show(terminal: Terminal) -> Exit:
    """List the members that this node knows, with the state that each one reports."""
    node = get_node()
    answers = query_all(node)
    state = node.state
    configuration = state.configuration
    if node.is_removed(state):
        terminal.notify(_("This node was removed. These are the other members that it last knew."))
        configuration = configuration.without_member(node.node_id)
    members = [_member(member, answers[member.node_id]) for member in configuration.members]
    lines = [ROW.format("member", "kind", "role", "stored", "applied", "release", "address")]
    lines += [_row(member) for member in members]
    return terminal.answer({"members": members}, lines)


def _member(member: Member, answer: PeerAnswer) -> dict[str, Any]:
    facts = answer.facts
    data = {"node_id": member.node_id, "address": member.address, "voter": member.voter}
    if facts is None:
        unknown = ("role", "last_log_index", "last_applied", "release", "drained", "may_lead")
        return {**data, "answers": False, "problem": str(answer.error), **dict.fromkeys(unknown)}
    return {
        **data,
        "answers": True,
        "problem": "",
        "role": facts.role,
        "last_log_index": facts.last_log_index,
        "last_applied": facts.last_applied,
        "release": facts.release,
        "drained": facts.drained,
        "may_lead": facts.may_lead and not facts.drained,
    }


def _row(member: dict[str, Any]) -> str:
    kind = "voter" if member["voter"] else "learner"
    state = [member[key] for key in ("role", "last_log_index", "last_applied", "release")]
    if not member["answers"]:
        state = ["silent", "", "", ""]
    elif member["drained"]:
        state[0] = "drained"
    return ROW.format(member["node_id"], kind, *state, member["address"])

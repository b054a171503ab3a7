"""`manage.py raft_skip`: leave out a command of a state machine that has stopped every node."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from datetime import timezone

from django.utils.translation import gettext as _

from ..._time import datetime_at
from ...cluster.operate.skip import plan_skip, skip, skipped
from ...exceptions import noop
from ...node.node import get_node
from ..cli.command import TerminalCommand
from ..cli.operator_command import confirm, operation_options
from ..cli.terminal import Exit, Terminal
from ..cli.write_options import login_name


class Command(TerminalCommand):
    help = noop(
        "Skip the command of a state machine at which all nodes have stopped. Without an index, "
        "list the commands that were skipped."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        operation_options(parser)
        parser.add_argument(
            "index", nargs="?", type=int, help=_("the entry that `raft_doctor` names")
        )
        parser.add_argument("--comment", default="", help=_("why; it is kept in the record"))

    def run(self, terminal: Terminal, options: Namespace) -> Exit:
        node = get_node()
        if options.index is not None:
            command = plan_skip(node, options.index)
            text = _("No node will ever apply entry %(index)d: %(machine)s %(command)s")
            facts = {"index": command.index, "machine": command.machine, "command": command.text}
            confirm(text % facts, yes=options.yes)
            terminal.notify(_("Waiting for the cluster ..."))
            skip(
                node,
                command,
                user=login_name(),
                comment=options.comment,
                timeout_seconds=options.timeout,
            )
        records = [record for record in skipped(node) if options.index in (None, record["index"])]
        for record in records:
            at = datetime_at(record["skipped_at"], timezone.utc)
            record["skipped_at"] = at.isoformat(timespec="seconds")
        line = _(
            "Entry %(index)d (%(machine)s %(command)s) was skipped by %(user)s at %(skipped_at)s. "
            "%(comment)s"
        )
        lines = [(line % record).strip() for record in records]
        if not lines:
            lines = [_("No command was skipped.")]
        return terminal.answer({"skipped": records}, lines)

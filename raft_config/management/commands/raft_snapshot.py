"""`manage.py raft_snapshot`: take a snapshot and shorten the log now."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace

from django.utils.translation import gettext as _

from ...cluster.operate.plans import Operation
from ...exceptions import noop
from ...node.node import get_node
from ..cli.command import TerminalCommand
from ..cli.operator_command import operate, operation_options
from ..cli.terminal import Exit, Terminal


class Command(TerminalCommand):
    """Nodes do this by themselves. The command is for when disk space is needed now."""

    help = noop("Take a snapshot of the values, on this node or on NODE, and shorten its log.")

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        operation_options(parser)
        parser.add_argument(
            "node", nargs="?", default="", help=_("another node; by default this one")
        )

    def run(self, terminal: Terminal, options: Namespace) -> Exit:
        options.yes = True  # nothing is lost, so there is nothing to confirm
        operation = Operation("snapshot", options.node or get_node().node_id)
        return operate(terminal, options, operation)

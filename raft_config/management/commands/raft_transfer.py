"""`manage.py raft_transfer [NODE]`: transfer leadership."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace

from django.utils.translation import gettext as _

from ...cluster.operate.plans import Operation
from ...exceptions import noop
from ..cli.command import TerminalCommand
from ..cli.operator_command import operate, operation_options
from ..cli.terminal import Exit, Terminal


class Command(TerminalCommand):
    """Works on any node. Changes wait a moment, and none is lost."""

    help = noop("Transfer leadership to NODE, or to the voter with the most complete log.")

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        operation_options(parser)
        parser.add_argument("node", nargs="?", default="", help=_("the new leader"))

    def run(self, terminal: Terminal, options: Namespace) -> Exit:
        return operate(terminal, options, Operation("transfer", options.node))

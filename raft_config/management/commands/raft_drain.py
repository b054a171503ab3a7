"""`manage.py raft_drain`: keep this node from leading, for example during a deployment."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace

from django.utils.translation import gettext as _

from ...cluster.operate.plans import Operation
from ...exceptions import noop
from ...node.node import get_node
from ..cli.command import TerminalCommand
from ..cli.operator_command import FORCE, operate, operation_options
from ..cli.terminal import Exit, Terminal


class Command(TerminalCommand):
    """The node still replicates, votes, and serves reads and writes."""

    help = noop(
        "Transfer leadership to another node, and do not let this one lead until you add --off, or "
        "start the node's driver (raft_node, raft_tick, Celery worker) again."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        operation_options(parser)
        parser.add_argument(
            "node", nargs="?", default="", help=_("another node; by default this one")
        )
        parser.add_argument("--off", action="store_true", help=_("allow it to lead again"))
        parser.add_argument("--force", action="store_true", help=_(FORCE))

    def run(self, terminal: Terminal, options: Namespace) -> Exit:
        name = "undrain" if options.off else "drain"
        operation = Operation(name, options.node or get_node().node_id)
        return operate(terminal, options, operation)

"""`manage.py raft_verify`: whether this node has the data that the cluster agreed on."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace

from django.utils.translation import gettext as _

from ...cluster.report.verify import verify
from ...exceptions import noop
from ...node.node import get_node
from ..cli.command import TerminalCommand
from ..cli.operator_command import report
from ..cli.terminal import Exit, Terminal


class Command(TerminalCommand):
    help = noop(
        "Check this node's log, replay it and compare the result with its tables and its peers. It "
        "changes nothing. Exit code: 0 no error, 1 errors."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        parser.add_argument("--local", action="store_true", help=_("do not ask the peers"))

    def run(self, terminal: Terminal, options: Namespace) -> Exit:
        with terminal.progress(_("Replaying the log ...")) as progress:
            findings = verify(get_node(), query_peers=not options.local, on_progress=progress.part)
        return report(terminal, findings)

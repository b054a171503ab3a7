"""`manage.py raft_doctor`: what is wrong with the cluster, and what to do about it."""

from __future__ import annotations

from argparse import Namespace

from django.utils.translation import gettext as _

from ...cluster.report.doctor import examine_cluster
from ...cluster.report.findings import LEADER
from ...cluster.report.status import is_single_site
from ...exceptions import noop
from ...node.node import get_node
from ..cli.command import TerminalCommand
from ..cli.operator_command import report
from ..cli.terminal import Exit, Terminal


class Command(TerminalCommand):
    help = noop(
        "Check settings, database, driver, clocks, secrets, releases and the network to and from "
        "every peer, and say what to do. It changes nothing. Exit code: 0 no error, 1 errors."
    )

    # This command reports the system checks itself, so their errors must not stop it.
    requires_system_checks = ()

    def run(self, terminal: Terminal, options: Namespace) -> Exit:  # noqa: ARG002 - the same for every command
        node = get_node()
        if node.config.is_in_cluster:
            terminal.notify(_("Asking all members ..."))
        findings = examine_cluster(node)
        # In this order: `is_single_site` may query the database, which may have been found to hang.
        has_leader = any(finding.code == LEADER.code for finding in findings)
        if has_leader and is_single_site():
            return report(terminal, findings, only_in_json={LEADER.code})
        return report(terminal, findings)

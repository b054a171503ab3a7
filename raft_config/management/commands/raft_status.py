"""`manage.py raft_status`: the state of the cluster, the same from any node."""

from __future__ import annotations

import time
from argparse import ArgumentParser, Namespace
from collections.abc import Mapping
from dataclasses import asdict
from typing import Any, Final

from django.utils.translation import gettext as _

from ...cluster.report import overview
from ...cluster.report.observation import MemberOverview
from ...cluster.report.overview import ClusterOverview, Health
from ...cluster.report.status import is_single_site
from ...exceptions import noop
from ..cli.command import TerminalCommand
from ..cli.terminal import Exit, Terminal

WATCH_SECONDS: Final = 1.0
ROW: Final = "{:16} {:10} {:>8} {:>6} {:6} {}"
EXIT_CODES: Final[Mapping[Health, Exit]] = {
    Health.HEALTHY: Exit.DONE,
    Health.DEGRADED: Exit.REFUSED,
    Health.NO_QUORUM: Exit.TRY_AGAIN,
}


class Command(TerminalCommand):
    help = noop("Show the cluster, from any node. Exit code: 0 healthy, 1 degraded, 3 no quorum.")

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        parser.add_argument(
            "--watch", action="store_true", help=_("repeat every second, until Ctrl-C")
        )

    def run(self, terminal: Terminal, options: Namespace) -> Exit:
        while True:
            found = overview.read()
            terminal.answer(as_data(found), as_lines(found))
            if not options.watch:
                break
            terminal.out.flush()  # otherwise a pipe would buffer the output for minutes
            try:
                time.sleep(WATCH_SECONDS)
            except KeyboardInterrupt:
                break
        return EXIT_CODES[found.health]


def as_data(found: ClusterOverview) -> dict[str, Any]:
    """Return the status as data for --json."""
    return {
        **asdict(found.here),
        "leader_id": found.leader_id,
        "health": found.health.value,
        "quorum": found.headline,
        "warnings": list(found.warnings),
        "findings": [finding.as_data() for finding in (found.summary, *found.findings)],
        "members": [_member(member, found.leader_id) for member in found.nodes],
    }


def _member(seen: MemberOverview, leader_id: str | None) -> dict[str, Any]:
    return {
        **asdict(seen.member),
        "is_leader": seen.node_id == leader_id,
        "is_up": seen.is_up,
        "answers": seen.facts is not None,
        "problem": seen.problem,
        "last_log_index": seen.facts.last_log_index if seen.facts else None,
        "last_applied": seen.facts.last_applied if seen.facts else None,
    }


def as_lines(found: ClusterOverview) -> list[str]:
    """Return the status as text: a summary, a table of members, and the warnings."""
    here, warnings = found.here, [f"! {warning}" for warning in found.warnings]
    if is_single_site() and not found.may_be_a_copy:
        is_well = found.health is Health.HEALTHY
        return [found.headline, *([_("All is well.")] if is_well and not warnings else warnings)]
    role = _("Node %(node)s is %(role)s in term %(term)d.") % {
        "node": here.node_id,
        "role": here.role.removeprefix("pre_"),  # "candidate", as the cluster page says
        "term": here.term,
    }
    log = _(
        "Log: last %(last)d, committed %(committed)d, applied %(applied)d, snapshot %(snapshot)d"
    ) % {
        "last": here.last_log_index,
        "committed": here.commit_index,
        "applied": here.last_applied,
        "snapshot": here.snapshot_index,
    }
    heading = _("member"), _("role"), _("stored"), _("behind"), _("state"), _("address")
    lines = [f"{role} {found.headline}", log, ROW.format(*heading)]
    lines += [_row(member, found.leader_id) for member in found.nodes]
    return lines + warnings


def _row(seen: MemberOverview, leader_id: str | None) -> str:
    member = seen.member
    kind = _("voter") if member.is_voter else _("learner")
    role = _("leader") if seen.node_id == leader_id else kind
    known = seen.facts.last_log_index if seen.facts else member.match_index
    name = ("*" if member.is_self else " ") + seen.node_id
    stored, behind = ("" if number is None else str(number) for number in (known, seen.lag_entries))
    state = _("up") if seen.is_up else _("down")
    return ROW.format(name, role, stored, behind, state, member.address)

"""move: migrate from one engine to the other, one node at a time."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from typing import Final, cast

from django.core.management.base import CommandError
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...cluster.operate import engine_migration
from ...conf import ENGINES, ETCD
from ...exceptions import noop
from ...node.etcd.node import EtcdNode
from ...node.node import get_node
from .command import Subcommand
from .operator_command import confirm, confirm_by_typing, yes_option
from .terminal import Exit, Terminal, json_option
from .write_options import login_name

NEXT: Final = noop(
    "Run the same command on every other node and compare the digests. Then set ENGINE to %(to)r "
    "in the RAFT_CONFIG of every node, and restart its processes. Until then, changes are refused."
)
NEXT_WITH_SAME_ENGINE: Final = noop(
    "Run the same command on every other node and compare the digests."
)
CONFIRMATION: Final = "bring back what this node has"


def _arguments(parser: ArgumentParser) -> None:
    group = parser.add_mutually_exclusive_group(required=True)
    group.add_argument("--to", choices=sorted(ENGINES), help=_("the new engine"))
    group.add_argument(
        "--cancel",
        action="store_true",
        help=_("allow changes again; possible while nothing is in etcd yet"),
    )
    parser.add_argument("--dry-run", action="store_true", help=_("only show what would be done"))
    yes_option(parser)
    parser.add_argument(
        "--confirm", metavar="WORDS", help=_("the words that you would have to type")
    )
    json_option(parser)


def _run(terminal: Terminal, options: Namespace) -> Exit:
    if options.cancel and options.dry_run:
        raise CommandError(_("--cancel has no dry run."), returncode=Exit.USAGE)
    node = get_node()
    if options.cancel:
        index = engine_migration.cancel(node, user=login_name())
        line = _("Settings can be changed again (index %d).") % index
        return terminal.answer({"index": index}, [line])
    to_etcd = options.to == ETCD
    plan = engine_migration.plan_to_etcd(node) if to_etcd else engine_migration.plan_to_raft(node)
    if options.dry_run:
        lines = [plan.text]
        if plan.refusal:
            lines.append(_("Refused: %s") % plan.refusal)
        data = {"step": plan.step, "text": plan.text, "refusal": plan.refusal}
        terminal.answer(data, lines)
        return Exit.REFUSED if plan.refusal else Exit.DONE
    if plan.refusal:
        raise CommandError(_("Refused: %s") % plan.refusal, returncode=Exit.REFUSED)
    if plan.step == "bring back":
        lost = _("Changes that only other nodes know are lost.")
        confirm_by_typing(f"{plan.text}\n{lost}", CONFIRMATION, options.confirm)
    elif plan.step != "done":
        confirm(plan.text, yes=options.yes)
    if to_etcd:
        result = engine_migration.move_to_etcd(node, plan, user=login_name())
    else:
        result = engine_migration.move_to_raft(cast("EtcdNode", node), plan)
    facts = {"count": result.settings, "index": result.index, "digest": result.digest}
    is_repair = node.config.engine == options.to
    summary = ngettext(
        "%(count)d setting as of index %(index)d, digest %(digest)s.",
        "%(count)d settings as of index %(index)d, digest %(digest)s.",
        result.settings,
    )
    lines = [
        plan.text,
        summary % facts,
        _(NEXT_WITH_SAME_ENGINE) if is_repair else _(NEXT) % {"to": options.to},
    ]
    return terminal.answer(
        {"step": plan.step, "index": result.index, "digest": result.digest}, lines
    )


ACTIONS = (
    Subcommand(
        "move",
        noop("move to etcd or back to the built-in Raft; run it on each node"),
        _arguments,
        _run,
    ),
)

"""`manage.py raft_recover`: after the loss of a majority, to join again, or for a copy."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from typing import Any

from django.core.management.base import CommandError
from django.utils.translation import gettext as _

from ...cluster.operate.recovery import (
    Recovery,
    confirm_move,
    detach,
    join_again,
    plan_detaching,
    plan_joining,
    plan_recovery,
    recover,
)
from ...cluster.report.notify_check import check_notifications
from ...exceptions import noop
from ...node.copies import Standing
from ...node.node import Node, get_node
from ..cli.command import TerminalCommand
from ..cli.files import backup_folder_option, write_last_backup
from ..cli.operator_command import confirm_by_typing
from ..cli.terminal import Exit, Terminal
from ..cli.write_options import login_name


class Command(TerminalCommand):
    """Refused while a majority answers, and on a node whose log is not the most complete one."""

    help = noop(
        "Make a new cluster of this node after most voters were lost for good. With --join: forget "
        "what this node has, after a backup, and join the cluster of the member at URL. With "
        "--detach: make a copy of a database a site of its own."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        group = parser.add_mutually_exclusive_group()
        group.add_argument("--join", metavar="URL", help=_("the URL of a member"))
        group.add_argument("--detach", action="store_true", help=_("this database is a copy"))
        group.add_argument(
            "--moved", action="store_true", help=_("this database is not a copy: it was moved here")
        )
        parser.add_argument("--plan", action="store_true", help=_("show the plan, change nothing"))
        parser.add_argument("--confirm", metavar="WORDS", help=_("the words to type, for scripts"))
        backup_folder_option(parser)

    def run(self, terminal: Terminal, options: Namespace) -> Exit:
        node = get_node()
        if options.join:
            return self._join(node, terminal, options)
        if options.detach:
            return self._detach(node, terminal, options)
        if options.moved:
            return self._moved(node, terminal, options)
        with terminal.progress(_("Asking all members ...")):
            recovery = plan_recovery(node)
        if options.plan:
            terminal.answer(as_data(recovery), as_lines(recovery))
            return Exit.REFUSED if recovery.refusal else Exit.DONE
        if recovery.refusal:
            raise CommandError(_("Refused: %s") % recovery.refusal)
        text = "\n".join([*as_lines(recovery), _(WARNING)])
        confirm_by_typing(text, recovery.words, options.confirm)
        with terminal.progress(_("Applying the log ...")) as progress:
            state = recover(node, user=login_name(), on_progress=progress.part)
        data = {"generation": state.configuration.generation, "index": state.last_applied}
        url = node.config.url
        lines = [
            _("Node %s is now a cluster of one.") % node.node_id,
            _("On each other node: manage.py raft_recover --join %s") % url,
        ]
        return terminal.answer(data, lines)

    def _join(self, node: Node, terminal: Terminal, options: Namespace) -> Exit:
        url = options.join.rstrip("/")
        facts = plan_joining(node, url)
        text = _(
            "Node %(node)s forgets its log, through index %(index)d, and joins the cluster of "
            "%(members)s."
        ) % {
            "node": node.node_id,
            "index": node.state.last_log_index,
            "members": ", ".join(facts.members),
        }
        lines = [text, _(KEEP_VISITORS_AWAY)]
        if options.plan:
            return terminal.answer({"text": text}, lines)
        if node.state.last_log_index:
            confirm_by_typing("\n".join(lines), f"forget {node.node_id}", options.confirm)
            path = write_last_backup(node, options.backup_folder)
            terminal.notify(_("A backup of what this node had: %s") % path)
        with terminal.progress(_("Waiting for the cluster ...")):
            index = join_again(node, url)
        return terminal.answer({"index": index}, [*lines, _("Done (index %d).") % index])

    def _detach(self, node: Node, terminal: Terminal, options: Namespace) -> Exit:
        standing = plan_detaching(node)
        text = _(
            "This database becomes a site of its own, with its settings and their history. The "
            "cluster of the original stays as it is."
        )
        if options.plan:
            return terminal.answer({"text": text}, [text])
        if standing is not Standing.COPY:
            confirm_by_typing(text, "detach", options.confirm)
        with terminal.progress(_("Applying the log ...")) as progress:
            state = detach(node, user=login_name(), on_progress=progress.part)
        data = {"generation": state.configuration.generation, "index": state.last_applied}
        muted = [finding.sentence for finding in check_notifications(node)]
        return terminal.answer(
            data, [text, _("Node %s is now a cluster of one.") % node.node_id, *muted]
        )

    def _moved(self, node: Node, terminal: Terminal, options: Namespace) -> Exit:
        text = _(
            "This database acts as node %s from now on. The one that it was moved from must never "
            "be started again."
        ) % (node.state.node_id,)
        if not options.plan:
            confirm_by_typing(text, f"moved {node.state.node_id}", options.confirm)
            confirm_move(node, user=login_name())
        return terminal.answer({"text": text}, [text])


WARNING = noop(
    "Make sure that the other nodes are stopped. If they are running, and only the network is "
    "down, there will be two clusters with different settings."
)
KEEP_VISITORS_AWAY = noop(
    "Keep visitors away from this node until `health/values` returns 200: a process that starts "
    "before the settings have arrived cannot read them."
)


def as_data(recovery: Recovery) -> dict[str, Any]:
    """Return the recovery report as data for --json."""
    return {
        "survivors": {
            node_id: facts.last_log_index for node_id, facts in recovery.survivors.items()
        },
        "silent": dict(recovery.silent),
        "loss": recovery.loss,
        "words": recovery.words,
        "refusal": recovery.refusal,
    }


def as_lines(recovery: Recovery) -> list[str]:
    """Return the recovery report as text: the survivors, their logs, and what may be lost."""
    ordered = sorted(recovery.survivors.items(), key=lambda item: item[1].log, reverse=True)
    lines = [
        _("%(node)s: log through index %(last)d of term %(term)d, committed %(committed)d")
        % {
            "node": node_id,
            "last": facts.last_log_index,
            "term": facts.last_log_term,
            "committed": facts.commit_index,
        }
        for node_id, facts in ordered
    ]
    silent = _("%(node)s: not available (%(problem)s)")
    lines += [silent % {"node": name, "problem": why} for name, why in recovery.silent.items()]
    lines.append(recovery.loss)
    if recovery.refusal:
        lines.append(_("Refused: %s") % recovery.refusal)
    return lines

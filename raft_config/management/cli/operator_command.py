"""Shared steps of the cluster commands: describe the operation, confirm, perform, report.

Their exit codes: 0 done, or nothing to do; 1 refused, with the reason; 2 wrong usage, or not
confirmed; 3 no leader, no majority or no answer, so try again; 4 the outcome is unknown, so repeat
the same command.
"""

from __future__ import annotations

import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Final

from django.core.management.base import CommandError
from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...cluster.operate import operations
from ...cluster.operate.plans import Operation
from ...cluster.report.finding_types import Finding, Level
from ...exceptions import noop
from .terminal import Exit, Terminal, prompt
from .write_options import login_name, seconds

FORCE: Final = noop("do it in spite of a refusal, where that is safe; the refusal says so")


def operation_options(parser: ArgumentParser) -> None:
    yes_option(parser)
    parser.add_argument("--timeout", type=seconds, metavar="SECONDS", help=_("how long to try"))


def yes_option(parser: ArgumentParser) -> None:
    parser.add_argument("--yes", action="store_true", help=_("do not ask for confirmation"))


def operate(terminal: Terminal, options: Namespace, operation: Operation) -> Exit:
    """Show what the operation will do, get confirmation, run it, and report."""
    operation = replace(operation, user=login_name())
    force = bool(getattr(options, "force", False))
    plan = operations.plan(operation, timeout_seconds=options.timeout)
    if plan.refusal and not (force and plan.may_force):
        refused = _("Refused: %s") % plan.refusal
        hint = " " + _("Add --force to do it anyway.") if plan.may_force else ""
        raise CommandError(refused + hint, returncode=Exit.REFUSED)
    if plan.is_done:
        return terminal.answer({"done": False, "text": plan.text, "index": 0}, [plan.text])
    confirm(plan.text, yes=options.yes)
    terminal.notify(_("Waiting for the cluster ..."))
    result = operations.perform(operation, force=force, timeout_seconds=options.timeout)
    ending = _("Done (index %d).") % result.index if result.index else _("Done.")
    return terminal.answer(
        {"done": True, "text": result.text, "index": result.index}, [result.text, ending]
    )


def confirm(text: str, *, yes: bool) -> None:
    """Prompt for confirmation; a script has to pass --yes."""
    if yes:
        return
    # The letters are the same in every language, because people type them without reading.
    if _prompt(text, _("Do it? [y/N]")).lower() not in ("y", "yes"):
        raise CommandError(_("Nothing was done."), returncode=Exit.USAGE)


def confirm_by_typing(text: str, words: str, typed: str | None) -> None:
    """Ask a person to type the words; a script gives them with --confirm."""
    if typed is None:
        question = _('Type "%s" to do it:') % words
        typed = _prompt(text, question, option=f'--confirm "{words}"')
    if typed != words:
        problem = _('Nothing was done: "%s" was not typed.') % words
        raise CommandError(problem, returncode=Exit.USAGE)


def _prompt(plan: str, question: str, option: str = "--yes") -> str:
    """Prompt at the terminal and return the input. Raises CommandError without a terminal."""
    if not sys.stdin.isatty():
        # Say first that nothing was done, because the description reads as if it had been.
        problem = _(
            "Nothing was done, because there is no terminal for a prompt. Add %(option)s to "
            "confirm: %(plan)s"
        )
        facts = {"option": option, "plan": " ".join(plan.split())}
        raise CommandError(problem % facts, returncode=Exit.USAGE)
    try:
        return prompt(f"{plan}\n{question} ").strip()
    except EOFError:
        return ""


def report(
    terminal: Terminal, findings: Sequence[Finding], only_in_json: Collection[str] = ()
) -> Exit:
    """Print each finding and a summary. The exit code is 1 if there is an error."""
    errors = sum(finding.level is Level.ERROR for finding in findings)
    warnings = sum(finding.level in (Level.WARNING, Level.UNKNOWN) for finding in findings)
    if errors:
        summary = ngettext(
            "Found %(count)d error. Correct it, then run this command again.",
            "Found %(count)d errors. Correct the first one, then run this command again.",
            errors,
        )
    elif warnings:
        summary = ngettext(
            "There is no error, but %(count)d finding needs attention.",
            "There is no error, but %(count)d findings need attention.",
            warnings,
        )
    else:
        summary = _("Everything is in order.")
    facts = {"count": errors or warnings}
    data = {"errors": errors, "findings": [finding.as_data() for finding in findings]}
    lines = [str(finding) for finding in findings if finding.code not in only_in_json]
    terminal.answer(data, [*lines, summary % facts])
    return Exit.REFUSED if errors else Exit.DONE

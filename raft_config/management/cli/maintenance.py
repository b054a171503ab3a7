"""stale, reencrypt, stubs: after settings were removed or renamed, or encryption keys replaced."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...conf.translation import localized_message
from ...exceptions import noop
from ...schema import declared, present_names, resolve, stubs
from ...schema.resolution import ignored_changes
from ...state_machine import Origin, Rewrite, Scheduled
from ...writing.answering.outcomes import WriteOutcome, write
from ...writing.planning.maintenance import (
    Rewriting,
    StaleNames,
    find_reencryption,
    find_stale,
    history_with_older_keys,
)
from .command import Subcommand
from .diffs import text_line
from .files import write_text
from .terminal import Exit, Terminal, local_time, one_line
from .write_options import author_from_options, catch_up, note_options


def _rewrite(options: Namespace, command: Rewrite | None) -> WriteOutcome:
    return write(
        lambda: Rewriting(command) if command else None,
        author_from_options(options, Origin.MAINTENANCE),
    )


# -- stale


def _stale_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--prune",
        action="store_true",
        help=_(
            "remove these values. Do it when no node runs a release that still declares them. A "
            "value under a former name is kept under the present one"
        ),
    )
    note_options(parser)


def _stale(terminal: Terminal, options: Namespace) -> Exit:
    if options.prune:
        catch_up(terminal, options)
    stale = find_stale()
    lines = _stale_lines(stale)
    data = _stale_data(stale)
    renamed = {name: declared()[name].renamed_from for name in stale.renamed.values()}
    command = Rewrite("", texts=stale.texts, renamed=renamed, removed=stale.removed)
    index = 0
    if options.prune:
        index = _rewrite(options, command if lines else None).index
    lines += [_in_rules_line(old, stale) for old in stale.in_rules]
    if not index:
        terminal.answer(data, lines or [_("Nothing is stale")])
        return Exit.FOUND if lines else Exit.DONE
    lines += [
        _("Removed the former name %(old)s; %(name)s keeps its value") % {"old": old, "name": name}
        for old, name in stale.renamed.items()
    ]
    ending = _("Done (index %d)") % index
    if stale.removed:
        facts = {"names": one_line(", ".join(stale.removed)), "index": index}
        ending = _("Removed %(names)s (index %(index)d)") % facts
    return terminal.answer({**data, "index": index}, [*lines, ending])


def _stale_data(stale: StaleNames) -> dict[str, object]:
    data: dict[str, object] = {"stale": list(stale.removed), "renamed": stale.renamed}
    scheduled = {}
    for name in stale.removed:
        if rows := stale.scheduled_for(name):
            scheduled[name] = [row.schedule_id for row in rows]
    if stale.in_rules:
        data["in_rules"] = stale.in_rules
    if scheduled:
        data["scheduled"] = scheduled
    if ignored := ignored_changes(stale.state.values):
        data["ignored"] = list(ignored)
    return data


def _stale_lines(stale: StaleNames) -> list[str]:
    def line(text: str, name: str, present_name: str) -> str:
        value = stale.state.text_of(name)
        shown = _("a scheduled change") if value is None else text_line(present_name, value)
        return text % {"old": one_line(name), "name": present_name, "value": shown}

    removed = _("%(old)s: no longer declared: %(value)s")
    renamed = _("%(old)s: the former name of %(name)s: %(value)s")
    unsalted = _("%s: its shares still depend on its former name")
    lines = []
    for name in stale.removed:
        lines.append(line(removed, name, name))
        lines += [_scheduled_line(name, row) for row in stale.scheduled_for(name)]
    ignored = ignored_changes(stale.state.values)
    for old, name in stale.renamed.items():
        lines.append(line(renamed, old, name))
        if old in ignored:
            lines.append(_ignored_line(name, stale))
    lines += [unsalted % name for name in stale.unsalted]
    return lines


def _in_rules_line(old: str, stale: StaleNames) -> str:
    if old in present_names():
        text = _(
            "%(old)s: the rules of %(names)s still use this former name. Keep renamed_from until "
            "you have edited them"
        )
    elif old not in stale.state.values:
        text = _("%(old)s: neither declared nor stored, so its rules in %(names)s never hold")
    else:
        text = _(
            "%(old)s: no longer declared, but the rules of %(names)s name it. --prune keeps it "
            "until you have edited them"
        )
    return text % {"old": one_line(old), "names": ", ".join(stale.in_rules[old])}


def _ignored_line(name: str, stale: StaleNames) -> str:
    text = _(
        "This value is ignored, although it was saved later, and --prune deletes it. %(name)s has "
        "the value: %(value)s"
    )
    in_use = resolve(stale.state.values)[name]
    return "  " + text % {"name": name, "value": text_line(name, in_use.text)}


def _scheduled_line(name: str, row: Scheduled) -> str:
    text = _("--prune also deletes it from scheduled change %(id)d, at %(when)s: %(value)s")
    facts = {
        "id": row.schedule_id,
        "when": local_time(row.apply_at),
        "value": text_line(name, row.values[name]),
    }
    return f"    {text % facts}"


# -- reencrypt


def _reencrypt(terminal: Terminal, options: Namespace) -> Exit:
    catch_up(terminal, options)
    reencryption = find_reencryption()
    problems = {name: localized_message(error) for name, error in reencryption.problems.items()}
    lines = [
        _("%(name)s: %(problem)s; skipped, set it again") % {"name": name, "problem": problem}
        for name, problem in problems.items()
    ]
    command = Rewrite("", texts=reencryption.texts) if reencryption.texts else None
    outcome = _rewrite(options, command)
    index = outcome.index or None
    names = outcome.names if outcome.is_retry else reencryption.names
    if older := history_with_older_keys():
        text = _(
            "Earlier values of %s in the history still need an older key, and so do earlier "
            "backups. Keep that key for as long as you may want to restore them."
        )
        lines.append(text % ", ".join(older))
    if index:
        facts = {"names": ", ".join(names), "index": index}
        lines.append(_("Encrypted %(names)s again (index %(index)d)") % facts)
    else:
        lines.append(_("Nothing to do"))
    data = {"names": names, "problems": problems, "history": older, "index": index}
    return terminal.answer(data, lines)


# -- stubs


def _stubs_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--output",
        metavar="FILE",
        help=_("write to a .pyi file, beside your module that imports `config`"),
    )


def _stubs(terminal: Terminal, options: Namespace) -> Exit:
    text = stubs()
    if options.output in (None, "-"):
        terminal.out.write(text, ending="")
    else:
        write_text(options.output, text)
        count = len(declared())
        summary = ngettext("Wrote the type of %d setting", "Wrote the types of %d settings", count)
        terminal.answer(None, [summary % count])
    return Exit.DONE


ACTIONS = (
    Subcommand(
        "stale",
        noop("show stored values without a setting; the exit code is 6 if there are any"),
        _stale_arguments,
        _stale,
    ),
    Subcommand(
        "reencrypt",
        noop("encrypt all secrets, also scheduled ones, with the first of ENCRYPTION_KEYS"),
        note_options,
        _reencrypt,
    ),
    Subcommand(
        "stubs",
        noop("write the types of `config.NAME`, for editors and type checkers"),
        _stubs_arguments,
        _stubs,
    ),
)

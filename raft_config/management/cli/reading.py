"""list, get, explain. Scripts call `get` often, so nothing that writes is imported here."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from dataclasses import asdict
from typing import Any

from django.core.management.base import CommandError
from django.utils.translation import gettext as _

from ...exceptions import noop
from ...live import config
from ...live.explanation import Explanation, default_reason, described_visitor, explain
from ...live.pins import pinned_at
from ...live.value_set import Loaded
from ...live.visitor.visitors import Visitor
from ...schema import MASK, declared, groups
from ...schema.showing.formatting import json_value
from .command import Subcommand, one_version, require_setting
from .diffs import present_line, value_line
from .terminal import Exit, Terminal, json_option, one_line
from .times import instant


def _visitor_options(parser: ArgumentParser, user_help: str) -> None:
    parser.add_argument("--user", metavar="NAME", help=user_help)
    parser.add_argument(
        "--with",
        action="append",
        default=[],
        dest="known",
        metavar="ATTRIBUTE=VALUE",
        help=_("another attribute of the visitor, like --with country=CH"),
    )


def _time_option(parser: ArgumentParser) -> None:
    when = _("show the value at a past or future time, like 2030-01-31T08:00 or +2d")
    parser.add_argument("--at", type=instant, metavar="WHEN", help=when)


def _list_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--changed", action="store_true", help=_("only settings that do not have their default")
    )
    parser.add_argument("--group", help=_("only the settings of this group"))
    _visitor_options(parser, _("show the values that this user gets, and why"))
    _time_option(parser)
    json_option(parser)


def _list(terminal: Terminal, options: Namespace) -> Exit:
    names = list(declared())
    if options.group is not None:
        if options.group not in groups():
            facts = {"group": options.group, "known": ", ".join(filter(None, groups())) or "-"}
            raise CommandError(_("There is no group %(group)s. Groups are: %(known)s.") % facts)
        names = groups()[options.group]
    rows = []
    lines = []
    with one_version():
        has_visitor = options.user is not None or options.known
        visitor = described_visitor(options.user, options.known) if has_visitor else None
        for name in names:
            with pinned_at(options.at) as loaded:
                is_changed = config.source(name) != "default" or name in loaded.unreadable
                if is_changed or not options.changed:
                    row, line = _listed(name, loaded, visitor)
                    rows.append(row)
                    lines.append(line)
    return terminal.answer(rows, lines)


def _listed(name: str, loaded: Loaded, visitor: Visitor | None) -> tuple[dict[str, Any], str]:
    """One setting, for a script and for people."""
    from ...cluster.report.status import is_single_site  # it loads the node

    row = _setting_data(name, loaded)
    if visitor is None:
        source = loaded.problem_of(name) or config.source(name)
        if source == "cluster" and is_single_site():
            source = "stored"
        elif source == "default" and not loaded.is_present:
            source = default_reason(loaded)
        return row, f"{present_line(name, loaded)}  ({source})"
    explanation = explain(name, visitor)
    row["value"] = json_value(declared()[name], explanation.value)
    row["condition"] = explanation.condition or None
    row["reason"] = explanation.reason
    row["is_certain"] = explanation.is_certain
    return row, _explanation_line(name, explanation)


def _explanation_line(name: str, explanation: Explanation) -> str:
    reason = one_line(explanation.reason)
    if not explanation.is_certain:
        return f"{name}: {reason}"
    return f"{name} = {value_line(declared()[name], explanation.value)}  ({reason})"


def _setting_data(name: str, loaded: Loaded) -> dict[str, Any]:
    setting = declared()[name]
    data = {"name": name, "value": json_value(setting, config[name])}
    conditional = loaded.conditional.get(name)
    if conditional is not None:
        data["when"] = json_value(setting, conditional)["when"]
    if name in loaded.off:
        data["switched_off"] = True
        data["held"] = json_value(setting, loaded.off[name])
    data["default"] = json_value(setting, setting.default)
    data["type"] = setting.kind_name
    data["group"] = setting.group
    data["source"] = config.source(name)
    if problem := loaded.problem_of(name):
        data["problem"] = problem
    if loaded.is_present:
        data["index"] = loaded.index_of(name)
    return data


def _get_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("name")
    parser.add_argument(
        "--linearizable",
        action="store_true",
        help=_("ask the leader first, so that no change made until now is missing"),
    )
    _time_option(parser)
    json_option(parser)


def _get(terminal: Terminal, options: Namespace) -> Exit:
    setting = require_setting(options.name)
    if options.linearizable:
        config.read(options.name, consistency="linearizable")
    with one_version(as_stored=options.linearizable), pinned_at(options.at) as loaded:
        # Mask only declared secrets: like Python code, a script can read other passwords.
        text = MASK if setting.secret else setting.write(config[options.name])
        if problem := loaded.problem_of(options.name):
            terminal.err.write(one_line(problem))
        elif options.at and config.source(options.name) == "default":
            terminal.err.write(f"{options.name}: {default_reason(loaded)}")
        return terminal.answer(_setting_data(options.name, loaded), [text], exact=True)


def _explain_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("name")
    _visitor_options(parser, _("the user who reads the setting"))
    _time_option(parser)
    json_option(parser)


def _explain(terminal: Terminal, options: Namespace) -> Exit:
    setting = require_setting(options.name)
    visitor = described_visitor(options.user, options.known)
    with one_version(), pinned_at(options.at):
        explanation = explain(options.name, visitor)
    data = {
        "name": options.name,
        "value": json_value(setting, explanation.value),
        "source": explanation.source,
        "condition": explanation.condition or None,
        "is_certain": explanation.is_certain,
        "verdicts": [asdict(verdict) for verdict in explanation.verdicts],
    }
    reasons = [
        one_line(f"  {verdict.condition}: {verdict.reason}") for verdict in explanation.verdicts
    ]
    reasons += [
        one_line("  " + _("Assumed: %s") % assumption) for assumption in explanation.assumed
    ]
    line = _explanation_line(options.name, explanation)
    return terminal.answer(data, [line, *reasons] if options.verbosity > 1 else [line])


ACTIONS = (
    Subcommand("list", noop("show all settings and their values"), _list_arguments, _list),
    Subcommand("get", noop("print one value, as `set` takes it"), _get_arguments, _get),
    Subcommand(
        "explain",
        noop("show which value a visitor gets, and why"),
        _explain_arguments,
        _explain,
    ),
)

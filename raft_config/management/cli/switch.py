"""switch-off, resume."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from functools import partial

from django.core.management.base import CommandError
from django.utils.translation import gettext as _

from ...conf.translation import localized_message
from ...exceptions import NotLeaderError, PeerUnavailableError, UnavailableError, noop
from ...live.cache import latest
from ...live.setting_state import state_in
from ...writing.answering.outcomes import WriteOutcome
from ...writing.planning.plan import plan_switch
from .command import Subcommand, require_setting
from .diffs import present_line
from .terminal import Exit, Terminal, one_line
from .write_options import consequence_lines, plan_options, write, write_plan


def _switch_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("names", nargs="+", metavar="NAME")
    plan_options(parser)


def _switch(terminal: Terminal, options: Namespace, *, off: bool) -> Exit:
    names = list(dict.fromkeys(options.names))
    for name in names:
        require_setting(name)
    make_plan = partial(plan_switch, *names, off=off)
    if options.dry_run:
        return write_plan(terminal, options, make_plan)
    try:
        outcome = write(options, make_plan)
    except (NotLeaderError, PeerUnavailableError, UnavailableError) as error:
        if not off:
            raise
        sentences = [localized_message(error), *map(_way_out, names)]
        raise CommandError(one_line(" ".join(sentences)), returncode=Exit.TRY_AGAIN) from error
    loaded = latest()
    lines = [present_line(name, loaded) for name in names]
    lines += _summary(names, outcome, off=off)
    lines += consequence_lines(outcome)
    data = {**outcome.as_data(), "name": names[0], "names": names, "switched_off": off}
    return terminal.answer(data, lines)


def _way_out(name: str) -> str:
    """How to override a setting while no change can be saved."""
    variable = require_setting(name).env
    if variable:
        advice = _(
            "If it cannot wait, override %(name)s with the environment variable %(variable)s on "
            "each node, and restart its processes."
        )
    else:
        advice = _(
            'If it cannot wait, add env="%(name)s" to the declaration of %(name)s, set that '
            "environment variable on each node, and restart its processes."
        )
    return advice % {"name": name, "variable": variable}


def _summary(names: Sequence[str], outcome: WriteOutcome, *, off: bool) -> list[str]:
    """Say what was done. Of several settings, also name those that an undo would leave alone."""
    switched = {
        name for name, old, _new in outcome.differences if state_in(name, old).is_off != off
    }
    if off:
        ending = _("Switched off (index %d)")
    elif switched:
        ending = _("Resumed (index %d)")
    elif len(names) == 1:
        ending = _("It was not switched off (index %d)")
    else:
        return [_("None of them was switched off (index %d)") % outcome.index]
    lines = [ending % outcome.index]
    unchanged = ", ".join(name for name in names if name not in switched)
    if unchanged and len(names) > 1:
        remark = _("Already switched off before: %s") if off else _("Not switched off before: %s")
        lines.append(remark % unchanged)
    return lines


ACTIONS = (
    Subcommand(
        "switch-off",
        noop("switch a setting off for everybody, and keep its conditions"),
        _switch_arguments,
        partial(_switch, off=True),
    ),
    Subcommand(
        "resume",
        noop("end a switch-off: the same visitors get the same values again"),
        _switch_arguments,
        partial(_switch, off=False),
    ),
)

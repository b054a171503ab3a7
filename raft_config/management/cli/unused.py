"""unused: find unreferenced settings, flags that have not changed lately, and invalid names."""

from __future__ import annotations

import time
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from django.core.management.base import CommandError
from django.db.models import Min
from django.utils.translation import gettext as _

from ... import history
from ...checks.source.project_files import TEXTS, ProjectFiles, project_folders
from ...checks.source.project_names import settings_named_in, wrong_names_in
from ...checks.source.template_names import undeclared_in_template
from ...conf import get_config
from ...exceptions import noop
from ...history.states import segment_uses
from ...live.value_set import Loaded
from ...models import Change
from ...schema import declared, display
from .command import Subcommand, one_version
from .terminal import Exit, Terminal, json_option, one_line

DAY_SECONDS: Final = 24 * 3600


def _arguments(parser: ArgumentParser) -> None:
    where = _("where to search (default: the folders of the project, its apps and its templates)")
    parser.add_argument("folders", nargs="*", type=Path, metavar="FOLDER", help=where)
    parser.add_argument("--days", type=int, default=90, help=_("for flags (default: 90)"))
    json_option(parser)


def _unused(terminal: Terminal, options: Namespace) -> Exit:
    for folder in options.folders:
        if not folder.is_dir():
            raise CommandError(_("%s is not a folder.") % folder)
    files = ProjectFiles(options.folders or project_folders(or_current_folder=True))
    named: set[str] = set()
    wrong = []
    hints = []
    for file in files.read():
        named |= settings_named_in(file)
        for use, problem in wrong_names_in(file):
            wrong.append({"flag": use.flag, "place": use.place, "problem": problem})
        for place, problem in undeclared_in_template(file):
            hints.append({"place": place, "problem": problem})

    removable = [name for name, setting in declared().items() if not setting.permanent]
    with one_version(as_stored=True) as loaded:
        ages = dict(_flag_ages(loaded))
        named |= {use.segment for use in segment_uses(loaded.stored)}
    unnamed = [name for name in removable if name not in named]
    old_flags = {name for name, days in ages.items() if days >= options.days}
    settled = {name: ages[name] for name in removable if name in old_flags}

    lines = [_("%s: no code or template names it") % name for name in unnamed]
    for name, days in settled.items():
        value = display(declared()[name], loaded.values[name])
        facts = {"name": name, "value": value, "days": days}
        lines.append(_("%(name)s: %(value)s for everybody for %(days)d days") % facts)
    has_unused = bool(lines)
    if not has_unused:
        lines.append(_("Nothing is unused"))
    lines += [f"{mistake['place']}: {mistake['problem']}" for mistake in (*wrong, *hints)]

    notes = _notes(files, has_unused=has_unused)
    data = {
        "unnamed": unnamed,
        "settled": settled,
        "undeclared": wrong,
        "in_templates": hints,
        "notes": notes,
    }
    terminal.answer(data, map(one_line, [*lines, *notes]))
    return Exit.FOUND if has_unused or wrong else Exit.DONE


def _notes(files: ProjectFiles, *, has_unused: bool) -> list[str]:
    searched = _(
        "Searched %s, without tests and migrations. Not seen: names that are computed, installed "
        "packages, clients of the API, and the age of a flag that was never changed."
    )
    others = _("Outside the folders of templates, only these files were read: %s")
    notes = [
        searched % ", ".join(map(str, files.folders)),
        others % " ".join(sorted({".py", *TEXTS})),
    ]
    if has_unused:
        notes.append(_("To keep a setting out of this list, declare it with permanent=True."))
    notes += [_("Not searched, because it cannot be read: %s") % path for path in files.unreadable]
    return notes


def _flag_ages(loaded: Loaded) -> Iterator[tuple[str, int]]:
    """Yield (name, age in days) for flags with one value for all and no scheduled change."""
    scheduled = {name for schedule in history.scheduled() for name in schedule.values}
    last_changes = history.latest()
    oldest = Change.objects.using(get_config().database).aggregate(at=Min("changed_at"))["at"]
    for name, setting in declared().items():
        value = loaded.values[name]
        if not isinstance(value, bool) or name in scheduled or setting.is_from_environment:
            continue
        conditional = loaded.conditional.get(name)
        if conditional and any(case_value != value for _text, case_value in conditional.cases):
            continue
        changed_at = None
        if name in last_changes:
            changed_at = last_changes[name].note.changed_at
        elif loaded.index_of(name):
            # A stored value whose change was trimmed from the history predates the oldest entry.
            changed_at = oldest
        if changed_at:
            yield name, int(time.time() - changed_at) // DAY_SECONDS


ACTIONS = (
    Subcommand(
        "unused",
        noop("show settings that may no longer be needed; the exit code is 6 if there are any"),
        _arguments,
        _unused,
    ),
)

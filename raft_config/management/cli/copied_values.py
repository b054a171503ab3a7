"""Copying values that another settings app has stored to this cluster, as one change."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from django.core.exceptions import ValidationError
from django.utils.translation import gettext as _

from ...conf import given_keys
from ...conf.translation import localized_message
from ...live import config
from ...schema import SchemaError, declared
from .diffs import Differences, difference_data, difference_lines, environment_lines, printed
from .terminal import Exit, Terminal
from .write_options import write, write_options


@dataclass
class CopyPlan:
    """What will happen to each value that the other app has stored."""

    values: dict[str, Any] = field(default_factory=dict)
    expected: dict[str, int] = field(default_factory=dict)
    kept: list[str] = field(default_factory=list)
    """Names that have another value in the cluster already."""
    fixed: list[str] = field(default_factory=list)
    """Names that an environment variable of this node decides."""
    problems: dict[str, str] = field(default_factory=dict)


def copy_options(parser: ArgumentParser) -> None:
    """The options of each command that copies values."""
    parser.add_argument("--dry-run", action="store_true", help=_("only show what would change"))
    parser.add_argument(
        "--overwrite", action="store_true", help=_("also settings that were changed here already")
    )
    parser.add_argument(
        "--partial", action="store_true", help=_("copy the others if some values cannot be copied")
    )
    write_options(parser)


def copy_values(
    terminal: Terminal,
    options: Namespace,
    stored: Mapping[str, Any],
    *,
    app: str,
    notes: Sequence[str] = (),
) -> Exit:
    """Copy the values by name; a SchemaError in place of a value is why it cannot be copied.

    `notes` say what is different here, or is left behind.
    """
    plan = _plan(stored, overwrite=options.overwrite)
    changes = _changes(plan)
    lines = [
        *difference_lines(changes),
        *(
            _("%s: changed here already, skipped (--overwrite copies it)") % name
            for name in plan.kept
        ),
        *environment_lines(plan.fixed),
        *(
            _("%(name)s: cannot be copied: %(problem)s") % {"name": name, "problem": problem}
            for name, problem in plan.problems.items()
        ),
        *notes,
    ]
    is_refused = bool(plan.problems) and not options.partial
    done: Mapping[str, Any] = {"index": None}
    ending = _("Nothing to copy")
    if is_refused:
        ending = (
            _("Nothing was copied. Correct these values in %s, or add --partial to copy the others")
            % app
        )
    elif options.dry_run and plan.values:
        ending = _("Nothing was copied: this is a dry run")
    elif plan.values:
        done = write(options, plan.values, expected=plan.expected, origin="import")
        facts = {"count": len(plan.values), "index": done["index"]}
        ending = _("Copied %(count)d (index %(index)d)") % facts
    data = {"changes": difference_data(changes), "kept": plan.kept, "problems": plan.problems}
    data["notes"] = list(notes)
    terminal.answer({**data, **done}, [*lines, ending])
    return Exit.REFUSED if is_refused else Exit.DONE


def declarations_to_paste(sources: Mapping[str, str]) -> list[str]:
    """Lines that add to keys of RAFT_CONFIG; `sources` has the Python code for each key.

    They must keep what the project has: a node would lose its name, its peers and its settings.
    """
    given = given_keys()
    lines = ["    **RAFT_CONFIG,"] if given else []
    for key, source in sources.items():
        both = f'dict({source}) | dict(RAFT_CONFIG["{key}"])'  # FIELDSETS may be pairs
        lines += f'    "{key}": {both if key in given else source},'.split("\n")
    return ["RAFT_CONFIG = {", *lines, "}"]


def declare_first(
    terminal: Terminal, undeclared: Iterable[str], snippet: list[str], *, is_dry: bool
) -> Exit:
    """Nothing can be copied before the settings are declared: say how."""
    names = list(undeclared)
    title = _("Not declared yet: %s. Add this to the Django settings:") % ", ".join(names)
    terminal.answer({"undeclared": names, "paste": "\n".join(snippet)}, [title, "", *snippet])
    return Exit.DONE if is_dry else Exit.REFUSED


def _plan(stored: Mapping[str, Any], *, overwrite: bool) -> CopyPlan:
    plan = CopyPlan()
    with config.pinned() as loaded:
        for name, raw in stored.items():
            if declared()[name].is_from_environment:
                plan.fixed.append(name)
                continue
            try:
                value = _cleaned(name, raw)
            except (SchemaError, ValidationError) as error:
                plan.problems[name] = localized_message(error)
                continue
            if repr(value) == repr(loaded.values[name]):
                continue
            index = loaded.index_of(name)
            if index and not overwrite:
                plan.kept.append(name)
                continue
            plan.values[name] = value
            plan.expected[name] = index
    return plan


def _cleaned(name: str, raw: Any) -> Any:
    if isinstance(raw, SchemaError):
        raise raw
    return declared()[name].clean(raw)


def _changes(plan: CopyPlan) -> Differences:
    in_order = [name for name in declared() if name in plan.values]
    with config.pinned():
        return {
            name: (
                printed(declared()[name], config[name]),
                printed(declared()[name], plan.values[name]),
            )
            for name in in_order
        }

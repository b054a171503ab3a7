"""Copying values that another settings app has stored to this cluster, as one change."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from django.core.exceptions import ValidationError
from django.utils.translation import gettext as _

from ....conf import given_keys
from ....conf.translation import localized_message
from ....exceptions import noop
from ....live.pins import pinned
from ....live.value_set import Loaded
from ....schema import Conditional, SchemaError, Setting, declared
from ....schema.declarations import equals_default
from ....schema.sameness import is_same
from ....state_machine import Origin
from ....writing.answering.outcomes import WriteOutcome
from ....writing.forecasting.differences import Difference
from ....writing.planning.plan import ChangePlan
from ..diffs import difference_data, difference_lines, skipped_lines
from ..terminal import Exit, Terminal, one_line
from ..write_options import catch_up, consequence_lines, plan_options, write

_NUMBER_TYPES: Final = {"int": "int", "float": "float", "decimal": "Decimal"}


def copy_options(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--overwrite", action="store_true", help=_("also replace values that are stored here")
    )
    parser.add_argument(
        "--partial", action="store_true", help=_("copy the others if some values cannot be copied")
    )
    plan_options(parser)


def copy_values(
    terminal: Terminal,
    options: Namespace,
    stored: Mapping[str, Any],
    *,
    app: str,
    notes: Sequence[str] = (),
    has_rules: bool = False,
    refusal: str = "",
) -> Exit:
    """Copy the values in `stored`, which maps each name to a value or an error.

    An error explains why that value cannot be copied. `notes` list what behaves differently here,
    or is not copied. If the other app `has_rules`, as waffle does, each value also replaces the
    setting's rules here, and is stored even if it equals the default, which somebody may edit.
    `refusal` replaces the advice for values that cannot be copied.
    """
    catch_up(terminal, options)
    with pinned(as_stored=True) as loaded:
        present = dict(loaded.values)
        if has_rules:
            present |= {**loaded.conditional, **loaded.off}
        plan, problems = _plan(stored, loaded, present, stores_defaults=has_rules)
    new_values = {**plan.values, **{name: declared()[name].default for name in plan.reset}}
    kept = [name for name in new_values if plan.expected[name] and not options.overwrite]
    not_copied = [Difference.of_values(name, present[name], new_values[name]) for name in kept]
    plan = plan.only(new_values.keys() - kept)
    is_refused = bool(problems) and not options.partial
    outcome = WriteOutcome(0) if is_refused else write(options, lambda: plan, Origin.IMPORT)
    if outcome.is_retry:
        changes = outcome.differences
    else:
        names = [name for name in declared() if name in new_values and name not in kept]
        changes = [Difference.of_values(name, present[name], new_values[name]) for name in names]

    lines = difference_lines(changes)
    skipped = _("Skipped, because another value is stored here: %s")
    lines += [skipped % line for line in difference_lines(not_copied)]
    lines += skipped_lines(plan)
    for name, problem in problems.items():
        facts: dict[str, object] = {"name": name, "problem": problem}
        lines.append(_("%(name)s: cannot be copied: %(problem)s") % facts)
    lines += notes
    if is_refused:
        ending = refusal or (
            _("Nothing was copied. Correct these values in %s, or add --partial to copy the others")
            % app
        )
    elif outcome.index:
        facts = {"count": len(changes), "index": outcome.index}
        ending = _("Copied %(count)d (index %(index)d)") % facts
    elif not plan.is_empty:
        ending = _("Nothing was copied: this is a dry run")
    elif kept:
        ending = _("Nothing was copied")
    else:
        ending = _("Nothing to copy")
    lines += [ending, *consequence_lines(outcome)]
    if kept:
        reminder = _(
            "Different here and in %(app)s: %(names)s. Add --overwrite to copy from %(app)s."
        )
        lines.append(reminder % {"app": app, "names": ", ".join(kept)})
    data = {"changes": difference_data(changes), "kept": kept, "problems": problems}
    terminal.answer({**data, "notes": list(notes), **outcome.as_data()}, lines)
    return Exit.REFUSED if is_refused else Exit.DONE


def declarations_to_paste(sources: Mapping[str, str]) -> list[str]:
    """Return Python lines that extend RAFT_CONFIG. `sources` maps each key to its code.

    The lines must keep the project's existing keys, or a node would lose its id, its peers and its
    settings.
    """
    existing_keys = given_keys()
    lines = ["    **RAFT_CONFIG,"] if existing_keys else []
    for key, source in sources.items():
        code = source
        if key in existing_keys:
            code = f'dict({source}) | dict(RAFT_CONFIG["{key}"])'  # FIELDSETS may be pairs
        lines += f'    "{key}": {code},'.split("\n")
    return ["RAFT_CONFIG = {", *lines, "}"]


def declare_first(
    terminal: Terminal,
    undeclared: Iterable[str],
    snippet: list[str],
    *,
    is_dry: bool,
    notes: Sequence[str] = (),
) -> Exit:
    """Show the declarations that the project must add before anything can be copied."""
    names = list(undeclared)
    title = _("Not declared yet: %s. Add this to the Django settings:") % ", ".join(names)
    # Print the notes as comments, so that everything below the title can be pasted.
    comments = [f"# {one_line(note)}" for note in notes]
    data = {"undeclared": names, "paste": "\n".join(snippet), "notes": list(notes)}
    terminal.answer(data, [title, "", *snippet, *comments])
    return Exit.DONE if is_dry else Exit.REFUSED


def not_declared(names: Iterable[str]) -> dict[str, SchemaError]:
    """Return an error for each name, so that `copy_values` skips it with --partial."""
    problem = noop("it is not declared; without --partial, this command prints the lines to add")
    return {name: SchemaError(problem) for name in names}


def _plan(
    stored: Mapping[str, Any], loaded: Loaded, present: Mapping[str, Any], *, stores_defaults: bool
) -> tuple[ChangePlan, dict[str, str]]:
    """Return a plan with the values that differ, and why other values cannot be copied."""
    problems = {
        name: localized_message(raw)
        for name, raw in stored.items()
        if isinstance(raw, SchemaError | ValidationError)
    }
    plan = ChangePlan({name: stored[name] for name in stored if name not in problems})
    plan = plan.limited_to(None)
    values: dict[str, Any] = {}
    reset = []
    for name, raw in plan.values.items():
        setting = declared()[name]
        try:
            value = setting.clean(raw)
        except (SchemaError, ValidationError) as error:
            if not equals_default(setting, raw):
                problems[name] = localized_message(error) + _advice_if_cleared(setting, raw)
            elif present[name] != setting.default:  # an invalid default cannot be stored
                reset.append(name)
            continue
        uses_default = not loaded.index_of(name) or name in loaded.unreadable
        if not is_same(value, present[name]) or (stores_defaults and uses_default):
            had_rules = isinstance(present[name], Conditional)
            values[name] = loaded.without_conditions(name, value) if had_rules else value
    expected = {name: loaded.index_of(name) for name in (*values, *reset)}
    return replace(plan, values=values, reset=tuple(reset), expected=expected), problems


def _advice_if_cleared(setting: Setting[Any], raw: object) -> str:
    """A sentence to append if somebody has emptied a number, which the other app has allowed."""
    type_name = _NUMBER_TYPES.get(setting.kind_name)
    if raw != "" or type_name is None:
        return ""
    advice = _(
        "The stored value is empty. To allow that, declare it as Setting(..., type=%s | None). "
        "Your code then reads None."
    )
    return " " + advice % type_name

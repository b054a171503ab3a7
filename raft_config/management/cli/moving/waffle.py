"""import_waffle: copy the flags, switches and samples that a project has stored with django-waffle.

    waffle                          raft_config
    flag "new-checkout"       -->   NEW_CHECKOUT: on for some visitors, by conditions
    switch "maintenance"      -->   MAINTENANCE: on or off
    sample "profiling", 5 %   -->   PROFILING: on for 5 % of the visitors
    its own field `customers` -->   "customer is one of 7, 12", with --relation customers=customer

Each visitor keeps the answer where a condition can express it. All other cases are listed.
"""

from __future__ import annotations

import re
import shlex
from argparse import ArgumentParser, Namespace
from collections.abc import Container, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from django.apps import apps
from django.contrib.auth import get_user_model
from django.core.exceptions import FieldError
from django.core.management.base import CommandError
from django.db import DatabaseError, models
from django.utils.translation import gettext as _

from ....checks.source.project_names import FlagUse
from ....conf import get_config
from ....conf.loader import has_locale_middleware, site_languages
from ....exceptions import noop
from ....schema import Conditional, SchemaError, declared
from ....schema.conditions import Clause, Condition
from ....schema.conditions.comparisons import text_of
from ....schema.conditions.conditional import ALL, EXACT, WAFFLE_COOKIE
from ....schema.flag_names import setting_name
from ..command import Subcommand
from ..terminal import Exit, Terminal, one_line
from .copied_values import (
    copy_options,
    copy_values,
    declarations_to_paste,
    declare_first,
    not_declared,
)
from .old_app import review_code
from .waffle_defaults import (
    answer_without_row,
    answers_without_row,
    kind_of_row,
    notes_on_other_rows,
    notes_on_undecided,
    waffle_setting,
)


class Relation(NamedTuple):
    """A field of the project's own Flag model, and the visitor attribute that it maps to."""

    lookup: str
    """As in a query: `customers` for their ids, or `customers__slug`."""
    attribute: str
    """Empty if the field is to be left out."""

    @property
    def field(self) -> str:
        return self.lookup.partition("__")[0]


def _arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--relation",
        action="append",
        default=[],
        metavar="FIELD=ATTRIBUTE",
        help=_(
            "copy a relation of your own Flag model, such as customers=customer for their ids or "
            "customers__slug=customer; customers= leaves it out"
        ),
    )
    copy_options(parser)


def _copy(terminal: Terminal, options: Namespace) -> Exit:
    rows_by_name = _read_rows()
    relations = [_parse_relation(text) for text in options.relation]
    undeclared = [name for name in rows_by_name if name not in declared()]
    must_declare = bool(undeclared) and not options.partial
    own_models = [model.__name__ for model in _models() if model.__module__ != "waffle.models"]
    review = review_code("waffle", own_models)
    without_row = _flags_without_row(review.flags, rows_by_name)
    if must_declare:
        lines = [_declaration_of_row(name, rows_by_name[name][0]) for name in undeclared]
        snippet = _snippet([*lines, *map(_declaration_of_use, without_row.values())])
        names = [*undeclared, *without_row]
        return declare_first(terminal, names, snippet, is_dry=options.dry_run, notes=review.notes)
    values: dict[str, Any] = answers_without_row(review.flags, rows_by_name)
    notes: list[str] = []
    for name, rows in rows_by_name.items():
        if len(rows) > 1:
            several = noop("waffle has more than one of this name: %(names)s")
            toggles = ", ".join(f"{type(toggle).__name__} {toggle}" for toggle in rows)
            values[name] = SchemaError(several, names=toggles)
        else:
            values[name] = _convert_row(rows[0], relations)
        if not isinstance(values[name], SchemaError):
            notes += [f"{name}: {note}" for note in _notes(name, rows[0], relations)]
    notes += _general_notes(values, {type(rows[0]) for rows in rows_by_name.values()})
    notes += review.notes if options.dry_run else review.gaps
    notes += notes_on_other_rows(review.flags, rows_by_name)
    notes += notes_on_undecided(review.flags, decided=values)
    if without_row:
        title = _(
            "Your code also reads %s, without a row in waffle. Add this to the Django settings:"
        )
        notes.append(title % ", ".join(without_row))
        notes += _snippet([_declaration_of_use(use) for use in without_row.values()])
    values |= not_declared(undeclared)
    return copy_values(terminal, options, values, app="waffle", notes=notes, has_rules=True)


def _flags_without_row(uses: Sequence[FlagUse], stored: Container[str]) -> dict[str, FlagUse]:
    """The first use of each undeclared flag that waffle has no row for, by its setting's name."""
    first_uses: dict[str, FlagUse] = {}
    for use in uses:
        if use.name not in stored and use.name not in declared():
            first_uses.setdefault(use.name, use)
    return first_uses


def _declaration_of_row(name: str, stored: models.Model) -> str:
    """Return the declaration. Its default is True if waffle has it on for everybody."""
    default = _convert_row(stored, relations=()) is True
    return f'"{name}": ({default}, {getattr(stored, "note", "")!r}),'


def _declaration_of_use(use: FlagUse) -> str:
    """Return the flag's declaration, with the default that waffle uses without a row."""
    default = answer_without_row(use)
    return f'"{use.name}": ({default}, ""),  # {one_line(use.place)}'


def _snippet(declarations: Sequence[str]) -> list[str]:
    advice = _("A reset, or a new database, gives these defaults. Check that each is safe.")
    lines = [f"        {line}" for line in (f"# {advice}", *declarations)]
    return declarations_to_paste({"SETTINGS": "\n".join(["{", *lines, "    }"])})


def _parse_relation(text: str) -> Relation:
    lookup, sign, attribute = (part.strip() for part in text.partition("="))
    if not (lookup and sign and re.fullmatch(r"([a-zA-Z_]\w*)?", attribute)):
        raise CommandError(_("Write --relation FIELD=ATTRIBUTE, such as customers=customer."))
    flag_model, *_others = _models()
    try:
        flag_model._default_manager.values_list(lookup)  # noqa: SLF001
    except FieldError as error:
        raise CommandError(f"--relation {text}: {error}") from error
    return Relation(lookup, attribute.lower())


def _read_rows() -> dict[str, list[models.Model]]:
    """Return waffle's flags, switches and samples, grouped by setting name."""
    if not apps.is_installed("waffle"):
        raise CommandError(
            _("django-waffle is not in INSTALLED_APPS. Its flags can only be read while it is.")
        )
    rows_by_name: dict[str, list[models.Model]] = {}
    try:
        for kind in _models():
            for toggle in kind._default_manager.order_by("name"):  # noqa: SLF001 - Django's own API
                rows_by_name.setdefault(setting_name(toggle.name), []).append(toggle)
    except DatabaseError as error:
        raise CommandError(_("The tables of waffle cannot be read: %s") % error) from error
    return rows_by_name


def _models() -> tuple[Any, ...]:
    import waffle  # noqa: PLC0415 - an app that few projects have

    if not hasattr(waffle, "get_waffle_switch_model"):  # an old waffle can replace only Flag
        others = [apps.get_model("waffle", name) for name in ("Switch", "Sample")]
        return (waffle.get_waffle_flag_model(), *others)
    return (
        waffle.get_waffle_flag_model(),
        waffle.get_waffle_switch_model(),
        waffle.get_waffle_sample_model(),
    )


def _convert_row(stored: Any, relations: Sequence[Relation]) -> Any:
    """The setting's value for a switch, sample or flag; a SchemaError if it cannot be copied."""
    if kind_of_row(stored) == "switch":
        return stored.active
    if kind_of_row(stored) == "sample":
        if 0 < stored.percent < ALL:
            return Conditional(False, {_share(stored): True})  # noqa: FBT003 - the value
        return bool(stored.percent)
    if stored.everyone is not None:
        return stored.everyone
    for field in _own_fields(stored, relations):
        # Ignore reverse foreign keys: those rows may be anything, such as the flag's history.
        if (field.many_to_many or field.many_to_one) and _related_strings(stored, field.name):
            problem = noop(
                "its field %(field)s is not empty. Add --relation %(field)s=ATTRIBUTE to copy it, "
                "or --relation %(field)s= to leave it out"
            )
            return SchemaError(problem, field=field.name)
    when = _rules(stored, relations)
    return Conditional(False, when) if when else False  # noqa: FBT003 - the value


def _rules(flag: Any, relations: Sequence[Relation]) -> dict[str, bool]:
    """Return the conditions, with their values, that apply while "Everyone" is not set."""
    when = dict.fromkeys(_conditions(flag, relations), True)
    if flag.percent:
        if _has_usual_cookie():  # keep the random result that waffle stored in each browser
            for is_on in (True, False):
                clause = Clause(WAFFLE_COOKIE, "is", (f"{flag.name}={is_on}",))
                when[str(clause)] = is_on
        when[_share(flag)] = True
    return when


def _share(stored: Any) -> str:
    return f"{stored.percent.normalize():f} %"


def _has_usual_cookie() -> bool:
    return bool(waffle_setting("COOKIE") == "dwf_%s")


def _languages(flag: Any) -> tuple[list[str], list[str]]:
    """Split the flag's languages into those that can match in waffle, and the rest.

    Waffle compares them with `request.LANGUAGE_CODE`.
    """
    named = [language.strip() for language in flag.languages.split(",") if language.strip()]
    possible = site_languages() if has_locale_middleware() else {}
    matching = [language for language in named if language in possible]
    others = [language for language in named if language not in possible]
    return matching, others


def _conditions(flag: Any, relations: Sequence[Relation]) -> Iterator[str]:
    """Yield the flag's conditions in the order in which waffle evaluates them."""
    languages, _others = _languages(flag)
    if languages:
        # Here "de" includes "de-ch", but not in waffle.
        variants = []
        for language in site_languages():
            base_language = language.partition("-")[0]
            if base_language in languages and language not in languages:
                variants.append(language)
        clauses = [_one_of_clause("language", languages)]
        if variants:
            clauses.append(Clause("language", "is not", tuple(variants)))
        yield str(Condition(tuple(clauses)))
    if flag.authenticated:
        yield "authenticated"
    else:
        if flag.staff:
            yield "staff"
        if flag.superusers:
            yield "superuser"
    for relation in (*_usual_relations(flag, relations), *relations):
        if not relation.attribute:
            continue
        operands = _related_strings(flag, relation.lookup)
        if operands:
            yield str(_one_of_clause(relation.attribute, operands))


def _usual_relations(flag: Any, relations: Sequence[Relation]) -> list[Relation]:
    """Return the default relations for users and groups, unless --relation overrides them."""
    usual = [
        Relation(f"users__{get_user_model().USERNAME_FIELD}", "user"),
        Relation("groups__name", "group"),
    ]
    overridden = {relation.field for relation in relations}
    existing = [relation for relation in usual if hasattr(flag, relation.field)]
    return [relation for relation in existing if relation.field not in overridden]


def _related_values(flag: Any, lookup: str) -> list[Any]:
    rows = type(flag)._default_manager.filter(pk=flag.pk)  # noqa: SLF001 - Django's own API
    field = lookup.partition("__")[0]
    return list(rows.filter(**{f"{field}__isnull": False}).values_list(lookup, flat=True))


def _related_strings(flag: Any, lookup: str) -> list[str]:
    texts = (text_of(value, is_exact=True) for value in _related_values(flag, lookup))
    return list(dict.fromkeys(filter(None, texts)))


def _own_fields(stored: Any, relations: Sequence[Relation]) -> list[Any]:
    """The fields that the project has added to waffle's model, and that no option names."""
    known = _KNOWN_FIELDS | {relation.field for relation in relations}
    return [field for field in stored._meta.get_fields() if field.name not in known]  # noqa: SLF001


def _one_of_clause(attribute: str, operands: list[str]) -> Clause:
    return Clause(attribute, "is one of", tuple(sorted(operands, key=_natural_order)))


def _natural_order(text: str) -> tuple[int, str]:
    """Sort words alphabetically, then numbers by their value."""
    digits = len(text) if text.isdecimal() else 0
    return digits, text


def _overrides(model: type, method_name: str) -> bool:
    """Whether the project has replaced this method of waffle's model."""
    method = getattr(model, method_name, None)
    return method is not None and not method.__module__.startswith("waffle.")


def _general_notes(values: Mapping[str, Any], kinds: set[type]) -> Iterator[str]:
    for kind in sorted(kinds, key=str):
        if _overrides(kind, "is_active") or _overrides(kind, "is_active_for_user"):
            text = _(
                "Your model %s overrides is_active() or is_active_for_user(). "
                "Check that the rules match."
            )
            yield text % kind.__name__
    rules = (value for value in values.values() if isinstance(value, Conditional))
    if get_config().is_in_cluster and any(value.attributes & EXACT for value in rules):
        yield _(
            "Rules know users and groups by name. If you rename one, correct its rules: the admin "
            "and raft_doctor show which."
        )
    for key in ("OVERRIDE", "FLAG_DEFAULT", "SWITCH_DEFAULT", "SAMPLE_DEFAULT"):
        if waffle_setting(key):
            yield _("WAFFLE_%s has no counterpart here") % key


def _notes(name: str, stored: Any, relations: Sequence[Relation]) -> Iterator[str]:
    """Notes on the cases in which a visitor may get a different answer than from waffle."""
    if name not in {stored.name, stored.name.upper().replace("-", "_")}:
        yield _("in waffle its name is %s") % stored.name
    if kind_of_row(stored) == "flag":
        if stored.everyone is None:
            yield from _notes_on_rules(stored, relations)
        else:
            yield from _notes_on_overridden_rules(name, stored, relations)
            yield from _notes_on_own_is_active(stored)
    elif 0 < getattr(stored, "percent", 0) < ALL:
        yield _(
            "waffle decides again at each call; here a visitor keeps the answer, and without a "
            "request or a named user, as in a task, it is off"
        )
    own = sorted(field.name for field in _own_fields(stored, relations))
    if own:
        yield _("these fields are the project's own, and are not copied: %s") % ", ".join(own)


def _notes_on_rules(flag: Any, relations: Sequence[Relation]) -> Iterator[str]:
    for lookup, attribute in (*_usual_relations(flag, relations), *relations):
        if attribute and any(value in (None, "") for value in _related_values(flag, lookup)):
            yield _("rows whose %s is empty are not copied, and lose the flag") % lookup
    if flag.testing:
        yield _("the testing mode is not copied; for one visitor, add a condition on the user")
    _matching, unmatched = _languages(flag)
    if unmatched:
        text = _("these languages are not copied, because LocaleMiddleware never chooses them: %s")
        yield text % ", ".join(unmatched)
    if flag.percent and _has_usual_cookie():
        yield _("a visitor keeps waffle's answer until its cookie expires; then the share decides")
    elif flag.percent:
        yield _("the share has other visitors than in waffle, because WAFFLE_COOKIE is set")


def _notes_on_overridden_rules(
    name: str, flag: Any, relations: Sequence[Relation]
) -> Iterator[str]:
    """Show how to restore the rules that waffle keeps, but ignores, while "Everyone" is set.

    Importing the flag as switched off would keep them, but then setting it to true would not work.
    """
    rules = _rules(flag, relations)
    if rules.keys() <= {"superuser"}:  # waffle gives this rule to every new flag
        return
    command = ["manage.py", "raft_config", "set", name, "off"]
    for condition, is_on in rules.items():
        command += ["--when", condition, "on" if is_on else "off"]
    if _overrides(type(flag), "is_active"):
        text = _(
            "its users and other rules are not copied. To give the flag to each visitor who "
            "matches any one of them, run: %s"
        )
    else:
        text = _(
            "its users and other rules are not copied, because “Everyone” overrides them in "
            "waffle. To use them again, run: %s"
        )
    yield text % shlex.join(command)


def _notes_on_own_is_active(flag: Any) -> Iterator[str]:
    """In waffle, the project's `is_active()` decides, even while "Everyone" is set."""
    if not _overrides(type(flag), "is_active"):
        return
    if flag.everyone:
        text = _("it is now on for everybody, but your model's is_active() may have limited it.")
    else:
        text = _("it is now off for everybody, but your model's is_active() may have turned it on.")
    fields = sorted(field.name for field in _own_fields(flag, relations=()))
    if fields:
        text += " " + _("Check these fields in waffle: %s") % ", ".join(fields)
    yield text


_KNOWN_FIELDS = frozenset(
    {
        *("id", "name", "note", "created", "modified", "active", "everyone", "percent", "rollout"),
        *("testing", "superusers", "staff", "authenticated", "languages", "groups", "users"),
    }
)

ACTIONS = (
    Subcommand(
        "import_waffle",
        noop("copy the flags, switches and samples of django-waffle, as one change"),
        _arguments,
        _copy,
    ),
)

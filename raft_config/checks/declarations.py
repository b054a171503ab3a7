"""Checks of the declared settings, and of what they need in this process, such as keys."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from typing import Final

from django.core.checks import CheckMessage, Error, Info, Warning  # noqa: A004
from django.core.exceptions import ValidationError
from django.core.management import get_commands
from django.urls import NoReverseMatch, reverse

from .. import schema
from .._hooks import hook
from ..conf import RaftConfig, did_you_mean, name_of
from ..conf.loader import wrong_targets
from ..conf.site import admin_path, admin_sites, has_urls
from ..exceptions import ConfigurationError
from ..schema.callables import load_callable
from ..schema.conditions.localized import LABELS
from ..schema.declarative import declared_in, plain_attributes, registry
from .base import Checks

checks: Final = Checks()
deployment_checks: Final = Checks()


@checks.add
def check_settings(_config: RaftConfig) -> Iterator[CheckMessage]:
    """E005: a setting declared twice, without a type, or with a default that is not valid."""
    for error in schema.problems():
        hint = "A setting is declared like Setting(20, help_text='...') or (20, '...', int)."
        if error.setting == name_of("FIELDSETS"):
            hint = "FIELDSETS put each declared setting into one group at most."
        elif error.setting.startswith(name_of("FIELDS")):
            hint = "FIELDS give each type a form field: [dotted path, {option: value}]."
        yield Error(str(error), hint=hint, id="raft_config.E005")


@checks.add
def check_clean(_config: RaftConfig) -> Iterator[CheckMessage]:
    """E026: CLEAN that would fail only at the first write."""
    try:
        schema.project_clean()
    except ConfigurationError as error:
        hint = "Give a callable, or the dotted path to one ('shop.settings.clean')."
        yield Error(str(error), hint=hint, id="raft_config.E026")


@checks.add
def check_declared(config: RaftConfig) -> Iterator[CheckMessage]:
    """Whether each setting can be used, if all of them are declared correctly.

    E019: a secret that this node could neither read nor write.
    E024: a variable that cannot be read as the type that is declared.
    E025: on_change that would fail only when the setting changes.
    W027: settings missing from FIELDSETS.
    W038: without a URL for files, each page that shows one has to embed it.
    """
    declared = _valid_settings()
    secrets = []
    for name, setting in declared.items():
        if setting.secret and not setting.is_from_environment:
            secrets.append(name)
    problem = schema.obstacle() if secrets else ""
    if problem:
        yield Error(
            f"{', '.join(secrets)}: a secret {problem}",
            hint="Then enter the value in the admin, or send it on standard input: manage.py "
            f"raft_config set {secrets[0]} - <file. Secrets are encrypted in the log and at rest. "
            "One that each node takes from its own environment instead has env='...'.",
            id="raft_config.E019",
        )
    for name, setting in declared.items():
        yield from _check_variable(name, setting)
        try:
            schema.listeners(name)
        except ConfigurationError as error:
            hint = "Give a callable, or the dotted path to one ('shop.prices.forget')."
            yield Error(str(error), hint=hint, id="raft_config.E025")
    ungrouped = [name for name, setting in declared.items() if not setting.group]
    if ungrouped and config.fieldsets:
        yield Warning(
            f"{name_of('FIELDSETS')} leave out {', '.join(ungrouped)}.",
            hint="Name them in a group there, or give each its group='...'.",
            id="raft_config.W027",
        )
    files = [name for name, setting in declared.items() if setting.kind.stored == "file"]
    if files and not _has_url_for_files():
        yield Warning(
            f"The project has no URL for the files of {', '.join(files)}.",
            hint='Add path("raft/", include("raft_config.urls")) to its URLs.',
            id="raft_config.W038",
        )


@checks.add
def check_notify(config: RaftConfig) -> Iterator[CheckMessage]:
    """W047: a target would miss its messages; as an error, this would stop a deployment."""
    for problem in wrong_targets():
        yield Warning(problem, hint="Correct it, or remove it.", id="raft_config.W047")
    group_ids = [setting.group_id for setting in _valid_settings().values()]
    groups = tuple(dict.fromkeys(group_ids))
    for target in config.notify:
        if groups and target.groups:
            for group in sorted(set(target.groups) - set(groups)):
                text = f"{name_of('NOTIFY')} has the group {group!r}, which has no setting."
                yield Warning(text, hint=did_you_mean(group, groups), id="raft_config.W047")
        try:
            if target.kind == "CALL":
                load_callable(target.address, name_of("NOTIFY"))
        except ConfigurationError as error:
            hint = "Give a callable, or the dotted path to one ('shop.audit.record')."
            yield Warning(str(error), hint=hint, id="raft_config.W047")


@checks.add
def check_attribute_names(config: RaftConfig) -> Iterator[CheckMessage]:
    """E072: rules would use the built-in attribute instead of the project's."""
    taken = [("WITHOUT_REQUEST", name) for name in LABELS if name in config.without_request]
    if config.context and not _is_routine_command() and "node" in hook("names_from_context")():
        taken.append(("CONTEXT", "node"))
    for key, name in taken:
        yield Error(
            f"{name_of(key)} has the attribute {name!r}, but rules use the built-in one.",
            hint="Give yours another name, and use that in the rules that mean it.",
            id="raft_config.E072",
        )


def _is_routine_command() -> bool:
    """A build, a test run or a cron job must not call CONTEXT, which may query or be slow."""
    command = sys.argv[1] if len(sys.argv) > 1 else ""
    return command in get_commands() and command not in ("check", "migrate", "runserver")


@checks.add
def check_removals(_config: RaftConfig) -> Iterator[CheckMessage]:
    """W048: a setting that is still declared after the day in its remove_after."""
    for name, setting in _valid_settings().items():
        if setting.is_overdue:
            yield Warning(
                f"{name} was to be removed after {setting.remove_after}.",
                hint="Remove it from the code and from the declarations, or choose a later day.",
                id="raft_config.W048",
            )


@checks.add
def check_passwords(_config: RaftConfig) -> Iterator[CheckMessage]:
    """W055: a setting with a PasswordInput is masked, but anybody with a backup can read it."""
    for name, setting in _valid_settings().items():
        if setting.is_secret and not setting.secret:
            yield Warning(
                f"{name} has a PasswordInput, so it is masked, but it is not stored encrypted.",
                hint="Declare it as Setting(..., secret=True), set ENCRYPTION_KEYS, and then "
                "enter a new password.",
                id="raft_config.W055",
            )


@checks.add
def check_plain_attributes(_config: RaftConfig) -> Iterator[CheckMessage]:
    """W058: `SIZE: int = 10` in a `Settings` class is a constant, which no editor can change."""
    for owner in registry.classes:
        for name in plain_attributes(owner):
            yield Warning(
                f"{declared_in(owner)}.{name} is not a setting.",
                hint=f"Write {name} = Setting(default). If it is meant to be a constant, "
                f"annotate it: {name}: Final = ...",
                id="raft_config.W058",
            )


@checks.add
def check_item_types(_config: RaftConfig) -> Iterator[CheckMessage]:
    """I057: a list whose default is empty, so that nothing says whether 17 is a number or text."""
    for name, setting in _valid_settings().items():
        if setting.lacks_item_type:
            yield Info(
                f"{name} is a list, and neither its default nor its type says what its items are.",
                hint="Add type=list[int], list[str] or the like, and each item is checked. For "
                "any JSON, add type=list[Any].",
                id="raft_config.I057",
            )


@checks.add
def check_admin_site(_config: RaftConfig) -> Iterator[CheckMessage]:
    """W050: the app puts its pages only on Django's own admin site."""
    sites = admin_sites()
    if sites and admin_path("storedvalue_changelist") is None:
        yield Warning(
            f"The settings are not on any admin site of this project ({', '.join(sites)}).",
            hint="Call raft_config.admin.register(site) before site.urls is used. If nobody is to "
            "edit them in the admin, silence this with SILENCED_SYSTEM_CHECKS.",
            id="raft_config.W050",
        )


@deployment_checks.add
def check_flags_in_code(_config: RaftConfig) -> Iterator[CheckMessage]:
    """Whether each flag that the project's files name can be read.

    W061: the page that reads it would fail; or it is a choice, which may always count as on.
    I062: its flags were not checked.
    I063: a template reads it as false or empty.
    I065: waffle ignores the further words, but here the page fails.
    """
    from .source import project_files, project_names, template_names, template_tags  # noqa: PLC0415 - rarely needed

    if schema.problems():
        return
    files = project_files.ProjectFiles(project_files.project_folders())
    for file in files.read(*project_names.FLAG_WORDS, *template_names.TEMPLATE_WORDS):
        problems = project_names.wrong_names_in(file)
        problems += project_names.choices_read_as_flags(file)
        for use, problem in problems:
            yield Warning(problem, obj=use.place, id="raft_config.W061")
        for place, problem in template_names.undeclared_in_template(file):
            yield Info(problem, obj=place, id="raft_config.I063")
        for line in template_tags.lines_with_extra_words(file.text, project_names.OURS):
            yield Info(
                "{% flag %} takes only one name, so this template fails.",
                hint="Remove the words after the first name, which waffle ignores. To require two "
                "flags, nest two tags.",
                obj=file.place(line),
                id="raft_config.I065",
            )
    for path in files.unreadable:
        text = "This cannot be read, so it was not searched for flags."
        yield Info(text, obj=path, id="raft_config.I062")


def _valid_settings() -> Mapping[str, schema.Setting]:
    """The declared settings; none if any declaration is wrong, which E005 reports."""
    return {} if schema.problems() else schema.declared()


def _has_url_for_files() -> bool:
    if not has_urls():
        return False
    try:
        reverse("raft_config:file", args=["0" * 64, "name"])
    except NoReverseMatch:
        return False
    return True


def _check_variable(name: str, setting: schema.Setting) -> Iterator[CheckMessage]:
    if not setting.is_set_in_environment:
        return
    try:
        setting.environment_value()
    except ValidationError as error:
        hint = "Correct the variable, or remove it: then the stored value is used."
        for problem in error.messages:
            text = f"The environment variable {setting.env} is not valid for the setting {name}: "
            yield Error(text + problem, hint=hint, id="raft_config.E024")

"""Hints for wrong guesses that raise nothing, such as habits from constance.

They are Infos, so that a project whose CI uses `--fail-level WARNING` still passes.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from django.core.checks import CheckMessage, Info
from django.urls import get_resolver

from .. import schema
from ..conf import RaftConfig, name_of
from ..conf.loader import ignored_django_settings
from ..conf.site import has_urls
from .base import Checks
from .source.early_reads import reads_at_import
from .source.template_names import OUR_PROCESSOR, reads_without_processor

checks: Final = Checks()


@checks.add
def check_early_reads(_config: RaftConfig) -> Iterator[CheckMessage]:
    """I066: each process keeps the value that it had at its start."""
    if has_urls():
        _ = get_resolver().url_patterns  # imports the views; Django's own check may run later
    for place, code in reads_at_import():
        yield Info(
            f"{code} is read only once, when this module is imported. Changes do not reach it.",
            hint="Read it inside the function or method that uses it. For a field's default or "
            "choices, give Django a function.",
            obj=place,
            id="raft_config.I066",
        )


@checks.add
def check_context_processor(_config: RaftConfig) -> Iterator[CheckMessage]:
    """I067: the template reads each setting as false or empty."""
    for place, name in reads_without_processor():
        yield Info(
            f"config.{name} is false or empty here, because nothing gives templates `config`.",
            hint=f'Add "{OUR_PROCESSOR}" to the context_processors in TEMPLATES. In a mail or an '
            f'inclusion tag, write {{% load raft_config %}}{{% setting "{name}" as value %}}.',
            obj=place,
            id="raft_config.I067",
        )


@checks.add
def check_django_settings(_config: RaftConfig) -> Iterator[CheckMessage]:
    """I068: all options are keys of RAFT_CONFIG."""
    for name, key in ignored_django_settings():
        yield Info(
            f"raft_config ignores the Django setting {name}.",
            hint=f"To use it, add {name_of(key)} = {name}.",
            id="raft_config.I068",
        )


@checks.add
def check_declared_conditions(_config: RaftConfig) -> Iterator[CheckMessage]:
    """I069: it becomes the default, so the flag is always on."""
    for name, setting in schema.declared().items():
        if _has_conditions_of_django_flags(setting.default):
            yield Info(
                f"The default of {name} looks like a condition of django-flags. Here it is only "
                "JSON, which counts as true.",
                hint="Declare a flag as Setting(False), and add its rules in the admin, or with "
                f"`manage.py raft_config set {name} off --when staff on`.",
                id="raft_config.I069",
            )


def _has_conditions_of_django_flags(default: object) -> bool:
    match default:
        case ["boolean" | "anonymous", bool()]:
            return True
        case {"condition": "boolean" | "anonymous" | "user" | "parameter", "value": _}:
            return True
        case [first, *_]:
            return _has_conditions_of_django_flags(first)
    return False

"""The admin's pages: `settings`, `history` and `cluster`, and the modules that they share.

`model_admins` contains what a site registers: the URLs and their permissions. Every process imports
that module, but most never show a page, so a page's code is imported on its first request.

Every request goes through `PageAdmin.serve`, which checks the CSRF token and the login, and
decrypts the secrets in the hidden fields of the previous page. Every change is a `ChangePlan`,
described by `ChangePreview` and saved by `SavingView`.

Who may see and change which setting is decided in `raft_config.permissions`.
The message of an error, such as a conflict, is in `raft_config.exceptions`; `problems` adds advice.
"""

from __future__ import annotations

import logging
from typing import Any, Final

from django.apps import apps
from django.contrib import admin
from django.contrib.auth import get_user_model
from django.db.models.signals import class_prepared, pre_delete, pre_save

from .. import models
from .index import CLUSTER_PAGE_NAME, Request
from .model_admins import (
    AnsweredRequestAdmin,
    ClusterAdmin,
    HistoryAdmin,
    LogEntryAdmin,
    MemberAdmin,
    RequestsAdmin,
    ScheduledAdmin,
    SettingsAdmin,
    SnapshotAdmin,
)

logger = logging.getLogger("raft_config")

__all__ = ["register"]

# Internal: do not use these in new programs. They stay because earlier releases exported them.
__all__ += [
    "AnsweredRequestAdmin",
    "ClusterAdmin",
    "HistoryAdmin",
    "LogEntryAdmin",
    "MemberAdmin",
    "RequestsAdmin",
    "ScheduledAdmin",
    "SettingsAdmin",
    "SnapshotAdmin",
]

_MODEL_ADMINS: Final = {
    models.StoredValue: SettingsAdmin,
    Request: RequestsAdmin,
    models.Change: HistoryAdmin,
    models.ScheduledChange: ScheduledAdmin,
    models.Node: ClusterAdmin,
    models.LogEntry: LogEntryAdmin,
    models.Member: MemberAdmin,
    models.Snapshot: SnapshotAdmin,
    models.AnsweredRequest: AnsweredRequestAdmin,
}

_watched_models: Final[list[Any]] = []


def register(site: admin.AdminSite) -> None:
    """Put the app's pages on a project's own admin site. Call it before `site.urls` is used.

    Django's `admin.site` has them already. A model that is registered keeps its ModelAdmin.
    """
    for model, model_admin in _MODEL_ADMINS.items():
        if not site.is_registered(model):
            site.register(model, model_admin)


def _watch_names(model: Any) -> None:
    """Watch a model with its subclasses, because a proxy sends signals of its own."""
    pre_save.connect(_notice_lost_name, model)
    pre_delete.connect(_notice_lost_name, model)
    _watched_models.append(model)
    for subclass in model.__subclasses__():
        _watch_names(subclass)


def _watch_new_subclass(sender: Any, **_: Any) -> None:
    if issubclass(sender, tuple(_watched_models)):
        _watch_names(sender)


def _notice_lost_name(
    *, signal: Any, instance: Any, using: str, update_fields: Any = None, **_: Any
) -> None:
    """Pass a change in the admin on to `renames`, which no other save should have to import."""
    name_field = getattr(instance, "USERNAME_FIELD", "name")
    if instance.pk is None or (update_fields and name_field not in update_fields):
        return
    try:
        from ..live.visitors import served_visitor  # noqa: PLC0415 - not needed at startup

        visitor = served_visitor()
        request = visitor.request if visitor else None
        if not (request and request.resolver_match and "admin" in request.resolver_match.app_names):
            return
        from .renames import note_deletion, note_save  # noqa: PLC0415

        note = note_save if signal is pre_save else note_deletion
        note(request, instance, using)
    except Exception:  # the project's save must not fail because of a warning
        logger.exception("Cannot check whether a rule names this user or group")


# Set here and not in the model's Meta, so that it needs no migration.
models.Node._meta.verbose_name_plural = CLUSTER_PAGE_NAME  # noqa: SLF001 - Django's API

register(admin.site)

if apps.is_installed("django.contrib.auth"):
    _watch_names(get_user_model())
    _watch_names(apps.get_model("auth", "Group", require_ready=False))
    class_prepared.connect(_watch_new_subclass)  # a later admin.py may define a proxy

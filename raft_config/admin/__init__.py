"""The admin's pages: `settings`, `history` and `cluster`. The modules beside them are shared.

A request passes `PageAdmin.route`, which checks the CSRF token and the login, and decrypts the
secrets that the last page has carried. Every change is a `ChangePlan`, described by `Outlook` and
saved by `SavingView`.

Who may see and change which setting is decided in `raft_config.permissions`.
The text of an error, such as a conflict, is in `raft_config.exceptions`; `problems` adds advice.

The pages are imported with the URLs of the admin, because most processes never show one.
"""

from functools import partial
from importlib import import_module
from typing import Any, Final

from django.contrib import admin

from .. import models
from ..compat import register_lazily
from .index import CLUSTER_PAGE_NAME, Request

_PAGES: Final = {
    "SettingsAdmin": (models.StoredValue, "settings.page"),
    "RequestsAdmin": (Request, "settings.page"),
    "HistoryAdmin": (models.Change, "history.page"),
    "ScheduledAdmin": (models.ScheduledChange, "history.schedules"),
    "ClusterAdmin": (models.Node, "cluster.page"),
    "LogEntryAdmin": (models.LogEntry, "cluster.raft_tables"),
    "MemberAdmin": (models.Member, "cluster.raft_tables"),
    "SnapshotAdmin": (models.Snapshot, "cluster.raft_tables"),
    "AnsweredRequestAdmin": (models.AnsweredRequest, "cluster.raft_tables"),
}

__all__ = [*_PAGES]  # noqa: PLE0604 - they are texts


def __getattr__(name: str) -> Any:
    if name not in _PAGES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f".{_PAGES[name][1]}", __name__), name)


# Set here and not in the model's Meta, so that it needs no migration.
models.Node._meta.verbose_name_plural = CLUSTER_PAGE_NAME  # noqa: SLF001 - Django's API

for _name, (_model, _) in _PAGES.items():
    register_lazily(admin.site, _model, partial(__getattr__, _name))

"""The parts of an entry in the admin's index: a model with its names, and a ModelAdmin."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from django.apps.registry import Apps
from django.contrib import admin
from django.db import models
from django.http import HttpRequest
from django.urls import reverse
from django.utils.functional import lazy
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy

# Django's ModelAdmin is generic only for the type checker, not at runtime.
if TYPE_CHECKING:
    ModelAdmin = admin.ModelAdmin[models.Model]
else:
    ModelAdmin = admin.ModelAdmin


class ReadOnlyAdmin(ModelAdmin):
    """No row is edited in place: a change has to go through the log."""

    actions = None
    list_display_links: Any = None
    show_full_result_count = False

    def url(self, name: str, **captured: Any) -> str:
        """The URL of the page that was given this `name` in `routes`."""
        view_name = f"{self.admin_site.name}:{self.opts.app_label}_{self.opts.model_name}_{name}"
        return reverse(view_name, kwargs=captured, current_app=self.admin_site.name)

    def entry(self, model: type[models.Model]) -> ReadOnlyAdmin | None:
        """Our ModelAdmin for `model`, or None if the project has unregistered or replaced it."""
        if not self.admin_site.is_registered(model):
            return None
        model_admin = self.admin_site.get_model_admin(model)
        return model_admin if isinstance(model_admin, ReadOnlyAdmin) else None

    def link(self, model: type[models.Model], name: str, **captured: Any) -> str:
        """The URL of another model's page, or "" if its pages are not on this admin site."""
        entry = self.entry(model)
        return entry.url(name, **captured) if entry else ""

    def lookup_allowed(self, lookup: str, value: Any, request: HttpRequest | None = None) -> bool:
        """Allow no lookups, which would let a user guess a secret letter by letter."""
        return False

    def has_add_permission(self, request: HttpRequest) -> bool:
        return False

    def has_change_permission(self, request: HttpRequest, obj: models.Model | None = None) -> bool:
        return False

    def has_delete_permission(self, request: HttpRequest, obj: models.Model | None = None) -> bool:
        return False


class _NoRows(models.Manager["Request"]):
    def get_queryset(self) -> models.QuerySet[Request]:
        return super().get_queryset().none()


class Request(models.Model):  # noqa: DJ008 - there are no instances
    """A placeholder model that gives the requests for approval an entry in the admin's index."""

    objects = _NoRows()
    """Returns no rows: the model has no table, but some tools query every model in the admin."""

    class Meta:
        """A separate app registry avoids a migration, a content type and permissions."""

        apps = Apps()
        app_label = "raft_config"
        managed = False
        verbose_name_plural = gettext_lazy("requests")


def _cluster_page_name() -> str:
    """The name of the cluster page: "status" on a single site, otherwise "cluster".

    Every admin page shows this name, so avoid loading the node on a site that cannot have peers.
    """
    from ..conf import get_config  # noqa: PLC0415 - not needed at startup

    if not get_config().may_be_in_cluster:
        return _("status")
    from ..cluster.report.status import is_single_site  # noqa: PLC0415

    return _("status") if is_single_site() else _("cluster")


CLUSTER_PAGE_NAME = lazy(_cluster_page_name, str)()

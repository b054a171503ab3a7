"""What the index and the sidebar of the admin list. Django takes both from the models' options."""

from __future__ import annotations

from django.apps.registry import Apps
from django.db import models
from django.utils.functional import lazy
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy


class Request(models.Model):  # noqa: DJ008 - there are no instances
    """A placeholder model that gives the requests for approval an entry in the admin's index."""

    class Meta:
        """In a registry of its own, it gets no migration, no content type and no permissions."""

        apps = Apps()
        app_label = "raft_config"
        managed = False
        verbose_name_plural = gettext_lazy("requests")


def _cluster_page_name() -> str:
    from ..cluster.report.status import is_single_site  # noqa: PLC0415 - loaded with the pages

    return _("status") if is_single_site() else _("cluster")


CLUSTER_PAGE_NAME = lazy(_cluster_page_name, str)()

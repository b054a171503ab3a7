"""`flush` leaves the permissions and content types that `migrate` has made, and checks them."""

from __future__ import annotations

from contextlib import contextmanager
from unittest import mock

from django.apps import apps
from django.core.management.commands import flush

KEPT = {"django_content_type", "auth_permission"}


@contextmanager
def kept_permissions():
    make_all, made = flush.emit_post_migrate_signal, {}

    def sql_flush(style, connection, **options):
        names = connection.introspection.django_table_names(only_existing=True, include_views=False)
        emptied = [name for name in names if name not in KEPT]
        return connection.ops.sql_flush(style, emptied, **options)

    def restore(verbosity, interactive, db, **options):
        from django.contrib.auth.models import Permission  # noqa: PLC0415 - needs the apps

        from raft_config.live.cache import note_migrated  # noqa: PLC0415 - likewise

        permissions = Permission.objects.using(db)

        def present():
            return set(permissions.values_list("pk", "name", "codename"))

        if db in made and made[db] <= present():
            permissions.exclude(pk__in=[row[0] for row in made[db]]).delete()
            note_migrated(using=db)
            return
        permissions.all().delete()
        make_all(verbosity, interactive, db, **options)
        made[db] = present()

    if not apps.ready or not apps.is_installed("django.contrib.auth"):
        yield
        return
    with (
        mock.patch.object(flush, "sql_flush", sql_flush),
        mock.patch.object(flush, "emit_post_migrate_signal", restore),
    ):
        yield

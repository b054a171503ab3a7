"""The schemas of django-tenants. Our tables belong in the public one, which every tenant sees."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from django.apps import apps
from django.db import connections

from ..conf.site import is_in_tenant_schema, public_schema_name, tenant_model_label


@contextmanager
def public_schema(alias: str) -> Iterator[None]:
    """Leave the selected tenant within the block, if there is one.

    In a tenant, Django lists only that tenant's tables, and the routers answer for its schema.
    """
    connection: Any = connections[alias]
    if not is_in_tenant_schema(connection):
        yield
        return
    tenant = connection.tenant
    includes_public = connection.include_public_schema
    connection.set_schema_to_public()
    try:
        yield
    finally:
        connection.set_tenant(tenant, includes_public)


def tables_of_tenants(alias: str, prefix: str) -> list[tuple[str, str]]:
    """(schema, table) for each table of a tenant whose name begins with `prefix`.

    Other schemas are left out, because they may belong to another site.
    """
    connection = connections[alias]
    if not (tenant_model_label() and hasattr(connection, "set_schema_to_public")):
        return []
    model = apps.get_model(tenant_model_label())
    with public_schema(alias), connection.cursor() as cursor:
        if model._meta.db_table not in connection.introspection.table_names():  # noqa: SLF001 - Django's API
            return []  # before the first `migrate`
        tenants = model._base_manager.using(alias).exclude(schema_name=public_schema_name())  # noqa: SLF001 - Django's API
        schemas = set(tenants.order_by().values_list("schema_name", flat=True))
        query = "SELECT schemaname, tablename FROM pg_tables WHERE starts_with(tablename, %s)"
        cursor.execute(query, [prefix])
        return sorted((schema, table) for schema, table in cursor.fetchall() if schema in schemas)

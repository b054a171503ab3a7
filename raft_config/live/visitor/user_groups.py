"""The names of a user's groups, which a page with a rule on groups needs in each request.

Django takes several times as long to build that query as the database takes to answer it. So if
the groups, their manager and the database backend are Django's own, the query is plain SQL. It goes
through the usual router, connection and wrappers. No result is kept.
"""

# ruff: noqa: SLF001 - `_meta` and `_default_manager` are Django's documented API

from __future__ import annotations

from functools import cache
from typing import Any, NamedTuple

from django.db import connections, router
from django.db.models import ManyToManyField
from django.utils.functional import LazyObject

from ...compat import lazy_target
from ...process.connections import is_stock


class _Query(NamedTuple):
    sql: str
    user_key: Any
    """The field of the user whose value is the only parameter."""


def group_names(user: Any) -> list[str]:
    """The user may be lazy, or not a model at all."""
    if issubclass(type(user), LazyObject):
        user = lazy_target(user, evaluates=True)
    if getattr(user, "pk", None) is None:
        return []
    field: Any = getattr(getattr(type(user), "groups", None), "field", None)
    if _is_stock_relation(field):
        connection = connections[router.db_for_read(field.related_model, instance=user)]
        if is_stock(type(connection)):
            return _names_from_sql(user, field, connection)
    if not hasattr(user, "groups"):
        return []
    return list(user.groups.values_list("name", flat=True))


def _is_stock_relation(field: Any) -> bool:
    """False if the project's code takes part in the query. It may filter by a tenant."""
    is_many_to_many = type(field) is ManyToManyField
    if not is_many_to_many:
        return False
    group_model = field.related_model
    if group_model._meta.label != "auth.Group":
        return False
    has_stock_manager = type(group_model._default_manager).__module__.startswith("django.")
    return has_stock_manager and bool(field.remote_field.through._meta.auto_created)


def _names_from_sql(user: Any, field: Any, connection: Any) -> list[str]:
    sql, user_key = _query(field.remote_field.through, connection.alias)
    user_id = user_key.get_db_prep_value(getattr(user, user_key.attname), connection)
    with connection.cursor() as cursor:
        cursor.execute(sql, [user_id])
        return [name for (name,) in cursor.fetchall()]


@cache
def _query(membership_model: Any, alias: str) -> _Query:
    quote = connections[alias].ops.quote_name
    to_user, to_group = (field for field in membership_model._meta.fields if field.is_relation)
    memberships = quote(membership_model._meta.db_table)
    groups = quote(to_group.related_model._meta.db_table)
    sql = (
        f"SELECT g.name FROM {groups} g"  # noqa: S608 - the names come from the models
        f" JOIN {memberships} m ON m.{quote(to_group.column)} = g.id"
        f" WHERE m.{quote(to_user.column)} = %s"
    )
    return _Query(sql, to_user.target_field)

"""Settings that were left in the database `default` when the node got a database of its own.

They are not copied automatically, because several nodes may share that database. So the new, empty
database must not be mistaken for that of a site that never had settings: the node would serve the
defaults.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from enum import Enum
from pathlib import Path

from django.db import DEFAULT_DB_ALIAS, connections
from django.db import Error as DatabaseFailure
from django.db.models import Max

from ..conf.isolation import may_open_other_databases
from ..models import Change, PlanRecord
from .local.files import database_file
from .rebuild import has_changes
from .vendors import Vendor, vendor_class

FORMER_ALIAS = DEFAULT_DB_ALIAS


class LeftBehind(str, Enum):
    """What the former database holds."""

    NOTHING = ""
    SETTINGS = "settings"
    UNKNOWN = "unknown"
    """The former database cannot be queried."""


def left_behind(alias: str) -> LeftBehind:
    """Check the former database of a node that has never changed a setting in `alias`."""
    try:
        with _former_tables(alias) as tables:
            is_used = Change._meta.db_table in tables and has_changes(FORMER_ALIAS)  # noqa: SLF001 - Django's API
    except DatabaseFailure:
        return LeftBehind.UNKNOWN
    return LeftBehind.SETTINGS if is_used else LeftBehind.NOTHING


def last_change_left_behind(alias: str) -> float:
    """When a change was last made or scheduled in the former database; 0 if there was none."""
    with _former_tables(alias) as tables:
        models = [model for model in (Change, PlanRecord) if model._meta.db_table in tables]  # noqa: SLF001 - Django's API
        histories = (model.objects.using(FORMER_ALIAS) for model in models)
        times = [history.aggregate(at=Max("changed_at"))["at"] for history in histories]
    return max(filter(None, times), default=0.0)


@contextmanager
def _former_tables(alias: str) -> Iterator[list[str]]:
    """Yield the former database's table names. Close the connection if this call opened it."""
    connection = connections[FORMER_ALIAS]
    vendor = vendor_class(connection)
    # A project's test may be forbidden to query it, and SQLite would create a missing file.
    is_missing = vendor.is_file and not Path(database_file(FORMER_ALIAS)).exists()
    if alias == FORMER_ALIAS or vendor is Vendor or is_missing or not may_open_other_databases():
        yield []
        return
    was_open = connection.connection is not None
    try:
        yield connection.introspection.table_names()
    finally:
        if not was_open:
            connection.close()

"""Keeps the counts of roll-outs in a file of their own, if writing them would disturb the site.

With the SQLite settings that `startproject` generates, a transaction of the site that has already
read fails at once if it tries to write while another connection is writing. Counts are written
every few seconds, so in that case their table is moved to a second SQLite file beside the database.
Once that file exists, it is used regardless of the settings.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Final

from django.db import OperationalError, connections, transaction
from django.db.backends.sqlite3.base import DatabaseWrapper

from ..conf.isolation import may_open_other_databases
from ..models import RolloutCounts
from .database_entry import LOCK_TIMEOUT_SECONDS
from .local.files import create_shared, database_file, is_in_memory
from .queries import execute, select, vendor_of
from .vendors import SQLite

ALIAS: Final = "raft_config counts"
"""This alias is not in DATABASES. It exists only within `database_of_counts`, in that thread."""

_DEFINITION: Final = 'SELECT "sql" FROM sqlite_master WHERE "name" = %s'


@contextmanager
def database_of_counts(alias: str, *, for_writing: bool) -> Iterator[str]:
    """Yield the alias under which the node's counts are stored. Only a writer creates the file."""
    vendor = vendor_of(alias)
    is_file = isinstance(vendor, SQLite) and not is_in_memory(vendor.connection)
    if alias == ALIAS or not is_file or not may_open_other_databases():
        yield alias
        return
    path = Path(f"{database_file(alias)}-counts")
    exists = path.exists() and path.stat().st_size > 0
    if not exists and (not for_writing or SQLite(vendor.connection).site_waits_for_lock):
        yield alias
        return
    options = {"transaction_mode": "IMMEDIATE", "timeout": LOCK_TIMEOUT_SECONDS}
    overrides = {"NAME": str(path), "OPTIONS": options, "AUTOCOMMIT": True}
    with closing(DatabaseWrapper(vendor.connection.settings_dict | overrides, ALIAS)) as connection:
        connections[ALIAS] = connection
        try:
            if not exists:
                _copy_table(alias, path)
            yield ALIAS
        finally:
            del connections[ALIAS]


def _copy_table(alias: str, path: Path) -> None:
    """Create the file, and copy the rows stored so far, for example by an earlier release."""
    table = [RolloutCounts._meta.db_table]  # noqa: SLF001 - Django's own API
    rows = [*RolloutCounts.objects.using(alias)]
    try:
        create_shared(path)
    except OSError as error:
        raise OperationalError(f"The file {path} cannot be created: {error}") from error
    with transaction.atomic(using=ALIAS):
        if not select(ALIAS, _DEFINITION, table):  # another process may have been faster
            execute(ALIAS, select(alias, _DEFINITION, table)[0][0])
            RolloutCounts.objects.using(ALIAS).bulk_create(rows)

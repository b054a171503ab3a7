"""Why a node cannot write to its database: from an error, an inspection, or a trial write.

Real writes are the best evidence (`write_record`), but a node may not have made one lately. The
inspection only reads, so it cannot detect a lock that another program holds, or a server's full
disk. The trial takes the write lock, writes more than a page and rolls back. A successful trial
proves little, because nothing reaches the disk, and a trial delays the site's own writes. So use it
only in commands such as `raft_doctor`, never in a view.
"""

from __future__ import annotations

import os
import secrets
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import Final

from django.apps import apps
from django.db import DEFAULT_DB_ALIAS, InterfaceError, OperationalError, transaction
from django.db import Error as DatabaseFailure

from ..models import MAX_COMMENT_CHARACTERS, Event, Node
from .durability import node_transaction
from .local.files import database_file, is_in_memory
from .queries import Table, select, vendor_of
from .vendors import WriteFault, vendor_raising

LOCK_SECONDS: Final = 1
"""How long the trial waits for the lock, which a node holds for a few milliseconds."""

ROOM_BYTES: Final = 1024 * 1024
TRIAL_ROWS: Final = 8
"""Each row has a thousand characters, so together they exceed a page of any database."""


def classify_fault(error: DatabaseFailure) -> WriteFault:
    return vendor_raising(error).classify_fault(error)


def fault_in(alias: str, error: DatabaseFailure) -> WriteFault:
    """Classify an error. Also check permissions: SQLite cannot open a file on a read-only disk."""
    fault = classify_fault(error)
    if fault is WriteFault.AWAY and vendor_of(alias).is_file:
        path = Path(database_file(alias))
        if os.access(path, os.R_OK) and not os.access(path.parent, os.W_OK):
            return WriteFault.READ_ONLY
    return fault


def is_outage(error: DatabaseFailure) -> bool:
    """Whether retrying later may help. A bug or a missing migration keeps its traceback."""
    return is_fault_of_database(error) and classify_fault(error) is not WriteFault.NO_TABLES


def is_fault_of_database(error: BaseException) -> bool:
    """Whether a database is down, locked, full or read-only: not a bug, so it needs no traceback.

    For a read-only database, PostgreSQL raises InternalError; for a missing table,
    ProgrammingError.
    """
    if isinstance(error, (OperationalError, InterfaceError)):
        return True
    return isinstance(error, DatabaseFailure) and classify_fault(error) is not WriteFault.AWAY


@contextmanager
def advising_migrate(alias: str) -> Iterator[None]:
    """Add advice to run `migrate` to an error about missing tables, keeping its class and cause."""
    try:
        yield
    except DatabaseFailure as error:
        if classify_fault(error) is WriteFault.NO_TABLES:
            option = "" if alias == DEFAULT_DB_ALIAS else f" --database {alias}"
            problem = str(error).partition("\n")[0]  # PostgreSQL adds the query
            error.args = (f"A migration is missing ({problem}). Run 'manage.py migrate{option}'.",)
        raise


def find_fault(alias: str, *, trial: bool = True) -> WriteFault | None:
    """Return the fault, or None. Takes a second at most.

    Without `trial`, nothing is written and no write lock is taken.
    """
    vendor = vendor_of(alias)
    try:
        if vendor.is_file and not is_in_memory(vendor.connection):
            free = shutil.disk_usage(database_file(alias)).free
            if free < ROOM_BYTES:
                return WriteFault.FULL
        if vendor.unprepared_tables():
            return WriteFault.NO_TABLES
        if not trial:
            return _inspect(alias)
        with vendor.waiting_at_most(LOCK_SECONDS), node_transaction(alias):
            _read_each_table(alias)
            Node.objects.using(alias).select_for_update().values_list("pk").first()
            texts = [secrets.token_hex(MAX_COMMENT_CHARACTERS // 2) for _ in range(TRIAL_ROWS)]
            # Use explicit ids: PostgreSQL's sequence is not rolled back, and old events are deleted
            # by id.
            Event.objects.using(alias).bulk_create(
                Event(pk=-number, at=0.0, kind="trial", detail=text)
                for number, text in enumerate(texts, 1)
            )
            transaction.set_rollback(True, using=alias)
    except OSError:
        return WriteFault.AWAY
    except DatabaseFailure as error:
        return classify_fault(error)
    return None


def _inspect(alias: str) -> WriteFault | None:
    vendor = vendor_of(alias)
    with nullcontext() if vendor.is_file else vendor.waiting_at_most(LOCK_SECONDS):
        _read_each_table(alias)
    is_protected = (
        vendor.is_file
        and not is_in_memory(vendor.connection)
        and not os.access(database_file(alias), os.W_OK)
    )
    if is_protected or vendor.is_read_only():
        return WriteFault.READ_ONLY
    return None


def require_readable(alias: str) -> None:
    """Raise OperationalError after a second if another program has locked out even readers.

    A database server would let readers wait forever, for example behind a migration.
    """
    vendor = vendor_of(alias)
    if vendor.is_file:
        return
    try:
        with vendor.waiting_at_most(LOCK_SECONDS):
            _read_each_table(alias)
    except DatabaseFailure as error:
        # A missing migration or privilege is left to `find_fault`.
        if classify_fault(error) not in (WriteFault.NO_TABLES, WriteFault.READ_ONLY):
            raise


def _read_each_table(alias: str) -> None:
    """Select every column of every table in one query, to detect a missing migration."""
    parts = []
    for model in apps.get_app_config("raft_config").get_models():
        columns = (str(field.column) for field in model._meta.fields)  # noqa: SLF001 - Django's own API
        parts.append(f"SELECT 1 FROM ({Table(model, *columns).select} WHERE 1 = 0) AS no_rows")  # noqa: S608 - our own names
    select(alias, " UNION ALL ".join(parts))

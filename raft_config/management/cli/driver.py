"""What the commands that drive a node share: `raft_node` and `raft_tick`."""

from __future__ import annotations

from contextlib import suppress

from django.core.management.base import CommandError
from django.db import Error as DatabaseFailure
from django.db import OperationalError, connections

from ...checks.database_online import check_tables_are_our_own
from ...conf import get_config
from ...models import Node
from .terminal import unusable_database


def require_own_tables() -> None:
    """Raise CommandError if the tables are missing, or belong to another node.

    With another node's tables, this node would vote in its name. A database that does not answer
    now is not an error: the driver tries again until it does.
    """
    config, table = get_config(), Node._meta.db_table  # noqa: SLF001 -- Django's API
    with suppress(DatabaseFailure):
        if table not in connections[config.database].introspection.table_names():
            raise unusable_database(OperationalError(f"no such table: {table}"))
        for found in check_tables_are_our_own(config):
            if found.is_serious():
                raise CommandError(f"{found.msg} {found.hint}")

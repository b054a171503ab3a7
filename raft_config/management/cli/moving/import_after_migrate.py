"""RAFT_CONFIG["IMPORT_FROM"]: the end of `migrate` copies the values of constance, once.

This is not a migration, because that could run before a later one of ours, or before the node's own
database has tables.
"""

from __future__ import annotations

import sys
from argparse import ArgumentParser, Namespace
from contextlib import suppress
from typing import Any, Final

from django.core.management import call_command
from django.core.management.base import CommandError, OutputWrapper
from django.db import DEFAULT_DB_ALIAS, connections
from django.db import Error as DatabaseFailure
from django.db.migrations.executor import MigrationExecutor
from django.utils.translation import gettext as _

from ....checks.database_online import check_values_were_brought_along
from ....checks.old_tables import (
    DATABASE_BACKEND,
    ConstanceTable,
    constance_table,
    constance_tables_of_tenants,
)
from ....checks.old_values import imported_names, is_default, may_be_imported, missing_values
from ....conf import get_config
from ....conf.site import is_in_tenant_schema
from ....exceptions import ConfigurationError, ConflictError
from ....schema import SchemaError, declared
from ..command import TerminalCommand
from ..terminal import Exit, Terminal
from ..write_options import catch_up
from .constance_differences import note_on_differences, unexpected_differences
from .constance_table import (
    copy_table,
    import_command,
    read_table,
    reading_constance,
    record_import,
    require_declared_keys,
    uses_table,
)
from .copied_values import copy_options

COMMENT: Final = "Copied from constance"


def import_after_migrate(using: str, stdout: Any, verbosity: int = 1) -> None:
    """Copy the values, or say why not. Raises CommandError, which fails `migrate`."""
    if is_in_tenant_schema(connections[using]):
        return  # the migration of the public schema decides for all tenants
    if not uses_table():
        problem = _(
            "IMPORT_FROM reads only constance's table. If your values are there, set "
            'CONSTANCE_BACKEND = "%s". If they are in Redis, remove IMPORT_FROM, and run '
            "`manage.py import_constance` while constance is installed."
        )
        raise CommandError(problem % DATABASE_BACKEND)
    if imported_names():
        if verbosity and _is_migrated("raft_config", get_config().database):
            # The move is done, so the old table must not stop a deployment.
            with suppress(DatabaseFailure, ConfigurationError):
                _report_differences(constance_table(using), OutputWrapper(stdout or sys.stdout))
        return
    table = read_table(using)
    for alias in {DEFAULT_DB_ALIAS, using}:
        _require_same_values_in_tenants(alias, table)
    if table is None:  # a new installation
        return
    command = FirstImport(table)
    if reason := _reason_to_wait(table):
        command.stderr.write(reason)
        return
    try:
        call_command(
            command, user="migrate", comment=COMMENT, without_approval=COMMENT, stdout=stdout
        )
    except CommandError as error:
        # A cluster has no leader until its nodes start, and they start only after `migrate`.
        is_cluster = get_config().may_be_in_cluster
        if not is_cluster or error.returncode not in (Exit.TRY_AGAIN, Exit.OUTCOME_UNKNOWN):
            raise
        advice = _(
            "The cluster cannot import the values of constance now. Unless another node has done "
            "so, the defaults are served until you run `manage.py import_constance`. The cause: %s"
        )
        command.stderr.write(advice % error)


def _report_differences(table: ConstanceTable | None, out: OutputWrapper) -> None:
    """Name what was changed in constance after a rollback, or is only in this node's table."""
    if table is not None and (names := unexpected_differences(table.values)):
        note = note_on_differences(names, import_command(table))
        advice = _("If you no longer need the old values, empty the table %s.") % table.name
        out.write(f"{note} {advice}")


def _require_same_values_in_tenants(alias: str, public_table: ConstanceTable | None) -> None:
    tenants = []
    with reading_constance():
        for tenant, table in constance_tables_of_tenants(alias):
            if _changed_values(table) != _changed_values(public_table):
                tenants.append(tenant)
    if tenants:
        problem = _(
            "Nothing was copied from constance, because these tenants have values of their own: "
            "%s. Here all tenants share the settings. Remove IMPORT_FROM, and enter the values as "
            "conditions: see docs/deploy/tenants.md."
        )
        raise CommandError(problem % ", ".join(tenants))


def _changed_values(table: ConstanceTable | None) -> dict[str, Any]:
    if table is None:
        return {}
    values = table.values.items()
    return {name: value for name, value in values if not is_default(declared()[name], value)}


def _is_migrated(app_label: str, alias: str) -> bool:
    executor = MigrationExecutor(connections[alias])
    return not executor.migration_plan(executor.loader.graph.leaf_nodes(app_label))


def _reason_to_wait(table: ConstanceTable) -> str:
    config = get_config()
    if table.is_empty:  # not recorded, because another node's table may have the values
        return _("The table %s is empty, so nothing was copied from constance.") % table.name
    reason = _("Nothing was copied from constance yet. Run `manage.py migrate --database %s`.")
    if not _is_migrated("raft_config", config.database):
        return reason % config.database
    may_have_pickles = any(isinstance(value, SchemaError) for value in table.values.values())
    if may_have_pickles and not _is_migrated("constance", table.alias):  # that converts them
        return reason % table.alias
    if any(check_values_were_brought_along(config)):
        return _(
            "Nothing was copied from constance, because the default database has newer settings. "
            "Run `manage.py raft_doctor`."
        )
    return ""


class FirstImport(TerminalCommand):
    """Like `import_constance`, but it copies nothing if there may have been an import before."""

    def __init__(self, table: ConstanceTable) -> None:
        super().__init__()
        self.table = table

    def add_arguments(self, parser: ArgumentParser) -> None:
        copy_options(parser)

    def run(self, terminal: Terminal, options: Namespace) -> Exit:
        try:
            self._import(terminal, options)
        except ConflictError:  # another `migrate`, or an editor, was faster
            self._import(terminal, options)
        return Exit.DONE

    def _import(self, terminal: Terminal, options: Namespace) -> None:
        catch_up(terminal, options)
        if imported_names():  # by another node
            _report_differences(self.table, self.stdout)
            return
        require_declared_keys(self.table)
        if not may_be_imported(self.table.values):
            self.stdout.write(_("Copying the values of constance:"))
            if copy_table(terminal, options, self.table) is not Exit.DONE:
                raise CommandError(_("Some values of constance cannot be copied; see above."))
        elif names := missing_values(self.table.values):
            advice = _(
                "Nothing was copied from constance, because the history is full or shows an "
                "earlier import. These settings have another value there: %(names)s. To copy them, "
                "run `manage.py import_constance`. Otherwise drop the table %(table)s."
            )
            terminal.notify(advice % {"names": ", ".join(names), "table": self.table.name})
        else:
            record_import(self.table.values, options.timeout)
            self.stdout.write(_("Nothing is left to copy from constance."))
            _report_differences(self.table, self.stdout)

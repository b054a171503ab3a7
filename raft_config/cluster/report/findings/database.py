"""A database that cannot be written."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from django.db import DEFAULT_DB_ALIAS
from django.db import Error as DatabaseFailure

from ....conf import RaftConfig
from ....exceptions import noop
from ....process.time_limits import OverdueError
from ....storage.vendors import WriteFault
from ....storage.write_faults import fault_in
from ..finding_types import Finding, FindingType, error

DATABASE_READ_ONLY: Final = error(
    "database-read-only",
    noop("The database of node %(node)s is read-only, so this node cannot store any change."),
    noop(
        "SQLite: make the user of the node's processes the owner of the file, of the files beside "
        "it and of their folder. PostgreSQL and MySQL: connect to the primary server, not to a "
        "standby, as the user that owns the tables. Then restart the node's processes."
    ),
    stops_changes=True,
)
"""SQLite says `attempt to write a readonly database`. Usually `migrate` or another command was run
as root, or the disk was mounted read-only after an error: then repair it, and mount it again. Do
not run `migrate` again, or the node as root.
"""
DATABASE_FULL: Final = error(
    "database-full",
    noop("The disk of node %(node)s's database is full, so this node cannot store any change."),
    noop("Free some space on it. The node then continues by itself."),
    stops_changes=True,
)
"""SQLite says `database or disk is full`. Another node leads meanwhile, if there is one. Do not
delete the files beside a SQLite database (`-wal`, `-shm`): they contain the latest changes.
"""
DATABASE_DISK_FAILS: Final = error(
    "database-disk-fails",
    noop("The disk of node %(node)s's database fails, so this node cannot store any change."),
    noop(
        "Read the system's log, and repair the disk. If the disk is sound, raise any quota or "
        "limit on file sizes: they cause the same error. The node then continues by itself."
    ),
    stops_changes=True,
)
"""SQLite says `disk I/O error`. Another node leads meanwhile, if there is one. If the disk is lost,
[replace the node](../cluster/operations.md#replace-a-dead-node).
"""
DATABASE_LOCKED: Final = error(
    "database-locked",
    noop("Another program keeps the database of node %(node)s locked, so the node has to wait."),
    noop(
        "End that program: an open database shell, a backup, or a transaction that does not end. "
        "For SQLite, `fuser -v` with the path of the file lists it, and the node's own processes."
    ),
    stops_changes=True,
)
"""SQLite says `database is locked`. A node waits up to a minute, then its changes fail. On
PostgreSQL it waits for `lock_timeout`, or 20 s if that is not set; look for `idle in transaction`
in `pg_stat_activity`, and end that session with `pg_terminate_backend(pid)`. On MySQL it waits
20 s; look in `information_schema.innodb_trx`, and `KILL` that thread. Do not delete the files
beside a SQLite database (`-wal`, `-shm`): they contain the latest changes.
"""
DATABASE_AWAY: Final = error(
    "database-away",
    noop("The database of node %(node)s does not answer. %(problem)s"),
    noop(
        "PostgreSQL and MySQL: start the server, or correct DATABASES. SQLite: check the path in "
        "DATABASES, and that the user of this process may read the file and its folder."
    ),
    stops_changes=True,
)
"""SQLite says `unable to open database file`. Pages keep showing the values that each process has
already loaded. Do not give the node a new, empty database: the members would refuse it.
"""
DATABASE_HANGS: Final = noop("Check the database's server, and the network between here and there.")
NO_FREE_CONNECTION: Final = noop(
    "The server is running, but allows no more connections. Close idle ones, or raise the limit: "
    "max_connections, or that of the user or the database."
)
_CONNECTION_LIMIT: Final = re.compile(
    r"too many (clients|connections)|connection slots|max_user_connections|max_client_conn",
    re.IGNORECASE,
)
"""What PostgreSQL, MySQL and PgBouncer say. psycopg has no error code for a refused connection."""
DATABASE_WITHOUT_TABLES: Final = error(
    "database-without-tables",
    noop("The database of node %(node)s lacks tables or columns of raft_config."),
    noop("Run `%(migrate)s`."),
    stops_changes=True,
)
"""The database says `no such table` or `relation … does not exist`, or it lacks a column since an
upgrade. On MySQL a table may also have got another engine or collation. If the node had settings
before and has none now, this is another database: check `DATABASES` first. If `migrate` has nothing
to do after you have removed the router, see
[Return to the default database](../deploy/databases.md#return-to-the-default-database). Do not
run `migrate` as root.
"""
DATABASE_DAMAGED: Final = error(
    "database-damaged",
    noop("The database of node %(node)s is damaged. %(problem)s"),
    noop(
        "Stop the node's processes, and move the database away. Only a single node, or the site's "
        "own tables, need a backup in its place. Run `%(migrate)s`, start the node, and run "
        "`raft_doctor` again."
    ),
    stops_changes=True,
)
"""SQLite says `database disk image is malformed` or `file is not a database`. Check the disk. Move
the `-wal` and `-shm` files with the database, and leave the others; on a server, create an empty
database. In a cluster, the other nodes have all settings. Do not delete the damaged database: the
site's own tables may be in it too.
"""
DATABASE_LOGS_STATEMENTS: Final = error(
    "database-logs-statements",
    noop(
        "The database of node %(node)s runs with binlog_format = STATEMENT, so this node cannot "
        "store any change."
    ),
    noop(
        "Set binlog_format to ROW or MIXED, with SET GLOBAL and in the server's configuration. "
        "Then restart the node's processes."
    ),
    stops_changes=True,
)
"""MySQL and MariaDB say `impossible to write to binary log`. A node writes at `READ COMMITTED`,
which needs a log of rows. Do not turn the binary log off: replicas and backups may depend on it.
"""
VALUES_NOT_LOADED: Final = error(
    "values-not-loaded",
    noop(
        "The site reaches its database, but the app's own connection does not, so settings have "
        "old values, or cannot be read. %(problem)s"
    ),
    noop(
        "Put everything that is needed to log in into the entry in DATABASES, and allow one more "
        "connection for each process."
    ),
)
"""Reads use [a connection of their own](../deploy/processes.md), outside any pool. It lacks a
password that only a third-party pool or your own code gives to the site's connection.
"""
DATABASE_FAULTS: Final[Mapping[str, FindingType]] = {
    WriteFault.READ_ONLY: DATABASE_READ_ONLY,
    WriteFault.FULL: DATABASE_FULL,
    WriteFault.DISK_FAILS: DATABASE_DISK_FAILS,
    WriteFault.LOCKED: DATABASE_LOCKED,
    WriteFault.NO_TABLES: DATABASE_WITHOUT_TABLES,
    WriteFault.STATEMENT_LOG: DATABASE_LOGS_STATEMENTS,
    WriteFault.DAMAGED: DATABASE_DAMAGED,
    WriteFault.AWAY: DATABASE_AWAY,
}


def database_finding(config: RaftConfig, error: DatabaseFailure) -> Finding:
    """What an error of the node's own database means."""
    problem = str(error).partition("\n")[0]  # PostgreSQL adds further lines
    kind = DATABASE_FAULTS[fault_in(config.database, error)]
    remedy = ""
    if isinstance(error, OverdueError):
        problem = ""  # it would only repeat the finding
        remedy = DATABASE_HANGS
    elif _CONNECTION_LIMIT.search(str(error)):
        remedy = NO_FREE_CONNECTION
    migrate = migrate_command(config)
    return kind("node", remedy=remedy, node=config.node_id, problem=problem, migrate=migrate)


def migrate_command(config: RaftConfig) -> str:
    """The command that makes the tables of a node; all nodes are configured alike."""
    if config.database == DEFAULT_DB_ALIAS:
        return "manage.py migrate"
    return f"manage.py migrate --database {config.database}"

"""The database servers that `tests/postgres.sh` and `tests/mysql.sh` start."""

import os
from contextlib import closing
from importlib import import_module
from typing import Any

KIND = os.environ.get("RAFT_CONFIG_TEST_DB", "sqlite")
"""Where the tests run: "sqlite", "postgres" or "mysql"."""

MIXED = {"a": "mysql", "b": "postgres", "c": "sqlite"}
"""By node, in a cluster that has all three."""

HAS_POSTGRES, HAS_MYSQL = (
    "raft_config_" in os.environ.get(variable, "") for variable in ("PGHOST", "MYSQL_UNIX_PORT")
)
"""Whether the script has started one. A developer's own server is left alone."""

if HAS_MYSQL and os.environ.get("RAFT_CONFIG_TEST_DRIVER") != "mysqlclient":
    import_module("pymysql").install_as_MySQLdb()


def entry(kind: str, name: str) -> dict[str, Any]:
    """For DATABASES."""
    if kind == "postgres":
        host, user = (os.environ.get(variable, "") for variable in ("PGHOST", "PGUSER"))
        return {"ENGINE": "django.db.backends.postgresql", "NAME": name, "HOST": host, "USER": user}
    host = os.environ["MYSQL_UNIX_PORT"]
    return {"ENGINE": "django.db.backends.mysql", "NAME": name, "HOST": host, "USER": "root"}


def connect(kind: str, name: str = "") -> Any:
    """A connection beside Django, in which names have double quotes."""
    if kind == "postgres":
        return import_module("psycopg").connect(dbname=name or "postgres", autocommit=True)
    return import_module("pymysql").connect(
        unix_socket=os.environ["MYSQL_UNIX_PORT"],
        user="root",
        database=name or None,
        autocommit=True,
        sql_mode="ANSI_QUOTES",
    )


def run(kind: str, name: str, *statements: str) -> list[Any]:
    """The rows of the last statement."""
    with closing(connect(kind, name)) as connection, connection.cursor() as cursor:
        for statement in statements:
            cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else []


def drop_database(kind: str, name: str) -> None:
    run(kind, "", f"drop database if exists {name} {'with (force)' * (kind == 'postgres')}")


def create_database(kind: str, name: str, template: str = "") -> None:
    """An empty one, or a copy. It replaces one of this name."""
    drop_database(kind, name)
    if template and kind == "postgres":
        run(kind, "", f"create database {name} template {template}")
        return
    run(kind, "", f"create database {name}")
    if template:
        tables = [table for (table,) in run(kind, template, "show tables")]
        made = [run(kind, template, f"show create table {table}")[0][1] for table in tables]
        filled = [f"insert into {table} select * from {template}.{table}" for table in tables]  # noqa: S608
        run(kind, name, "set foreign_key_checks = 0", *made, *filled)

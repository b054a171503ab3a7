"""Code shared by the checks.

A check is a function that takes a valid configuration and yields a message for each problem.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from django.core.checks import CheckMessage, Error, Warning  # noqa: A004 -- Django's name for it
from django.db import connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.models import Model

from ..conf import RaftConfig, get_config
from ..exceptions import ConfigurationError
from ..storage.vendors import Vendor, vendor_class

Check = Callable[[RaftConfig], Iterator[CheckMessage]]


class Checks:
    """The checks of one module, in the order in which they run."""

    def __init__(self) -> None:
        self._checks: list[tuple[Check, type[Vendor]]] = []

    def add(self, check: Check) -> Check:
        return self.add_for(Vendor)(check)

    def add_for(self, vendor: type[Vendor]) -> Callable[[Check], Check]:
        """Add a check that runs only if the node's database is of this kind."""

        def add(check: Check) -> Check:
            self._checks.append((check, vendor))
            return check

        return add

    def run(self, config: RaftConfig) -> Iterator[CheckMessage]:
        for check, vendor in self._checks:
            if issubclass(vendor_class(connection_of(config)), vendor):
                yield from check(config)


def valid_config() -> RaftConfig | None:
    """Return the configuration, or None if it is invalid; `check_settings` reports why."""
    try:
        return get_config()
    except ConfigurationError:
        return None


def error_or_warning(config: RaftConfig, number: int, problem: str, hint: str) -> CheckMessage:
    """An error in a cluster, and a warning for a single node, which has no votes to lose."""
    if config.may_have_peers:
        return Error(problem, hint=hint, id=f"raft_config.E{number:03}")
    return Warning(problem, hint=hint, id=f"raft_config.W{number:03}")


def connection_of(config: RaftConfig) -> BaseDatabaseWrapper:
    """The connection to the node's database, not opened yet."""
    return connections[config.database]


def has_tables(alias: str, *models: type[Model]) -> bool:
    """Whether `migrate` has created the tables of these models."""
    tables = connections[alias].introspection.table_names()
    return all(model._meta.db_table in tables for model in models)  # noqa: SLF001 - Django's API


def database_options(config: RaftConfig) -> dict[str, Any]:
    """Return the OPTIONS of the node's database, or {} if it has none."""
    return dict(connection_of(config).settings_dict.get("OPTIONS") or {})


def entry_name(config: RaftConfig) -> str:
    """Return the name of the node's entry in DATABASES, for use in messages."""
    return f'DATABASES["{config.database}"]'

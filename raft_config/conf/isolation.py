"""Isolates a project's tests from its real node: its database, files, peers and etcd.

Django creates a test database only for the aliases that some test declares. Every other alias still
points to the developer's real data, and Django blocks queries to it only in its own test classes.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from django.db import connections

from ..compat import is_starting_tests, is_under_test, settings_at_start
from ..exceptions import NoTestDatabaseError

REAL_NODE: Final = frozenset(
    {"PEERS", "JOIN", "LEARNER", "URL", "ENGINE", "ETCD", "VERSION_FILE", "NOTIFY"}
)
"""The keys of RAFT_CONFIG through which a test could reach real nodes, files or services."""


def for_tests(raw: Mapping[str, Any]) -> dict[str, Any]:
    """Return RAFT_CONFIG without the project's `REAL_NODE` keys. A test's own overrides stay."""
    real = settings_at_start().raft_config
    real_keys = REAL_NODE.intersection(real)
    left_out = {key for key in real_keys if raw.get(key) == real[key]}
    return {key: value for key, value in raw.items() if key not in left_out}


def is_real_database(alias: str) -> bool:
    """Whether tests are running, and Django has not replaced this database for them."""
    if not is_under_test():
        return is_starting_tests()
    entry = connections.settings[alias]
    is_meant_for_tests = entry["NAME"] == entry["TEST"]["NAME"]
    return entry["NAME"] == settings_at_start().databases.get(alias) and not is_meant_for_tests


def refuse_real_database(alias: str) -> None:
    """Raise NoTestDatabaseError if a test is about to use the project's real database."""
    if is_real_database(alias):
        raise NoTestDatabaseError(alias)

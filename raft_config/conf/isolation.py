"""What differs while a project's tests run. Other modules ask the questions that are named here.

- **The real node is out of reach.** RAFT_CONFIG loses its peers, etcd, files and notification
  targets (`is_isolated`, `for_tests`). Without a cluster, the values always count as current.
- **The real databases are too.** Django creates a test database only for the aliases that some test
  declares. Every other alias still points to the developer's data, and Django blocks queries to it
  only in its own test classes (`refuse_real_database`, `may_open_other_databases`).
- **Nothing works in the background.** No thread drives the node, polls for changes, supervises a
  roll-out or deletes files (`may_work_in_background`).
- **Rules do not follow a renamed user or group,** because a test may count the queries of a save
  (`follows_renames`).
- **Queries use the test's connection,** because no other sees the test's data, and a kept one would
  outlive its database (`connection_belongs_to_test`).
- **A slow database is waited for,** so that a test passes on a slow machine too (`waits_longer`).
- **Hints at what may be a mistake are left out,** since a test may check the log (`wants_hints`).
- **A test without a database reads the defaults** (`is_query_forbidden_by_test`).
- **`config.NAME = value` lasts until the end of the test** (`assignments_end_with_test`).
- **A change joins the transaction of a `TestCase`,** and ends with it (`is_in_test_transaction`,
  `after_test_rollback`). `process.held_values` shows it to readers.

This package's own tests run real nodes, so they switch all this off: see `compat.notices_tests`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from django.db import connections

from ..compat import (
    FORBIDDEN_IN_TEST,
    can_follow_test_transaction,
    is_in_own_atomic_block,
    is_starting_tests,
    is_under_test,
    settings_at_start,
)
from ..exceptions import NoTestDatabaseError

REAL_NODE: Final = frozenset(
    {"PEERS", "JOIN", "LEARNER", "URL", "ENGINE", "ETCD", "VERSION_FILE", "NOTIFY"}
)
"""The keys of RAFT_CONFIG through which a test could reach real nodes, files or services."""

after_test_rollback: Final[list[Callable[[], None]]] = []
"""Functions that make this process forget a test's changes. The next test reuses their indexes."""


def is_isolated() -> bool:
    """Whether this process is cut off from the project's real node and its cluster."""
    return is_under_test()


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


def may_open_other_databases() -> bool:
    """Whether a database besides the node's may be used: its former one, or the file of counts."""
    return not is_under_test()


def may_work_in_background() -> bool:
    """Whether threads for timed work may start, and keep running."""
    return not is_under_test()


def follows_renames() -> bool:
    """Whether the save of a user or a group may make further queries, and rewrite rules."""
    return not is_under_test()


def connection_belongs_to_test() -> bool:
    """Whether queries should use the caller's connection, and no other may be kept open."""
    return is_under_test()


def wants_hints() -> bool:
    """Whether to warn of something that may be intended. That must not fail a test that passed."""
    return not is_under_test()


def waits_longer() -> bool:
    """Whether a read waits for a slow query or a busy thread, instead of doing without it."""
    return is_under_test()


def is_query_forbidden_by_test(error: Exception | None) -> bool:
    """Whether the error says that the running test has no access to the database."""
    return is_under_test() and isinstance(error, FORBIDDEN_IN_TEST)


def assignments_end_with_test() -> bool:
    """Whether `live.assignments` decides what `config.NAME = value` does."""
    return is_under_test()


def is_in_test_transaction(alias: str) -> bool:
    """Whether this thread is in a transaction that `TestCase` will roll back, and in no other."""
    if not (is_under_test() and connections[alias].in_atomic_block):
        return False
    return can_follow_test_transaction() and not is_in_own_atomic_block(alias)

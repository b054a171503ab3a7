"""Shows a process the changes that a project's test has made in the transaction of `TestCase`.

No other connection sees those changes, so the refresher cannot load them. Instead, the thread that
writes reads the values back, and the process *holds* them: every thread gets them without a query.
When Django rolls back a test or its class, the values from before it return.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from ..compat import after_test_transaction
from ..conf import RaftConfig
from ..conf.isolation import after_test_rollback
from ..storage.queries import stored_settings
from .loader import Stored
from .refresher import held_values, refresher_of

NO_TOKEN: Final = -1
"""No version file has this token, so no read takes held values for current ones later."""


def prepare_rollback(config: RaftConfig) -> None:
    """Before the node writes: arrange that the present values return after the rollback."""
    alias = config.database
    if alias not in held_values:
        # Hold these until the class ends. SQLite in memory keeps its table locks after the rollback
        # of a savepoint, so the refresher could load nothing in the remaining tests.
        held_values[alias] = _committed_values(config)
        after_test_transaction(alias, partial(held_values.pop, alias), outermost=True)
    after_test_transaction(alias, partial(_go_back, config, held_values[alias]))


def hold_changes(config: RaftConfig) -> None:
    """After the node has applied an entry: hold the values that the test's connection sees."""
    identity, values = stored_settings(config.database)
    words = refresher_of(config).file.words
    stored = Stored(words, NO_TOKEN, identity.version, values, identity.incarnation)
    held_values[config.database] = stored


def _committed_values(config: RaftConfig) -> Stored:
    refresher = refresher_of(config)
    stored = refresher.stored()
    if stored is None:  # the refresher has logged why, and reads return the defaults
        return Stored(refresher.file.words, NO_TOKEN, version=0, values={}, incarnation="")
    return stored


def _go_back(config: RaftConfig, stored: Stored) -> None:
    held_values[config.database] = stored
    refresher_of(config).publish(stored.version, stored.incarnation)
    for forget in after_test_rollback:
        forget()

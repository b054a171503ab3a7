"""A node of its own, whose rows a test changes as another process of it would."""

from __future__ import annotations

import math
from contextlib import contextmanager
from unittest.mock import patch

from django.db import OperationalError, connection

from raft_config.conf import get_config
from raft_config.models import NODE_ROW, Node, StoredValue
from raft_config.process.refresher import refresher_of
from raft_config.schema import declared
from raft_config.storage.local.version_file import version_file_of


def store(**values):
    """What another process of this node applied."""
    row = Node.objects.get(pk=NODE_ROW)
    index = row.last_applied + 1
    for name, value in values.items():
        text = declared()[name].encode(value) if name in declared() else value
        StoredValue.objects.update_or_create(name=name, defaults={"text": text, "index": index})
    Node.objects.update(last_applied=index, commit_index=index, last_log_index=index)
    version_file_of(get_config()).publish(index)
    return index


def store_elsewhere(value):
    """The same by another thread, which has a connection of its own."""
    try:
        store(LIMIT=value)
    finally:
        connection.close()


def stop_periodic_check():
    """For tests that count queries: once a second, a process compares its version with the row."""
    refresher = refresher_of(get_config())
    refresher.poll_result()
    refresher.fresh_until = math.inf


def let_a_second_pass():
    """The next read looks at the row."""
    refresher_of(get_config()).expire()


@contextmanager
def failing_reads():
    """The values cannot be loaded within the block, which begins after any load that is running."""
    refresher = refresher_of(get_config())
    if refresher._attempt is not None:
        assert refresher._attempt.done.wait(30)
    with patch("raft_config.storage.queries.stored_settings", side_effect=OperationalError):
        yield


def shorten_history(monkeypatch, changes):
    """From the next command on, the history keeps exactly so many changes."""
    monkeypatch.setattr("raft_config.history.records.HISTORY_ENTRIES", changes)
    monkeypatch.setattr("raft_config.storage.state_machine.HISTORY_ENTRIES", changes)
    monkeypatch.setattr("raft_config.storage.state_machine.TRIMMED_EVERY", 1)

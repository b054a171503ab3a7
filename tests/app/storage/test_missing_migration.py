"""An error about missing tables says what to do."""

from __future__ import annotations

import pytest
from django.db import DatabaseError, IntegrityError

from raft_config.storage.queries import select
from raft_config.storage.write_faults import advising_migrate


def test_advice_names_the_database_of_the_node(transactional_db):
    with pytest.raises(DatabaseError, match="migrate --database own'"), advising_migrate("own"):
        select("default", "SELECT 1 FROM raft_config_missing")


def test_other_errors_keep_their_text():
    with pytest.raises(IntegrityError, match=r"^twice$"), advising_migrate("default"):
        raise IntegrityError("twice")

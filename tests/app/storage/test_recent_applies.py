"""When a process may rely on what it has applied itself."""

import pytest

from raft_config.storage.recent_applies import RecentApplies
from raft_config.storage.state_machine import DatabaseMachine


@pytest.mark.parametrize(
    ("applied_before", "token_before", "has_conditions", "is_kept"),
    [(1, 10, False, True), (1, 10, True, False), (2, 10, False, False), (1, 11, False, False)],
    ids=["plain value", "conditions", "another process applied", "another process published"],
)
def test_known_indexes_outlive_only_our_own_plain_values(
    applied_before, token_before, has_conditions, is_kept
):
    recent, machine = RecentApplies(), DatabaseMachine("default")
    recent.note(machine, 0, 1)
    recent.note_published(9, 10)
    recent.plain_indexes(10).update(FEE=1, BANNER=0)
    machine.new_indexes = {"FEE": 3}
    machine.has_stored_conditions = has_conditions
    recent.note(machine, applied_before, 3)
    recent.note_published(token_before, 12)
    assert recent.plain_indexes(12) == ({"FEE": 3, "BANNER": 0} if is_kept else {})
    assert recent.plain_indexes(13) == {}

"""What the core's records say to those who report on them."""

from dataclasses import replace

import pytest

from raft_config.core import Member, new_node
from raft_config.core.configuration import Configuration
from raft_config.core.state import Follower, Lag
from raft_config.state_machine import Note, Record

A, B = Member("a", incarnation="mine"), Member("b", incarnation="other")
NAMED = Configuration((A, B), index=5)
FORMER_DATABASE = Configuration((replace(A, incarnation="lost"), B), index=2)


@pytest.mark.parametrize(
    ("changes", "has_caught_up"),
    [
        ({}, True),
        ({"last_applied": 4}, False),
        ({"last_applied": 0, "configuration": Configuration((A,), index=5)}, True),
        ({"role": Follower(0.0, lag=Lag(9, None))}, False),
        ({"role": Follower(0.0, lag=Lag(9, 1.0))}, True),
        ({"configuration": FORMER_DATABASE}, False),
        ({"configuration": Configuration((B,), index=5)}, False),
        ({"configuration": replace(NAMED, index=7), "previous_configuration": NAMED}, True),
        ({"configuration": replace(FORMER_DATABASE, index=0), "snapshot_index": 5}, True),
    ],
)
def test_node_has_caught_up_with_the_entry_that_names_its_database(changes, has_caught_up):
    state = new_node("a", NAMED, incarnation="mine")
    usual = {"configuration": NAMED, "previous_configuration": FORMER_DATABASE, "last_applied": 5}
    assert state.with_changes(**usual | changes).has_caught_up is has_caught_up


def test_record_has_the_fields_of_its_note():
    record = Record(3, "LIMIT", "1", "2", Note(5.0, "ann", "admin", "a", "why"))
    assert (record.old_text, record.new_text, record.changed_at) == ("1", "2", 5.0)
    assert (record.user, record.origin, record.node, record.comment) == ("ann", "admin", "a", "why")

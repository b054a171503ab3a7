"""When a node takes the digests of its state machines, and what they depend on."""

import pytest
from django.contrib.auth.models import Group
from django.db import connection

from raft_config import replicate
from raft_config.models import Node
from raft_config.node.node import get_node
from raft_config.state_machine import MachineCommand, encode_command
from raft_config.storage import transaction
from raft_config.storage.machines import digests

pytestmark = pytest.mark.django_db(transaction=True)


class Given:
    """Its snapshot is what a test gives it, or what that returns."""

    data = b""
    snapshots = 0

    def apply(self, _index, _command):
        pass

    def snapshot(self):
        Group.objects.exists()
        Given.snapshots += 1
        return Given.data() if callable(Given.data) else Given.data

    def restore(self, _data):
        pass


@pytest.fixture(autouse=True)
def _machine(set_raft_config, monkeypatch):
    set_raft_config(STATE_MACHINES={"given": f"{__name__}.Given", "removed": None})
    monkeypatch.setattr(Given, "data", b"")
    monkeypatch.setattr(Given, "snapshots", 0)
    monkeypatch.setattr(transaction, "CHECKED_ENTRIES", 8)
    monkeypatch.setattr(digests, "CHECKED_ENTRIES", 16)


def stored():
    return {stored.index: stored.digest for stored in digests.stored_digests("default", "a")}


def digest_of(data):
    replicate("given", 0, request_id="once")
    Given.data = data
    digests.take_digests("default")
    return stored().get(get_node().state.last_applied)


def go_on_to(index):
    replicate("given", 0)
    numbers = range(get_node().state.last_applied, index)
    commands = [encode_command(MachineCommand(f"r{number}", "given", "0")) for number in numbers]
    get_node().propose(commands, timeout_seconds=30)


@pytest.mark.parametrize(
    ("one", "other", "are_equal"),
    [
        (b'[{"a": 1, "b": 2}, {"a": 3}]', b'[{"a":3},{"b":2,"a":1}]', True),
        (b'{"rows": [[1, 2], [3, 4]]}', b'{"rows": [[3, 4], [1, 2]]}', True),
        (b"rye,1\n\xff,2", b"\xff,2\nrye,1", True),
        (b"[[1, 2]]", b"[[2, 1]]", False),
        (b"[1, 1, 2]", b"[1, 2, 2]", False),
        (b"rye,1", b"rye,2", False),
    ],
)
def test_digest_depends_on_the_rows_but_not_on_their_order(one, other, are_equal):
    assert (digest_of(one) == digest_of(other)) is are_equal


def test_fingerprint_replaces_a_snapshot_that_differs_for_equal_states(monkeypatch):
    monkeypatch.setattr(Given, "fingerprint", lambda _self: Given.data[:1], raising=False)
    assert digest_of(b"1 at noon") == digest_of(b"1 at night") != digest_of(b"2 at night")


def test_busy_nodes_take_them_at_the_same_indexes_and_not_for_each_command():
    go_on_to(19)
    assert ([*stored()], Given.snapshots) == ([16], 1)
    digests.take_digests("default")
    assert {*stored()} == {16, 19}
    digests.take_digests("default")  # idle by now
    assert {*stored()} == {19}


def test_none_is_kept_if_an_entry_was_applied_meanwhile():
    digest_of(lambda: replicate("given", 0) or b"")
    assert stored() == {}


def test_node_that_has_not_started_has_none():
    digests.take_digests("default")
    assert (stored(), Node.objects.exists()) == ({}, False)


def test_project_without_state_machines_makes_no_query(set_raft_config, django_assert_num_queries):
    set_raft_config()
    with django_assert_num_queries(0):
        digests.take_digests("default")


def test_snapshot_that_fails_stops_nothing():
    Given.data = lambda: connection.cursor().execute("select * from not_migrated")
    go_on_to(17)
    assert (stored(), get_node().storage.halted_by()) == ({}, "")

"""What the processes of a node know of each other's writes."""

from contextlib import suppress

import pytest
from django.db import OperationalError

from raft_config.storage.local.version_file import WORDS
from raft_config.storage.vendors import WriteFault
from raft_config.storage.write_record import WriteRecord


class Machine:
    """Two processes with the same memory and clock."""

    def __init__(self):
        self.now, words = 1000.0, [0] * WORDS
        self.writer, self.other = (WriteRecord(lambda: words, lambda: self.now) for _ in range(2))

    def fail(self, message="database or disk is full"):
        with suppress(OperationalError), self.writer.attempt():
            raise OperationalError(message)

    def fault_after(self, seconds):
        self.now += seconds
        return self.other.fault()


@pytest.fixture
def machine():
    return Machine()


@pytest.mark.parametrize(
    ("message", "fault"),
    [
        ("database or disk is full", WriteFault.FULL),
        ("attempt to write a readonly database", WriteFault.READ_ONLY),
        ("disk I/O error", WriteFault.DISK_FAILS),
        ("The disk of db-wal still fails: no room", WriteFault.DISK_FAILS),
        ("server closed the connection", None),
    ],
)
def test_failure_counts_for_a_while_unless_only_a_connection_was_cut(machine, message, fault):
    machine.fail(message)
    assert [machine.fault_after(seconds) for seconds in (0, 15, 1)] == [fault, fault, None]


def test_heartbeat_ends_a_failure_only_if_that_has_not_been_repeated(machine):
    machine.fail()
    machine.now += 3
    machine.writer.note_stored(is_durable=False)
    assert machine.fault_after(1) is WriteFault.FULL
    machine.writer.note_stored(is_durable=False)
    assert machine.fault_after(0) is None


def test_durable_write_ends_a_failure_at_once(machine):
    machine.fail()
    machine.writer.note_stored(is_durable=True)
    assert machine.fault_after(0) is None


def test_write_that_waits_for_the_lock_shows_long_before_it_fails(machine):
    with machine.writer.attempt():
        assert machine.fault_after(1) is None
        with machine.other.attempt():  # a later one does not restart the time
            assert machine.fault_after(1) is WriteFault.LOCKED
            machine.writer.note_lock_taken()
            assert machine.fault_after(5) is None  # a long transaction of our own


def test_wait_ends_with_its_attempt_or_long_after_its_process(machine):
    with machine.writer.attempt():
        pass
    assert machine.fault_after(5) is None
    with machine.writer.attempt():
        assert [machine.fault_after(seconds) for seconds in (90, 1)] == [WriteFault.LOCKED, None]


def test_failure_from_before_a_restart_of_the_machine_is_forgotten(machine):
    machine.fail()
    assert machine.fault_after(-990) is None

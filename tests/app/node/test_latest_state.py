"""Waiting for a state: this process's steps wake at once, and those of others are looked for."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from raft_config.core import Configuration, new_node
from raft_config.node import latest_state
from raft_config.node.latest_state import LatestState

from ...support.peers import eventually

FOR_LONG = 1000.0


class Stored:
    """The database and the version file of a node."""

    def __init__(self):
        self.applied = self.published = self.loads = 0
        self.latest = LatestState(self.load, lambda: self.published, time.monotonic)

    def load(self):
        self.loads += 1
        return new_node("a", Configuration()).with_changes(last_applied=self.applied)

    def wait(self, seconds=20, **options):
        return self.latest.wait_for(lambda state: state.last_applied > 0, seconds, **options)


@pytest.fixture
def stored():
    return Stored()


def test_step_of_this_process_wakes_a_thread_that_would_sleep_on(stored, monkeypatch):
    monkeypatch.setattr(latest_state, "FILE_POLL_SECONDS", 30)
    monkeypatch.setattr(latest_state, "POLL_SECONDS", 30)
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(stored.wait, FOR_LONG, poll_seconds=FOR_LONG)
        eventually(lambda: stored.latest._waiting)
        stored.latest.note(stored.latest.seen.with_changes(last_applied=1))
        stored.latest.notify()
        assert waiting.result(20).last_applied == 1
    assert stored.loads == 1


def test_what_another_process_has_published_is_loaded_once_for_all_threads(stored):
    with ThreadPoolExecutor(5) as pool:
        waiting = [pool.submit(stored.wait, poll_seconds=FOR_LONG) for _ in range(5)]
        eventually(lambda: stored.latest._waiting == 5)
        stored.applied = stored.published = 1
        assert all(future.result() for future in waiting)
    assert stored.loads == 2


def test_version_file_that_is_ahead_after_a_power_cut_is_not_believed(stored):
    stored.published = 1
    assert stored.wait(0.02) is None


@pytest.mark.parametrize(("seconds", "poll_seconds"), [(FOR_LONG, 0.01), (0, FOR_LONG)])
def test_what_was_not_published_is_found_by_a_poll_or_a_last_look(stored, seconds, poll_seconds):
    assert stored.wait(0) is None
    stored.applied = 1
    assert stored.wait(seconds, poll_seconds=poll_seconds)

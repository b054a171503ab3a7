"""What a node in doubt learns from the others."""

import threading
from types import SimpleNamespace

from raft_config.exceptions import PeerSilentError
from raft_config.node.following import PeerProgress, PeerProgressPoller

from ...support.peers import eventually


def test_answer_outlasts_its_source_but_not_a_restore():
    sources = {"b": lambda: PeerProgress(900)}
    following = PeerProgressPoller(lambda _state: sources)
    before, restored = (SimpleNamespace(lineage=("life", name)) for name in ("old", "new"))
    eventually(lambda: following.furthest(before).last_applied)
    sources.clear()

    assert following.furthest(before) == PeerProgress(900)
    assert following.furthest(restored) == PeerProgress()


def test_caller_does_not_wait_again_for_a_frozen_source(monkeypatch):
    timeouts = threading.Semaphore(0)
    ended = []

    def frozen():
        timeouts.acquire(timeout=10)
        ended.append(True)
        raise PeerSilentError("no answer")

    following = PeerProgressPoller(lambda _state: {"b": frozen})
    state = SimpleNamespace(lineage=("life", "first"))
    monkeypatch.setattr("raft_config.node.following.POLL_SECONDS", 0.0)
    monkeypatch.setattr("raft_config.node.following.WAIT_SECONDS", 0.0)
    following.furthest(state)
    assert following.has_better_source(state, 0)  # it may still answer
    timeouts.release()
    eventually(lambda: not following.has_better_source(state, 0))

    monkeypatch.setattr("raft_config.node.following.WAIT_SECONDS", 20.0)
    following.furthest(state)
    assert len(ended) == 1
    timeouts.release()

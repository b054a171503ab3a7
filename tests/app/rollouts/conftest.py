import pytest

from raft_config.rollouts import changes


@pytest.fixture
def shares_may_add_up(monkeypatch):
    """Start roll-outs as 1.3 did. Those that are running must go on with the same visitors."""
    monkeypatch.setattr(changes, "refuse_shares_that_add_up", lambda *_arguments: None)

"""What a node in doubt learns from the others."""

from types import SimpleNamespace

from raft_config.node.following import Elsewhere, Following

from ..support.peers import eventually


def test_answer_outlasts_its_source_but_not_a_restore():
    sources = {"b": lambda: Elsewhere(900)}
    following = Following(lambda _state: sources)
    before, restored = (SimpleNamespace(lineage=("life", name)) for name in ("old", "new"))
    eventually(lambda: following.furthest(before).last_applied)
    sources.clear()

    assert following.furthest(before) == Elsewhere(900)
    assert following.furthest(restored) == Elsewhere()

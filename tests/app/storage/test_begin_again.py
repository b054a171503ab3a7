"""A cluster of one is erased only if that loses nothing."""

from dataclasses import replace

import pytest

from raft_config.cluster.operate.join import newcomer_state
from raft_config.core.events import TakeSnapshot
from raft_config.node.node import get_node
from raft_config.state_machine import BOOKMARKS, Bookmark, MachineCommand, encode_command
from raft_config.storage.log import DatabaseLog
from raft_config.storage.rebuild import begin_again_if_never_changed

from ...support.peers import put

pytestmark = pytest.mark.django_db(transaction=True)


def erase(node, incarnation):
    return begin_again_if_never_changed("default", incarnation, newcomer_state(node, "theirs"))


def test_node_with_only_a_bookmark_is_erased(node):
    node.propose([encode_command(Bookmark("1", BOOKMARKS + "audit", "0", 0))], timeout_seconds=5)
    assert erase(node, node.state.incarnation)
    assert (node.state.last_log_index, node.state.configuration.generation) == (0, "theirs")


def change_a_setting(node):
    node.propose([put("LIMIT", '{"type":"int","value":5}')], timeout_seconds=5)


def append_a_command(_node):
    log = DatabaseLog("default")
    last = log.all_entries()[-1]
    command = encode_command(MachineCommand("1", "stock", "{}"))
    log.append([replace(last, index=last.index + 1, command=command)], replacing=False)


def take_a_snapshot(node):
    node.process(TakeSnapshot())


@pytest.mark.parametrize("use", [change_a_setting, append_a_command, take_a_snapshot])
def test_node_that_may_have_something_to_lose_is_kept(node, use):
    use(node)
    before = node.state
    assert not erase(node, before.incarnation)
    assert node.state == before


def test_database_that_was_replaced_meanwhile_is_kept(node):
    assert not erase(node, "an earlier one")
    assert node.state.is_alone


def test_database_without_a_node_stays_empty():
    node = get_node()
    assert not erase(node, "an earlier one")
    assert node.storage.load() is None

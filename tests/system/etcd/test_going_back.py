"""etcd, or the database of a node, goes back in time. `histories` tries this with several nodes."""

import pytest
from django.db.models import F

from raft_config import config, health, models
from raft_config.exceptions import PeerRejectedError, UnavailableError
from raft_config.memory import MemoryStateMachine
from raft_config.node.etcd import generations, lost_entries
from raft_config.node.etcd import node as node_module
from raft_config.node.etcd.log import LogIdentity, NodeAhead
from raft_config.state_machine import EMPTY_SNAPSHOT, Bookmark, Command, encode_command
from raft_config.storage.spool import Spool
from tests.support.peers import Clock

from .server import needs_etcd
from .test_moving import move, refusal_of
from .test_node import OtherNode, forget_everything, text

pytestmark = needs_etcd

BRING_BACK = ("--to", "etcd", "--confirm", "bring back what this node has")


@pytest.fixture
def node(etcd_node):
    """It has LIMIT = 20 at index 2, and LIMIT = 30 at index 3."""
    config.set("LIMIT", 20)
    config.set("LIMIT", 30)
    return etcd_node


def change(value):
    return encode_command(Command(f"other {value}", {"LIMIT": text(value)}))


def restore(log, index):
    log._txn([], [log._put("tail", b"%d" % index), log._delete(f"log/{index + 1:020}", "log0")])


def wipe(log):
    log._txn([], [log._delete("", "~")])


def snapshot_of(log):
    machine = MemoryStateMachine()
    for index, command in log.read(1).entries:
        machine.apply(index, command)
    return machine.snapshot()


def diverge(node, *values):
    """Etcd loses index 3, and another node goes on before this one notices."""
    restore(node.etcd, 2)
    other = OtherNode(node)
    for value in values:
        other.write(change(value))


def note_ahead(log, node_id, index):
    page = log.read(1)
    log.note_ahead(NodeAhead(node_id, index), page.identity if page else None, 600)


def index_to_reach(node):
    return node._ask_etcd(node.state).last_applied


# -- noticing the loss


def test_worker_that_slept_through_a_restore_takes_no_entry_of_the_other_log(node):
    diverge(node, 7, 8)
    with pytest.raises(PeerRejectedError, match="lost entries that node a has applied, through 3"):
        node.pull()
    assert config.LIMIT == 30


def test_large_last_entry_is_not_downloaded_by_each_poll_but_before_the_next_entry(
    node, monkeypatch
):
    monkeypatch.setattr(node_module, "LARGE_ENTRY_BYTES", 10)
    monkeypatch.setattr(node_module, "LARGE_ENTRY_SECONDS", 3600.0)
    node.pull()
    diverge(node, 7)
    node.pull()  # it would raise if it had downloaded the entry
    OtherNode(node).write(change(8))
    with pytest.raises(PeerRejectedError, match="has lost entries"):
        node.pull()


def test_snapshot_of_the_other_log_does_not_replace_saved_changes(node):
    diverge(node, 7, 8)
    assert node.etcd.trim(node.etcd.read(1), 4, Spool([snapshot_of(node.etcd)]), 5)
    with pytest.raises(PeerRejectedError, match="has lost entries"):
        node.pull()
    assert config.LIMIT == 30


def test_node_that_has_only_a_snapshot_notices_another_entry_at_its_index(node):
    node.pull()
    models.LogEntry.objects.all().delete()
    node.last_index()
    diverge(node, 7, 8)
    with pytest.raises(PeerRejectedError, match="has lost entries"):
        node.last_index()


# -- stopping the other nodes


def test_node_that_is_ahead_stops_the_others_also_after_its_lease(node):
    restore(node.etcd, 2)
    with pytest.raises(PeerRejectedError, match="has lost entries"):
        node.pull()
    assert node.etcd.nodes_ahead() == (NodeAhead("a", 3, is_running=True),)
    node.etcd._txn([], [node.etcd._delete("ahead/a/running")])
    other = OtherNode(node)
    assert other.log.append([change(7)], other.generation, after=2) is None
    assert (node.etcd.read(1).tail, node.etcd.nodes_ahead()) == (2, (NodeAhead("a", 3),))


def test_node_that_is_behind_neither_writes_nor_reads_nor_moves(node):
    note_ahead(node.etcd, "b", 9)
    words = "lost entries that node b has applied, through 9"
    with pytest.raises(PeerRejectedError, match=words):
        config.set("LIMIT", 40)
    with pytest.raises(PeerRejectedError, match=words):
        config.read("LIMIT", consistency="linearizable")
    assert words in refusal_of("--to", "raft", "--yes")[0]
    assert words in refusal_of("--to", "etcd", "--yes")[0]
    assert (config.LIMIT, node.etcd.read(1).tail) == (30, 3)


def test_node_that_is_behind_leaves_service_only_while_the_other_runs(node):
    note_ahead(node.etcd, "b", 9)
    assert index_to_reach(node) == 9
    node.etcd._txn([], [node.etcd._delete("ahead/b/running")])
    assert index_to_reach(node) == 0


def test_node_that_has_given_up_its_entries_lets_the_others_go_on(node):
    note_ahead(node.etcd, "a", 9)
    node.pull()
    assert node.etcd.nodes_ahead() == ()


def test_late_report_does_not_stop_the_repaired_log(node):
    seen = node.etcd.read(1).identity
    wipe(node.etcd)
    move(*BRING_BACK)
    for identity in (seen, None):
        node.etcd.note_ahead(NodeAhead("b", 3), identity, 600)
    assert node.etcd.nodes_ahead() == ()


def test_copy_of_a_database_does_not_stop_the_original(node):
    models.Node.objects.update(home="somewhere else")
    copy = type(node)(node.config)
    restore(node.etcd, 2)
    with pytest.raises(UnavailableError, match="copy"):
        copy.pull()
    copy.close()
    assert node.etcd.nodes_ahead() == ()


# -- an etcd that was emptied


def test_new_node_creates_no_log_while_another_has_the_settings_or_repairs(etcd_node, monkeypatch):
    note_ahead(etcd_node.etcd, "b", 9)
    for _ in range(2):
        with pytest.raises(PeerRejectedError, match="that node b has applied"):
            etcd_node.pull()
        assert etcd_node.etcd.read(1) is None
        wipe(etcd_node.etcd)  # the first step of the repair
    monkeypatch.setattr(lost_entries, "REPAIR_SECONDS", 0.0)
    etcd_node.pull()


@pytest.mark.parametrize(
    ("command", "words", "is_stopped"),
    [
        (encode_command(Bookmark("mark", "raft_config:notify:x", "1", 0)), "lost entries", True),
        (change(7), "not those that this node follows", False),
    ],
    ids=["unused", "of another site"],
)
def test_log_that_a_new_node_has_created_takes_no_visitors_away(node, command, words, is_stopped):
    wipe(node.etcd)
    node.etcd.create(LogIdentity("new", 1), EMPTY_SNAPSHOT)
    assert node.etcd.append([command], "new", after=1) == 2
    with pytest.raises(PeerRejectedError, match=words):
        node.pull()
    assert index_to_reach(node) <= node.state.last_applied
    assert bool(node.etcd.nodes_ahead()) == is_stopped


# -- moves


def test_settings_are_not_brought_back_from_a_node_that_is_behind(node):
    wipe(node.etcd)
    note_ahead(node.etcd, "b", 9)
    assert "Node b has more changes: it is at index 9" in refusal_of(*BRING_BACK)[0]
    wipe(node.etcd)
    assert move(*BRING_BACK)["step"] == "bring back"


def refill(node, repairs=1):
    """Another node brings back what etcd has now."""
    page, data = node.etcd.read(1), snapshot_of(node.etcd)
    generation = page.identity.generation
    for _ in range(repairs):
        source = f"raft-config/{generation}"
        generation = generations.next_generation(generation)
    wipe(node.etcd)
    node.etcd.create(LogIdentity(generation, 1 + repairs, source, page.tail), data)


@pytest.mark.parametrize("values", [(), (7,), (7, 8)], ids=["shorter", "as long", "longer"])
def test_refilled_etcd_that_lacks_a_change_is_not_followed(node, values):
    diverge(node, *values)
    refill(node)
    assert "has changes that the settings in etcd lack" in refusal_of("--to", "etcd", "--yes")[0]
    assert config.LIMIT == 30


def test_log_whose_entry_at_our_last_index_was_no_request_is_not_followed(node):
    """On Raft, each leader begins with an entry that has no command."""
    restore(node.etcd, 2)
    generation = generations.next_generation(node.state.configuration.generation)
    data = snapshot_of(node.etcd)
    wipe(node.etcd)
    node.etcd.create(LogIdentity(generation, 4, "raft-config/other", 3), data)
    assert "has changes that the settings in etcd lack" in refusal_of("--to", "etcd", "--yes")[0]


def test_node_that_has_missed_two_repairs_follows(node):
    OtherNode(node).write(change(7))
    refill(node, repairs=2)
    assert move("--to", "etcd", "--yes")["step"] == "follow"
    assert config.LIMIT == 7


def test_sites_with_the_same_peers_are_not_related():
    one, other = (generations.generation_after_raft(32 * "a") for _ in range(2))
    assert not generations.are_related(one, other)
    there_and_back = generations.generation_after_raft(generations.next_generation(one))
    assert generations.are_related(one, there_and_back)


def end_log(node):
    page = node.etcd.read(1)
    data = snapshot_of(node.etcd)
    assert node.etcd.move_away(page.identity.generation, page.tail, data, "new", ["a"])


def test_move_to_raft_does_not_discard_what_etcd_had_lost(node):
    diverge(node, 7)
    end_log(node)
    assert "has changes that were not moved" in refusal_of("--to", "raft", "--yes")[0]
    assert config.LIMIT == 30
    forget_everything()
    node.pull()
    assert move("--to", "raft", "--yes")["step"] == "follow"


def test_node_that_was_forgotten_in_a_move_is_not_ready_but_serves(node):
    node.clock = Clock()
    end_log(node)
    node.clock.skipped += 60
    node.tick()
    freshness, readiness = health.examine()
    assert (readiness.problems, freshness.may_serve_visitors) == (("no leader",), True)


# -- the database of a node


def test_node_with_a_restored_database_catches_up(node, caplog):
    models.Node.objects.update(durable_saves=F("durable_saves") - 1)
    OtherNode(node).write(change(7))
    node.pull()
    assert (config.LIMIT, health.check().problems) == (7, ())
    assert "It gets the later changes from etcd" in caplog.text

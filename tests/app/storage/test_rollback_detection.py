"""A database that is an older copy of itself takes part in nothing, least of all in a vote."""

import multiprocessing
import os
from unittest.mock import Mock

import pytest
from django.core.management import CommandError, call_command
from django.db import connection
from django.test import Client

from raft_config import health
from raft_config.cluster.operate.recovery import plan_recovery, recover
from raft_config.cluster.report import overview
from raft_config.cluster.report.doctor import examine_cluster
from raft_config.cluster.report.finding_types import Level
from raft_config.cluster.report.verify import verify
from raft_config.conf import get_config
from raft_config.conf.options import ETCD
from raft_config.core import messages
from raft_config.core.configuration import Configuration, Member
from raft_config.core.encoding import dump_json
from raft_config.core.events import AddLearner, Tick
from raft_config.exceptions import RolledBackError
from raft_config.models import AnsweredRequest, Change, LogEntry, StoredValue
from raft_config.models import Node as NodeRow
from raft_config.storage.local import rollback_detection
from raft_config.storage.local.files import saves_path
from raft_config.storage.local.rollback_detection import RollbackDetector, rollback_detector_of
from raft_config.transport.auth import Signer
from raft_config.transport.wire import encode_envelope

from ...support.peers import SECRETS, Peers, adopt, append, elect, from_peer, make_node, put

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.usefixtures("raft_settings")]


TABLES = (AnsweredRequest, Change, LogEntry, StoredValue)


@pytest.fixture
def node(one_of_three):
    return one_of_three


def copied():
    """What a copy of the database keeps."""
    return NodeRow.objects.values().get(), {model: list(model.objects.all()) for model in TABLES}


def restore(copy):
    row, tables = copy
    for model, rows in tables.items():
        model.objects.all().delete()
        model.objects.bulk_create(rows)
    NodeRow.objects.update(**row)


def vote(node, sender, term=7):
    request = messages.RequestVote(term, 9, 6)
    return node.receive(from_peer(node, request, sender=sender)).message.vote_granted


def test_older_copy_votes_for_no_other_candidate_of_the_same_term(node):
    node.receive(from_peer(node, append(1)))
    node.clock.skipped += 10
    copy = copied()
    assert vote(node, "b")
    restore(copy)
    with pytest.raises(RolledBackError, match="raft_members remove a"):
        vote(node, "c")


def test_rollback_of_a_test_case_is_not_taken_for_an_older_copy(node, monkeypatch):
    node.receive(from_peer(node, append(1)))
    node.clock.skipped += 10
    copy = copied()
    monkeypatch.setattr("raft_config.storage.database.is_in_test_transaction", lambda _alias: True)
    assert vote(node, "b")
    restore(copy)
    assert vote(node, "c")


def test_older_copy_neither_campaigns_nor_leads_nor_acknowledges(node):
    elect(node)
    copy = copied()
    node.propose([put("X", "1")], timeout_seconds=20)
    restore(copy)
    node.clock.skipped += 10
    for operation in (
        node.tick,
        lambda: node.propose([put("X", "2")], timeout_seconds=1),
        lambda: node.receive(from_peer(node, append(99), sender="c")),
    ):
        with pytest.raises(RolledBackError):
            operation()


def test_older_copy_neither_answers_reads_nor_confirms_them(node):
    """It has forgotten for whom it voted, and what it has acknowledged."""
    elect(node)
    copy = copied()
    node.propose([put("X", "1")], timeout_seconds=20)
    restore(copy)
    with pytest.raises(RolledBackError):
        node.read_index(timeout_seconds=1)
    with pytest.raises(RolledBackError):
        node.receive(from_peer(node, messages.RequestTerm(1, "r")))


def test_another_process_of_the_node_recognises_it_as_well(node):
    elect(node)
    copy = copied()
    node.propose([put("X", "1")], timeout_seconds=20)
    restore(copy)
    fresh = make_node(Peers())
    try:
        assert fresh.storage.rolled_back() is not None
    finally:
        fresh.close()


def test_what_needs_no_flush_makes_no_older_copy(node):
    """After a power cut the row may be as of its last durable save, and is no copy."""
    node.receive(from_peer(node, append(1)))
    copy = copied()
    node.receive(from_peer(node, append(1)))
    node.clock.skipped += 0.1
    node.tick()
    restore(copy)
    assert node.storage.rolled_back() is None
    node.receive(from_peer(node, append(1)))


def test_node_that_saves_while_somebody_looks_is_no_older_copy(node, monkeypatch):
    elect(node)
    terms = iter(range(5, 9))
    look = node.storage._row.read_committed

    def look_and_save(*columns):
        """The row as it was before a save that comes in between."""
        with monkeypatch.context() as patch:
            patch.setattr(node.storage._row, "read_committed", look)
            row = look(*columns)
            node.receive(from_peer(node, append(next(terms))))
        return row

    monkeypatch.setattr(node.storage._row, "read_committed", look_and_save)
    assert node.storage.rolled_back() is None
    assert node.storage.halted_by() == ""


def test_another_life_of_the_database_counts_anew(node):
    elect(node)
    assert node.storage.load_unless_rolled_back().is_leader
    NodeRow.objects.all().delete()
    assert node.storage.load_unless_rolled_back() is None
    assert node.state.current_term == 0
    assert node.storage.rolled_back() is None


def test_peer_status_and_health_say_what_to_do(node):
    elect(node)
    copy = copied()
    node.propose([put("X", "1")], timeout_seconds=20)
    restore(copy)
    assert "raft_recover --join" in node.storage.halted_by()
    assert "halted" in health.check().problems
    body = encode_envelope(from_peer(node, append(99)))
    path = "/raft/rpc/raft/"
    signed = Signer(SECRETS, "raft-config", "b").sign_request("POST", path, body, receiver="a")
    answer = Client().post(path, body, content_type="application/json", headers=signed)
    assert answer.status_code == 501
    assert b"raft_members remove a" in answer.content


def let_b_lead(node):
    node.transport.facts["b"] = {"role": "leader", "leader_id": "b"}
    node.transport.facts["c"] = {"leader_id": "b"}


def test_doctor_of_an_older_copy_tells_the_one_remedy_and_nothing_else(node):
    elect(node)
    copy = copied()
    node.propose([put("X", "1")], timeout_seconds=20)
    restore(copy)
    let_b_lead(node)
    (found,) = examine_cluster(node)
    assert (found.code, found.level, found.subject) == ("older-copy", Level.ERROR, "node")
    assert "raft_members remove a" in found.remedy
    assert "raft_recover --join http://b.test/raft" in found.remedy


def test_driver_of_an_older_copy_ends_with_the_remedy(node):
    elect(node)
    copy = copied()
    node.propose([put("X", "1")], timeout_seconds=20)
    restore(copy)
    with pytest.raises(CommandError, match="raft_members remove a' on another node"):
        call_command("raft_tick", seconds=5)


def test_older_copy_is_seen_as_such_from_its_own_page(node):
    elect(node)
    copy = copied()
    node.propose([put("X", "1")], timeout_seconds=20)
    restore(copy)
    let_b_lead(node)
    found = overview.read()
    (own,) = (member for member in found.nodes if member.member.is_self)
    assert (own.is_up, own.is_rolled_back) == (False, True)
    about_it = [warning for warning in found.warnings if "node a" in warning.lower()]
    assert len(about_it) == 1
    assert "raft_members remove a" in about_it[0]


@pytest.fixture
def lone_node(tmp_path, set_raft_config):
    set_raft_config(NODE_ID="a", VERSION_FILE=tmp_path / "v")
    node = adopt(make_node(Peers()))
    node.propose([put("X", "0")], timeout_seconds=20)
    yield node
    node.close()


def test_node_that_was_always_alone_goes_on_from_a_restored_copy(lone_node):
    """It has promised nothing to others, and nothing else could serve its site."""
    copy = copied()
    lone_node.propose([put("X", "1")], timeout_seconds=20)
    restore(copy)
    before = lone_node.state.incarnation
    assert lone_node.storage.halted_by() == ""
    lone_node.propose([put("X", "2")], timeout_seconds=20)
    assert lone_node.state.incarnation != before
    assert lone_node.storage.values(["X"])["X"].text == "2"
    assert {finding.level for finding in verify(lone_node, query_peers=False)} == {Level.OK}


def test_node_that_follows_etcd_goes_on_from_a_restored_copy(lone_node, caplog):
    """It has promised nothing to others, and etcd has the later changes."""
    members = (Member("a", voter=False), Member(ETCD))
    NodeRow.objects.update(configuration=dump_json(Configuration(members)))
    before = lone_node.state.incarnation
    rollback_detector_of(get_config()).record(before, 1000, is_alone=False)

    state, _effects = lone_node.process(Tick())

    assert state.incarnation != before
    assert "It gets the later changes from etcd" in caplog.text


def test_copy_of_a_single_node_on_a_server_does_not_count_in_the_originals_file(
    lone_node, monkeypatch, caplog
):
    """A staging site on the same machine would make production report lost changes."""
    monkeypatch.setattr("raft_config.storage.database.vendor_of", lambda _: Mock(is_file=False))
    lone_node.propose([put("X", "1")], timeout_seconds=20)
    original = lone_node.state.incarnation
    monkeypatch.setattr("raft_config.storage.database.database_location", lambda _: "staging")
    incarnations = set()
    for value in "23":
        lone_node.storage._own_incarnation = ""  # as in a new process
        lone_node.propose([put("X", value)], timeout_seconds=20)
        incarnations.add(lone_node.state.incarnation)
    assert len(incarnations) == 1
    assert original not in incarnations
    assert "older copy" not in caplog.text


def test_member_on_another_server_keeps_the_incarnation_that_its_peers_know(
    one_of_three, monkeypatch
):
    before = one_of_three.state.incarnation
    monkeypatch.setattr("raft_config.storage.database.vendor_of", lambda _: Mock(is_file=False))
    monkeypatch.setattr("raft_config.storage.database.database_location", lambda _: "staging")
    one_of_three.storage._own_incarnation = ""  # as in a new process
    elect(one_of_three)
    assert one_of_three.state.incarnation == before


def test_copy_from_before_others_joined_takes_part_in_nothing(lone_node):
    """It thinks that it is alone, and would take changes beside the cluster."""
    copy = copied()
    joined = AddLearner("b", "http://b.test/raft", "another", promote=True)
    lone_node.process(joined)
    restore(copy)
    with pytest.raises(RolledBackError):
        lone_node.propose([put("X", "1")], timeout_seconds=1)
    assert plan_recovery(lone_node).refusal == ""
    assert recover(lone_node).configuration.generation
    lone_node.propose([put("X", "2")], timeout_seconds=20)


# -- the saves file


def detector_of(path):
    return RollbackDetector(lambda _incarnation: str(path))


@pytest.mark.filterwarnings("ignore:.*is multi-threaded, use of fork:DeprecationWarning")
def test_count_is_shared_by_processes_and_never_falls(tmp_path):
    path = str(tmp_path / "saves")
    detector_of(path).record("life", 5)
    detector_of(path).record("life", 3)
    with multiprocessing.get_context("fork").Pool(1) as pool:
        assert pool.apply(_seen, (path,)) == 5
    assert detector_of(path).saves("another life") == 0


def _seen(path):
    return detector_of(path).saves("life")


def test_file_that_cannot_be_used_is_logged_once_and_stops_nothing(tmp_path, caplog):
    found = detector_of(tmp_path / "missing" / "saves")
    found.record("life", 5)
    found._check_at = 0.0  # as after a second
    assert found.saves("life") == 5  # as far as this process knows
    assert [record.levelname for record in caplog.records] == ["WARNING"]


def test_user_who_may_not_use_the_file_has_one_of_his_own(tmp_path, monkeypatch):
    path, map_words = tmp_path / "saves", rollback_detection.map_words

    def refuse(wanted, count):
        if wanted == str(path):
            raise PermissionError
        return map_words(wanted, count)

    monkeypatch.setattr(rollback_detection, "map_words", refuse)
    detector_of(path).record("life", 5)
    assert detector_of(path).saves("life") == 5
    assert [path.name for path in tmp_path.iterdir()] == [f"saves.{os.geteuid()}"]


def test_file_is_mapped_once_while_nothing_replaces_it(tmp_path, monkeypatch):
    found = detector_of(tmp_path / "saves")
    found.record("life", 5)
    monkeypatch.setattr(rollback_detection, "map_words", lambda *_: pytest.fail("mapped again"))
    found._check_at = 0.0  # as after a second
    assert found.saves("life") == 5


def test_count_outlives_a_cleaner_of_temporary_files(tmp_path):
    path = tmp_path / "saves"
    found = detector_of(path)
    found.record("life", 5)
    path.unlink()
    found._check_at = 0.0  # as after a second
    assert found.saves("life") == 5
    assert detector_of(path).saves("life") == 5


def test_node_was_alone_only_if_its_last_save_says_so(tmp_path):
    found = detector_of(tmp_path / "saves")
    assert not found.was_alone("life")
    found.record("life", 5, is_alone=True)
    assert found.was_alone("life")
    found.record("life", 6)
    assert not found.was_alone("life")


def test_database_in_memory_has_no_saves_file(node, monkeypatch):
    monkeypatch.setattr(connection, "vendor", "sqlite")
    monkeypatch.setitem(connection.settings_dict, "NAME", "file:x?mode=memory&cache=shared")
    assert saves_path(node.config, "life") == ""


def test_saves_file_of_another_database_is_beside_the_version_file(tmp_path, monkeypatch):
    monkeypatch.setattr(connection, "vendor", "postgresql")
    rollback_detector_of(get_config()).record("life", 3)
    assert detector_of(tmp_path / "v.saves").saves("life") == 3

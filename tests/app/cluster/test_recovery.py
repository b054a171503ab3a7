"""Backup, restore, recovery and joining again: what is kept, and what never comes back."""

import errno
import hashlib
import io
import os
import sys
from dataclasses import replace
from io import StringIO

import pytest
from django.core.management import call_command
from django.utils import translation

from raft_config import history
from raft_config.cluster.operate.backup import (
    decode_backup,
    encode_backup,
    refuse_empty_backup,
    take_backup,
)
from raft_config.cluster.operate.recovery import AUDIT_NAME
from raft_config.conf import get_config
from raft_config.core import messages
from raft_config.core.encoding import dump_json
from raft_config.core.messages import Rejected, Rejection
from raft_config.core.state import Follower
from raft_config.exceptions import InvalidBackupError, UnavailableError
from raft_config.management.commands.raft_restore import describe as describe_backup
from raft_config.models import LogEntry
from raft_config.state_machine import SEAL

from ...support.peers import GENERATION, append, from_peer, put
from ..cli.conftest import Screen, Stdin, run

URL = "http://a.test/raft"


@pytest.fixture(autouse=True)
def _no_terminal(monkeypatch, tmp_path):
    monkeypatch.setattr(sys, "stdin", Stdin(""))
    monkeypatch.chdir(tmp_path)  # raft_recover leaves a backup there


@pytest.fixture
def written(leader):
    """A leader that has stored something."""
    leader.propose([put("LIMIT", "7")], timeout_seconds=10)
    return leader


def texts(node):
    return {name: value.text for name, value in node.storage.values().items()}


def audit():
    return [change.note.comment for change in history.changes(names=[AUDIT_NAME])]


def backup_to(path):
    ended = run(path, command="raft_backup")
    assert ended.code == 0, ended.error
    return path


# -- the file


def encoded(backup):
    return b"".join(encode_backup(backup))


def decoded(content):
    return decode_backup(io.BytesIO(content))


def test_backup_comes_back_as_it_went(written):
    backup = take_backup(written)
    again = decoded(encoded(backup))
    assert (again, again.head, list(again.data)) == (backup, backup.head, list(backup.data))
    assert (backup.index, backup.settings) == (written.state.last_applied, 1)


def test_backup_that_was_changed_anywhere_is_refused(written):
    for place in [5, 40, -80, -5]:
        content = bytearray(encoded(take_backup(written)))
        content[place] ^= 1
        with pytest.raises(InvalidBackupError):
            decoded(bytes(content))


@pytest.mark.parametrize("content", [b"", b"{}", b"\n\n\n", b'{"raft_config_backup":1}'])
def test_what_is_no_backup_is_refused(content):
    with pytest.raises(InvalidBackupError, match="not a backup"):
        decoded(content)


def test_backup_that_was_cut_off_is_refused(written):
    with pytest.raises(InvalidBackupError, match="end is missing"):
        decoded(encoded(take_backup(written))[:-80])


@pytest.mark.parametrize("line_end", [b"\r\n", b"\r", b"\r\r\n"])
def test_backup_with_other_line_ends_is_refused_until_they_are_converted_back(written, line_end):
    backup = take_backup(written)
    changed = encoded(backup).replace(b"\n", line_end)
    with pytest.raises(InvalidBackupError, match=r"line ends of the backup .* back to LF"):
        decoded(changed)
    assert decoded(changed.replace(line_end, b"\n")) == backup


def test_what_the_project_prints_before_a_backup_may_have_any_line_ends(written):
    backup = take_backup(written)
    assert decoded(b"Starting\r\nLoading\r" + encoded(backup)) == backup


def test_backup_of_another_format_is_refused(written):
    content = encoded(take_backup(written)).rsplit(b"sha256", 1)[0]
    content = content.replace(b'backup":1', b'backup":2')

    signed = content + b"sha256 " + hashlib.sha256(content).hexdigest().encode() + b"\n"
    with pytest.raises(InvalidBackupError, match="Upgrade this node"):
        decoded(signed)


def test_backup_is_for_its_owner_only_and_never_overwrites(written, tmp_path):
    path = backup_to(tmp_path / "b")
    assert path.stat().st_mode & 0o777 == 0o600
    ended = run(path, command="raft_backup")
    assert (ended.code, "already exists" in ended.error) == (1, True)
    assert list(tmp_path.glob("*.part")) == []


def test_backup_that_does_not_fit_on_the_disk_leaves_nothing_there(written, tmp_path, monkeypatch):
    def fail(_file):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(os, "fsync", fail)
    (tmp_path / "disk").mkdir()
    ended = run(tmp_path / "disk" / "b", "--local", command="raft_backup")
    assert "No space left" in ended.error
    assert list((tmp_path / "disk").iterdir()) == []


def test_backup_is_written_where_a_file_has_one_name_only(written, tmp_path, monkeypatch):
    def fail(*_names):
        raise OSError(errno.EPERM, "Operation not permitted")

    monkeypatch.setattr(os, "link", fail)
    path = backup_to(tmp_path / "b")
    assert decoded(path.read_bytes()).settings == 1
    assert "already exists" in run(path, command="raft_backup").error
    assert not (tmp_path / "b.part").exists()


def test_backup_asks_the_leader_by_default(written, peers, tmp_path):
    written.receive(from_peer(written, append(written.state.current_term + 1)))
    written.config = replace(written.config, write_timeout_seconds=0.1)
    peers.answers["read_index"] = lambda **_: {"index": written.state.last_applied + 1}
    ended = run(tmp_path / "b", command="raft_backup")
    assert (ended.code, "--local" in ended.error) == (3, True)
    assert not (tmp_path / "b").exists()
    assert run(tmp_path / "b", "--local", "--json", command="raft_backup").json["settings"] == 1


# -- restore


def test_backup_is_restored_as_another_cluster_of_one(written, tmp_path):
    path = backup_to(tmp_path / "b")
    before = written.state
    ended = run(path, "--replace", "--confirm", "replace a", command="raft_restore")
    assert ended.code == 0, ended.error
    assert "raft_recover --join http://a.test/raft" in ended.out
    state = written.state
    assert texts(written) == {"LIMIT": "7"}
    assert state.configuration.voters == {"a"}
    assert state.configuration.generation
    assert state.incarnation != before.incarnation
    assert audit()[0].startswith("Restored from the backup of node a")


def test_backup_taken_amid_a_move_to_etcd_is_restored_to_be_changed(written, tmp_path):
    written.propose([put(SEAL, '"etcd"')], timeout_seconds=10)
    path = backup_to(tmp_path / "b")
    run(path, "--replace", "--confirm", "replace a", command="raft_restore")
    written.propose([put("LIMIT", "8")], timeout_seconds=10)
    assert texts(written) == {"LIMIT": "8"}
    assert audit()


def test_what_was_left_behind_is_refused_after_a_restore(written, tmp_path):
    """Also under an incarnation that nobody has bound yet, and with a higher term."""
    path = backup_to(tmp_path / "b")
    run(path, "--replace", "--confirm", "replace a", command="raft_restore")
    before = written.state
    envelope = from_peer(written, messages.RequestVote(99, 99, 98, transfer=True))
    assert written.receive(envelope).message == Rejected(
        before.current_term, Rejection.OTHER_GENERATION
    )
    assert written.state.current_term == before.current_term


def test_restore_over_a_log_has_to_be_asked_for_and_typed(written, tmp_path, terminal):
    path = backup_to(tmp_path / "b")
    before = written.state.incarnation
    ended = run(path, "--yes", command="raft_restore")
    assert (ended.code, "--replace" in ended.error) == (1, True)
    for words in ("replace b", ""):
        terminal(words)
        ended = run(path, "--replace", command="raft_restore")
        assert (ended.code, "was not typed" in ended.error) == (2, True)
    assert written.state.incarnation == before


def test_restore_into_an_empty_database_asks_once(written, tmp_path, node):
    path = backup_to(tmp_path / "b")
    LogEntry.objects.all().delete()
    node.storage._row.update({"last_log_index": 0, "commit_index": 0, "last_applied": 0})
    assert run(path, command="raft_restore").code == 2
    assert run(path, "--yes", command="raft_restore").code == 0
    assert texts(node) == {"LIMIT": "7"}


def test_damaged_backup_changes_nothing(written, tmp_path):
    path = backup_to(tmp_path / "b")
    path.write_bytes(path.read_bytes().replace(b"LIMIT", b"LIMIR"))
    before = written.state.incarnation
    ended = run(path, "--replace", "--confirm", "replace a", command="raft_restore")
    assert (ended.code, "checksum" in ended.error) == (1, True)
    assert written.state.incarnation == before
    assert run(tmp_path / "none", command="raft_restore").code == 1


# -- recovery


def recover(*words):
    return run(*words, command="raft_recover")


def test_survivor_of_a_lost_majority_begins_a_cluster_of_one(written, peers):
    peers.down = {"b", "c"}
    before = written.state
    shown = recover("--plan", "--json").json
    assert shown["words"] == "a without b c"
    assert shown["survivors"] == {"a": before.last_log_index}
    ended = recover("--confirm", "a without b c")
    assert ended.code == 0, ended.error
    state = written.state
    assert state.configuration.voters == {"a"}
    assert state.configuration.removed == ("b", "c")
    assert state.is_leader
    assert texts(written) == {"LIMIT": "7"}
    assert audit()[0].startswith("Recovered on node a without b c. The new cluster has")
    written.propose([put("LIMIT", "8")], timeout_seconds=10)


def test_recovery_is_noted_in_english_for_an_operator_of_any_language(written, peers):
    peers.down = {"b", "c"}
    with translation.override("de"):
        recover("--confirm", "a without b c")
    assert audit()[0].startswith("Recovered on node a without b c. The new cluster has what")


def test_old_majority_that_comes_back_is_refused(written, peers):
    peers.down = {"b", "c"}
    recover("--confirm", "a without b c")
    peers.down = set()
    before = written.state
    late = append(before.current_term + 5, commit=1)
    reply = written.receive(from_peer(written, late)).message
    assert reply == Rejected(before.current_term, Rejection.OTHER_GENERATION)
    assert written.state == before


def test_recovery_is_refused_while_the_quorum_lives(written, peers):
    peers.down = {"c"}
    before = written.state.incarnation
    ended = recover("--confirm", "a without b c")
    assert ended.code == 1
    assert "The quorum is not lost: 2 of 3 voters answer" in ended.error
    assert written.state.incarnation == before


def test_wiped_node_that_answers_is_no_survivor(written, peers):
    """The members refuse it: it helps no quorum."""
    peers.down, peers.facts["b"] = {"c"}, {"incarnation": "another life"}
    shown = recover("--plan", "--json").json
    assert shown["refusal"] == ""
    assert "not have the database" in shown["silent"]["b"]


def test_recovery_is_refused_where_another_survivor_has_the_longer_log(
    written, peers, raft_settings, settings
):

    configuration = written.state.configuration
    for name in "de":
        member = replace(configuration.by_id["b"], node_id=name, incarnation="", address=URL)
        configuration = configuration.with_member(member)

    written.receive(from_peer(written, append(written.state.current_term + 1)))
    written.storage._row.update({"configuration": dump_json(configuration)})
    peers.down = {"c", "d", "e"}
    peers.facts["b"] = {"last_log_index": 999, "last_log_term": written.state.last_log_term}
    ended = recover("--confirm", "a without b c d e")
    assert ended.code == 1
    assert "Node b has the more complete log, through index 999. Run this on node b." in ended.error
    assert "stop it first" in ended.error


def test_older_copy_among_the_survivors_does_not_count_for_the_quorum(written, peers):
    peers.down = {"c"}
    assert "The quorum is not lost" in recover("--plan", "--json").json["refusal"]
    peers.facts["b"] = {"is_rolled_back": True}
    assert recover("--plan", "--json").json["refusal"] == ""


def test_older_copy_with_the_more_complete_log_is_the_one_to_continue_with(written, peers):
    peers.down = {"c"}
    log = {"last_log_index": 999, "last_log_term": written.state.last_log_term}
    peers.facts["b"] = {"is_rolled_back": True, **log}
    assert "Run this on node b" in recover("--plan", "--json").json["refusal"]


def test_recovery_has_to_be_typed(written, peers, terminal):
    peers.down = {"b", "c"}
    before = written.state.incarnation
    terminal("yes")
    ended = recover()
    assert (ended.code, "was not typed" in ended.error) == (2, True)
    assert recover("--confirm", "a without b").code == 2
    assert written.state.incarnation == before


# -- joining again


def member_found(peers, **more):
    peers.found["http://b.test/raft"] = "b"
    peers.facts["b"] = {"generation": "g", "members": ("b",), **more}
    peers.answers["join"] = lambda **_: {"index": 12}


def test_recovery_and_joining_show_a_progress_bar(written, peers):
    peers.down = {"b", "c"}
    screen = Screen()
    words = ("raft_recover", "--confirm", "a without b c")
    call_command(*words, stdout=StringIO(), stderr=screen)
    assert screen.percents == [0, 100, 0, 100]  # the members are asked, and the log is applied
    peers.down = set()
    member_found(peers)
    screen = Screen()
    words = ("raft_recover", "--join", "http://b.test/raft", "--confirm", "forget a")
    call_command(*words, stdout=StringIO(), stderr=screen)
    assert screen.percents == [0, 100]


def test_survivor_forgets_its_log_and_joins(written, peers, terminal):
    member_found(peers)
    before = written.state
    ended = recover("--join", "http://b.test/raft", "--confirm", "forget a", "--json")
    assert ended.json == {"index": 12}
    state = written.state
    assert (state.last_log_index, state.configuration.generation) == (0, "g")
    assert state.incarnation != before.incarnation
    assert isinstance(state.role, Follower)
    payload = peers.calls[-1][3]
    assert (payload["incarnation"], payload["address"]) == (state.incarnation, URL)


def test_joining_may_be_repeated_under_the_same_incarnation(written, peers):
    member_found(peers)
    recover("--join", "http://b.test/raft", "--confirm", "forget a")
    first = written.state.incarnation
    assert recover("--join", "http://b.test/raft").code == 0
    assert written.state.incarnation == first


def test_member_whose_log_counts_does_not_forget_it(written, peers):
    """It may have voted, and acknowledged what nobody else stores."""
    member_found(peers, generation=GENERATION, members=("a", "b", "c"))
    before = written.state
    ended = recover("--join", "http://b.test/raft", "--confirm", "forget a")
    assert ended.code == 1
    assert "raft_members remove a" in ended.error
    assert written.state.incarnation == before.incarnation


def test_restored_node_keeps_its_settings_while_its_old_cluster_would_refuse_it(written, peers):
    member_found(peers, members=("a", "b"), member_incarnations=("before the restore", ""))
    ended = recover("--join", "http://b.test/raft", "--confirm", "forget a")
    assert (ended.code, texts(written)) == (1, {"LIMIT": "7"})
    assert "raft_members remove a" in ended.error


def test_joining_has_to_be_typed_and_can_be_looked_at_first(written, peers):
    member_found(peers)
    before = written.state.incarnation
    assert "forgets its log" in recover("--join", "http://b.test/raft", "--plan").out
    assert recover("--join", "http://b.test/raft", "--confirm", "forget b").code == 2
    assert written.state.incarnation == before


def test_plan_to_join_says_to_keep_visitors_away(written, peers):
    member_found(peers)
    assert "Keep visitors away" in recover("--join", "http://b.test/raft", "--plan").out


def test_node_that_is_in_no_cluster_is_nothing_to_join(written, peers):
    member_found(peers, is_newcomer=True)
    ended = recover("--join", "http://b.test/raft", "--confirm", "forget a")
    assert "is not a member of a cluster itself" in ended.error


def test_node_outside_of_any_cluster_cannot_recover(written, peers):
    member_found(peers)
    recover("--join", "http://b.test/raft", "--confirm", "forget a")
    assert "is not a member of a cluster" in recover().error


def test_single_site_is_restored_without_a_word_about_clusters(
    transactional_db, tmp_path, caplog, set_raft_config
):
    path = "site.backup"
    set_raft_config(VERSION_FILE=str(tmp_path / "version"))
    run(path, command="raft_backup")
    asked = run(path, "--replace", command="raft_restore")
    done = run(path, "--replace", "--confirm", "replace node", command="raft_restore")
    assert "The backup has 0 settings, and was taken at index 2" in asked.error
    assert done.out == "This site now has the settings of index 2.\n"
    assert caplog.messages == ["Restored from the backup of node node, index 2."]


@pytest.mark.parametrize(
    "damage",
    [
        lambda data: b"{}\n" + data.splitlines(True)[-1],
        lambda data: data + b"more",
        lambda data: data + b"\n",
    ],
    ids=["another file", "more text", "another line"],
)
def test_file_that_is_not_exactly_a_backup_is_refused(written, damage):
    with pytest.raises(InvalidBackupError, match="not a backup"):
        decoded(damage(encoded(take_backup(written))))


@pytest.mark.parametrize(
    ("keys", "words"),
    [
        ({}, ["of cluster"]),
        ({"PEERS": {}}, []),
        ({"PEERS": {}, "CLUSTER_ID": "other"}, ["of cluster", "another cluster"]),
    ],
)
def test_backup_is_described_with_its_cluster_except_on_its_own_single_site(
    written, raft_settings, keys, words, update_raft_config
):
    backup = take_backup(written)
    update_raft_config(keys)
    text = describe_backup(backup, get_config())
    assert [word for word in ("of cluster", "another cluster") if word in text] == words


def test_only_a_node_with_peers_refuses_a_local_backup_of_nothing(node, monkeypatch):
    refuse_empty_backup(node, is_local=False)
    with pytest.raises(UnavailableError, match="no settings yet"):
        refuse_empty_backup(node, is_local=True)
    monkeypatch.setattr(node, "config", replace(node.config, peers={}))
    refuse_empty_backup(node, is_local=True)

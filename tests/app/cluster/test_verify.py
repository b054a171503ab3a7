"""What raft_verify finds in a node's tables once somebody has changed them behind its back."""

import re
from io import StringIO

import pytest
from django.core.management import call_command
from django.utils import translation

from raft_config.cluster.report.finding_types import Level
from raft_config.cluster.report.verify import MAX_SHOWN, _shortened_list, verify
from raft_config.models import Change, LogEntry, Member, Node, Snapshot, SnapshotChunk, StoredValue

from ...support.peers import make_node, put
from ..cli.conftest import Screen, run


@pytest.fixture
def written(leader):
    """A leader with a snapshot, and a log behind it."""
    for number in range(3):
        leader.propose([put("LIMIT", str(number))], timeout_seconds=10)
    assert run(command="raft_snapshot").code == 0
    leader.propose([put("LIMIT", "7"), put("OTHER", "8")], timeout_seconds=10)
    return leader


def wrong(node):
    return [
        (finding.subject, finding.text)
        for finding in verify(node, query_peers=False)
        if finding.level is Level.ERROR
    ]


def test_healthy_node_is_reported_line_by_line(written):
    assert wrong(written) == []
    subjects = [finding.subject for finding in verify(written, query_peers=False)]
    assert subjects == ["indexes", "log", "snapshot", "members", "tables"]
    assert run("--local", command="raft_verify").lines[-1] == "Everything is in order."


def test_progress_is_reported_entry_by_entry(written):
    screen = Screen()
    call_command("raft_verify", "--local", stdout=StringIO(), stderr=screen)
    assert screen.percents == [0, 50, 100]


def test_findings_are_reported_in_the_language_of_who_reads_them(written):
    with translation.override("de"):
        found = verify(written, query_peers=False)
    assert [finding.text for finding in found[:3]] == [
        "in Ordnung",
        f"{LogEntry.objects.count()} Einträge, ohne Lücke",
        "stimmt mit der Prüfsumme überein",
    ]


def last():
    return LogEntry.objects.order_by("-index").first()


@pytest.mark.parametrize(
    ("damage", "subject", "text"),
    [
        (
            lambda: StoredValue.objects.update(text="9"),
            "tables",
            "values: rows differ .*2 in all.*LIMIT, OTHER",
        ),
        (lambda: StoredValue.objects.all().delete(), "tables", "values: rows differ .*2 in all"),
        (lambda: Change.objects.first().delete(), "tables", "history: rows differ .*1 in all"),
        (lambda: Node.objects.update(values_hash=1), "tables", "stored hash"),
        (lambda: Member.objects.first().delete(), "members", r"table of members \(b, c\)"),
        (lambda: Snapshot.objects.all().delete(), "snapshot", "missing"),
        (lambda: Snapshot.objects.update(last_included_index=1), "snapshot", "at index 1"),
        (lambda: SnapshotChunk.objects.update(data=b"{}"), "snapshot", "checksum"),
        (lambda: Node.objects.update(current_term=0), "indexes", "above 0"),
        (lambda: Node.objects.update(base_index=99), "indexes", "base .99. is above"),
        (lambda: LogEntry.objects.filter(index=last().index - 1).delete(), "log", "is missing"),
        (lambda: LogEntry.objects.filter(index=last().index).delete(), "log", "it ends at"),
        (
            lambda: LogEntry.objects.filter(index=last().index).update(term=0),
            "log",
            "decreases",
        ),
    ],
)
def test_damage_is_found_and_named(written, damage, subject, text):
    written.dispatcher.close()  # a reply on its way would bring the term back
    damage()
    found = wrong(written)
    assert any(
        found_subject == subject and re.search(text, said) for found_subject, said in found
    ), found
    ended = run("--local", command="raft_verify")
    assert ended.code == 1
    assert "raft_recover --join" in ended.out


@pytest.mark.parametrize(("command", "subjects"), [(b"{", ["log"]), (b'{"kind":"newer"}', [])])
def test_entry_that_is_not_applied_yet_is_damage_only_if_garbled(written, command, subjects):
    written.dispatcher.close()
    entry = LogEntry.objects.create(index=last().index + 1, term=last().term, command=command)
    Node.objects.update(last_log_index=entry.index)
    assert [subject for subject, _ in wrong(written)] == subjects


def test_replay_names_the_entry_that_is_missing(written):
    written.dispatcher.close()
    index = last().index - 1
    LogEntry.objects.filter(index=index).delete()
    assert f"Entry {index} is missing" in dict(wrong(written))["tables"]


def test_no_value_is_shown_for_it_may_be_a_secret(written):
    StoredValue.objects.filter(name="LIMIT").update(text='"hunter2"')
    assert "hunter2" not in run("--local", command="raft_verify").out


def test_node_that_has_not_begun_is_unknown(raft_settings, peers):
    node = make_node(peers)
    (found,) = verify(node)
    assert (found.level, found.remedy) == (
        Level.UNKNOWN,
        "Start its driver: `raft_node` or `raft_tick`.",
    )
    node.close()


# -- the peers


def by_subject(node):
    return {finding.subject: finding for finding in verify(node)}


def test_peers_that_hold_the_same_are_reported(written, peers):
    index, digest = written.storage.digest()
    peers.answers["digest"] = lambda **_: {"index": index, "digest": digest}
    assert by_subject(written)["node b"].text == f"equal at index {index}"


def test_peer_is_compared_at_its_own_index(written, peers):
    """While writes go on no two nodes stand at the same one."""
    index, digest = written.storage.digest()
    written.propose([put("LIMIT", "10")], timeout_seconds=10)
    peers.answers["digest"] = lambda **_: {"index": index, "digest": digest}
    assert by_subject(written)["node b"].level is Level.OK


def test_peer_with_other_values_is_an_error(written, peers):
    index, _ = written.storage.digest()
    peers.answers["digest"] = lambda **_: {"index": index, "digest": "another"}
    ended = run(command="raft_verify")
    assert ended.code == 1
    assert f"node b: its values, history or schedules at index {index} differ" in ended.out
    assert "raft_recover" not in ended.out  # this node is sound, and must keep what it has


def test_peer_that_cannot_be_compared_is_unknown_and_why(written, peers):
    peers.down = {"b"}
    peers.answers["digest"] = lambda **_: {"index": 1, "digest": "x"}
    found = by_subject(written)
    assert (found["node b"].level, "is down" in found["node b"].text) == (Level.UNKNOWN, True)
    assert "no longer has the log" in found["node c"].text
    ended = run(command="raft_verify")
    assert ended.code == 0
    assert ended.lines[-1].startswith("There is no error, but 2 findings need attention.")


def test_peer_is_compared_with_the_history_that_the_snapshot_leaves_out(leader, peers, monkeypatch):
    monkeypatch.setattr("raft_config.storage.snapshots.max_whole_bytes", lambda: 0)
    leader.propose([put("LIMIT", "1"), put("LIMIT", "2")], timeout_seconds=10)
    assert run(command="raft_snapshot").code == 0
    leader.propose([put("LIMIT", "3")], timeout_seconds=10)
    index, digest = leader.storage.digest()
    leader.propose([put("LIMIT", "4")], timeout_seconds=10)
    peers.answers["digest"] = lambda **_: {"index": index, "digest": digest}
    assert by_subject(leader)["node b"].level is Level.OK

    digest = "another"
    assert by_subject(leader)["node b"].level is Level.ERROR
    # This node may have trimmed entries that the peer still had.
    monkeypatch.setattr("raft_config.cluster.report.verify.TRIMMED_EVERY", index + 1)
    assert by_subject(leader)["node b"].level is Level.UNKNOWN


def test_long_list_of_names_is_cut_with_an_ellipsis():
    assert _shortened_list(["A"] * MAX_SHOWN).endswith("A")
    assert _shortened_list(["A"] * (MAX_SHOWN + 1)).endswith("A, …")


def test_damaged_entry_is_found_before_it_is_applied(written):
    written.dispatcher.close()  # a late reply would apply the entry
    index = last().index
    Node.objects.update(last_applied=index - 1)
    LogEntry.objects.filter(index=index).update(command=b"{")

    about_the_log = [text for subject, text in wrong(written) if subject == "log"]

    assert any("the log cannot be replayed" in text for text in about_the_log)

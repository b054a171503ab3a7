"""Whether a node's values are current. Whole clusters are in `tests/app/cluster/test_behind.py`."""

import math
import threading
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone

import pytest
from django.db import OperationalError
from django.test import Client

from raft_config import Setting, config, health
from raft_config.admin.cluster import charts
from raft_config.admin.cluster.headlines import headline
from raft_config.admin.posting.unanswered_saves import cluster_problem
from raft_config.cluster.operate.executor import query_quorum
from raft_config.cluster.operate.join import forget_all
from raft_config.cluster.report import overview
from raft_config.cluster.report.facts import describe
from raft_config.core.events import Receive
from raft_config.core.log import Entry, SnapshotMeta
from raft_config.core.messages import InstallSnapshot, PreVoteResponse
from raft_config.live.freshness import LATE_SECONDS, Freshness, Reason, freshness
from raft_config.models import Node, StoredValue
from raft_config.node import following
from raft_config.node.copies import Standing
from raft_config.process.refresher import refresher_of

from ...support.alerts import scrape
from ...support.peers import GENERATION, append, elect, from_peer, put

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.usefixtures("raft_settings")]

OFF = '{"type":"bool","value":false}'
AHEAD = {"last_applied": 4}


def log_for(node):
    """Three entries; the last one names the node's database."""
    first = node.first_state().configuration
    named = first.with_member(replace(first.by_id["a"], incarnation=node.state.incarnation))
    switch_off = Entry(2, 1, put("FLAG", OFF))
    return Entry(1, 1), switch_off, Entry(3, 1, configuration=replace(named, index=3))


@pytest.fixture
def _flag(raft_settings, update_raft_config):
    update_raft_config(SETTINGS={"FLAG": Setting(True)})


@pytest.fixture
def node(_flag, one_of_three, monkeypatch):
    """A follower that is current, as its peers are. Its clock stands still."""
    monkeypatch.setattr(following, "POLL_SECONDS", 0.0)
    monkeypatch.setattr(following, "WAIT_SECONDS", 20.0)
    node = one_of_three
    node.clock.rate = 0.0
    node.receive(from_peer(node, append(1, *log_for(node), commit=3)))
    assert freshness() == Freshness()
    return node


def answer():
    found = freshness()
    return found.verdict.value, *(reason.value for reason in found.reasons)


def fall_silent(node):
    node.clock.skipped += node.config.timing.election_timeout_seconds + LATE_SECONDS + 0.1


def asked(node):
    return {peer for peer, _url, name, _ in node.transport.calls if name == "describe"}


def test_heartbeat_that_is_a_little_late_changes_nothing(node):
    node.transport.facts["b"] = AHEAD
    node.clock.skipped += LATE_SECONDS + 0.5
    assert (answer(), asked(node)) == (("current",), set())


def test_election_is_a_warning_and_nobody_is_asked(node):
    node.clock.skipped += 2
    node.transport.down = {"b", "c"}
    node.tick()
    assert (answer(), asked(node)) == (("unknown", "no leader"), set())


@pytest.mark.parametrize(
    ("peer", "expected"),
    [
        ({}, ("unknown", "no leader")),
        (AHEAD, ("behind", "no leader", "not following")),
        (AHEAD | {"members": ("b", "c")}, ("behind", "no leader", "no member")),
        ({"members": ("b", "c")}, ("unknown", "no leader")),
        (AHEAD | {"generation": "another"}, ("unknown", "no leader")),
    ],
)
def test_silent_node_is_behind_only_if_a_peer_of_its_cluster_has_more(node, peer, expected):
    node.transport.facts["c"] = peer
    fall_silent(node)
    assert (answer(), asked(node)) == (expected, {"b", "c"})


def test_every_interface_gives_the_same_answer_and_time(node, admin_client, settings):
    settings.TIME_ZONE = "UTC"
    heard_at = node.state.role.heard_at
    node.transport.facts["b"] = AHEAD
    fall_silent(node)
    response = Client().get("/raft/health/values")
    since = datetime.fromisoformat((said := response.json()).pop("since"))
    assert since.timestamp() == int(heard_at)
    assert (response.status_code, said) == (
        503,
        {"status": "no values", "problems": ["not following"], "warnings": ["no leader"]},
    )
    gauges = {(name[12:], *labels.values()): value for name, labels, value in scrape()}
    assert {key for key, value in gauges.items() if value and key[0] in ("problem", "values")} == {
        *(("problem", "no leader"), ("problem", "not following"), ("values", "behind"))
    }
    assert gauges["has_leader",] == 0
    assert gauges["values_doubt_seconds",] == pytest.approx(node.clock() - heard_at, abs=0.01)
    sentence = overview.read().doubt
    assert sentence.startswith("This node serves old values")
    assert sentence.endswith(f"{since:%Y-%m-%d %H:%M:%S} UTC.")
    for page in ("storedvalue/", "node/", "node/attention/"):
        assert admin_client.get(f"/admin/raft_config/{page}").text.count(sentence) == 1


def test_removed_node_says_that_its_values_are_old_once_the_cluster_has_gone_on(node):
    node.transport.facts["b"] = without_us = {"role": "leader", "members": ("b", "c")}
    without_us["last_log_index"] = 4
    assert (overview.read().summary.code, overview.read().doubt) == ("removed", "")
    without_us.update(AHEAD)
    fall_silent(node)
    found = overview.read()
    assert found.summary.code == "removed"
    assert found.doubt.startswith("This node serves old values")


def test_evidence_outlasts_its_source_but_not_the_repair(node):
    node.transport.facts["b"] = AHEAD
    fall_silent(node)
    assert answer()[0] == "behind"
    node.transport.down = {"b", "c"}
    assert answer()[0] == "behind"
    node.receive(from_peer(node, append(1, Entry(4, 1), previous=(3, 1), commit=4)))
    fall_silent(node)
    assert answer() == ("unknown", "no leader")


def values_url():
    response = Client().get("/raft/health/values")
    said = response.json()
    return response.status_code, said.get("problems", []), said.get("warnings", [])


def hear_of_a_missing_entry(node):
    node.receive(from_peer(node, append(1, previous=(3, 1), commit=4)))


def get_part_of_a_snapshot(node):
    meta = SnapshotMeta(4, 1, node.state.configuration, 100, "0" * 64)
    node.receive(from_peer(node, InstallSnapshot(1, meta, 0, b"part")))


@pytest.mark.parametrize("first_message", [hear_of_a_missing_entry, get_part_of_a_snapshot])
@pytest.mark.parametrize("has_campaigned", [False, True])
def test_node_that_was_away_gets_no_grace_period(node, first_message, has_campaigned):
    heard_at = node.state.role.heard_at
    node.clock.skipped += 60
    if has_campaigned:
        node.transport.down = {"b", "c"}
        node.tick()
    first_message(node)
    assert values_url() == (503, ["not following"], [])
    assert health.check().problems == ("not following",)
    assert freshness().since == heard_at


def test_another_election_gives_a_node_that_was_away_no_grace_period_either(node):
    heard_at = node.state.role.heard_at
    node.transport.down = {"b", "c"}
    for seconds in (60, 2):
        node.clock.skipped += seconds
        node.tick()
        hear_of_a_missing_entry(node)
    assert (answer(), freshness().since) == (("behind", "not following"), heard_at)


def test_node_that_was_current_before_an_election_keeps_its_grace_period(node):
    node.clock.skipped += 2
    node.transport.down = {"b", "c"}
    node.tick()
    hear_of_a_missing_entry(node)
    assert values_url() == (200, [], [])


@pytest.mark.parametrize(
    ("begin", "peer", "word"),
    [
        (lambda _node: None, AHEAD, "not following"),
        (hear_of_a_missing_entry, AHEAD, "not following"),
        (lambda _node: None, AHEAD | {"members": ("b", "c")}, "no member"),
    ],
    ids=["a peer has said so", "the leader has said so", "it was removed"],
)
def test_node_that_is_behind_serves_visitors_while_no_better_node_answers(node, begin, peer, word):
    begin(node)
    node.transport.facts["b"] = peer
    fall_silent(node)
    assert values_url() == (503, [word], ["no leader"])
    node.transport.down = {"b"}  # c answers, but has nothing newer
    assert values_url() == (503, [word], ["no leader"])  # one lost answer proves little
    node.clock.skipped += following.GONE_SECONDS + 0.1
    assert values_url() == (200, [], ["no leader", word])
    assert health.check().problems == ("no leader", word)
    node.transport.down = set()
    assert values_url() == (503, [word], ["no leader"])


def test_last_node_serves_visitors_even_if_its_database_fails_too(node, monkeypatch):
    node.clock.skipped += 60
    hear_of_a_missing_entry(node)
    assert values_url() == (503, ["not following"], [])
    node.transport.down = {"b", "c"}
    monkeypatch.setattr(node.storage, "load_with_halt", fail)
    assert values_url() == (200, [], ["database", "not following"])


@pytest.mark.usefixtures("_flag")
def test_last_node_serves_no_visitors_if_it_has_never_caught_up(one_of_three):
    node = one_of_three
    node.receive(from_peer(node, append(1, Entry(1, 1), commit=3)))
    node.transport.down = {"b", "c"}
    fall_silent(node)
    assert values_url() == (503, ["catching up"], ["no leader"])


def test_peer_that_hangs_is_asked_once_and_delays_no_answer(node, monkeypatch):
    may_answer, answer_now, calls = threading.Event(), node.describe_member, []

    def slowly(peer, *more):
        calls.append(peer)
        assert may_answer.wait(20)
        return answer_now(peer, *more)

    monkeypatch.setattr(node, "describe_member", slowly)
    monkeypatch.setattr(following, "WAIT_SECONDS", 0.0)
    node.transport.facts["b"] = AHEAD
    fall_silent(node)
    assert answer() == answer() == ("unknown", "no leader")
    may_answer.set()
    monkeypatch.setattr(following, "WAIT_SECONDS", 20.0)
    monkeypatch.setattr(following, "POLL_SECONDS", 1000.0)
    assert answer()[0] == answer()[0] == "behind"
    assert sorted(calls) == ["b", "c"]


def test_entries_that_do_not_arrive_show_although_heartbeats_do(node):
    def heartbeat_after(seconds):
        node.clock.skipped += seconds
        node.receive(from_peer(node, append(1, previous=(3, 1), commit=4)))
        return answer()

    assert heartbeat_after(0) == heartbeat_after(LATE_SECONDS - 0.1) == ("current",)
    assert heartbeat_after(0.2) == ("behind", "not following")
    assert asked(node) == set()
    node.storage.halt("Upgrade this node.")  # as all nodes may have, at the same entry
    assert answer() == ("unknown", "halted")
    node.transport.facts["b"] = AHEAD
    assert answer() == ("behind", "halted", "not following")


def test_cluster_page_of_a_node_that_lacks_entries_does_not_say_that_all_agree(node):
    node.transport.facts["b"] = AHEAD | {"role": "leader", "up": ("a", "b", "c")}
    for _ in range(2):
        node.clock.skipped += LATE_SECONDS + 0.1
        node.receive(from_peer(node, append(1, previous=(3, 1), commit=4)))
    assert headline(overview.read()).startswith("3 of 3 nodes are up.")


def test_word_of_a_member_about_a_removal_counts_until_a_leader_is_heard(node):
    node.clock.skipped += 2
    node.transport.down = {"b", "c"}
    node.tick()
    node.process(Receive(from_peer(node, PreVoteResponse(1, 1, False, removed=True))))
    assert answer() == ("behind", "no leader", "no member")
    node.receive(from_peer(node, append(1, previous=(3, 1), commit=3)))
    assert answer() == ("current",)


def test_values_that_differ_are_a_warning_without_a_time(node):
    node.journal.note("disagreement", subject="a")
    assert (answer(), freshness().since) == (("unknown", "disagreement"), None)


def test_leader_warns_only_while_a_silent_member_answers_from_another_cluster(one_of_three):
    node = one_of_three
    node.transport.down = {"c"}
    elect(node)
    node.dispatcher.close()

    def warns_after(seconds):
        node.clock.skipped += seconds
        return "other cluster" in answer()

    node.journal.refused("b", "wrong_incarnation")
    node.journal.refused("former member", "other_generation")
    assert not warns_after(20)
    node.journal.refused("c", "other_generation")
    assert warns_after(100)
    assert not warns_after(21)


def test_no_page_tries_a_write(node, admin_client, monkeypatch):
    monkeypatch.setattr("raft_config.storage.write_faults.node_transaction", pytest.fail)
    for url in ("/raft/health/ready", "/raft/metrics/", "/admin/raft_config/node/"):
        assert admin_client.get(url).status_code == 200
    assert describe(node).write_fault == ""  # for the pages of the other nodes
    assert query_quorum(node).configuration.members  # for the plan of an operation


def test_writes_that_fail_are_a_warning_until_one_succeeds(node):
    with suppress(OperationalError), node.storage.writes.attempt():
        raise OperationalError("database or disk is full")
    assert answer() == ("unknown", "database")
    node.receive(from_peer(node, append(1, Entry(4, 1), previous=(3, 1), commit=4)))
    assert answer() == ("current",)


def test_process_that_cannot_read_its_database_still_learns_that_it_is_behind(node, monkeypatch):
    monkeypatch.setattr(node.storage, "load_with_halt", fail)
    node.transport.facts["b"] = AHEAD
    assert answer() == ("unknown", "database")
    monkeypatch.setattr(type(refresher_of(node.config)), "age_seconds", LATE_SECONDS + 1)
    assert answer() == ("behind", "database", "not following")


def test_driver_steps_down_when_another_process_finds_the_disk_failing(one_of_three, caplog):
    node = one_of_three
    elect(node)
    node.dispatcher.close()  # no reply may count as a later write
    with suppress(OperationalError), node.storage.writes.attempt():
        raise OperationalError("disk I/O error")
    node.tick()
    assert not node.state.is_leader
    assert "database fails, so it no longer leads" in caplog.text


# -- no step back


def test_process_keeps_its_values_until_a_node_that_joins_again_has_caught_up(node):
    forget_all(node, GENERATION)
    assert (config.FLAG, answer()[0]) == (False, "behind")
    entries = log_for(node)
    node.receive(from_peer(node, append(1, entries[0], commit=1)))
    assert (node.storage.values(), config.FLAG) == ({}, False)
    resume = Entry(4, 1, put("FLAG", OFF.replace("false", "true")))
    node.receive(from_peer(node, append(1, *entries, resume, commit=4)))
    assert (config.FLAG, answer()) == (True, ("current",))


@pytest.mark.parametrize("is_wiped", [False, True], ids=["relaxed commits are lost", "wiped"])
def test_process_keeps_its_values_if_the_database_goes_back(node, is_wiped):
    StoredValue.objects.all().delete()
    Node.objects.update(last_applied=1)
    if is_wiped:
        Node.objects.all().delete()
    refresher_of(node.config).publish(0, "")
    assert (node.storage.values(), config.FLAG) == ({}, False)


def fail(*_arguments):
    raise OperationalError("refused")


def test_process_without_values_is_behind(node, monkeypatch):
    monkeypatch.setattr(type(refresher_of(node.config)), "stored", lambda _self: None)
    assert freshness() == Freshness((Reason.DATABASE,), has_values=False)


@pytest.mark.usefixtures("_flag")
def test_process_without_values_or_database_asks_no_peer(one_of_three, monkeypatch):
    node = one_of_three
    node.receive(from_peer(node, append(1)))
    monkeypatch.setattr(node.storage, "load_with_halt", fail)
    monkeypatch.setattr(type(refresher_of(node.config)), "age_seconds", LATE_SECONDS + 1)
    assert (answer(), asked(node)) == (("behind", "database"), set())


def test_last_voter_is_in_doubt_while_it_still_follows_a_silent_leader(node):
    configuration = node.state.configuration
    alone = replace(configuration, members=(configuration.by_id["a"],), index=4)
    node.receive(from_peer(node, append(1, Entry(4, 1, configuration=alone), previous=(3, 1))))
    fall_silent(node)
    assert answer() == ("unknown", "no leader")


def test_process_whose_polls_fail_is_in_doubt(node, monkeypatch):
    monkeypatch.setattr(type(refresher_of(node.config)), "problem", OperationalError("refused"))
    assert answer() == ("unknown", "database")


def test_process_that_lacks_what_its_node_has_is_not_put_into_service(node, monkeypatch):
    monkeypatch.setattr("raft_config.live.freshness.reads_reflect", lambda _index: False)
    assert answer() == ("current",)  # but one that is in service stays so
    monkeypatch.setattr("raft_config.live.freshness._last", {})
    assert answer() == ("behind", "catching up")


def test_node_that_lacks_entries_stays_behind_since_then_when_its_database_fails(node, monkeypatch):
    since = node.clock()
    for _ in range(2):
        node.receive(from_peer(node, append(1, previous=(3, 1), commit=4)))
        found = freshness()
        node.clock.skipped += LATE_SECONDS + 0.1
    assert (found.reasons, found.since) == ((Reason.NOT_FOLLOWING,), pytest.approx(since, abs=1))

    monkeypatch.setattr(node.storage, "load_with_halt", fail)
    node.transport.facts["b"] = AHEAD

    assert freshness() == found.with_reasons(Reason.DATABASE)


def test_process_that_has_never_read_its_row_does_not_know_since_when(node, monkeypatch):
    monkeypatch.setattr("raft_config.live.freshness._last", {})
    monkeypatch.setattr(node.latest, "seen", None)
    monkeypatch.setattr(type(refresher_of(node.config)), "age_seconds", math.inf)
    monkeypatch.setattr(node.storage, "load_with_halt", fail)
    assert freshness() == Freshness((Reason.DATABASE,))


def test_copy_does_not_ask_the_members_of_its_original(node, monkeypatch):
    monkeypatch.setattr(node.copies, "standing", lambda *_, **__: Standing.COPY)
    node.transport.facts["b"] = AHEAD
    fall_silent(node)
    assert (answer(), asked(node)) == (("unknown", "copy", "no leader"), set())


def test_follower_knows_how_long_ago_it_heard_its_leader(node):
    node.clock.skipped += 0.5
    assert config.meta.age_seconds == pytest.approx(0.5, abs=0.01)


@pytest.mark.parametrize(
    ("down", "kinds"),
    [({"c"}, ["voter", "voter", "down"]), ({"b", "c"}, ["unsure", "down", "down"])],
)
def test_diagram_is_unsure_of_this_node_only_while_it_is_out_of_contact(node, down, kinds):
    node.transport.down = down
    fall_silent(node)
    assert [marker.kind for marker in charts.draw(overview.read()).markers] == kinds


def test_failed_save_names_the_trouble_of_the_cluster_and_the_doubt_once(node):
    assert cluster_problem() is None
    node.transport.down = {"b", "c"}
    fall_silent(node)
    assert cluster_problem().text.count(overview.read().doubt) == 1


@pytest.mark.parametrize(
    ("down", "banner"),
    [(set(), ""), ({"c"}, "2 of 3 nodes are up. If one more fails, no setting can be changed.")],
)
def test_banner_is_empty_only_while_all_is_well(node, admin_client, down, banner):
    node.transport.facts["b"] = {"role": "leader", "up": tuple({"a", "b", "c"} - down)}
    node.transport.down = down
    assert admin_client.get("/admin/raft_config/node/attention/").text == banner


def test_health_of_a_process_without_values_names_the_database(node, monkeypatch):
    monkeypatch.setattr(type(refresher_of(node.config)), "stored", lambda _self: None)
    monkeypatch.setattr(node.storage, "write_fault", pytest.fail)  # it might hang
    monkeypatch.setattr(node.storage, "due_times", pytest.fail)
    assert Client().get("/raft/health/values").json()["problems"] == ["database"]
    assert health.check().problems == ("database",)


def test_doubt_is_dated_by_the_entry_that_is_lacking_and_not_by_the_last_heartbeat(node, settings):
    settings.TIME_ZONE = "UTC"
    node.transport.facts["b"] = AHEAD | {"role": "leader", "up": ("a", "b", "c")}
    for _ in range(2):
        node.clock.skipped += 100
        node.receive(from_peer(node, append(1, previous=(3, 1), commit=4)))
    since = datetime.fromtimestamp(freshness().since, timezone.utc)  # noqa: TID251 - it is today
    assert f"{since:%H:%M:%S}" in overview.read().doubt


def test_process_takes_the_values_of_a_backup_that_its_only_voter_has_restored(node):
    alone = replace(node.state.configuration, members=(node.state.configuration.by_id["a"],))
    node.receive(
        from_peer(
            node,
            append(
                1, Entry(4, 1, configuration=replace(alone, index=4)), previous=(3, 1), commit=4
            ),
        )
    )
    assert config.FLAG is False
    StoredValue.objects.all().delete()
    Node.objects.update(last_applied=1)
    refresher_of(node.config).publish(0, "")
    assert config.FLAG is True


def test_process_keeps_its_values_if_its_log_goes_back_to_after_it_had_caught_up(node):
    resume = Entry(4, 1, put("FLAG", OFF.replace("false", "true")))
    node.receive(from_peer(node, append(1, resume, previous=(3, 1), commit=4)))
    assert config.FLAG is True
    StoredValue.objects.update(text=OFF)
    Node.objects.update(last_applied=3)
    refresher_of(node.config).publish(0, "")
    assert config.FLAG is True


@pytest.mark.usefixtures("_flag")
def test_node_that_catches_up_slowly_after_joining_is_not_called_stuck(one_of_three):
    node = one_of_three
    for _ in range(2):
        node.receive(from_peer(node, append(1, Entry(1, 1), commit=3)))
        found = answer()
        node.clock.skipped += LATE_SECONDS + 0.1
    assert found == ("behind", "catching up")


def test_silent_follower_is_in_doubt_since_its_last_heartbeat(node):
    heard_at = node.state.role.heard_at
    fall_silent(node)
    assert freshness().since == heard_at

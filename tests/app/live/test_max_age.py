"""`health/values?max_age=SECONDS`. A real load balancer uses it in `tests/system/hosts`."""

from datetime import datetime

import pytest
from django.db import OperationalError
from django.test import Client

from raft_config import Setting, config, health
from raft_config.node.node import get_node
from raft_config.process.refresher import Refresher

from ...support.peers import append, elect, from_peer
from . import test_freshness
from .test_freshness import AHEAD, fail, hear_of_a_missing_entry

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.usefixtures("raft_settings")]

_flag = test_freshness._flag
node = test_freshness.node


def ask(max_age):
    return Client().get("/raft/health/values", {"max_age": max_age})


def statuses(*max_ages):
    return [ask(max_age).status_code for max_age in max_ages]


def cut_off(node, seconds):
    node.transport.down = {"b", "c"}
    node.clock.skipped += seconds


def heartbeat(node):
    node.receive(from_peer(node, append(1, previous=(3, 1), commit=3)))


@pytest.mark.parametrize("has_campaigned", [False, True])
def test_node_that_is_cut_off_fails_after_that_time_until_it_hears_a_leader(node, has_campaigned):
    heard_at = node.state.role.heard_at
    cut_off(node, 30)
    if has_campaigned:
        node.tick()
    assert statuses(29.9, node.clock() - heard_at, 30.1) == [503, 200, 200]
    answer = ask(20).json()
    assert datetime.fromisoformat(answer.pop("since")).timestamp() == int(heard_at)
    assert answer == {"status": "old values", "problems": ["too old"], "warnings": ["no leader"]}
    plain = Client().get("/raft/health/values")
    assert (plain.status_code, plain.json()["warnings"]) == (200, ["no leader"])
    heartbeat(node)
    assert ask(20).json() == {"status": "has values"}


def test_leader_that_is_cut_off_fails_too(one_of_three):
    elect(one_of_three)
    one_of_three.dispatcher.close()
    cut_off(one_of_three, 100)
    assert statuses(30, 1000) == [503, 200]


def test_small_max_age_is_raised_to_what_a_change_of_leader_may_take(node):
    timing = node.config.timing
    minimum = timing.rest_interval_seconds + 3 * timing.election_timeout_seconds + 5
    cut_off(node, minimum - 0.1)
    assert statuses(0, 3) == [200, 200]
    cut_off(node, 0.2)
    assert statuses(0, 3) == [503, 503]


def test_node_that_does_not_know_when_it_lost_its_leader_is_too_old(node, monkeypatch):
    cut_off(node, 2)
    node.tick()
    assert statuses(3600) == [200]
    monkeypatch.setattr(node.journal, "lost_contact_at", lambda: None)
    assert statuses(3600) == [503]


def test_clock_that_was_set_back_does_not_make_the_values_young(node):
    cut_off(node, -3600)
    assert statuses(30) == [503]


def test_warning_that_says_nothing_about_age_does_not_fail(node):
    node.journal.note("disagreement", subject="a")
    assert ask(30).json() == {"status": "has values", "warnings": ["disagreement"]}


def test_node_that_is_behind_answers_as_without_max_age(node):
    node.transport.facts["b"] = AHEAD
    node.clock.skipped += 60
    plain = Client().get("/raft/health/values").json()
    assert plain["status"] == "no values"
    assert ask(30).json() == ask(3600).json() == plain


def test_heartbeats_do_not_confirm_the_values_of_a_halted_node(node):
    hear_of_a_missing_entry(node)
    node.storage.halt("Upgrade this node.")
    node.clock.skipped += 60
    hear_of_a_missing_entry(node)
    assert statuses(30, 90) == [503, 200]


def test_process_that_cannot_load_values_fails_although_its_node_is_current(node, monkeypatch):
    monkeypatch.setattr(Refresher, "age_seconds", 60)
    assert statuses(30) == [200]
    monkeypatch.setattr(Refresher, "problem", OperationalError("refused"))
    assert statuses(30, 60) == [503, 200]


def test_single_site_fails_only_without_its_database(set_raft_config, tmp_path, monkeypatch):
    set_raft_config(SETTINGS={"FLAG": Setting(True)}, VERSION_FILE=tmp_path / "version")
    config.set("FLAG", False)
    later = get_node().clock() + 3600
    monkeypatch.setattr(get_node(), "clock", lambda: later)
    assert statuses(30) == [200]
    monkeypatch.setattr(get_node().storage, "load_with_halt", fail)
    monkeypatch.setattr(Refresher, "age_seconds", 60)
    assert statuses(30, 90) == [503, 200]


def test_bad_value_is_ignored_with_a_warning_and_logged_once(node, caplog):
    health._log_invalid_max_age.cache_clear()
    cut_off(node, 60)
    for text in ("", "abc", "30s", "-1", "-0.5", "nan", "inf"):
        response = ask(text)
        assert response.status_code == 200
        assert response.json()["warnings"] == ["no leader", "invalid max_age"]
    assert caplog.text.count("ignores an invalid max_age") == 1

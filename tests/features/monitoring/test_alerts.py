"""examples/alerts.yaml, in promtool. Nodes that follow etcd are in `tests/system/etcd`."""

import math
import re
from datetime import timedelta

import pytest
import yaml
from django.db import OperationalError
from django.utils import timezone

from raft_config import Setting, config
from raft_config.node.node import get_node

from ...support.alerts import RULES, assert_firing, promtool, scrape
from ...support.peers import append, elect, eventually, from_peer

pytestmark = [pytest.mark.long, pytest.mark.django_db(transaction=True)]


def changed(**values):
    """What the node exports, with other values for some gauges."""
    samples = scrape()
    assert {f"raft_config_{name}" for name in values} <= {name for name, *_ in samples}
    return [(n, labels, values.get(n.removeprefix("raft_config_"), v)) for n, labels, v in samples]


@pytest.fixture
def site(set_raft_config, tmp_path):
    set_raft_config(
        SETTINGS={"LIMIT": Setting(1)},
        NOTIFY=[{"CALL": "builtins.repr", "NAME": "audit"}],
        VERSION_FILE=tmp_path / "version",
    )


def test_rules_are_valid_and_each_is_in_the_manual():
    promtool("check", "rules", RULES)
    (group,) = yaml.safe_load(RULES.read_text())["groups"]
    page = (RULES.parents[1] / "docs/cluster/monitoring.md").read_text()
    listed = re.findall(r"^\| `(RaftConfig\w+)`", page, re.MULTILINE)
    assert listed == [rule["alert"] for rule in group["rules"]]


@pytest.mark.usefixtures("site")
def test_single_site_needs_neither_a_driver_nor_a_first_change():
    assert_firing()
    config.set("LIMIT", 2)
    assert_firing()


@pytest.mark.usefixtures("site")
def test_late_change_and_notifications_that_do_not_arrive_are_alerts():
    config.set("LIMIT", 2, apply_at=timezone.now() + timedelta(hours=1))
    assert_firing("NotificationsMuted", samples=changed(notify_muted=1))
    assert_firing("NotificationsFail", samples=changed(notify_failing=1))
    assert_firing("ChangeOverdue", samples=changed(change_overdue_seconds=90))
    get_node().storage.halt("Upgrade this node.")
    assert_firing("NotReady")


@pytest.mark.usefixtures("site")
def test_database_that_fails_and_values_that_are_old_are_alerts(monkeypatch):
    def fail(_alias):
        raise OperationalError("refused")

    assert_firing("ValuesOld", samples=changed(values_age_seconds=math.inf))
    monkeypatch.setattr("raft_config.metrics.require_readable", fail)
    monkeypatch.setattr(get_node().storage, "load_with_halt", lambda: fail("default"))
    assert_firing("NotReady")


def test_node_that_is_not_scraped_is_an_alert_and_so_is_a_job_of_another_name():
    assert_firing("NotScraped", samples=[("up", {}, 0)])
    assert_firing("NotScraped", samples=[])


def test_follower_is_quiet_once_it_has_a_driver_and_a_leader(one_of_three):
    assert_firing("NotReady", "NoDriver")
    one_of_three.transport.down = {"b", "c"}
    one_of_three.run_for(0.01)
    one_of_three.receive(from_peer(one_of_three, append(4)))
    assert_firing()


def test_leader_reports_a_voter_that_is_down_and_one_that_differs(one_of_three):
    node = one_of_three
    elect(node)
    node.clock.slow_down()
    node.run_for(0.01)
    assert_firing()
    node.transport.down = {"c"}

    def has_missed_it():
        node.clock.skipped += 0.1
        node.run_for(0.01)
        return ("raft_config_voters_up", {}, 2) in scrape()

    eventually(has_missed_it)
    node.journal.note("disagreement", subject="b")
    assert_firing("VoterDown", "Disagreement")

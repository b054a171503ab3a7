"""What a load balancer is told; by nodes that are well, and by nodes that are not."""

from dataclasses import replace

import pytest
from django.db import DatabaseError, InterfaceError, OperationalError, connection
from django.test import Client
from django.urls import path
from health_check.views import HealthCheckView

from raft_config import health
from raft_config.core.log import Entry
from raft_config.core.state import node_with_snapshot
from raft_config.health_check import RaftConfigReady
from raft_config.live.cache import latest
from raft_config.process.refresher import Refresher
from raft_config.state_machine import Command, encode_command

from ...app.storage.helpers import IS_SQLITE, statements
from ...app.storage.write_faults import locked, read_only
from ...support.peers import append, elect, from_peer
from ...support.single_node import stop_periodic_check

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.usefixtures("raft_settings")]

CHECKS = ["health_check.checks.Database", "raft_config.health_check.RaftConfigReady"]
urlpatterns = [path("health/", HealthCheckView.as_view(checks=CHECKS))]

LIVE, READY = "/raft/health/live", "/raft/health/ready"


@pytest.fixture
def node(one_of_three):
    return one_of_three


def ready():
    response = Client().get(READY)
    return response.status_code, response.json().get("problems", [])


def test_live_uses_neither_the_database_nor_the_cluster(node):
    with statements() as found:
        response = Client().get(LIVE)
    assert (response.status_code, response.json()) == (200, {"status": "live"})
    assert found == []
    assert "no-store" in response.headers["Cache-Control"]


def test_leader_and_follower_are_ready(node):
    node.receive(from_peer(node, append(1)))
    assert ready() == (200, [])
    elect(node)
    assert ready() == (200, [])


def test_node_without_a_leader_is_not_ready_but_lives(node):
    node.tick()
    assert ready() == (503, ["no leader"])
    assert Client().get(LIVE).status_code == 200


def test_node_that_applies_nothing_more_is_not_ready(node):
    elect(node)
    node.storage.halt("Upgrade this node.")
    assert ready() == (503, ["halted"])


def test_only_the_node_with_other_values_is_not_ready(node):
    elect(node)
    node.journal.note("disagreement", subject="c")
    assert ready() == (200, [])
    node.journal.note("disagreement", subject="a")
    assert ready() == (503, ["disagreement"])


def test_change_that_nobody_makes_on_time_is_a_warning(node):
    """A cluster of one, which needs no driver otherwise."""
    elect(node)
    command = Command("later", {"LIMIT": "5"}, apply_at=node.clock() + 60)
    node.propose([encode_command(command)], timeout_seconds=20)
    assert health.check().warnings == ()
    node.clock.skipped += 60 + 2 * health.OVERDUE_SECONDS
    assert Client().get(READY).json()["warnings"] == ["overdue change"]


@pytest.mark.parametrize("failure", [DatabaseError("/secret/place"), InterfaceError("closed")])
def test_node_without_its_database_is_not_ready(node, monkeypatch, failure):
    def fail():
        raise failure

    monkeypatch.setattr(node.storage, "load_with_halt", fail)
    assert ready() == (503, ["database"])


def test_node_that_is_not_ready_is_no_server_error_to_django(node, monkeypatch, caplog):
    """Django would mail each 503 to ADMINS, and a load balancer asks every second."""
    monkeypatch.setattr(node.storage, "load_with_halt", fail_with(OperationalError("down")))
    with caplog.at_level("INFO"):
        assert ready() == (503, ["database"])
    assert caplog.records == []


def fail_with(error):
    def fail(*_args, **_options):
        raise error

    return fail


def test_health_needs_no_database_with_atomic_requests(node, monkeypatch):
    def fail(*_args, **_options):
        raise OperationalError("the server closed the connection")

    node.receive(from_peer(node, append(1)))
    monkeypatch.setitem(connection.settings_dict, "ATOMIC_REQUESTS", True)
    with monkeypatch.context() as broken:
        broken.setattr(connection, "get_autocommit", fail)  # what a transaction begins with
        broken.setattr(node.storage, "load_with_halt", fail)
        assert Client().get(LIVE).status_code == 200
        assert ready() == (503, ["database"])  # an answer of its own, and no error 500


def test_cluster_of_one_is_ready_before_its_first_use(tmp_path, set_raft_config):
    set_raft_config(VERSION_FILE=tmp_path / "v")
    assert ready() == (200, [])


def test_checks_are_cheap_and_neither_write_nor_call_a_peer(node):
    elect(node)
    health.check()
    node.transport.calls.clear()
    with statements() as found:
        assert Client().get("/raft/health/values").json() == {"status": "has values"}
    # A database server is queried on the app's own connection, which may be given up if it hangs.
    assert found == (["SELECT node", "SELECT event"] if IS_SQLITE else [])
    with locked():  # a write would wait, and fail
        assert ready() == (200, [])
    assert node.transport.calls == []


def test_ready_of_a_single_node_answers_without_the_write_lock(
    transactional_db, set_raft_config, tmp_path
):
    set_raft_config(VERSION_FILE=str(tmp_path / "version"))
    health.get_node().tick()
    with locked():
        assert health.check().problems == ()
    with read_only():
        assert health.check().problems == ("database",)


def test_balancer_and_prometheus_are_not_sent_to_the_login(node, settings):
    node.receive(from_peer(node, append(1)))
    asks = "django.contrib.auth.middleware.LoginRequiredMiddleware"
    settings.MIDDLEWARE = [*settings.MIDDLEWARE, asks]
    assert Client().get("/admin/").status_code == 302
    assert Client().get("/raft/metrics/").status_code == 200
    assert Client().get(LIVE).status_code == 200
    assert ready() == (200, [])
    assert Client().post("/raft/rpc/ping/").status_code == 401


@pytest.mark.parametrize("address", [LIVE, READY])
def test_only_looking_is_allowed(node, address):
    assert Client().post(address).status_code == 405
    assert Client().head(address).status_code in (200, 503)


# -- django-health-check


@pytest.fixture
def checked(settings):
    """What the project's own health page says."""
    settings.ROOT_URLCONF = __name__

    def ask():
        response = Client().get("/health/?format=json")
        return response.status_code, response.json()[repr(RaftConfigReady())]

    return ask


def test_check_of_django_health_check_says_what_ready_says(node, checked):
    node.receive(from_peer(node, append(1)))
    assert checked() == (200, "OK")


def test_check_of_django_health_check_names_the_problems(node, checked):
    node.tick()
    node.storage.halt("Upgrade this node.")
    status, text = checked()
    assert status == 500
    assert "no leader, halted" in text


def test_node_with_peers_is_not_ready_before_its_first_start(node):
    """With a wiped database it would show the defaults to every visitor."""
    assert node.storage.load() is None
    assert ready() == (503, ["no leader"])


def test_metrics_without_a_database_are_no_server_error_to_django(node, monkeypatch, caplog):
    monkeypatch.setattr(node.storage, "load", fail_with(OperationalError("down")))
    assert "\nraft_config_has_leader 0" in Client().get("/raft/metrics/").text
    assert caplog.records == []


def test_node_serves_visitors_once_it_has_caught_up_and_then_also_without_a_leader(node):
    def values():
        response = Client().get("/raft/health/values")
        return response.status_code, response.json().get("problems")

    assert values() == (503, ["nothing applied"])
    first = node.state.configuration
    named = first.with_member(replace(first.by_id["a"], incarnation=node.state.incarnation))
    entries = Entry(1, 1), Entry(2, 1, configuration=replace(named, index=2))
    node.receive(from_peer(node, append(1, *entries, commit=1)))
    assert values() == ready() == (503, ["catching up"])
    node.receive(from_peer(node, append(1, *entries, commit=2)))
    node.transport.down = {"b", "c"}
    node.clock.skipped += 60
    node.tick()
    assert (ready(), values()) == ((503, ["no leader"]), (200, None))


def test_first_good_answer_means_that_reads_show_what_was_applied(node, monkeypatch):
    """The process that applies the entries tells the others only after its commit."""
    first = node.state.configuration
    named = first.with_member(replace(first.by_id["a"], incarnation=node.state.incarnation))
    entries = Entry(1, 1), Entry(2, 1, configuration=replace(named, index=2))
    node.receive(from_peer(node, append(1, *entries, commit=1)))
    assert Client().get("/raft/health/values").status_code == 503
    stop_periodic_check()
    monkeypatch.setattr(Refresher, "publish", lambda *_: (0, 0))
    node.receive(from_peer(node, append(1, *entries, commit=2)))
    assert latest().version == 1
    assert Client().get("/raft/health/values").status_code == 200
    assert latest().version == 2


def test_member_that_has_moved_from_etcd_serves_visitors_before_the_first_election(node):
    members = node.first_state().configuration
    moved = node_with_snapshot("a", members, incarnation="new", index=9, term=2)
    assert moved.has_caught_up
    assert node.is_removed(replace(moved, configuration=members.without_member("a")))

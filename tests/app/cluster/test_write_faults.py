"""A database that cannot be written is reported by every interface within seconds."""

from __future__ import annotations

from contextlib import nullcontext, suppress
from unittest.mock import Mock

import pytest
from django.db import DatabaseError, OperationalError, ProgrammingError, connection
from django.test import Client
from django.test.utils import CaptureQueriesContext
from django.urls import reverse

from raft_config import Setting, config
from raft_config.cluster.report.facts import describe
from raft_config.cluster.report.findings import DATABASE_FAULTS
from raft_config.core.events import Propose
from raft_config.exceptions import OutcomeUnknownError, UnavailableError
from raft_config.node.node import get_node
from raft_config.state_machine import Command
from raft_config.storage.queries import vendor_of
from raft_config.storage.write_faults import WriteFault, classify_fault
from raft_config.writing.sending.delivery import read_index, submit

from ...support.peers import put
from ..cli.conftest import run
from ..storage.helpers import IS_POSTGRESQL, IS_SQLITE
from ..storage.write_faults import FAULTS, execute, locked, read_only


@pytest.mark.parametrize(("damaged", "fault"), FAULTS)
def test_every_interface_says_why_the_database_cannot_be_written(
    leader, peers, admin_client, damaged, fault
):
    peers.answers["probe"] = lambda **_: {"address": "http://a.test/raft", "problem": ""}
    wanted = DATABASE_FAULTS[fault]("node", node="a", problem="", migrate="manage.py migrate")
    url = reverse("admin:raft_config_node_changelist")
    with damaged():  # an interface that waited for a lock would outlast it, and find no fault
        with suppress(DatabaseError):  # pages and health URLs go by the node's real writes
            if fault is WriteFault.LOCKED:
                with leader.storage.writes.attempt(), vendor_of("default").waiting_at_most(1):
                    execute("UPDATE raft_config_node SET halted_by = ''")
            elif fault is WriteFault.FULL:
                leader.process(Propose((put("LIMIT", "9" * 100_000),)))
        doctor, status = (run(command=name) for name in ("raft_doctor", "raft_status"))
        ready = Client().get("/raft/health/ready")
        page = admin_client.get(url)
    assert (doctor.code, status.code, ready.status_code) == (1, 3, 503)
    assert ready.json()["problems"][0] == "database"  # with a full disk it has stepped down too
    assert wanted.text in doctor.out
    assert wanted.text in status.out
    assert page.context["cluster"].summary == wanted


@pytest.mark.slow
@pytest.mark.parametrize(("database", "wakes"), [(nullcontext, True), (locked, False)])
def test_doctor_wakes_a_resting_node_unless_that_would_wait_for_a_lock(
    leader, peers, monkeypatch, database, wakes
):
    peers.answers["probe"] = lambda **_: {"address": "http://a.test/raft", "problem": ""}
    execute("UPDATE raft_config_node SET rest_seconds = 5")
    wake = Mock()
    monkeypatch.setattr(leader, "wake_and_wait", wake)
    with database():
        doctor = run(command="raft_doctor")
    assert wake.called is wakes
    assert ("database-locked" in doctor.out) is not wakes


@pytest.mark.parametrize("watching", [nullcontext, lambda: CaptureQueriesContext(connection)])
def test_node_says_to_migrate_if_the_row_lacks_a_column(leader, watching):
    """SQLite would read the column's name as its value."""
    execute("ALTER TABLE raft_config_node RENAME COLUMN rest_seconds TO later")
    try:
        with watching(), pytest.raises(DatabaseError, match="A migration is missing"):
            read_index()
    finally:
        execute("ALTER TABLE raft_config_node RENAME COLUMN later TO rest_seconds")


@pytest.fixture
def single_site(set_raft_config, tmp_path, transactional_db):
    set_raft_config(SETTINGS={"LIMIT": Setting(1)}, VERSION_FILE=tmp_path / "v")
    config.LIMIT = 2
    return get_node()


def test_single_site_knows_that_a_read_only_database_has_stored_nothing(single_site):
    with read_only(), pytest.raises(UnavailableError, match="Nothing was changed"):
        config.LIMIT = 3
    assert config.LIMIT == 2


def test_database_that_fails_after_the_commit_leaves_the_outcome_unknown(single_site, monkeypatch):
    def fail(*_):
        raise OperationalError("attempt to write a readonly database")

    monkeypatch.setattr(single_site, "wait_until_applied", fail)
    with pytest.raises(OutcomeUnknownError):
        config.LIMIT = 3
    assert config.LIMIT == 3


def test_member_of_a_cluster_cannot_know_that_nothing_was_stored(leader):
    with read_only(), pytest.raises(OutcomeUnknownError):
        submit(Command("first", values={"LIMIT": "1"}))


def test_other_nodes_learn_of_the_fault(leader, peers):
    with read_only():
        assert describe(leader).write_fault == WriteFault.READ_ONLY
    peers.facts["b"] = {"write_fault": "full"}
    assert "full" in run(command="raft_status").out


@pytest.mark.skipif(not IS_POSTGRESQL, reason="the readers of SQLite wait for nobody")
def test_lock_that_keeps_readers_out_is_reported_too(leader, admin_client, monkeypatch):
    """As that of VACUUM FULL or a migration."""
    for name in ("WAIT_SECONDS", "LONG_WAIT_SECONDS"):
        monkeypatch.setattr(f"raft_config.process.refresher.{name}", 0.5)
    with locked("LOCK raft_config_node"):
        assert Client().get("/raft/health/ready").status_code == 503
        assert "raft_config_term" not in Client().get("/raft/metrics/").text
        assert "database-locked" in run(command="raft_doctor").out
        assert "End that program" in run(command="raft_status").error
        page = admin_client.get(reverse("admin:raft_config_node_changelist"))
        assert (page.status_code, "End that program" in page.text) == (503, True)


@pytest.mark.parametrize(
    "call",
    [lambda: submit(Command("first", values={"LIMIT": "1"})), read_index],
    ids=["change", "read"],
)
def test_call_before_migrate_raises_the_error_of_django_with_the_remedy(transactional_db, call):
    kind = OperationalError if IS_SQLITE else ProgrammingError
    execute("ALTER TABLE raft_config_node RENAME TO later")
    try:
        with pytest.raises(kind, match=r"raft_config_node.*Run 'manage.py migrate'") as caught:
            call()
    finally:
        execute("ALTER TABLE later RENAME TO raft_config_node")
    assert classify_fault(caught.value) is WriteFault.NO_TABLES

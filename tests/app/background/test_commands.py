"""The commands that drive a node: raft_tick, raft_node."""

import os
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from celery.beat import Service
from django.core.management import CommandError, call_command
from django.db import OperationalError

from raft_config import models
from raft_config.management.commands import raft_node
from raft_config.node.node import Node
from raft_config.tasks import queue_name, tick

from ...support.peers import SECRETS, URLS, Peers, adopt, elect, make_node

pytestmark = pytest.mark.django_db(transaction=True)

ROOT = Path(__file__).resolve().parents[3]


@pytest.fixture(autouse=True)
def raft_settings(tmp_path, set_raft_config):
    set_raft_config(
        NODE_ID="a",
        PEERS=URLS,
        SECRETS=SECRETS,
        TICK_INTERVAL_SECONDS=0.1,
        VERSION_FILE=tmp_path / "version",
    )


@pytest.fixture
def node():
    made = adopt(make_node(Peers()))
    yield made
    made.close()


@pytest.mark.parametrize(("command", "options"), [("raft_tick", {"seconds": 0}), ("raft_node", {})])
def test_driver_does_not_start_over_the_tables_of_another_node(node, monkeypatch, command, options):
    """As after a single node was given another NODE_ID: it would vote in the other one's name."""
    elect(node)
    models.Node.objects.update(node_id="node")
    monkeypatch.setattr(raft_node, "make_app", lambda: pytest.fail("It starts."))
    with pytest.raises(CommandError, match="set NODE_ID back to 'node'"):
        call_command(command, **options)


# -- raft_tick


def test_raft_tick_drives_the_node_and_stops_after_the_given_time(node):
    elect(node)
    before = len(node.transport.sent)
    call_command("raft_tick", seconds=0.5)
    assert len(node.transport.sent) > before
    assert node.dispatcher._is_closed


def test_raft_tick_ends_on_sigterm(node, monkeypatch):
    def run_for(*_, **__):
        os.kill(os.getpid(), signal.SIGTERM)

    monkeypatch.setattr(Node, "run_for", run_for)
    before = signal.getsignal(signal.SIGTERM)
    call_command("raft_tick")
    assert node.dispatcher._is_closed
    assert signal.getsignal(signal.SIGTERM) is before


def test_raft_tick_ends_on_ctrl_c(node, monkeypatch):
    def run_for(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setattr(Node, "run_for", run_for)
    call_command("raft_tick")
    assert node.dispatcher._is_closed


def test_raft_tick_goes_on_when_its_database_is_back(node, monkeypatch):
    errors = [KeyboardInterrupt(), OperationalError("database or disk is full")]

    def run_for(*_, **__):
        raise errors.pop()

    monkeypatch.setattr(Node, "run_for", run_for)
    call_command("raft_tick")
    assert errors == []


def test_raft_tick_for_some_seconds_ends_with_one_line_without_a_database(node, monkeypatch):
    def run_for(*_, **__):
        raise OperationalError("connection refused\n\tIs the server running?")

    monkeypatch.setattr(Node, "run_for", run_for)
    with pytest.raises(
        CommandError, match=r"does not answer\. connection refused\. PostgreSQL"
    ) as refused:
        call_command("raft_tick", seconds=60)
    assert refused.value.returncode == 3


# -- raft_node


def test_raft_node_needs_no_broker_and_listens_to_its_own_queue(monkeypatch):
    monkeypatch.setenv("CELERY_BROKER_URL", "filesystem://")  # the project's
    app = raft_node.make_app()
    assert app.conf.broker_read_url == app.conf.broker_write_url == "memory://localhost"
    assert app.conf.task_default_queue == queue_name() == "raft.a"
    (entry,) = app.conf.beat_schedule.values()
    assert entry["options"]["queue"] == queue_name()
    # The memory broker's own interval of a second would deliver the ticks in heaps.
    assert app.conf.broker_transport_options["polling_interval"] <= 0.1


def test_first_tick_of_raft_node_is_due_at_once_and_drives_until_the_next():
    entry = raft_node.PatientScheduler(raft_node.make_app()).schedule[tick.name]
    assert entry.is_due().is_due
    assert entry.schedule.seconds == pytest.approx(0.1 * entry.args[0])


def test_beat_sleeps_until_the_next_one_is_due(monkeypatch):
    monkeypatch.setattr(raft_node, "INTERVALS", 1)
    scheduler = raft_node.PatientScheduler(raft_node.make_app())
    beats, looks = [], 0
    monkeypatch.setattr(scheduler, "apply_entry", lambda *_, **__: beats.append(looks))
    while len(beats) < 5:
        time.sleep(max(0.0, scheduler.tick()))
        looks += 1
    assert looks <= 5 * len(beats)  # Celery's own looks a hundred times for each


@pytest.mark.filterwarnings("ignore::celery.exceptions.SecurityWarning")  # where root runs it
def test_raft_node_stops_its_beat_when_the_worker_ends(monkeypatch):
    stopped = []
    running = threading.Event()
    monkeypatch.setattr(Service, "start", lambda *_, **__: running.set())
    monkeypatch.setattr(Service, "stop", lambda *_, **__: stopped.append(True))
    monkeypatch.setattr("celery.apps.worker.Worker.start", lambda _: running.wait(20))
    call_command("raft_node")
    assert stopped == [True]


@pytest.mark.filterwarnings("ignore::celery.exceptions.SecurityWarning")
def test_shared_tasks_stay_with_the_projects_app_under_raft_node(monkeypatch):
    def look(_worker):
        with ThreadPoolExecutor(1) as pool:  # receivers also run in other threads
            found.extend([tick.app, pool.submit(lambda: tick.app).result()])

    found, project = [], tick.app
    monkeypatch.setattr(Service, "start", lambda _: None)
    monkeypatch.setattr(Service, "stop", lambda _: None)
    monkeypatch.setattr("celery.apps.worker.Worker.start", look)
    call_command("raft_node")
    assert found == [project, project]


@pytest.mark.long
@pytest.mark.parametrize("is_output_closed", [False, True])
def test_raft_node_drives_a_node_until_sigterm(tmp_path, is_output_closed):
    """The real thing, in a process of its own: a cluster of one ticks, and ends."""
    environment = {
        **os.environ,
        "DJANGO_SETTINGS_MODULE": "demo_site.settings",
        "DATA_DIR": str(tmp_path),
        "NODE_ID": "solo",
    }
    manage = [sys.executable, "manage.py"]
    subprocess.run([*manage, "migrate", "-v0"], cwd=ROOT, env=environment, check=True)  # noqa: S603
    process = subprocess.Popen(  # noqa: S603 - our own command
        [*manage, "raft_node"],
        cwd=ROOT,
        env=environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    )
    try:
        deadline = time.monotonic() + 40
        while "became leader" not in _events(tmp_path) and time.monotonic() < deadline:
            time.sleep(0.05)
        assert "became leader" in _events(tmp_path)
        if is_output_closed:
            process.stdout.close()
        process.send_signal(signal.SIGTERM)
        assert process.wait(20) == 0
    finally:
        process.kill()
        process.communicate()


def _events(folder):
    path = folder / "log" / "events.log"
    return path.read_text() if path.exists() else ""

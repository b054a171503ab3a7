"""Who ticks for a node, as raft_doctor finds out from samples, workers and the broker."""

import threading
import time
from types import SimpleNamespace

import pytest
from celery import Celery, current_app
from celery.contrib.testing.worker import start_worker
from celery.signals import setup_logging
from kombu.transport.filesystem import Channel, Transport
from kombu.transport.virtual import BrokerState

from raft_config.cluster.report import driver_check, status
from raft_config.cluster.report.driver_check import Queue, check_driver, inspect_queue
from raft_config.storage.journal_tables import Measurements
from raft_config.storage.local import version_file

from ...support.peers import elect, eventually

WORKER = Queue("raft.a", consumers=("celery@one",))


def found(queue, *, is_driven=True, late_seconds=0.02, is_late=False, age_seconds=4.0):
    """The findings on a driver, and on its queue if there is a broker."""
    here = SimpleNamespace(
        node_id="a",
        is_driven=is_driven,
        is_late=is_late,
        lateness_seconds=late_seconds,
        driver_age_seconds=age_seconds if is_driven else None,
    )
    return {finding.code: finding for finding in check_driver(here, queue)}


def test_driver_that_ticks_on_time_is_fine():
    findings = found(WORKER)
    assert list(findings) == ["driver", "queue"]
    assert "Workers on the queue raft.a: celery@one" in findings["queue"].text


def test_driver_that_is_late_may_cost_an_election():
    driver = found(WORKER, late_seconds=0.5, is_late=True)["driver-late"]
    assert (driver.level.value, "500 ms late" in driver.text) == ("warning", True)
    assert "worker -Q raft.a -c 1" in driver.remedy
    assert "an outage of Celery's broker" in driver.remedy


@pytest.mark.parametrize("queue", [None, Queue("raft.a")])
def test_late_driver_that_is_no_celery_worker_needs_none(queue):
    driver = found(queue, late_seconds=0.5, is_late=True)["driver-late"]
    assert driver.remedy.endswith("If it lasts, check what else keeps its machine busy.")


@pytest.mark.parametrize(("share", "is_late"), [(0.4, False), (0.6, True)])
def test_driver_counts_as_late_from_half_an_election_timeout_on(leader, share, is_late):
    late = share * leader.config.timing.election_timeout_seconds
    for now in (100.0, 100.0 + late):
        leader.journal.note_tick(now, wait_seconds=0.0)
    leader.journal.sample(leader.storage.load)
    leader.journal.flush(force=True)
    assert status.read().is_late is is_late


@pytest.mark.parametrize("has_log", [False, True])
def test_time_that_a_new_node_spends_joining_does_not_make_its_driver_late(node, has_log):
    if has_log:
        elect(node)

    def skip(seconds):
        node.clock.skipped += seconds

    node.sleep = skip
    node.before_founding = lambda _state: False
    for _ in range(2):
        node.run_for(0.05)
        skip(5.0)
    node.journal.sample(node.storage.load)
    node.journal.flush(force=True)
    assert status.read().is_late is has_log


def test_node_driven_without_celery_needs_no_worker():
    assert list(found(Queue("raft.a"))) == ["driver", "queue-not-needed"]
    assert list(found(None)) == ["driver"]


def test_worker_without_beat_gets_no_ticks():
    findings = found(WORKER, is_driven=False)
    assert list(findings) == ["not-driven", "no-beat"]
    assert "Start celery beat" in findings["no-beat"].remedy


def test_ticks_that_wait_behind_a_long_task_are_not_blamed_on_beat():
    findings = found(Queue("raft.a", ("celery@one",), waiting=7), is_driven=False)
    assert list(findings) == ["not-driven", "worker-busy"]
    for finding in findings.values():
        assert "worker -Q raft.a -c 1" in finding.remedy
        assert "beat" not in finding.remedy


def test_beat_without_a_worker_fills_the_queue():
    findings = found(Queue("raft.a", waiting=7), is_driven=False)
    assert list(findings) == ["not-driven", "no-worker"]
    assert "7 ticks are waiting" in findings["no-worker"].text
    assert "worker -Q raft.a`" in findings["no-worker"].remedy
    assert "beat" not in findings["no-worker"].remedy


def test_neither_beat_nor_worker():
    findings = found(Queue("raft.a"), is_driven=False)
    assert "Start celery beat as well" in findings["no-worker"].remedy


def test_broker_that_is_down_is_reported_as_such():
    findings = found(Queue("raft.a", problem="refused"), is_driven=False)
    assert list(findings) == ["not-driven", "broker-down"]
    assert "refused" in findings["broker-down"].text


@pytest.mark.parametrize(("age_seconds", "code"), [(0.5, "broker-not-needed"), (5, "broker-down")])
def test_broker_is_blamed_only_if_the_driver_has_stopped_too(age_seconds, code):
    findings = found(Queue("raft.a", problem="refused"), age_seconds=age_seconds)
    assert list(findings) == ["driver", code]


def test_new_process_sees_that_the_driver_has_stopped_as_soon_as_the_web_server_does(
    leader, monkeypatch
):
    seconds = status.DRIVER_SECONDS + 1
    leader.journal.tables.measure((leader.clock() - seconds - 1, Measurements(ticks=1)))
    words = version_file.version_file_of(leader.config).current_words()
    words[version_file.DRIVEN] = time.monotonic_ns() - int(seconds * 1e9)
    assert not status.read().is_driven
    monkeypatch.setattr(version_file, "_files", {})
    assert not status.read().is_driven


def test_without_a_broker_the_driver_is_started_by_its_command():
    assert "Start `raft_node` on it" in found(None, is_driven=False)["not-driven"].remedy


# -- for real: a broker of files, and a worker


def one_at_a_time(function, lock):
    def call(*arguments, **options):
        with lock:
            return function(*arguments, **options)

    return call


@pytest.fixture
def app(tmp_path, monkeypatch):
    """The project's app, on a broker that any process of this machine can ask."""
    # kombu creates a file before it writes it, and a worker that reads it empty crashes.
    lock = threading.RLock()
    for name in ("_put", "_get", "_queue_bind", "get_table"):
        monkeypatch.setattr(Channel, name, one_at_a_time(getattr(Channel, name), lock))
    # kombu would remember the queues of an earlier test, and not bind them in this folder.
    monkeypatch.setattr(Transport, "global_state", BrokerState())
    before = current_app._get_current_object()
    app = Celery("project", broker="filesystem://", set_as_current=True)
    folders = {
        name: str(tmp_path / name) for name in ("data_folder_in", "control_folder", "processed")
    }
    for folder in folders.values():
        (tmp_path / folder).mkdir()
    app.conf.broker_transport_options = {
        "data_folder_in": folders["data_folder_in"],
        "data_folder_out": folders["data_folder_in"],
        "control_folder": folders["control_folder"],
        "polling_interval": 0.02,
    }
    # A worker that starts takes the root logger over for good, unless somebody else does.
    setup_logging.connect(leave_logging_alone)
    yield app
    setup_logging.disconnect(leave_logging_alone)
    app.close()
    before.set_current()


def leave_logging_alone(**_):
    """What other tests of this process look for in the log is still to be found."""


@pytest.mark.slow
def test_worker_is_found_for_its_queue_and_for_no_other(app):
    app.amqp.queues.select_add("raft.b")
    with start_worker(app, perform_ping_check=False, queues=["raft.b"], pool="solo"):
        eventually(lambda: inspect_queue("raft.b").consumers)
        assert inspect_queue("raft.a").consumers == ()
        eventually(app.control.ping)  # the project's own client still gets its replies


@pytest.mark.long
def test_ticks_that_a_busy_worker_has_prefetched_are_counted(app):
    finish = threading.Event()

    @app.task(name="report", shared=False)
    def report():
        finish.wait(60)

    app.amqp.queues.select_add("raft.a")
    with start_worker(app, perform_ping_check=False, queues=["raft.a"], pool="threads"):
        try:
            for _ in range(3):
                report.apply_async(queue="raft.a")
            with app.connection_for_read() as connection:
                channel = connection.channel()
                eventually(lambda: not channel.queue_declare("raft.a", passive=True).message_count)
            eventually(lambda: inspect_queue("raft.a").waiting == 2)
        finally:
            finish.set()


def test_ticks_that_nobody_takes_are_counted(app, monkeypatch):
    monkeypatch.setattr("raft_config.cluster.report.driver_check.ANSWER_SECONDS", 0.05)
    assert inspect_queue("raft.a") == Queue("raft.a")
    for _ in range(3):
        app.send_task("raft_config.tick", queue="raft.a")
    assert inspect_queue("raft.a") == Queue("raft.a", waiting=3)


@pytest.mark.slow
def test_broker_that_does_not_answer_holds_nobody_up(app):
    app.conf.broker_url = "redis://127.0.0.1:1/0"
    begun = time.monotonic()
    assert inspect_queue("raft.a").problem
    assert time.monotonic() - begun < 20


@pytest.mark.usefixtures("app")
def test_broker_that_hangs_is_reported_after_a_deadline(monkeypatch):
    thawed = threading.Event()
    monkeypatch.setattr(driver_check, "_query_broker", lambda *_: thawed.wait(20))
    monkeypatch.setattr(driver_check, "BROKER_SECONDS", 0)
    assert inspect_queue("raft.a") == Queue("raft.a", problem="It was silent for 0 s.")
    thawed.set()

"""Three nodes that share RabbitMQ or a database as their broker, and django-celery-beat.

apt-get install rabbitmq-server; pip install sqlalchemy django-celery-beat
"""

import time

import pytest

from benchmarks.nodes import running

from .databases import check_invariants, rows, terms, wait_for_ticks
from .rabbitmq_server import PROGRAM, RabbitMQ

pytestmark = [pytest.mark.e2e, pytest.mark.long]

OUTAGE_SECONDS = 60


@pytest.fixture
def rabbitmq(tmp_path):
    if not PROGRAM.exists():
        pytest.skip("rabbitmq-server is not installed")
    server = RabbitMQ(tmp_path)
    yield server
    server.stop()


@pytest.fixture
def database_url(tmp_path):
    pytest.importorskip("sqlalchemy")
    return f"sqla+sqlite:///{tmp_path}/broker.sqlite3"


def test_rabbitmq_that_is_away_for_a_minute_costs_no_leadership(rabbitmq):
    with running(3, broker_url=rabbitmq.url) as nodes:
        wait_for_ticks(nodes)
        before = terms(nodes)
        rabbitmq.stop()
        time.sleep(OUTAGE_SECONDS)
        assert "error" not in nodes.agents["a"].ask(set="without a broker")
        rabbitmq.start()
        wait_for_ticks(nodes)
        assert terms(nodes) == before
        check_invariants(nodes, nodes.agents)


def test_database_as_broker_drives_every_node(database_url):
    with running(3, broker_url=database_url) as nodes:
        wait_for_ticks(nodes)
        before = terms(nodes)
        wait_for_ticks(nodes)
        assert terms(nodes) == before


def test_django_celery_beat_drives_every_node(rabbitmq):
    pytest.importorskip("django_celery_beat")
    with running(
        3, broker_url=rabbitmq.url, settings_module="tests.system.e2e.beat_settings"
    ) as nodes:
        wait_for_ticks(nodes)
        before = terms(nodes)
        wait_for_ticks(nodes)
        assert terms(nodes) == before
        query = "select queue from django_celery_beat_periodictask where task = 'raft_config.tick'"
        assert rows(nodes, "b", query) == [("raft.b",)]

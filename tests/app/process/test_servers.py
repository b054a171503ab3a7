"""What concerns one kind of server: notifications, a pooler, a frozen lock holder, Sentry."""

import sys

import pytest

from ...support.peers import eventually
from .containers import KINDS, Command

pytestmark = pytest.mark.long

NEVER_POLLS = {"refresher.POLL_SECONDS": 3600, "poll_connection.UNUSED_SECONDS": 3600}


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_postgresql_reports_a_change_without_any_poll(site):
    command = site.start(Command, times=NEVER_POLLS)
    for number in range(3):
        assert command.do("config.COUNTER") != -number - 1
        site.editor.do(f"config.set('COUNTER', {-number - 1})")
        eventually(lambda: command.do("config.COUNTER") == -number - 1)  # noqa: B023


@pytest.mark.parametrize("driver", ["psycopg", "pymysql"])
def test_idle_command_has_the_latest_values_during_a_restart(site):
    command = site.start(Command, times={"worker.IDLE_POLL_SECONDS": 2})
    assert command.do("config.SALE") is True
    site.switch_off()
    index = site.editor.do("config.meta.index")
    eventually(lambda: command.do("index_without_reading()") == index)
    site.wait_for_connections(0)
    site.server.stop()
    try:
        eventually(lambda: command.said("log", "uses its last values"))
        assert command.do("config.SALE") is False
    finally:
        site.server.start()


@pytest.mark.parametrize("driver", ["psycopg"])
def test_nobody_listens_behind_pgbouncer_and_changes_arrive(site):
    port = site.start_pooler("transaction", places=1)
    reader, writer = (site.start(Command, port) for _ in range(2))
    assert reader.do("config.SALE") is True
    writer.do("config.switch_off('SALE')")
    eventually(lambda: reader.do("config.SALE") is False)
    query = "SELECT pg_listening_channels() UNION ALL SELECT current_setting('lock_timeout')"
    assert writer.do(f"connection.cursor().execute({query!r}).fetchall()") == [["0"]]
    assert reader.log() == writer.log() == ""


@pytest.mark.parametrize("driver", ["psycopg"])
def test_idle_web_process_leaves_the_only_place_of_a_session_pooler_to_the_site(site):
    server = site.start(KINDS["gunicorn"], port := site.start_pooler("session", places=1))
    assert server.probe()["sale"] is True
    other = site.start(Command, port)
    assert other.do("connection.cursor().execute('SELECT 1').fetchall()") == [[1]]


@pytest.mark.follows("values-not-loaded")
@pytest.mark.parametrize("driver", ["psycopg"])
def test_doctor_tries_the_connection_that_a_read_uses(site):
    """Only the site's own code knows the right user, until that is put into DATABASES."""
    script = (
        "import django; django.setup(); from django.db import connection;"
        "connection.settings_dict = connection.settings_dict | {'USER': 'postgres'};"
        "from django.core.management import call_command; call_command('raft_doctor')"
    )

    def doctor(user):
        container = Command(site.folder, site.server.entry() | {"USER": user}, site.driver)
        return container.run_process([sys.executable, "-c", script], code=None)

    wrong, right = doctor("nobody"), doctor("postgres")
    assert (wrong.returncode, right.returncode) == (1, 0), right.stdout
    assert "values-not-loaded" in wrong.stdout


@pytest.mark.parametrize("driver", ["psycopg"])
def test_own_connection_logs_in_as_the_pool_does_and_has_a_name(site):
    script = """
import django, psycopg
from django.conf import settings

class WithUser(psycopg.Connection):
    @classmethod
    def connect(cls, *arguments, **options):
        return super().connect(*arguments, **options | {"user": "postgres"})

pool = {"pool": {"connection_class": WithUser}}
settings.DATABASES["default"] |= {"USER": "nobody", "CONN_MAX_AGE": 0, "OPTIONS": pool}
django.setup()
from raft_config import config
from raft_config.conf import get_config
from raft_config.process.refresher import refresher_of
from raft_config.storage.queries import select

name = refresher_of(get_config()).query(lambda: select("default", "SHOW application_name"))
print(config.SALE, name)
"""
    container = Command(site.folder, site.server.entry(), site.driver)
    ended = container.run_process([sys.executable, "-c", script])
    assert ended.stdout == "True [('raft_config',)]\n"


@pytest.mark.parametrize("driver", ["psycopg", "mysqlclient"])
def test_process_that_is_frozen_with_the_lock_does_not_keep_it(site):
    assert site.start(Command).do("freeze_while_locking()") == "locked"
    site.switch_off()  # it waits for a lock for 20 s at most
    assert site.editor.do("config.SALE") is False


@pytest.mark.follows("uWSGI lets the app's thread run")
@pytest.mark.parametrize("driver", ["psycopg"])
def test_uwsgi_says_what_to_set_and_then_makes_a_scheduled_change_without_a_request(site):
    server = site.start(KINDS["uwsgi_without_threads"])
    assert server.probe()["pid"] in server.said("log", "Set enable-threads = true")
    server.close()
    server = site.start(KINDS["uwsgi"])
    site.editor.do("config.set('SALE', False, apply_at=soon())")
    eventually(lambda: site.editor.do("config.SALE") is False)
    assert (server.probe()["sale"], server.said("log")) == (False, [])


WITH_SENTRY = """
import threading
import sentry_sdk
from django.core.wsgi import get_wsgi_application
from django.test import RequestFactory
from raft_config.process import poll_connection
from raft_config.storage import queries

spans, looks = [], threading.Semaphore(0)

class Kept(sentry_sdk.transport.Transport):
    def capture_envelope(self, envelope):
        batches = [item.payload.json["items"] for item in envelope.items if item.type == "span"]
        spans.extend(span for batch in batches for span in batch)

def count(alias, look=queries.poll_node):
    looks.release()
    return look(alias)

queries.poll_node = count
poll_connection.RENEW_SECONDS = 0.5  # so it connects again, too
sentry_sdk.init(dsn="http://key@127.0.0.1/1", transport=Kept, traces_sample_rate=1.0)
response = get_wsgi_application()(RequestFactory().get("/").environ, lambda *_: None)
list(response), response.close()
sentry_sdk.flush()
assert spans, "the request has no trace"
spans.clear()
while looks.acquire(blocking=False):
    pass
assert all(looks.acquire(timeout=60) for _ in range(5)), "nothing looks"
sentry_sdk.flush()
assert not spans, [span["name"] for span in spans]
"""


@pytest.mark.parametrize("driver", ["psycopg"])
def test_idle_process_sends_nothing_to_sentry(site):
    container = Command(site.folder, site.server.entry(), site.driver)
    container.run_process([sys.executable, "-c", WITH_SENTRY])

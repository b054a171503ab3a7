"""The same site runs twice, with and without the app, and does the same.

Meanwhile the app is busy with a roll-out, a scheduled change and a notification that fails.
"""

import json
import signal
import socket
import uuid
from typing import NamedTuple

import pytest

from ...support.peers import PATIENCE_SECONDS, eventually
from .containers import KINDS, Command, Eventlet, WebServer, celery, gunicorn

pytestmark = pytest.mark.long

ROUNDS = 5
CONNECTIONS = """
    SELECT count(*) FROM pg_stat_activity
    WHERE datname = '{}' AND backend_type = 'client backend' AND application_name <> 'raft_config'
"""


class SetUp(NamedTuple):
    kind: type
    driver: str = "psycopg"
    entry: dict = {}  # noqa: RUF012 - never changed
    """What differs in DATABASES from Django's defaults."""
    pool_mode: str = ""
    """That of a PgBouncer."""
    pool_size: int = 2
    """By default, PgBouncer has a place for each worker."""
    connect_seconds: float = 0.0


def alone(*words):
    return type("Alone", (gunicorn(*words),), {"workers": 1})


GEVENT_POOL = "django_db_geventpool.backends.postgresql_psycopg3"
SET_UPS = {
    "sqlite_of_startproject": SetUp(alone(), "sqlite"),
    "gunicorn_gevent": SetUp(KINDS["gevent"], "psycopg2"),
    "celery_gevent": SetUp(celery("gevent"), "psycopg2"),
    "eventlet": SetUp(Eventlet, "psycopg2"),
    "celery_eventlet": SetUp(celery("eventlet"), "psycopg2"),
    "django_pool": SetUp(alone("--threads=4"), entry={"OPTIONS": {"pool": {"min_size": 2}}}),
    "geventpool": SetUp(
        alone("-k", "gevent"), entry={"ENGINE": GEVENT_POOL, "OPTIONS": {"MAX_CONNS": 1}}
    ),
    "sqlalchemy_pool": SetUp(
        alone("--threads=4"),
        entry={
            "ENGINE": "dj_db_conn_pool.backends.postgresql",
            "POOL_OPTIONS": {"POOL_SIZE": 1, "MAX_OVERFLOW": 0},
        },
    ),
    "pgbouncer_session": SetUp(KINDS["gunicorn_preload"], pool_mode="session"),
    "pgbouncer_transaction": SetUp(KINDS["gunicorn_preload"], pool_mode="transaction"),
    "slow_connect": SetUp(alone("--threads=4"), connect_seconds=0.8),
}


class Trial:
    """A new database for both runs."""

    def __init__(self, site, set_up):
        self.site, self.set_up, self.name = site, set_up, f"shop_{uuid.uuid4().hex}"
        if set_up.driver == "sqlite":
            path = str(site.folder / "db.sqlite3")
            self.direct = self.entry = {"ENGINE": "django.db.backends.sqlite3", "NAME": path}
        else:
            site.server.sql(f"CREATE DATABASE {self.name}")
            site.network.connect_seconds = set_up.connect_seconds
            port = site.network.port
            if set_up.pool_mode:
                port = site.start_pooler(set_up.pool_mode, set_up.pool_size)
            self.direct = site.server.entry() | {"NAME": self.name}
            self.entry = self.direct | {"PORT": port} | set_up.entry
        refusing = site.stack.enter_context(socket.socket())
        refusing.bind(("127.0.0.1", 0))  # and does not listen
        self.hook = f"http://127.0.0.1:{refusing.getsockname()[1]}/"
        Command(site.folder, self.direct, set_up.driver).manage("migrate")

    def start(self, kind, entry, **variables):
        entry = {"CONN_MAX_AGE": 0} | entry
        # A request may hold a pooler's last place while it reads, and must not wait long then.
        times = {"refresher.WAIT_SECONDS": 0.5} if self.set_up.pool_mode else None
        options = {"times": times, "variables": variables}
        container = kind(self.site.folder, entry, self.set_up.driver, **options).start()
        self.site.stack.callback(container.close)
        return container

    def without_app(self):
        container = self.start(self.set_up.kind, self.entry, SITE_LACKS_APP="yes")
        return self.behaviour(container, lambda _saves: True)

    def with_app(self):
        editor = self.start(Command, self.direct, SITE_HOOK=self.hook)
        editor.do("config.set('SALE', True), roll_out('on', '--step', '50 %', '1h')")
        sender = container = self.start(self.set_up.kind, self.entry, SITE_HOOK=self.hook)
        is_web = isinstance(container, WebServer)
        if not is_web:
            sender = self.start(alone(), self.direct, SITE_HOOK=self.hook)
        assert {save["sale"] for save in container.saves()} == {True}
        editor.do("config.set('SALE', False, apply_at=soon())")

        def has_been_busy(saves):
            return (
                not any(save["sale"] for save in saves)
                and len(sender.said("log", "has not reached")) >= 3
                and (not is_web or editor.do("roll_out()['new']['requests']"))
            )

        return self.behaviour(container, has_been_busy)

    def behaviour(self, container, is_enough):
        rounds = [container.saves() for _ in range(ROUNDS)]

        def save_more():
            rounds.append(container.saves())
            return is_enough(rounds[-1])

        eventually(save_more)
        outcomes = {json.dumps(save | {"sale": None}) for saves in rounds for save in saves}
        connections = self.connections_of_site()
        container.process.send_signal(signal.SIGTERM)
        status = container.process.wait(PATIENCE_SECONDS)
        assert "Traceback" not in container.log()
        return {"outcomes": outcomes, "connections": connections, "exit status": status}

    def connections_of_site(self):
        """How many stay open. A pooler's are not the site's, and a lack would stop its pages."""
        if self.set_up.driver == "sqlite" or self.set_up.pool_mode:
            return None
        return min(self.site.server.sql(CONNECTIONS.format(self.name))[0][0] for _ in range(20))


@pytest.mark.parametrize("driver", ["psycopg"])
@pytest.mark.parametrize("name", SET_UPS)
def test_site_does_the_same_with_the_app(site, name):
    trial = Trial(site, SET_UPS[name])
    without = trial.without_app()
    (outcome,) = map(json.loads, without["outcomes"])
    assert (outcome["error"], without["exit status"]) == ("", 0)
    assert trial.with_app() == without


@pytest.mark.parametrize("driver", ["psycopg"])
def test_process_that_drives_with_the_last_place_of_a_pooler_still_notifies(site):
    """If it waited for a second place while it holds the first, no page would get one either."""
    trial = Trial(site, SetUp(Command, pool_mode="session", pool_size=1))
    process = trial.start(Command, trial.entry, SITE_HOOK=trial.hook)
    process.do("config.set('SALE', True)")
    assert process.do(f"drives_within({PATIENCE_SECONDS})")
    eventually(lambda: process.said("log", "has not reached"))

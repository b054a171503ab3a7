"""Database servers that a test may restart, and the network between them and a process."""

from __future__ import annotations

import os
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
from contextlib import closing, suppress
from pathlib import Path

from ...support.peers import eventually
from ...support.postgres import POSTGRES_BIN, as_postgres, create_data_folder


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listening:
        return listening.getsockname()[1]


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, check=False, **options)  # noqa: S603
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout


def program(name, *folders):
    found = shutil.which(name, path=os.pathsep.join([*map(str, folders), os.environ["PATH"]]))
    assert found, f"{name} is not installed; .ci/setup names the packages"
    return found


class Server:
    """On loopback, with the database `shop`."""

    def __init__(self):
        self.folder, self.port = Path(tempfile.mkdtemp(prefix="raft_config_")), free_port()
        self.install()
        self.start()
        self.sql("CREATE DATABASE shop", database=self.first_database)

    def start(self):
        with (self.folder / "log").open("ab") as log:
            self.process = subprocess.Popen(self.command(), stdout=log, stderr=log)  # noqa: S603
        try:
            eventually(self._answers)
        except BaseException:
            self.stop()  # the fixture never gets this server, so it could not stop it
            raise

    def _answers(self):
        assert self.process.poll() is None, (self.folder / "log").read_text()
        with suppress(Exception):  # each driver has errors of its own
            return self.sql("SELECT 1", database=self.first_database)

    def stop(self):
        self.process.send_signal(self.stopped_by)
        self.process.wait()

    def close(self):
        self.stop()
        shutil.rmtree(self.folder)

    def sql(self, statement, database="shop"):
        with closing(self.connect(database)) as connection, connection.cursor() as cursor:
            cursor.execute(statement)
            return list(cursor.fetchall()) if cursor.description else []

    def entry(self, port=None):
        """For DATABASES."""
        place = {"HOST": "127.0.0.1", "PORT": port or self.port, "NAME": "shop"}
        return {"ENGINE": f"django.db.backends.{self.backend}", "USER": self.user, **place}


class PostgreSQL(Server):
    backend, user, first_database, stopped_by = "postgresql", "postgres", "postgres", signal.SIGINT
    drivers = ("psycopg", "psycopg2")

    def install(self):
        create_data_folder(self.folder / "data", "--no-sync")

    def command(self):
        place = ("-h", "127.0.0.1", "-p", str(self.port), "-k", self.folder)
        return [*as_postgres(), POSTGRES_BIN / "postgres", "-D", self.folder / "data", *place]

    def connect(self, database):
        import psycopg  # noqa: PLC0415 - only these tests need it

        place = {"host": "127.0.0.1", "port": self.port, "dbname": database}
        return psycopg.connect(user="postgres", autocommit=True, **place)

    def copy_to(self, other):
        def at(server):
            return "-h", "127.0.0.1", "-p", str(server.port), "-U", "postgres", "shop"

        dump = run(POSTGRES_BIN / "pg_dump", "--clean", "--if-exists", *at(self))
        run(POSTGRES_BIN / "psql", "-X", *at(other), input=dump)


class MariaDB(Server):
    backend, user, first_database, stopped_by = "mysql", "root", None, signal.SIGTERM
    drivers = ("mysqlclient", "pymysql")

    def _options(self):
        as_root = ["--user=root"] * (os.geteuid() == 0)
        # A server that starts deletes all temporary tables in its tmpdir, also those of others.
        folders = (f"--datadir={self.folder}/data", f"--tmpdir={self.folder}")
        return "--no-defaults", *folders, *as_root

    def install(self):
        options = ("--auth-root-authentication-method=normal", "--skip-test-db")
        run(program("mariadb-install-db"), *self._options(), *options)

    def command(self):
        place = ("--bind-address=127.0.0.1", f"--port={self.port}", f"--socket={self.folder}/s")
        server = program("mariadbd", "/usr/sbin")
        return [server, *self._options(), *place, "--character-set-server=utf8mb4"]

    def connect(self, database):
        import pymysql  # noqa: PLC0415 - only these tests need it

        place = {"host": "127.0.0.1", "port": self.port, "database": database}
        return pymysql.connect(user="root", autocommit=True, **place)

    def copy_to(self, other):
        def at(server):
            return "--no-defaults", "-h", "127.0.0.1", "-P", str(server.port), "-u", "root", "shop"

        run(program("mariadb"), *at(other), input=run(program("mariadb-dump"), *at(self)))


class Network:
    """The database's name: a port on loopback that leads to `server`."""

    def __init__(self, server):
        self.server = server
        self.passes = threading.Event()
        """While it is not set, nothing is passed on, and nothing is refused."""
        self.passes.set()
        self.connect_seconds = 0.0
        self.lines = {}
        """The open connections, and the server of each."""
        self._listening = socket.create_server(("127.0.0.1", 0))
        self.port = self._listening.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with suppress(OSError):  # it is closed
            while True:
                near = self._listening.accept()[0]
                threading.Thread(target=self._serve, args=[near], daemon=True).start()

    def _serve(self, near):
        server = self.lines[near] = self.server
        time.sleep(self.connect_seconds)
        with near, suppress(OSError), socket.create_connection(("127.0.0.1", server.port)) as far:
            back = threading.Thread(target=self._copy, args=[far, near], daemon=True)
            back.start()
            self._copy(near, far)
            back.join()
        del self.lines[near]

    def _copy(self, source, target):
        with suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                self.passes.wait()
                target.sendall(data)
        for end in (source, target):
            _shut(end)

    def cut(self):
        for end in [*self.lines]:
            _shut(end)

    def close(self):
        _shut(self._listening)
        self._listening.close()
        self.passes.set()
        self.cut()


def _shut(line):
    with suppress(OSError):
        line.shutdown(socket.SHUT_RDWR)

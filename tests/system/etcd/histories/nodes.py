"""A node with a real database and real processes, which act only when the history tells them to."""

import gc
import io
import json
import multiprocessing
import pkgutil
import shutil
import sqlite3
import traceback
from contextlib import closing, suppress
from dataclasses import dataclass
from importlib import import_module

from django.core.management import CommandError, call_command
from django.db import connection
from django.test import override_settings

from raft_config import config, health
from raft_config.exceptions import RaftConfigError, UnavailableError
from raft_config.node import following
from raft_config.node.etcd.roster import Roster
from raft_config.node.node import get_node

from . import clock

ANSWER_SECONDS = 120.0


def prepare_forks():
    """Import once what each process would import by itself."""
    for package in ("live", "management", "node", "writing"):
        path = import_module(f"raft_config.{package}").__path__
        for module in pkgutil.walk_packages(path, f"raft_config.{package}."):
            import_module(module.name)
    import_module("django.contrib.staticfiles.storage")
    gc.freeze()
    # A busy machine must not change a history: wait for each answer, and let any node trim the log.
    following.WAIT_SECONDS = ANSWER_SECONDS
    Roster.leads = True


@dataclass(frozen=True)
class Observation:
    """What a load balancer and a visitor see of a node."""

    is_ready: bool
    is_in_service: bool
    values: dict | None
    generation: str
    applied: int


# -- what a process can be told to do


def migrate():
    call_command("migrate", verbosity=0)
    connection.close()


def tick():
    with suppress(RaftConfigError):  # as a driver does
        get_node().tick()


def write(name, value):
    """Return whether the change was acknowledged."""
    try:
        config.set(name, value, timeout_seconds=0)
    except RaftConfigError:
        return False
    return True


def move(engine):
    """Return the step that `raft_config move` has taken, or "refused"."""
    output = io.StringIO()
    words = ("--to", engine, "--yes", "--confirm", "bring back what this node has", "--json")
    try:
        call_command("raft_config", "move", *words, stdout=output, stderr=io.StringIO())
    except CommandError:
        return "refused"
    return json.loads(output.getvalue())["step"]


def confirm_new_place(node_id):
    words = ("--moved", "--confirm", f"moved {node_id}")
    with suppress(CommandError):  # a database that was never used has no place
        call_command("raft_recover", *words, stdout=io.StringIO(), stderr=io.StringIO())


def observe():
    freshness, readiness = health.examine()
    try:
        values = dict(config.all())
    except UnavailableError:
        values = None
    state = get_node().storage.load() or get_node().first_state()
    return Observation(
        is_ready=readiness.is_ready,
        is_in_service=freshness.may_serve_visitors,
        values=values,
        generation=state.configuration.generation,
        applied=state.last_applied,
    )


class Process:
    def __init__(self, database, options):
        context = multiprocessing.get_context("fork")
        self._pipe, their_pipe = context.Pipe()
        arguments = (their_pipe, database, options)
        self._process = context.Process(target=self._serve, args=arguments, daemon=True)
        self._process.start()
        their_pipe.close()

    def _serve(self, pipe, database, options):
        self._pipe.close()
        connection.settings_dict["NAME"] = str(database)
        override_settings(RAFT_CONFIG=options).enable()
        while True:
            clock.skipped_seconds, function, arguments = pipe.recv()
            try:
                pipe.send((function(*arguments), ""))
            except Exception:  # noqa: BLE001 - the search reports it
                pipe.send((None, traceback.format_exc()))

    def call(self, function, *arguments):
        self._pipe.send((clock.skipped_seconds, function, arguments))
        assert self._pipe.poll(ANSWER_SECONDS), f"{function.__name__} hangs"
        result, failure = self._pipe.recv()
        assert not failure, failure
        return result

    def kill(self):
        self._process.kill()
        self._process.join()
        self._process.close()
        self._pipe.close()


class Node:
    """A driver and a web worker. The worker pulls only when it makes a change."""

    def __init__(self, node_id, folder, empty_database, options):
        self.node_id = node_id
        self.engine = "etcd"
        self.driver = None
        self.worker = None
        self._folder = folder / node_id
        self._database = self._folder / "db.sqlite3"
        self._dump = folder / f"{node_id}.dump"
        self._empty_database = empty_database
        self._options = options
        self.erase()
        self.dump()

    @property
    def is_running(self):
        return self.driver is not None

    def _new_process(self):
        options = self._options | {"NODE_ID": self.node_id, "ENGINE": self.engine}
        return Process(self._database, options)

    def start(self):
        self.stop()
        self.driver = self._new_process()
        self.worker = self._new_process()

    def stop(self):
        if self.is_running:
            self.driver.kill()
            self.worker.kill()
        self.driver = None
        self.worker = None

    def move(self, engine):
        return self._run_command(move, engine)

    def _run_command(self, function, *arguments):
        command = self._new_process()
        try:
            return command.call(function, *arguments)
        finally:
            command.kill()

    def erase(self):
        """Replace the machine by a new one."""
        self.stop()
        shutil.rmtree(self._folder, ignore_errors=True)
        self._folder.mkdir()
        shutil.copy(self._empty_database, self._database)
        self._is_dump_of_other_machine = True

    def dump(self):
        _copy_database(self._database, self._dump)
        self._is_dump_of_other_machine = False

    def restore(self):
        """Restore only the database. The files beside it stay."""
        self.stop()
        _copy_database(self._dump, self._database)
        if self._is_dump_of_other_machine:  # the node cannot tell it from a copy for another site
            self._run_command(confirm_new_place, self.node_id)

    def changes(self):
        """The values in its history. Each change of a history sets a number of its own."""
        with closing(sqlite3.connect(self._database)) as database:
            query = "SELECT new_text FROM raft_config_change WHERE name NOT LIKE 'raft_config:%'"
            return {json.loads(text)["value"] for (text,) in database.execute(query)}


def _copy_database(source, target):
    with closing(sqlite3.connect(source)) as old, closing(sqlite3.connect(target)) as new:
        old.backup(new)

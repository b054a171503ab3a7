"""A Django project, and the process from which each node is forked: that takes no time.

A line of JSON on standard input starts a node; its pid is the answer. The node has a web server
and a driver, and calls the functions of `interfaces` for the test.
"""

from __future__ import annotations

import json
import logging
import os
import pkgutil
import signal
import sys
import threading
import traceback
from contextlib import ExitStack, suppress
from datetime import date
from importlib import import_module
from multiprocessing.connection import Connection, Listener
from pathlib import Path

import django
from django.conf import settings  # noqa: TID251 - this is a project
from django.core.handlers.wsgi import WSGIHandler
from django.core.management import call_command
from django.core.servers.basehttp import ThreadedWSGIServer, WSGIRequestHandler
from django.db import connection
from django.test import override_settings

import raft_config
from raft_config.schema import Setting
from raft_config.storage import sqlite_database

from ... import settings as test_settings
from ...support import servers
from . import retries
from .fuse import Fuse
from .model import DEFAULTS


def prepare(template: str) -> None:
    """Do once what each node would do at its start, and migrate the database that they copy."""
    given = {name: value for name, value in vars(test_settings).items() if name.isupper()}
    given["INSTALLED_APPS"] = [*test_settings.INSTALLED_APPS, "demo_site"]
    given["DATABASES"] = {"default": sqlite_database(template)}
    if servers.KIND != "sqlite":
        given["DATABASES"] = {"default": servers.entry(servers.KIND, template)}
    settings.configure(**given, ALLOWED_HOSTS=["127.0.0.1", "testserver"], TIME_ZONE="UTC")
    django.setup()
    for module in pkgutil.walk_packages(raft_config.__path__, "raft_config."):
        import_module(module.name)
    if supervisor := sys.modules.get(
        "raft_config.background.rollout_supervisor"
    ):  # not in an earlier release
        supervisor.SUPERVISE_SECONDS = 0.5
        # A restart sets the clock back, and the next look would wait for up to this long.
        sys.modules["raft_config.storage.tallies"].CURRENT_SECONDS = 2.0
    call_command("migrate", verbosity=0)
    import_module(f"{__package__}.interfaces").prepare()
    connection.close()


def declaration(name, type, former_names, is_secret, needs_approval):  # noqa: A002 - as in `Setting`
    default = date.fromisoformat(DEFAULTS[type]) if type == "date" else DEFAULTS[type]
    more = {"approval": True} if needs_approval else {}  # an earlier release has no such option
    if type == "list[str]":
        more["segment"] = True
    former = tuple(former_names)
    return name, Setting(default, type=type, renamed_from=former, secret=is_secret, **more)


def run_node(order: dict) -> None:
    os.chdir(order["folder"])
    logging.basicConfig(filename="log", level=logging.INFO, format="%(asctime)s %(message)s")
    logging.getLogger("django.server").disabled = True
    connection.settings_dict["NAME"] = order["database"]
    if order["has_fuse"]:
        Fuse(Path("..")).connect(is_asked=retries.is_attempting)
    declared = dict(declaration(*setting) for setting in order["settings"])
    override_settings(RAFT_CONFIG={**order["config"], "SETTINGS": declared}).enable()
    interfaces = import_module(f"{__package__}.interfaces")
    if order["config"]["NODE_ID"] == "spare":  # as staging has
        override_settings(SECRET_KEY="of another site").enable()
        interfaces.log_in()
    interfaces.set_clock(order["now"])
    interfaces.listen()
    server = ThreadedWSGIServer(("127.0.0.1", order["port"]), WSGIRequestHandler)
    server.set_app(WSGIHandler())
    with Listener(order["socket"]) as listener:
        calls = listener.accept()
    # Only now may a peer's message make it crash: the test would not notice that earlier.
    threading.Thread(target=server.serve_forever, daemon=True).start()
    threading.Thread(target=answer, args=(interfaces, calls), daemon=True).start()
    call_command("raft_tick", stdout=sys.stderr, verbosity=0)


def answer(interfaces: object, calls: Connection) -> None:
    """Call what the test asks for. The node ends when the test has gone."""
    with suppress(EOFError, OSError):
        while True:
            name, arguments = calls.recv()
            try:
                calls.send((getattr(interfaces, name)(*arguments), ""))
            except Exception:  # noqa: BLE001 - the test fails with it
                calls.send((None, traceback.format_exc()))
    os._exit(0)


def main() -> None:
    template, bug = sys.argv[1:]
    prepare(template)
    with ExitStack() as stack:
        if bug:
            stack.enter_context(import_module(f"{__package__}.planted").plant(bug))
        fork_nodes()


def fork_nodes() -> None:
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    print("ready", flush=True)  # noqa: T201 - for the test
    for line in sys.stdin:
        if pid := os.fork():
            print(pid, flush=True)  # noqa: T201 - likewise
            continue
        try:
            os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
            run_node(json.loads(line))
        finally:
            traceback.print_exc()
            os._exit(1)


if __name__ == "__main__":
    main()

"""A long-running command. It answers each line of its input, which is a Python expression."""

import io
import json
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from datetime import datetime, timedelta, timezone

import django

django.setup()

from django.core.management import call_command  # noqa: E402 - after the set-up
from django.db import connection  # noqa: E402 - likewise

from raft_config import config  # noqa: E402 - likewise
from raft_config.storage.transaction import Transaction  # noqa: E402 - likewise

from .apps import probe  # noqa: E402 - likewise

pool = ThreadPoolExecutor(4)


def index_without_reading():
    from raft_config.process.refresher import refreshers  # noqa: PLC0415 - not in old releases

    (refresher,) = refreshers.values()
    return refresher._loader.stored.version


def probes():
    return list(pool.map(lambda _: probe(), range(4)))


def soon():
    return datetime.now(timezone.utc) + timedelta(seconds=2)


def roll_out(*words):
    call_command("raft_config", "rollout", "CART", *words, "--json", stdout=(out := io.StringIO()))
    return json.loads(out.getvalue())


def drives_within(seconds):
    """Drive the node once, as a web process does; return whether that has ended in time."""
    from raft_config.background.driver import drive_briefly  # noqa: PLC0415 - as a web process
    from raft_config.process.connections import own_connections  # noqa: PLC0415 - likewise

    def drive():
        with own_connections("default"):
            drive_briefly()

    driving = pool.submit(drive)
    wait([driving], seconds)
    return driving.done() and driving.exception() is None


def freeze_while_locking():
    """Stop in the middle of a change, as a serverless process does."""

    def stop(_transaction):
        sys.stdout.write('"locked"\n')
        sys.stdout.flush()
        os.kill(os.getpid(), signal.SIGSTOP)

    Transaction.end = stop
    config.COUNTER += 1


for line in sys.stdin:
    found = eval(line)  # noqa: S307 - from the test
    connection.close()
    sys.stdout.write(json.dumps(found) + "\n")
    sys.stdout.flush()

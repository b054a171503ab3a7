"""The code of the site in test_many_forks.py. Each child saves two rows and reports its files."""

import os
import signal
import sys
import threading
import time
from contextlib import suppress
from itertools import count
from pathlib import Path

import django
from celery import Celery
from celery.concurrency.asynpool import AsynPool
from django.apps import apps
from django.db import connections, transaction

from raft_config import config

django.setup()
Group = apps.get_model("auth.Group")

app = Celery()

PARENT_PID = os.getpid()
is_receiving = threading.Event()


def report(event):
    with Path("events").open("a") as file:
        file.write(f"{event}\n")


def receive(**_):
    """Make a loop of queries, a transaction, and a pause as for a web request."""
    if os.getpid() != PARENT_PID or sys.argv[1] == "edit":
        return
    is_receiving.set()
    for _ in range(20):
        Group.objects.exists()
    with transaction.atomic():
        Group.objects.bulk_create([Group(name="receiver")])
    time.sleep(0.1)
    assert Group.objects.filter(name="receiver").delete()[0] == 1
    is_receiving.clear()


def inspect_child():
    report("fork during a receiver" if is_receiving.is_set() else "fork")
    for link in Path("/proc/self/fd").iterdir():
        with suppress(FileNotFoundError):
            if link.readlink().suffix == ".sqlite3":
                report("inherited")


@app.task(name="save_rows")
def save_rows(number):
    Group.objects.create(name=f"row {number}")
    time.sleep(0.005)  # the parent may close its connection, which would remove the WAL
    Group.objects.create(name=f"row {number} again")
    report("saved")


@app.task(name="stop_worker")
def stop_worker(times):
    """Wait for the other tasks first: a worker that stops leaves those that it has not begun."""
    deadline = time.monotonic() + 120
    while Path("events").read_text().count("saved") < times and time.monotonic() < deadline:
        time.sleep(0.1)
    os.kill(PARENT_PID, signal.SIGTERM)


def edit():
    for value in count(100):
        config.set("MAX_ITEMS", value)
        connections.close_all()  # an open connection would keep the WAL, and so hide a loss
        time.sleep(0.1)


def start_receiving():
    config.get("MAX_ITEMS")
    assert is_receiving.wait(120)
    os.register_at_fork(after_in_child=inspect_child)


def fork(times):
    start_receiving()
    for number in range(times):
        child = os.fork()
        if not child:
            try:
                save_rows.run(number)
            finally:
                os._exit(0)
        os.waitpid(child, 0)


def celery(times, redis_port):
    # With the broker memory://, Celery forks from a second thread. A child then sometimes inherits
    # the lock of that broker's queue, and hangs.
    app.conf.broker_url = f"redis://127.0.0.1:{redis_port}/0"
    # The pool would replace its ended children only every five seconds.
    AsynPool.timers = property(lambda pool: {pool.maintain_pool: 0.05})
    for number in range(times):
        save_rows.delay(number)
    stop_worker.delay(times)
    start_receiving()
    app.worker_main(["worker", "--concurrency", "8", "--max-tasks-per-child", "1"])


def main():
    action = {"edit": edit, "fork": fork, "celery": celery}[sys.argv[1]]
    action(*map(int, sys.argv[2:]))

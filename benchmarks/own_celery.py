"""How many of a project's own Celery tasks a worker runs without and with the node's ticks.

The worker drives the leader of three nodes, through Redis, and always has tasks waiting. Unknown
options go to the worker, such as `--pool threads` or `--max-tasks-per-child 100`.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from celery import Celery

from demo_site import processes
from tests.system.e2e.redis_server import Redis

from .idle import usage_of
from .nodes import Nodes, running, wait_for

TASK_SECONDS = 0.2
WARM_UP_TICKS = 8


class Project:
    """The Celery of one node, in place of its `raft_node`."""

    def __init__(self, nodes: Nodes, redis: Redis) -> None:
        self.node_id = nodes.wait_for_leader()
        nodes.kill(self.node_id, processes.RAFT)
        self.folder = redis.folder
        self.done_file = redis.folder / "done"
        self.broker_url = redis.url
        self.environment = {
            **os.environ,
            **nodes.cluster.environment(nodes.cluster.node(self.node_id)),
            "BROKER_URL": redis.url,
            "DONE_FILE": str(self.done_file),
        }

    @contextmanager
    def celery(self, command: str, *options: str) -> Iterator[int]:
        """Run a worker or beat during the block, and yield its process id."""
        words = ["-m", "celery", "-A", "benchmarks.own_celery_app", command, "-l", "info", *options]
        with (self.folder / f"{command}.log").open("wb") as log:
            process = subprocess.Popen(  # noqa: S603 - our own command
                [sys.executable, *words],
                env=self.environment,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        try:
            yield process.pid
        finally:
            process.terminate()
            process.wait(60)

    def ticks(self) -> int:
        """How many ticks the worker has run."""
        lines = (self.folder / "worker.log").read_text().splitlines()
        return sum("raft_config.tick" in line and "succeeded" in line for line in lines)

    def tasks_per_second(self, count: int) -> float:
        """Send so many tasks at once, and wait until the last one is done."""
        self.done_file.write_text("")
        begun_at = time.monotonic()
        with Celery(broker=self.broker_url, set_as_current=False) as app:
            for _ in range(count):
                app.send_task("send_mail", (TASK_SECONDS,))
        wait_for(lambda: self.done_file.read_text().count("\n") >= count, 600)
        ended_at = max(map(float, self.done_file.read_text().split()))
        return count / (ended_at - begun_at)


def measure(project: Project, concurrency: int, seconds: float, worker_options: list[str]) -> None:
    """Print one row."""
    count = int(concurrency * seconds / TASK_SECONDS)
    options = ["-Q", f"celery,raft.{project.node_id}", "-c", str(concurrency), *worker_options]
    with project.celery("worker", *options) as worker_pid:
        project.tasks_per_second(concurrency)  # waits until the worker has started
        alone = project.tasks_per_second(count)
        with project.celery("beat", "-s", str(project.folder / "schedule")):
            wait_for(lambda: project.ticks() >= WARM_UP_TICKS)
            used_before = usage_of(worker_pid).seconds
            time.sleep(seconds)
            idle_share = (usage_of(worker_pid).seconds - used_before) / seconds
            ticks_before = project.ticks()
            shared = project.tasks_per_second(count)
            ticks = project.ticks() - ticks_before
    print(
        f"concurrency {concurrency}: {alone:.1f} tasks/s without ticks, {shared:.1f} beside "
        f"{ticks} ticks ({shared / alone:.1%}); ticks alone use {idle_share:.1%} of a core",
        flush=True,
    )


def main() -> None:
    """Print a row for each size of the pool."""
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--seconds", type=float, default=15.0)
    parser.add_argument("--processes", type=int, nargs="+", default=[1, 2, 4])
    options, worker_options = parser.parse_known_args()
    for concurrency in options.processes:
        with ExitStack() as stack:
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="raft-config-bench-"))
            redis = Redis(Path(folder))
            stack.callback(redis.stop)
            nodes = stack.enter_context(running())
            measure(Project(nodes, redis), concurrency, options.seconds, worker_options)


if __name__ == "__main__":
    main()

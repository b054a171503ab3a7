"""The processor time of a page with 30 settings and 5 flags, beside constance with waffle.

Each site is a new project in a process of its own (`page_site`), and they take turns. Django's WSGI
or ASGI application is called without a server. The time of Redis itself is not counted. The view
"kept" is the sync one, with a database connection that stays open as with `CONN_MAX_AGE = None`.
"""

from __future__ import annotations

import argparse
import statistics
import subprocess
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from typing import NamedTuple

from .new_project import Project, new_project
from .read import HOST, redis

COMMON = """
from __main__ import FLAGS, VALUES
from .settings import *

ROOT_URLCONF = "__main__"
DATABASES["default"]["NAME"] = BASE_DIR / f"{__name__}.sqlite3"
"""
OURS = """
from raft_config import Setting

INSTALLED_APPS += ["raft_config"]
RAFT_CONFIG = {"SETTINGS": {name: Setting("") for name in VALUES}}
RAFT_CONFIG["SETTINGS"] |= {name: Setting(False) for name in FLAGS}
"""
PEERS = """
INSTALLED_APPS += ["constance", "waffle"]
MIDDLEWARE += ["waffle.middleware.WaffleMiddleware"]
CONSTANCE_CONFIG = {name: ("", "") for name in VALUES}
"""
FROM_MEMORY = """
CONSTANCE_BACKEND = "constance.backends.memory.MemoryBackend"
"""
FROM_REDIS = """
CACHES = {"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": "%s"}}
CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"
CONSTANCE_DATABASE_CACHE_BACKEND = "default"
"""
BASELINE = "Django alone"
APP = "raft_config"
RIVAL = "constance and waffle, memory"
CASES = ("sync anonymous", "sync logged-in", "kept logged-in", "async anonymous", "async logged-in")


class Cost(NamedTuple):
    """What one request has used."""

    seconds: float
    connections: float


def main() -> None:
    """Print a table for each kind of view and visitor."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--requests", type=int, default=15)
    options = parser.parse_args()
    with new_project() as project, redis() as port, ExitStack() as stack:
        variants = {BASELINE: "", APP: OURS, RIVAL: PEERS + FROM_MEMORY}
        if port is None:
            print("redis-server is not installed, so its rows are left out.")
        else:
            variants["constance and waffle, Redis"] = PEERS + FROM_REDIS % f"redis://{HOST}:{port}"
        sites = {}
        for number, (name, settings) in enumerate(variants.items()):
            sites[name] = stack.enter_context(start_site(project, f"site_{number}", settings))
        for case in CASES:
            compare(sites, case, options)


def start_site(project: Project, module: str, settings: str) -> subprocess.Popen[str]:
    (project.folder / f"mysite/{module}.py").write_text(COMMON + settings)
    return project.start(f"mysite.{module}", "-m", "benchmarks.page_site")


def compare(
    sites: Mapping[str, subprocess.Popen[str]], case: str, options: argparse.Namespace
) -> None:
    """Print the median time, its ratio to Django's round by round, and the mean of connections."""
    _warming, *rounds = [
        {name: serve(site, case, options.requests) for name, site in sites.items()}
        for _ in range(1 + options.rounds)
    ]
    print(f"{case:32} {'median':>10} {'ratio':>7} {'connections':>12}")
    for name in sites:
        seconds = statistics.median(costs[name].seconds for costs in rounds)
        ratio = statistics.median(costs[name].seconds / costs[BASELINE].seconds for costs in rounds)
        connections = statistics.mean(costs[name].connections for costs in rounds)
        print(f"  {name:30} {1000 * seconds:7.2f} ms {ratio:7.2f} {connections:12.2f}", flush=True)
    share = added_seconds(rounds, APP) / added_seconds(rounds, RIVAL)
    print(f"  {APP} adds {share:.0%} of what constance and waffle add from memory", flush=True)


def added_seconds(rounds: Iterable[Mapping[str, Cost]], name: str) -> float:
    """The median of what this site has needed more than Django alone."""
    return statistics.median(costs[name].seconds - costs[BASELINE].seconds for costs in rounds)


def serve(site: subprocess.Popen[str], case: str, requests: int) -> Cost:
    assert site.stdin is not None
    assert site.stdout is not None
    print(case, requests, file=site.stdin, flush=True)
    answer = site.stdout.readline()
    assert answer, "The site has failed; its error is above."
    return Cost(*map(float, answer.split()))


if __name__ == "__main__":
    main()

"""With two sync workers, monitoring costs a page nothing in any state of the cluster.

Each row prints its page times; `pytest -s` shows them.
"""

from __future__ import annotations

from collections.abc import Iterator
from statistics import median

import pytest
import requests

from benchmarks.nodes import wait_for
from tests.support import servers

from .cluster import FaultyCluster, running
from .proxied import POSTGRES, SQLITE
from .site import ILLNESSES, ON_POSTGRES, set_values, visit, watched
from .visitors import COLOUR, SHEET, SHOWN, Visitors

pytestmark = [pytest.mark.e2e, pytest.mark.long]

ROWS = {**ILLNESSES, **ON_POSTGRES} if servers.HAS_POSTGRES else ILLNESSES
STORED = {**SHOWN, SHEET: (COLOUR,)}
"""The default would show that a worker has been replaced."""

WATCHED_SECONDS = 20.0
"""A resting node is in doubt after 14 s, and only then asks the others."""

MOST_ADDED_SECONDS = 0.1
"""To the median. A worker that is held would add half a second or more."""


@pytest.fixture(scope="module")
def cluster() -> Iterator[FaultyCluster]:
    settings_module = POSTGRES if servers.HAS_POSTGRES else SQLITE
    with running(3, settings_module=settings_module, sync_workers=True) as found:
        set_values(found)
        yield found


def is_ready(cluster: FaultyCluster) -> bool:
    urls = [f"{node.raft_url}/health/ready" for node in cluster.cluster.nodes]
    return all(requests.get(url, timeout=30).ok for url in urls)


def page_times(visitors: Visitors) -> list[float]:
    return [found.seconds for found in visitors.visits]


@pytest.mark.parametrize("name", ROWS)
def test_page_is_served_as_it_is_without_health_checks_while(
    cluster: FaultyCluster, name: str
) -> None:
    wait_for(lambda: is_ready(cluster))
    with watched(cluster, cluster.node_ids):  # so that each worker has loaded the values
        visit(cluster, cluster.node_ids, (SHEET,), seconds=3.0)

    with ROWS[name].hold(cluster) as node_ids:
        with watched(cluster, node_ids) as failed_checks:
            with_checks = visit(cluster, node_ids, (SHEET,), WATCHED_SECONDS, STORED)
        without_checks = visit(cluster, node_ids, (SHEET,), shown=STORED)

    for visitors in (with_checks, without_checks):
        assert visitors.wrong + visitors.unanswered == []
    assert failed_checks == []
    times, usual = page_times(with_checks), median(page_times(without_checks))
    print(  # noqa: T201 - the figures of the manual
        f"{name}: median {median(times):.3f} s, {usual:.3f} s without; longest {max(times):.1f} s"
    )
    assert median(times) <= usual + MOST_ADDED_SECONDS

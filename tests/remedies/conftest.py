from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

import pytest
import requests

from benchmarks.nodes import wait_for
from tests.e2e.growing import Cluster, growing

from .network import Servers, three_servers
from .operator import SETTINGS


def _answers(url: str) -> bool:
    """A single node has a leader before its web server has loaded the site."""
    with suppress(requests.ConnectionError):
        return requests.get(f"{url}/health/live", timeout=60).ok
    return False


def _running(count: int) -> Iterator[Cluster]:
    with growing(count, room=5, settings_module=SETTINGS) as found:
        assert "error" not in found.agents["a"].ask(set="old", timeout=60)
        wait_for(found.are_level)
        wait_for(lambda: _answers(found.cluster.node("a").raft_url))
        yield found


@pytest.fixture
def nodes() -> Iterator[Cluster]:
    """Nodes a, b and c, with SHOP_NAME = "old"."""
    yield from _running(3)


@pytest.fixture
def alone() -> Iterator[Cluster]:
    """Node a, with SHOP_NAME = "old"."""
    yield from _running(1)


@pytest.fixture(scope="module")
def shared() -> Iterator[Cluster]:
    """Nodes a, b and c for a whole module. A test leaves them healthy, and assumes no value."""
    yield from _running(3)


@pytest.fixture(scope="module")
def servers() -> Iterator[Servers]:
    with three_servers() as found:
        yield found

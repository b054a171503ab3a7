from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path

import pytest
import requests

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster, growing
from tests.system.installed.site import eventually

from .network import Servers, three_servers
from .operator import SETTINGS
from .short_way import WEB, Machine, Shop, make_project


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


@pytest.fixture(scope="session")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return make_project(tmp_path_factory.mktemp("short-way") / "project")


@pytest.fixture
def shop(project: Path, tmp_path: Path) -> Iterator[Shop]:
    """Machines that are not set up yet. Their visitor must never get an error or the default."""
    with closing(Shop(project, tmp_path)) as found:
        yield found
    assert found.wrong_pages[:3] == []


@pytest.fixture
def old_server(shop: Shop) -> Machine:
    """Machine a: a single site with a value, and with visitors."""
    shop.change("a")
    shop.machines["a"].start(WEB)
    shop.await_pages("a")
    return shop.machines["a"]


@pytest.fixture
def three(shop: Shop) -> Iterator[Shop]:
    """Machines a, b and c as a cluster with a value. One of them must have a page at any time."""
    for name in "abc":
        shop.install(name)
    shop.change("a")
    eventually(
        lambda: (
            {shop.machines[name].type("raft_config get MAX_ITEMS") for name in "abc"}
            == {f"{shop.value}\n"}
        ),
        "The nodes do not agree.",
    )
    shop.await_pages("abc")
    shop.outages = 0
    yield shop
    assert shop.outages == 0

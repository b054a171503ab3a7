"""What the cluster page says about nodes that are down, and about elections."""

from __future__ import annotations

import html
import os
import shutil
import signal
import time
from collections.abc import Iterator
from contextlib import contextmanager
from types import SimpleNamespace

import pytest
import requests
from django.utils.html import strip_tags

from benchmarks.nodes import wait_for
from tests.support.html_forms import read_form
from tests.system.browser.conftest import BINARIES, QUIET, Person
from tests.system.e2e.growing import Cluster

from .diagnosis import await_health
from .operator import REAL_NODES, change, edit_settings, start, stop

pytestmark = REAL_NODES

PATH = "raft_config/node/"
LONGER_TIMEOUTS = "RAFT_CONFIG.update(ELECTION_TIMEOUT_SECONDS=10, WRITE_TIMEOUT_SECONDS=50)"
PAUSE_SECONDS = 3
"""Longer than any wait for a leader with the default timeout."""


def await_page(nodes: Cluster, node_id: str, *sentences: str) -> str:
    """Log in, and reload the page until it has all the sentences; return its text."""
    url = nodes.cluster.node(node_id).admin_url + PATH
    with requests.Session() as browser:
        login = browser.get(url, timeout=60)
        form = read_form(login.text) | {"username": "admin", "password": "admin"}
        browser.post(login.url, form, timeout=60)

        def read() -> str | None:
            text = " ".join(html.unescape(strip_tags(browser.get(url, timeout=60).text)).split())
            return text if all(sentence in text for sentence in sentences) else None

        return wait_for(read)


@contextmanager
def paused(nodes: Cluster, node_id: str) -> Iterator[None]:
    """As on a machine that is overloaded for a while."""
    running = [child for child in nodes.children[node_id] if child.running]
    try:
        for child in running:
            child.signal_group(signal.SIGSTOP)
        yield
    finally:
        for child in running:
            child.signal_group(signal.SIGCONT)


@pytest.mark.follows("A node is down, or", "The short form of a")
def test_page_is_calm_again_once_the_named_node_is_started(nodes: Cluster) -> None:
    stop(nodes, "c")
    change(nodes, "a", "without c")
    await_page(
        *(nodes, "a", "2 of 3 nodes are up. If one more fails, no setting can be changed."),
        *("No, too few would be left.", "no answer"),
        *("Node c cannot be reached.", "Start its web server"),
    )
    start(nodes, "c")
    assert "no answer" not in await_page(
        nodes, "a", "All 3 nodes agree. The cluster survives the loss of one."
    )
    await_health(nodes, "without c")


@pytest.mark.follows("A node is down, or")
def test_cluster_has_a_node_to_spare_once_it_has_three(alone: Cluster) -> None:
    await_health(alone, "old")
    await_page(alone, "a", "No, it is the only one.")
    alone.grow_by(1)
    await_page(alone, "a", "All 2 nodes agree. If one more fails", "No, too few would be left.")
    alone.grow_by(1)
    await_page(alone, "a", "All 3 nodes agree. The cluster survives the loss of one.")
    await_health(alone, "old")


@pytest.mark.follows("An election is under way")
def test_leader_is_elected_once_the_majority_is_started(nodes: Cluster) -> None:
    change(nodes, "a", "before the outage")
    stop(nodes, *"bc")
    await_page(nodes, "a", "has known no leader since", "Start the nodes that are down (b, c)")
    start(nodes, *"bc")
    assert "has known no leader" not in await_page(nodes, "a", "All 3 nodes agree.")
    await_health(nodes, "before the outage")


@pytest.mark.browser
@pytest.mark.follows("The page cannot refresh itself")
def test_page_of_another_node_says_why_this_one_is_old(nodes: Cluster) -> None:
    binary = next(filter(None, map(shutil.which, BINARIES)), None)
    if binary is None or os.environ.get("RAFT_CONFIG_TEST_BROWSER", "") in ("", "0"):
        pytest.skip("RAFT_CONFIG_TEST_BROWSER=1 asks for it, and it needs Chromium")
    change(nodes, "a", "watched")
    sites = SimpleNamespace(url=lambda node_id: nodes.cluster.node(node_id).site_url)
    with pytest.importorskip("playwright.sync_api").sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=binary, args=list(QUIET))
        first = Person(browser, sites, "a")
        first.goto(PATH)
        stop(nodes, "a")
        wait_for(lambda: "The site does not answer: what you see is old." in first.text())
        second = Person(browser, sites, "b")
        second.goto(PATH)
        wait_for(lambda: "Node a cannot be reached." in second.text())
        start(nodes, "a")
        wait_for(lambda: "All 3 nodes agree." in second.text())
        wait_for(lambda: "Refreshes itself" in first.text())
        browser.close()
    await_health(nodes, "watched")


@pytest.mark.follows("An election is under way")
def test_pauses_cause_no_election_with_a_longer_timeout(nodes: Cluster) -> None:
    def pause_elects() -> bool:
        leader = nodes.wait_for_leader()
        term = nodes.agents[leader].ask()["term"]
        with paused(nodes, leader):
            time.sleep(PAUSE_SECONDS)
        change(nodes, leader, "after a pause")
        return nodes.agents[leader].ask()["term"] > term

    wait_for(pause_elects)
    leader = nodes.wait_for_leader()
    await_page(nodes, leader, f"Node {leader} campaigned in term")
    for node_id in "abc":
        edit_settings(nodes, node_id, LONGER_TIMEOUTS)
        nodes.deploy(node_id)
    await_health(nodes, "after a pause")
    assert not pause_elects()

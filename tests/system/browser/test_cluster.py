"""The cluster page and its actions as an operator takes them, on real nodes, also killed ones."""

from __future__ import annotations

import re
import time
from contextlib import suppress
from types import SimpleNamespace

import pytest
import requests

from benchmarks.nodes import running, wait_for
from demo_site import processes
from demo_site.cluster import Node

from .conftest import Person

CLUSTER = "raft_config/node/"
NOBODY = "http://127.0.0.1:9/raft"
CLIPPED = """Array.from(document.querySelectorAll(".raft-scroll"))
    .filter(element => element.scrollWidth > element.clientWidth).map(element => element.id)"""
BROKEN_WORDS = """Array.from(document.querySelectorAll(".raft-nodes tbody th .raft-at"))
    .flatMap(element => Array.from(element.childNodes))
    .filter(child => {
        const range = document.createRange();
        range.selectNode(child);
        return child.nodeType === Node.TEXT_NODE && range.getClientRects().length > 1;
    }).map(child => child.data)"""
"""Parts of a URL that go on in the next line."""
FILTER = "element => getComputedStyle(element).filter"
OPEN_DETAILS = "document.querySelectorAll('details').forEach(details => { details.open = true; })"
WITHOUT_JAVASCRIPT = pytest.mark.parametrize("javascript", [True, False], ids=["js", "no-js"])


class Operator(Person):
    """Reads the details of Raft too, which are closed at first."""

    def text(self):
        return " ".join(self.page.locator("body").text_content().split())


@pytest.fixture(scope="module")
def nodes():
    with running(3, spare=1) as found:
        yield found


@pytest.fixture
def whole(nodes):
    """All three are up, each with its web server, and somebody leads."""
    for node_id, children in nodes.children.items():
        for kind in (processes.WEB, processes.RAFT):
            if not any(child.running for child in children if child.kind == kind):
                nodes.start_one(node_id, kind)
    # In this order: a leader that was just killed is still named by all three databases.
    wait_for(lambda: all(is_ready(node) for node in nodes.cluster.nodes))
    wait_for(lambda: nodes.leader() is not None and nodes.are_level())
    return nodes


def is_ready(node):
    with suppress(requests.RequestException):
        return requests.get(f"{node.raft_url}/health/ready", timeout=30).ok
    return False


@pytest.fixture
def operator(chromium, nodes):
    people = []

    def make(node_id="a", **options):
        place = SimpleNamespace(url=lambda node_id: nodes.cluster.node(node_id).site_url)
        people.append(Operator(chromium, place, node_id, **options))
        people[-1].goto(CLUSTER)
        return people[-1]

    yield make
    for visitor in people:
        visitor.close()
    # A server that is killed is told of by the browser, which is no fault of the page's.
    reported = [problem for person in people for problem in person.problems]
    assert [problem for problem in reported if "ERR_CONNECTION" not in problem] == []


def other_than(*node_ids):
    return next(node_id for node_id in "abc" if node_id not in node_ids)


def shown_anew(ada):
    """The live part of the page, loaded again: what peers say is asked once a second at most."""
    ada.goto(CLUSTER)
    return ada.page.locator("#raft-live").text_content()


def reloaded(person, text, seconds=30):
    """Reload until the page says so."""
    deadline = time.monotonic() + seconds
    while text not in person.text():
        assert time.monotonic() < deadline, f"no {text!r} in {person.text()}"
        person.goto(CLUSTER)


def row(person, node_id):
    """What the details say of a node."""
    return person.page.locator(f"[id='raft-node-{node_id}']").text_content()


def act(person, action, node_id=""):
    """Open an action from the page, and confirm it."""
    suffix = f"-{node_id}" if node_id else ""
    with person.page.expect_event("load"):
        person.page.locator(f"#raft-{action}{suffix}").click()


# -- looking


@pytest.mark.parametrize("node_id", "abc")
def test_page_of_every_node_shows_the_same(whole, operator, node_id):
    ada = operator(node_id)
    reloaded(ada, "All 3 nodes agree. The cluster survives the loss of one.")
    leader = whole.wait_for_leader()
    reloaded(ada, f"Node {leader} leads term")
    assert "leader" in row(ada, leader)
    assert ada.page.locator("svg.raft-diagram .raft-spot").count() == 3
    assert ada.page.locator("svg.raft-diagram .raft-link-up").count() == 2


def test_page_refreshes_itself_until_it_is_paused(whole, operator):
    ada, bob = operator(), operator("b")
    bob.save("name=BANNER", BANNER="Seen without a reload")
    ada.page.get_by_text("BANNER = Seen without a reload").first.wait_for(state="attached")
    ada.page.locator("#raft-live-pause").click()
    assert ada.page.locator("#raft-live-state").inner_text() == "Paused."
    bob.save("name=BANNER", BANNER="Not seen")
    ada.page.wait_for_timeout(4000)
    assert "Not seen" not in ada.text()
    ada.page.locator("#raft-live-pause").click()
    ada.page.get_by_text("BANNER = Not seen").first.wait_for(state="attached")


def test_focus_and_open_details_stay_when_the_page_refreshes(whole, operator):
    ada = operator()
    ada.page.locator("#raft-details summary").click()
    ada.page.locator("#raft-add").focus()
    with ada.page.expect_response(re.compile("picture/$")):
        pass
    ada.page.wait_for_timeout(300)
    assert ada.page.evaluate("document.activeElement.id") == "raft-add"
    assert ada.page.locator("#raft-log").is_visible()


def test_page_without_javascript_is_as_complete(whole, operator):
    ada = operator(java_script_enabled=False)
    reloaded(ada, "voters up")  # a busy leader may answer too late for the first look
    for expected in ("Members", "Events", "The end of the log", "Write latency"):
        assert expected in ada.text()


@pytest.mark.parametrize(
    ("scheme", "width"),
    [("light", 1200), ("dark", 1200), ("light", 800), ("light", 400), ("dark", 400)],
)
def test_axe_finds_nothing_and_nothing_is_wider(whole, operator, axe, scheme, width):
    ada = operator(color_scheme=scheme, viewport={"width": width, "height": 800})
    found = {}
    for path in ("", "transfer/", "add/", "remove/?node_id=b", "set-url/?node_id=b"):
        ada.goto(f"{CLUSTER}{path}")
        ada.page.evaluate(OPEN_DETAILS)
        found[path] = axe(ada)
        if ada.page.evaluate("document.documentElement.scrollWidth") > width:
            found[path].append("wider than the window")
        found[path] += [f"clipped: {text}" for text in ada.page.evaluate(CLIPPED)]
        found[path] += [f"broken: {text}" for text in ada.page.evaluate(BROKEN_WORDS)]
    assert {path: problems for path, problems in found.items() if problems} == {}


# -- acting


@WITHOUT_JAVASCRIPT
def test_leadership_is_transferred(whole, operator, javascript):
    leader = whole.wait_for_leader()
    target = other_than(leader)
    ada = operator(other_than(leader, target), java_script_enabled=javascript)
    reloaded(ada, "3 of 3 voters up")  # one may have come back a moment ago
    act(ada, "transfer", target)
    assert f"Node {target} would take over from node {leader}" in ada.text()
    assert "The quorum stays the same: 3 voters, 2 needed, 3 are up." in ada.text()
    ada.press("Transfer")
    assert "Leadership was transferred." in ada.text()
    wait_for(lambda: whole.leader() == target)
    reloaded(ada, f"Node {target} leads term")
    events = ada.page.locator("#raft-events")  # the other nodes' arrive a moment later
    wait_for(lambda: ada.goto(CLUSTER) and "(admin)" in events.text_content())


def test_node_is_drained_and_resumed(whole, operator):
    leader = whole.wait_for_leader()
    ada = operator(other_than(leader))
    reloaded(ada, "3 of 3 voters up")
    act(ada, "drain", leader)
    assert "would not lead until the drain ends" in ada.text()
    ada.press("Drain it")
    wait_for(lambda: whole.leader() not in (None, leader))
    reloaded(ada, f"Node {leader} is drained")
    act(ada, "undrain", leader)
    ada.press("Let it lead again")
    wait_for(lambda: f"Node {leader} is drained" not in shown_anew(ada))


def test_snapshot_is_taken_on_another_node(whole, operator):
    ada = operator("a")
    act(ada, "snapshot", "b")
    ada.press("Take it")
    reloaded(ada, "snapshot through")
    assert "snapshot through" in row(ada, "b")


@pytest.fixture
def newcomer(nodes):
    """A fourth node that runs, and finds nobody to let it in."""
    port = nodes.cluster.port + 3
    node = Node("d", port, nodes.cluster.data_dir / "node-d", join=NOBODY)
    processes.prepare(SimpleNamespace(nodes=[node], environment=nodes.cluster.environment))
    kinds = (processes.WEB, processes.RAFT)
    children = [processes.start(nodes.cluster, node, kind) for kind in kinds]
    yield node
    processes.stop(children)


def test_learner_is_added_promoted_moved_and_removed(whole, operator, newcomer):
    ada = operator()
    act(ada, "add")
    ada.page.fill("[name=node_id]", "d")
    ada.page.fill("[name=address]", newcomer.raft_url)
    ada.press("Show what it would do")
    deadline = time.monotonic() + 30
    while "without a vote." not in ada.text() or "Refused" in ada.text():  # until it answers
        assert time.monotonic() < deadline, ada.text()
        ada.page.reload()
    ada.press("Add it")
    reloaded(ada, "learner")
    wait_for(lambda: "up to date" in (ada.goto(CLUSTER) and row(ada, "d")))

    act(ada, "promote", "d")
    assert "Afterwards: 4 voters, 3 needed" in ada.text()
    ada.press("Promote")
    reloaded(ada, "4 of 4 voters up")

    act(ada, "set-url", "d")
    moved = newcomer.raft_url.replace("127.0.0.1", "localhost")
    ada.page.fill("[name=address]", moved)
    ada.press("Show what it would do")
    assert f"The URL of node d would change from {newcomer.raft_url} to {moved}." in ada.text()
    ada.press("Change it")
    reloaded(ada, moved)

    act(ada, "remove", "d")
    assert "To come back, it would have to join again." in ada.text()
    ada.press("Remove it")
    reloaded(ada, "3 of 3 voters up")


# -- trouble


def test_with_a_node_down_the_page_says_so_and_refuses_what_would_lose_the_quorum(whole, operator):
    leader = whole.wait_for_leader()
    dead, seen_from = other_than(leader), leader
    whole.kill(dead)
    ada = operator(seen_from)
    reloaded(ada, "2 of 3 nodes are up. If one more fails, no setting can be changed.")
    reloaded(ada, f"Node {dead} cannot be reached.")
    assert "no answer" in row(ada, dead)
    assert ada.page.locator(".raft-spot-down").count() == 1
    act(ada, "remove", other_than(leader, dead))
    assert "Refused." in ada.text()
    assert "That is too few" in ada.text()
    assert ada.page.get_by_role("button", name="Remove it").count() == 0
    ada.keep_picture("action-refused")


def test_last_node_that_is_up_still_shows_what_it_knows(whole, operator):
    for node_id in "bc":
        whole.kill(node_id)
    ada = operator("a")
    reloaded(ada, "1 of 3 voters up: no change can be made until more are back.")
    wait_for(lambda: ada.page.locator(".raft-spot-down").count() == 2)
    assert "The end of the log" in ada.text()
    assert "leads term" in ada.page.locator("#raft-events").text_content()


def test_page_says_that_it_is_old_when_its_node_is_gone(whole, operator):
    ada = operator("b")
    ada.page.get_by_text("Refreshes itself every 3 seconds.").wait_for()
    table = ada.page.locator("#raft-nodes-now")
    table.get_by_text("Yes", exact=True).first.wait_for()
    whole.kill("b")
    ada.page.locator(".raft-live-bar", has_text="what you see is old.").wait_for()
    assert "Yes" not in table.inner_text()
    assert ada.page.locator("#raft-live").evaluate(FILTER) == "grayscale(1)"

    whole.start_one("b", processes.WEB)
    ada.page.get_by_text("Refreshes itself every 3 seconds.").wait_for()
    assert ada.page.locator("#raft-live").evaluate(FILTER) == "none"


def test_every_page_of_a_follower_says_that_a_node_is_down(whole, operator):
    leader = whole.wait_for_leader()
    follower = other_than(leader)
    ada = operator(follower)
    whole.kill(other_than(leader, follower))
    reloaded(ada, "2 of 3 nodes are up.")
    ada.goto("raft_config/storedvalue/")
    ada.page.get_by_text("2 of 3 nodes are up.").wait_for()


def test_focus_stays_on_the_details_when_the_page_refreshes(whole, operator):
    ada = operator()
    summary = ada.page.query_selector("#raft-details summary")
    summary.focus()
    summary.wait_for_element_state("hidden")
    assert ada.page.evaluate("document.activeElement.tagName") == "SUMMARY"

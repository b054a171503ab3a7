"""The long poll: nothing is missed, nobody waits for nothing, and not too many wait."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from asgiref.sync import sync_to_async
from django.db import connections
from django.test import Client

from raft_config.api import long_polling
from raft_config.api import watch as watching
from raft_config.api.long_polling import WAITERS
from raft_config.history import paging
from tests.support.peers import eventually

from ...support.single_node import shorten_history
from .conftest import Api, change, problem


@pytest.fixture
def threads():
    """Run something beside the test; all of it is over when the test is."""
    with ThreadPoolExecutor(8) as pool:

        def start(function, *args):
            def run():
                try:
                    return function(*args)
                finally:
                    connections.close_all()

            return pool.submit(run)

        yield start


@pytest.fixture
def watch(api):
    """Ask `watch/`, from any thread."""

    def ask(query):
        client = Client()
        client.cookies = api.client.cookies
        return Api(client).get(f"watch/?{query}")

    return ask


def changes_in(response):
    assert response.status_code == 200, response.data
    return [(row["index"], row["name"], row["new"]) for row in response.data["changes"]]


def test_first_call_returns_the_index_to_start_from(api):
    index = change({"MAX_ITEMS": 30})
    response = api.get("watch/")
    assert response.data == {"index": index, "changes": []}


def test_newer_changes_are_returned_at_once_and_oldest_first(api):
    begin = api.get("watch/").data["index"]
    first = change({"MAX_ITEMS": 30, "BANNER": "x"}, user="bob", comment="Sale")
    second = change(reset=["BANNER"])
    before = time.monotonic()
    response = api.get(f"watch/?index={begin}&timeout=60")
    assert time.monotonic() - before < 30
    assert changes_in(response) == [
        (first, "BANNER", {"value": "x"}),
        (first, "MAX_ITEMS", {"value": 30}),
        (second, "BANNER", None),
    ]
    assert response.data["index"] == second
    assert response.headers["X-Raft-Config-Index"] == str(second)
    assert response.data["changes"] == sorted(
        api.get("history/").data["changes"], key=lambda row: (row["index"], row["name"])
    )


def test_waiting_client_gets_a_change_at_once(watch, threads):
    begin = change({"MAX_ITEMS": 30})
    waiter = threads(watch, f"index={begin}&timeout=60")
    eventually(lambda: WAITERS.count == 1)
    index = change({"MAX_ITEMS": 31})
    assert changes_in(waiter.result(20)) == [(index, "MAX_ITEMS", {"value": 31})]
    assert WAITERS.count == 0


def test_timeout_of_0_answers_at_once(api):
    begin = change({"MAX_ITEMS": 30})
    assert api.get(f"watch/?index={begin}&timeout=0").data == {"index": begin, "changes": []}
    change({"MAX_ITEMS": 31})
    assert len(changes_in(api.get(f"watch/?index={begin}&timeout=0"))) == 1


def test_change_of_what_was_not_asked_for_moves_the_index_alone(api):
    begin = change({"MAX_ITEMS": 30})
    index = change({"SENDER": "x@example.com"})
    response = api.get(f"watch/?index={begin}&timeout=0&group=Shop")
    assert response.data == {"index": index, "changes": []}


@pytest.mark.parametrize(
    ("query", "names"),
    [
        ("group=Shop", ["MAX_ITEMS"]),
        ("group=Mail&group=Shop", ["MAX_ITEMS", "SENDER"]),
        ("name=SENDER&name=NONE", ["SENDER"]),
    ],
)
def test_watch_is_limited_to_groups_and_names(api, query, names):
    begin = api.get("watch/").data["index"]
    change({"MAX_ITEMS": 30, "SENDER": "x@example.com", "LIMITS": {}})
    found = changes_in(api.get(f"watch/?index={begin}&{query}"))
    assert [name for _, name, _ in found] == names


def test_watch_does_not_return_changes_of_hidden_settings(logged_in):
    viewer = logged_in("view Mail")
    begin = viewer.get("watch/").data["index"]
    index = change({"MAX_ITEMS": 30})
    response = viewer.get(f"watch/?index={begin}&timeout=0")
    assert response.data == {"index": index, "changes": []}
    problem(logged_in(name="nobody").get("watch/?index=0"), 403, "permission_denied")


@pytest.mark.slow
def test_no_change_is_missed_between_two_calls(watch, threads):
    index = begin = change({"MAX_ITEMS": 0})
    writer = threads(lambda: [change({"MAX_ITEMS": n}) for n in range(1, 41)])
    seen = []
    deadline = time.monotonic() + 60
    while not (seen and seen[-1][2] == {"value": 40}):
        assert time.monotonic() < deadline, seen
        response = watch(f"index={index}&timeout=20")
        seen += changes_in(response)
        index = response.data["index"]
    indexes = writer.result()
    assert seen == [(at, "MAX_ITEMS", {"value": n}) for n, at in enumerate(indexes, 1)]
    assert begin < indexes[0]


def test_change_during_the_query_is_not_missed(api, monkeypatch):
    """Between the question and the waiting, where a token taken too late would hide it."""
    begin = change({"MAX_ITEMS": 30})
    answer, later = long_polling.changes_after, []

    def answer_then_change(index, names):
        found = answer(index, names)
        if not later:
            later.append(change({"MAX_ITEMS": 31}))
        return found

    monkeypatch.setattr(long_polling, "changes_after", answer_then_change)
    found = changes_in(api.get(f"watch/?index={begin}&timeout=5"))
    assert found == [(later[0], "MAX_ITEMS", {"value": 31})]


@pytest.mark.slow
def test_long_history_is_returned_in_parts_without_a_gap(api, monkeypatch):
    monkeypatch.setattr(long_polling, "WINDOW_ENTRIES", 2)
    index = api.get("watch/").data["index"]
    expected = [change({"MAX_ITEMS": n}) for n in range(5)]
    expected.insert(0, change({"SENDER": "x@example.com"}))
    seen, calls = [], 0
    while True:
        response = api.get(f"watch/?index={index}&timeout=0")
        if not changes_in(response):
            break
        calls += 1
        seen += [at for at, _, _ in changes_in(response)]
        index = response.data["index"]
    assert seen == sorted(expected)
    assert calls >= 3


# -- what is forgotten


def test_index_that_is_forgotten_is_410_with_the_index_to_begin_from(api, monkeypatch):
    begin = change({"MAX_ITEMS": 30})
    shorten_history(monkeypatch, 2)
    for n in range(3):
        index = change({"MAX_ITEMS": n})
    data = problem(api.get(f"watch/?index={begin}"), 410, "history_forgotten")
    assert data["index"] == index
    assert api.get(f"watch/?index={index}&timeout=0").status_code == 200
    assert len(changes_in(api.get(f"watch/?index={index - 2}"))) == 2


def test_index_of_another_cluster_is_410(api):
    index = change({"MAX_ITEMS": 30})
    data = problem(api.get(f"watch/?index={index + 1000}&timeout=60"), 410, "history_forgotten")
    assert data["index"] == index


# -- how many


@pytest.mark.slow
def test_further_clients_get_503_when_all_places_are_taken(watch, api, threads, update_raft_config):
    update_raft_config(WATCH_MAX_WAITERS=2)
    begin = change({"MAX_ITEMS": 30})
    waiters = [threads(watch, f"index={begin}&timeout=60") for _ in range(2)]
    eventually(lambda: WAITERS.count == 2)
    refused = api.get(f"watch/?index={begin}&timeout=60")
    problem(refused, 503, "too_many_waiters")
    assert refused.headers["Retry-After"] == "1"
    # Who need not wait takes no place.
    assert api.get("watch/").status_code == 200
    assert len(changes_in(api.get("watch/?index=0"))) == 1
    change({"MAX_ITEMS": 31})
    assert [len(changes_in(waiter.result(20))) for waiter in waiters] == [1, 1]
    assert WAITERS.count == 0


@pytest.mark.slow
def test_quiet_wait_asks_once_holds_no_connection_and_ends_at_the_same_index(
    watch, threads, monkeypatch
):
    """It lasts longer than the second after which a process checks its version."""
    begin = change({"MAX_ITEMS": 30})
    asked, ask = [], long_polling.changes_after
    held, wait = [], long_polling.wait_for_change

    async def look_then_wait(since, deadline):
        held.append(await sync_to_async(_open_connections)())
        return await wait(since, deadline)

    monkeypatch.setattr(watching, "wait_for_change", look_then_wait)
    monkeypatch.setattr(
        long_polling, "changes_after", lambda *args: asked.append(args) or ask(*args)
    )
    response = threads(watch, f"index={begin}&timeout=2").result(30)
    assert (response.status_code, response.data) == (200, {"index": begin, "changes": []})
    assert (len(asked), held) == (1, [[]])


def _open_connections():
    return [
        database.alias for database in connections.all(initialized_only=True) if database.connection
    ]


def test_wrong_parameter_of_watch_is_400(api):
    for query in ["index=-1", "index=x", "index=1&timeout=61", "timeout=1.5", "at_least=1"]:
        problem(api.get(f"watch/?{query}"), 400, "invalid")


@pytest.mark.parametrize("measured", [1, 64])
def test_large_changes_come_in_several_answers_and_none_is_missed(api, monkeypatch, measured):
    monkeypatch.setattr(paging, "PAGE_CHARACTERS", 2500)
    monkeypatch.setattr(paging, "FIRST_MEASURED_ROWS", measured)
    index = api.get("watch/").data["index"]
    made = [change({"BANNER": str(number) * 1000, "MAX_ITEMS": number}) for number in range(5)]
    pages = []
    for _ in range(4):
        answer = api.get(f"watch/?index={index}&timeout=0").data
        pages.append([(row["index"], row["name"]) for row in answer["changes"]])
        index = answer["index"]
    assert pages == [
        [(entry, name) for entry in entries for name in ("BANNER", "MAX_ITEMS")]
        for entries in (made[:2], made[2:4], made[4:], [])
    ]

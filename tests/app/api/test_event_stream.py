"""Server-sent events: over ASGI in the process, and from a real server on loopback."""

from __future__ import annotations

import asyncio
import json
import threading
import time
from contextlib import suppress

import pytest
import requests
from asgiref.sync import async_to_sync, sync_to_async
from django.db import connections
from django.test import AsyncClient

from raft_config.api import event_stream, long_polling
from raft_config.api.long_polling import WAITERS
from tests.support.peers import PATIENCE_SECONDS, eventually

from ...support.single_node import shorten_history
from .conftest import PREFIX, SECRET, change, problem


@pytest.fixture
def stream(api):
    """Read events through the site's ASGI handler, while `meanwhile` changes things."""

    def read(count, query="", *, headers=None, meanwhile=lambda: None):
        async def run():
            client = AsyncClient()
            client.cookies = api.client.cookies
            response = await client.get(f"{PREFIX}events/?{query}", headers=headers or {})
            assert response.status_code == 200, response.content
            assert response.headers["Content-Type"] == "text/event-stream; charset=utf-8"
            found = []
            iterator = aiter(response.streaming_content)
            while len(found) < count:
                text = (await asyncio.wait_for(anext(iterator), PATIENCE_SECONDS)).decode()
                if text.startswith(": connected"):
                    await sync_to_async(meanwhile)()
                else:
                    found.append(parsed(text))
            await iterator.aclose()
            await sync_to_async(response.close)()
            return found

        return async_to_sync(run)()

    return read


def parsed(text):
    """The fields of one event, or the comment that it is."""
    assert text.endswith("\n\n")
    fields = dict(line.split(": ", 1) for line in text.strip().splitlines())
    if "data" in fields:
        fields["data"] = json.loads(fields["data"])
    return fields


def test_each_entry_is_sent_as_one_event(stream):
    change({"MAX_ITEMS": 20})
    indexes = []

    def meanwhile():
        indexes.append(change({"MAX_ITEMS": 30, "BANNER": "two\nlines\u2028x"}))
        indexes.append(change(reset=["BANNER"]))

    first, second = stream(2, meanwhile=meanwhile)
    assert (first["id"], first["event"]) == (str(indexes[0]), "change")
    assert first["data"]["index"] == indexes[0]
    assert [(row["name"], row["new"]) for row in first["data"]["changes"]] == [
        ("BANNER", {"value": "two\nlines\u2028x"}),
        ("MAX_ITEMS", {"value": 30}),
    ]
    assert second["id"] == str(indexes[1])
    assert WAITERS.count == 0


@pytest.mark.parametrize("how", ["header", "query"])
def test_stream_continues_after_the_last_event(stream, how):
    seen = change({"MAX_ITEMS": 20})
    missed = [change({"MAX_ITEMS": 21}), change({"MAX_ITEMS": 22})]
    if how == "header":
        found = stream(2, "index=0", headers={"Last-Event-ID": str(seen)})
    else:
        found = stream(2, f"index={seen}")
    assert [int(event["id"]) for event in found] == missed


def test_long_history_is_streamed_without_a_pause(stream, monkeypatch):
    monkeypatch.setattr(long_polling, "WINDOW_ENTRIES", 1)
    monkeypatch.setattr(event_stream, "KEEP_ALIVE_SECONDS", 0.2)
    seen = change({"MAX_ITEMS": 0})
    missed = [change({"MAX_ITEMS": n}) for n in range(1, 5)]
    assert [int(event["id"]) for event in stream(4, f"index={seen}")] == missed


def test_stream_resets_when_the_history_does_not_reach_back_so_far(stream, monkeypatch):
    monkeypatch.setattr(event_stream, "KEEP_ALIVE_SECONDS", 0.2)
    change({"MAX_ITEMS": 20})
    shorten_history(monkeypatch, 1)
    for n in range(3):
        index = change({"MAX_ITEMS": n})
    later = []
    reset, following = stream(
        2, "index=1", meanwhile=lambda: later.append(change({"MAX_ITEMS": 9}))
    )
    assert reset["event"] == "reset"
    assert reset["data"] == {"index": later[0]}
    assert following.get("event") is None or int(following["id"]) > index
    assert reset["id"] == str(later[0])


def test_quiet_stream_is_kept_alive_and_sends_its_index(stream, monkeypatch):
    monkeypatch.setattr(event_stream, "KEEP_ALIVE_SECONDS", 0.2)
    change({"MAX_ITEMS": 20})
    index = []
    found = stream(2, "group=Mail", meanwhile=lambda: index.append(change({"MAX_ITEMS": 30})))
    assert found[-1] == {"": "nothing new", "id": str(index[0])}


def test_stream_ends_so_that_permissions_are_checked_again(api, monkeypatch):
    monkeypatch.setattr(event_stream, "MAX_STREAM_SECONDS", 0.3)

    async def run():
        client = AsyncClient()
        client.cookies = api.client.cookies
        response = await client.get(f"{PREFIX}events/")
        return [chunk async for chunk in response.streaming_content]

    assert async_to_sync(run)()[0] == b": connected\n\n"
    assert WAITERS.count == 0


@pytest.fixture
def ask(api):
    """Ask for a stream with these headers, and read its first part if there is a place."""

    async def ask(headers):
        client = AsyncClient()
        client.cookies = api.client.cookies
        response = await client.get(f"{PREFIX}events/", headers=headers)
        content = response.streaming_content if response.streaming else _parts(response.content)
        return response, await anext(content), content

    return ask


async def _parts(content):
    yield content


def test_client_that_leaves_before_its_stream_begins_takes_no_place(api, update_raft_config):
    """Django closes no response that it was still making when the client left."""
    update_raft_config(WATCH_MAX_WAITERS=1)

    async def leave():
        client = AsyncClient()
        client.cookies = api.client.cookies
        assert (await client.get(f"{PREFIX}events/")).status_code == 200

    async_to_sync(leave)()
    assert WAITERS.count == 0


def test_full_server_tells_a_browser_when_to_connect_again(ask, update_raft_config):
    """An EventSource gives up for good after any other status than 200."""
    update_raft_config(WATCH_MAX_WAITERS=1)

    async def run():
        _, _, stream = await ask({})
        refused, _, _ = await ask({})
        accepted, text, _ = await ask({"Accept": "text/event-stream"})
        await stream.aclose()
        return refused, accepted, text

    refused, accepted, text = async_to_sync(run)()
    assert (refused.status_code, refused.headers["Retry-After"]) == (503, "1")
    assert accepted.headers["Content-Type"] == "text/event-stream; charset=utf-8"
    assert (accepted.status_code, text) == (200, b"retry: 1000\n\n")


def test_events_pass_through_the_compression_of_django(ask, settings):
    settings.MIDDLEWARE = ["django.middleware.gzip.GZipMiddleware", *settings.MIDDLEWARE]

    async def run():
        _, text, stream = await ask({"Accept-Encoding": "gzip"})
        await stream.aclose()
        return text

    assert async_to_sync(run)() == b": connected\n\n"


def test_secret_is_masked_in_events(stream):
    change({"MAX_ITEMS": 20})
    found = stream(1, "name=API_KEY", meanwhile=lambda: change({"API_KEY": SECRET}))
    assert SECRET not in repr(found)
    assert found[0]["data"]["changes"][0]["new"] == {"value": "********"}


def test_stream_has_only_what_the_user_may_see(logged_in, stream, api):
    api.client = logged_in("view Mail").client
    begin = change({"MAX_ITEMS": 20})
    change({"MAX_ITEMS": 30})
    index = change({"SENDER": "x@example.com", "MAX_ITEMS": 31})
    (event,) = stream(1, f"index={begin}")
    assert event["id"] == str(index)
    assert [row["name"] for row in event["data"]["changes"]] == ["SENDER"]


@pytest.mark.parametrize("headers", [{"Last-Event-ID": "5000"}, {}])
def test_client_of_a_former_cluster_must_read_everything_again(stream, headers):
    """What it knows is ahead of all that there is: else it would hear nothing for 5,000 entries."""
    index = change({"MAX_ITEMS": 20})
    (reset,) = stream(1, "index=4000", headers=headers)
    assert (reset["event"], reset["data"]) == ("reset", {"index": index})


def test_stream_needs_asgi_and_the_error_names_the_alternative(api):
    assert "watch/" in problem(api.get("events/"), 501, "needs_asgi")["detail"]
    assert WAITERS.count == 0


@pytest.mark.parametrize("header", ["x", "-1", "1.5"])
def test_wrong_last_event_id_is_400(api, header):
    async def run():
        client = AsyncClient()
        client.cookies = api.client.cookies
        return await client.get(f"{PREFIX}events/", headers={"Last-Event-ID": header})

    assert async_to_sync(run)().status_code == 400


# -- a real server


@pytest.fixture
def listen(server, api):
    """Open a stream of the server, as `requests` gives it."""
    cookies = {name: morsel.value for name, morsel in api.client.cookies.items()}

    def ask(path="events/", *, timeout=PATIENCE_SECONDS, **options):
        return requests.get(server + path, cookies=cookies, stream=True, timeout=timeout, **options)

    return ask


@pytest.mark.slow
def test_server_continues_a_stream_after_a_broken_connection(listen):
    change({"MAX_ITEMS": 0})
    with listen() as response:
        assert response.headers["Content-Type"].startswith("text/event-stream")
        lines = response.iter_lines(decode_unicode=True)
        assert next(lines) == ": connected"
        indexes = [change({"MAX_ITEMS": n}) for n in range(1, 4)]
        ids = (line for line in lines if line.startswith("id: "))
        assert [next(ids) for _ in indexes] == [f"id: {index}" for index in indexes]
    later = change({"MAX_ITEMS": 9})
    with listen(headers={"Last-Event-ID": str(indexes[-1])}) as response:
        lines = response.iter_lines(decode_unicode=True)
        assert next(line for line in lines if line.startswith("id: ")) == f"id: {later}"


@pytest.mark.slow
def test_client_that_leaves_frees_its_place(listen, update_raft_config):
    update_raft_config(WATCH_MAX_WAITERS=2)
    index = change({"MAX_ITEMS": 0})
    stream = listen()
    with suppress(requests.Timeout):
        listen(f"watch/?index={index}&timeout=60", timeout=0.5)
    assert next(stream.iter_lines()) == b": connected"
    stream.close()
    eventually(lambda: WAITERS.count == 0)


def test_server_stops_while_a_stream_is_open(listen, uvicorn_server):
    """Uvicorn waits for the last response, however long that takes."""
    with uvicorn_server.capture_signals(), listen() as response:
        lines = response.iter_lines()
        assert next(lines) == b": connected"
        uvicorn_server.should_exit = True
        assert all(line == b"" or line.startswith((b":", b"id:")) for line in lines)
    eventually(lambda: not uvicorn_server.server_state.connections)


@pytest.mark.slow
def test_more_clients_than_are_allowed_are_refused_by_the_server(listen, update_raft_config):
    update_raft_config(WATCH_MAX_WAITERS=3)
    change({"MAX_ITEMS": 0})
    streams = [listen() for _ in range(3)]
    eventually(lambda: WAITERS.count == 3)  # a stream takes its place after it sent the headers
    refused = listen()
    assert (refused.status_code, refused.json()["code"]) == (503, "too_many_waiters")
    for response in (refused, *streams):
        response.close()
    eventually(lambda: WAITERS.count == 0)


@pytest.mark.slow
def test_long_poll_of_the_server_misses_nothing_while_somebody_writes(listen):
    begin = index = change({"MAX_ITEMS": 0})
    expected = []

    def write():
        try:
            expected.extend(change({"MAX_ITEMS": n}) for n in range(1, 21))
        finally:
            connections.close_all()

    writer = threading.Thread(target=write)
    writer.start()
    seen = []
    deadline = time.monotonic() + 3 * PATIENCE_SECONDS
    while len(seen) < 20 and time.monotonic() < deadline:
        data = listen(f"watch/?index={index}&timeout=10").json()
        seen += [row["index"] for row in data["changes"]]
        index = data["index"]
    writer.join()
    assert seen == expected
    assert begin not in seen

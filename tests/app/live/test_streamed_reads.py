"""A stream that reads a setting after its view has returned says that it skips the rules."""

import asyncio

import pytest
from asgiref.sync import async_to_sync
from django.core.handlers.asgi import ASGIHandler
from django.core.handlers.wsgi import WSGIHandler
from django.http import StreamingHttpResponse
from django.test import RequestFactory
from django.urls import clear_url_caches, path

from raft_config import Conditional, Setting, config
from raft_config.conf.problem_log import OngoingProblems
from raft_config.live import streamed_reads

WARNING = (
    "The stream of export reads ROWS after the view has returned, so its rules are skipped. "
    "Read it in the view, or write `config.context(request).ROWS`."
)

pytestmark = pytest.mark.filterwarnings("ignore:StreamingHttpResponse must consume")
urlpatterns = []


@pytest.fixture(autouse=True)
def _site(transactional_db, settings, set_raft_config, monkeypatch):
    settings.ROOT_URLCONF = __name__
    set_raft_config(NODE_ID="a", SETTINGS={"ROWS": Setting(2)})
    config.ROWS = Conditional(2, {"not staff": 9})
    monkeypatch.setattr(streamed_reads, "_logged", OngoingProblems())


def serve(make_rows):
    def export(request):
        return StreamingHttpResponse(make_rows(request))

    urlpatterns[:] = [path("", export, name="export")]
    clear_url_caches()


def begin():
    return WSGIHandler()(RequestFactory().get("/").environ, lambda *_: None)


def by_wsgi():
    response = begin()
    try:
        return b"".join(response)
    finally:
        response.close()


@async_to_sync
async def by_asgi():
    inbox = asyncio.Queue()
    inbox.put_nowait({"type": "http.request"})
    parts = []

    async def send(message):
        parts.append(message.get("body", b""))

    scope = {"type": "http", "method": "GET", "path": "/", "headers": [(b"host", b"testserver")]}
    await ASGIHandler()(scope, inbox.get, send)
    return b"".join(parts)


def rows(_request):
    yield config.ROWS
    yield config.ROWS


async def async_rows(_request):
    yield config.ROWS
    yield config.ROWS


@pytest.mark.parametrize("download", [by_wsgi, by_asgi], ids=["WSGI", "ASGI"])
@pytest.mark.parametrize("make_rows", [rows, async_rows])
def test_stream_gets_the_base_value_and_warns_once(make_rows, download, caplog):
    serve(make_rows)
    assert [download(), download()] == [b"22", b"22"]
    assert caplog.messages == [WARNING]


@pytest.mark.parametrize("download", [by_wsgi, by_asgi], ids=["WSGI", "ASGI"])
@pytest.mark.parametrize(
    "make_rows",
    [
        lambda _request: [config.ROWS] * 2,
        lambda request: (config.context(request).ROWS for _row in range(2)),
    ],
    ids=["in the view", "with the request"],
)
def test_each_cure_gives_the_visitors_value(make_rows, download, caplog):
    serve(make_rows)
    assert download() == b"99"
    assert not caplog.messages


@pytest.mark.parametrize("value", [Conditional(9), Conditional(2, {"node is a": 9})])
def test_stream_that_skips_no_rule_gets_no_warning(value, caplog):
    config.ROWS = value
    caplog.clear()
    serve(rows)
    assert by_wsgi() == b"99"
    assert not caplog.messages


def test_read_after_the_stream_has_ended_gets_no_warning(caplog):
    serve(lambda _request: ["row"])
    response = begin()
    response.close()
    assert config.ROWS == 2
    assert not caplog.messages


def test_tests_of_a_project_get_no_hint(caplog, monkeypatch):
    monkeypatch.setattr(streamed_reads, "wants_hints", lambda: False)
    serve(rows)
    assert by_wsgi() == b"22"
    assert not caplog.messages

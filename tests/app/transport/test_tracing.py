"""One trace of a write: on the node where it came in, at the leader, and at the followers."""

import subprocess
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import pytest
from django.test import Client
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from raft_config import config
from raft_config.core.encoding import dump_json
from raft_config.exceptions import OutcomeUnknownError, PeerUnavailableError
from raft_config.schema import Setting
from raft_config.transport import tracing
from raft_config.transport.auth import Signer
from raft_config.transport.client import transport_for
from raft_config.transport.wire import encode_envelope

from ...support.peers import (
    PATIENCE_SECONDS,
    SECRETS,
    URLS,
    Peers,
    adopt,
    append,
    elect,
    eventually,
    from_peer,
    make_node,
    put,
)

pytestmark = pytest.mark.django_db(transaction=True)

PARENT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
TRACE = 0x0AF7651916CD43DD8448EB211C80319C


@pytest.fixture(autouse=True)
def raft_settings(tmp_path, set_raft_config):
    set_raft_config(
        NODE_ID="a",
        PEERS=URLS,
        SECRETS=SECRETS,
        VERSION_FILE=tmp_path / "v",
        SETTINGS={"X": Setting(1), "KEY": Setting("", secret=True)},
        ENCRYPTION_KEYS=SECRETS,
    )


@pytest.fixture
def node():
    made = adopt(make_node(Peers()))
    yield made
    made.close()


@pytest.fixture(scope="module")
def exporter():
    """What the project's SDK would send away; it can be set up once in a process."""
    found = InMemorySpanExporter()
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(found))
    trace.set_tracer_provider(provider)
    return found


@pytest.fixture
def spans(exporter):
    exporter.clear()
    return exporter.get_finished_spans


def post(name, body, *, sender, **headers):
    """What a peer sends to this node, as its web server receives it."""
    path = f"/raft/rpc/{name}/"
    signed = Signer(SECRETS, "raft-config", sender).sign_request("POST", path, body, receiver="a")
    return Client().post(path, body, content_type="application/json", headers={**signed, **headers})


class Deaf(BaseHTTPRequestHandler):
    """Keeps what it is sent, and refuses it."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.received.append(dict(self.headers))
        self.send_response(503)
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture
def peer_url():
    """A real server on loopback, and the headers that came to it."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Deaf) as server:
        server.received = []
        thread = Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}/raft", server.received
        server.shutdown()
        thread.join()


def by_name(spans):
    return {span.name: span for span in spans()}


def test_proposer_sends_the_leader_the_span_it_waits_in(node, spans, peer_url):
    url, received = peer_url
    node.receive(from_peer(node, append(1)))

    def call_until_answered(_id, _url, name, payload, _timeout_seconds):
        transport = transport_for(node.config)
        transport._clocks.note_reply("b", {})  # or a ping would come before the change
        return transport.call("b", url, name, payload, PATIENCE_SECONDS)

    node.transport.call = call_until_answered
    with pytest.raises(OutcomeUnknownError):
        config.update({"X": 2}, timeout_seconds=0)
    found = by_name(spans)
    write, ask = found["raft_config.write"], found["raft_config.propose"]
    assert ask.parent.span_id == write.context.span_id
    assert write.parent is None
    trace_ids = {headers["traceparent"].split("-")[1] for headers in received}
    assert trace_ids == {f"{write.context.trace_id:032x}"}


def test_leader_continues_the_trace_of_the_proposer_to_the_followers(node, spans, peer_url):
    url, received = peer_url
    elect(node)
    http, send = transport_for(node.config), node.transport.send

    def both(envelope, base_url):
        try:
            http.send(envelope, url)
        except PeerUnavailableError:
            return send(envelope, base_url)

    node.transport.send = both
    body = dump_json({"commands": [put("X", "1")]}).encode()
    assert post("propose", body, sender="b", traceparent=PARENT).status_code == 200

    def sent():
        return [span for span in spans() if span.name == "raft_config.raft"]

    def traceparents():
        return {headers["traceparent"] for headers in received if "traceparent" in headers}

    # Two at least: b, who waits for it, may be told at once that it is committed.
    eventually(lambda: {span.attributes["raft_config.peer"] for span in sent()} == {"b", "c"})
    propose = by_name(spans)["raft_config.propose"]
    assert (propose.context.trace_id, propose.parent.span_id) == (TRACE, 0xB7AD6B7169203331)
    eventually(
        lambda: (
            traceparents() == {f"00-{TRACE:032x}-{span.context.span_id:016x}-01" for span in sent()}
        )
    )
    assert {span.parent.span_id for span in sent()} == {propose.context.span_id}


def test_follower_continues_the_trace_of_the_leader(node, spans):
    body = encode_envelope(from_peer(node, append(1)))
    assert post("raft", body, sender="b", traceparent=PARENT).status_code == 200
    (found,) = spans()
    assert (found.name, found.context.trace_id) == ("raft_config.raft", TRACE)
    assert found.attributes == {"raft_config.node": "a"}


def test_heartbeats_and_elections_make_no_span(node, spans):
    elect(node)
    node.clock.skipped += 0.2
    node.tick()
    assert post("describe", b"{}", sender="b").status_code == 200
    assert spans() == ()


def test_traceparent_of_a_stranger_makes_no_span(node, spans):
    answer = Client().post(
        "/raft/rpc/raft/",
        b"{}",
        "application/json",
        headers={
            "traceparent": PARENT,
        },
    )
    assert answer.status_code == 401
    assert spans() == ()


@pytest.mark.parametrize("header", ["", "x", "00-0-0-00", "9" * 5000, f"{PARENT}-more"])
def test_malformed_traceparent_changes_nothing_but_the_trace(node, spans, header):
    body = encode_envelope(from_peer(node, append(1)))
    assert post("raft", body, sender="b", traceparent=header).status_code == 200
    assert node.state.leader_id == "b"


def test_span_has_no_value_and_no_text_of_an_error(node, spans):
    node.transport.answers["propose"] = lambda **_: {"index": 0, "term": 1, "generation": ""}
    node.receive(from_peer(node, append(1)))

    def fail(**_):
        raise PeerUnavailableError("it said: hunter2")

    node.transport.answers["propose"] = fail
    with pytest.raises(OutcomeUnknownError):
        config.update({"KEY": "hunter2"}, timeout_seconds=0.1)
    (found,) = spans()
    assert (found.name, found.status.description) == ("raft_config.write", "OutcomeUnknownError")
    assert "hunter2" not in found.to_json()


MISSING = "sys.modules['opentelemetry'] = None"
EMPTY_NAMESPACE = (
    "found = sys.modules['opentelemetry'] = types.ModuleType('opentelemetry'); found.__path__ = []"
)


@pytest.mark.parametrize("lack", [MISSING, EMPTY_NAMESPACE], ids=["missing", "empty namespace"])
def test_everything_works_without_the_tracing_library(lack):
    program = (
        f"import sys, types; {lack}\n"
        "from raft_config import compat\n"
        "from raft_config.transport import tracing\n"
        "def work(): return None\n"
        "with tracing.writing('a'), tracing.asking('raft', 'b'): assert tracing.headers() == {}\n"
        "with tracing.answering('raft', 'a', {'traceparent': 'x'}): pass\n"
        "with compat.without_instrumentation(): pass\n"
        "assert tracing.with_current_trace(work) is work\n"
        "assert not tracing.IS_AVAILABLE\n"
    )
    done = subprocess.run(  # noqa: S603 - our own program
        [sys.executable, "-c", program], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    assert tracing.IS_AVAILABLE

"""How etcd is called, without an etcd: its gateway is played by a server on loopback."""

import json

import pytest

from raft_config.conf import EtcdOptions
from raft_config.exceptions import PeerRejectedError, PeerUnavailableError, UnavailableError
from raft_config.node.etcd.client import EtcdClient, OutOfSpaceError, encoded
from raft_config.node.etcd.log import EtcdLog

from ...app.transport.certificates import make_certificate, use_tls
from ...app.transport.server import plain, serving

ANSWER = {"header": {"revision": "1"}}
GOOD = plain(200, json.dumps(ANSWER).encode())


@pytest.fixture
def client():
    made = []

    def make(*endpoints, timeout_seconds=5.0, **options):
        found = EtcdOptions(endpoints=endpoints, **options)
        made.append(EtcdClient(found, timeout_seconds=timeout_seconds))
        return made[-1]

    yield make
    for client in made:
        client.close()


def test_requests_share_a_kept_connection(client):
    with serving(GOOD) as server:
        calling = client(server.url)
        assert [calling.request("kv/range", {"key": "eA=="}) for _ in range(3)] == [ANSWER] * 3
        assert server.connections == 1
        assert json.loads(server.requests[0].body) == {"key": "eA=="}


def test_nothing_was_stored_where_no_endpoint_could_be_reached(client):
    calling = client("http://127.0.0.1:1", "http://127.0.0.1:2")
    with pytest.raises(UnavailableError, match="ConnectionRefusedError") as caught:
        calling.request("kv/txn", {})
    assert not isinstance(caught.value, PeerUnavailableError)


def break_off(handler):
    handler.close_connection = True


def break_off_within_the_body(handler):
    handler.send_response(200)
    handler.send_header("Content-Length", "100")
    handler.end_headers()
    handler.wfile.write(b'{"header"')
    handler.close_connection = True


def fall_silent(handler):
    handler.rfile.read(1)  # until the caller has gone


@pytest.mark.parametrize("answer", [break_off, break_off_within_the_body, fall_silent])
def test_an_answer_that_is_lost_leaves_open_whether_it_was_stored(client, answer):
    with serving(answer) as server, pytest.raises(PeerUnavailableError):
        client(server.url, timeout_seconds=0.2).request("kv/txn", {})
    assert len(server.requests) == 1


def test_change_is_sent_only_to_a_member_that_has_answered(client):
    with serving(fall_silent) as hung, serving(fall_silent) as other:
        with pytest.raises(UnavailableError, match="ReadTimeoutError") as caught:
            client(hung.url, other.url, timeout_seconds=0.3).request("kv/txn", {"change": 1})
        assert not isinstance(caught.value, PeerUnavailableError)  # so nothing was stored
    assert [b"change" in request.body for request in hung.requests + other.requests] == [
        False,
        False,
    ]


def test_redirect_is_not_followed(client):
    with (
        serving(GOOD) as other,
        serving(plain(307, b"", {"Location": other.url})) as server,
        pytest.raises(PeerRejectedError, match="status 307"),
    ):
        client(server.url).request("kv/txn", {})
    assert other.requests == []


def test_watch_tells_each_event_as_it_comes(client):
    def stream(handler):
        handler.send_response(200)
        handler.send_header("Transfer-Encoding", "chunked")
        handler.end_headers()
        for line in (b'{"result": {"created": true}}\n', b'{"result": {"events": [{}]}}\n'):
            handler.wfile.write(b"%x\r\n%s\r\n" % (len(line), line))
        handler.rfile.read(1)  # leaves the stream open until the watcher goes

    with serving(stream) as server:
        watch = client(server.url).watch("tail")
        assert [next(watch), next(watch)] == [None, None]
        watch.close()


def test_both_sides_prove_themselves_by_certificates(client, tmp_path):
    own, etcds = (make_certificate(tmp_path / f"{name}.pem", name) for name in ("own", "etcd"))
    with serving(GOOD) as server:
        url = use_tls(server, etcds, client=own)
        assert client(url, ca=etcds, cert=own, key=own).request("kv/range", {}) == ANSWER
        for options in (
            {"cert": own},  # etcd's certificate is not trusted
            {"ca": etcds},
            {"ca": "/no/such/file"},
            {"ca": etcds, "cert": "/no/such/file"},
        ):
            with pytest.raises(PeerRejectedError, match="Correct CA, CERT and KEY"):
                client(url, **options).request("kv/range", {})


def in_turn(*answers):
    """Each request gets the next answer."""
    following = iter(answers)

    def answer(handler):
        next(following)(handler)

    return answer


def refusal(status, code, message):
    """As etcd's gateway reports an error of gRPC."""
    body = {"error": message, "code": code, "message": message, "details": []}
    return plain(status, json.dumps(body).encode())


def test_login_is_renewed_when_a_stream_refuses_the_token(client):
    old = plain(401, b'{"error": {"code": 16, "message": "etcdserver: invalid auth token"}}')
    token = plain(200, json.dumps({**ANSWER, "token": "t"}).encode())
    with serving(in_turn(token, old, token, GOOD)) as server:
        calling = client(server.url, user="raft", password="for a test")
        assert calling.request("lease/keepalive", {}) == ANSWER


def test_learner_among_the_endpoints_is_skipped(client):
    learner = refusal(400, 9, "etcdserver: rpc not supported for learner")
    with serving(learner) as one, serving(GOOD) as other:
        assert client(one.url, other.url).request("kv/txn", {}) == ANSWER
        with pytest.raises(UnavailableError, match="is a learner") as caught:
            client(one.url).request("kv/txn", {})
    assert not isinstance(caught.value, PeerUnavailableError)  # so nothing was stored


def test_login_is_renewed_when_users_were_changed_in_etcd(client):
    old = refusal(400, 3, "etcdserver: revision of auth store is old")
    token = plain(200, json.dumps({**ANSWER, "token": "t"}).encode())
    with serving(in_turn(token, old, token, GOOD)) as server:
        calling = client(server.url, user="raft", password="for a test")
        assert calling.request("kv/txn", {}) == ANSWER
    assert len(server.requests) == 4


def test_overloaded_etcd_has_stored_nothing(client):
    with (
        serving(refusal(429, 8, "etcdserver: too many requests")) as server,
        pytest.raises(UnavailableError, match=r"overloaded\. This attempt changed") as caught,
    ):
        client(server.url).request("kv/txn", {})
    assert not isinstance(caught.value, (PeerUnavailableError, OutOfSpaceError))


@pytest.mark.parametrize("is_stored", [True, False])
def test_change_that_reaches_the_quota_may_be_stored(client, is_stored):
    """The error is the same as for the changes that etcd refuses from then on."""
    full = refusal(429, 8, "etcdserver: mvcc: database space exceeded")
    kvs = [{"key": encoded(b"/p/log/1"), "value": encoded(b"change")}] if is_stored else []
    looked = {**ANSWER, "responses": [{"response_range": {"kvs": kvs}}]}
    with serving(in_turn(full, plain(200, json.dumps(looked).encode()))) as server:
        log = EtcdLog(client(server.url), "/p")
        if is_stored:
            assert log.append([b"change"], "g", after=0) == 1
        else:
            with pytest.raises(UnavailableError, match="has reached its quota"):
                log.append([b"change"], "g", after=0)


def test_state_of_an_etcd_that_tells_it_only_to_root_is_left_out(client):
    with serving(refusal(403, 7, "etcdserver: permission denied")) as server:
        calling = client(server.url)
        assert calling.status(server.url) == {}
        with pytest.raises(PeerRejectedError, match="what its user may do there"):
            calling.request("kv/txn", {})


def test_page_has_its_own_tail_although_another_thread_remembers_an_older_one(client):
    """With the older one, a node would conclude that etcd has lost entries."""

    class OvertakenLog(EtcdLog):
        _tail = property(lambda _log: 3, lambda _log, _tail: None)

    values = [
        b'{"generation": "g", "term": 1, "format": 1}',
        b"7",
        b'{"index": 1, "size_bytes": 0, "digest": ""}',
        b"g",
    ]
    ranges = [{"kvs": [{"key": encoded(b"key"), "value": encoded(value)}]} for value in values]
    no_nodes_ahead = no_entries = {}
    responses = [{"response_range": pairs} for pairs in (*ranges, no_nodes_ahead, no_entries)]
    with serving(plain(200, json.dumps({**ANSWER, "responses": responses}).encode())) as server:
        assert OvertakenLog(client(server.url), "/p").read(8).tail == 7

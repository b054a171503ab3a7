"""The sessions for peers: what ours leave out, and a project's own, against servers on loopback."""

import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import pytest
import requests
from django.test import override_settings
from urllib3.exceptions import MaxRetryError, SSLError

from raft_config.conf import get_config
from raft_config.exceptions import (
    ConfigurationError,
    PeerRejectedError,
    PeerUnavailableError,
    UnusableAnswerError,
)
from raft_config.transport import sessions, wire
from raft_config.transport.client import transport_for

from ...support.peers import PATIENCE_SECONDS
from ...system.installed.site import blocks
from .certificates import make_certificate, use_tls
from .server import REPLY, REQUEST, SECRET, plain, serving, signed, signer

GOOD = signed(200, wire.encode_envelope(REPLY))
OPTIONS = {}
"""What `project_session` gives to each session that it makes."""


def project_session():
    made = requests.Session()
    for name, value in OPTIONS.items():
        setattr(made, name, value)
    return made


shared_session = requests.Session()


@pytest.fixture(autouse=True)
def no_options():
    yield
    OPTIONS.clear()


@pytest.fixture
def transport():
    """Make the transport of node a, with this SESSION."""
    made = []

    def make(session=None):
        config = {
            "NODE_ID": "a",
            "CLUSTER_ID": "demo",
            "SECRETS": [SECRET],
            "RPC_TIMEOUT_SECONDS": PATIENCE_SECONDS,
            "SESSION": session,
        }
        with override_settings(RAFT_CONFIG=config):
            made.append(transport_for(get_config()))
        return made[-1]

    yield make
    for session in made:
        session.close()


OWN = f"{__name__}.project_session"


# -- the project's own


def test_session_of_the_page_proves_a_node_by_its_certificate(transport, tmp_path, monkeypatch):
    """docs/cluster/deployment.md: the paths alone are replaced."""
    module, setting = blocks(
        "docs/cluster/deployment.md", "Client certificates, or a proxy, between the nodes", "python"
    )
    a, b = (make_certificate(tmp_path / f"{name}.pem", name) for name in "ab")
    for name, path in {"ca.pem": b, "a.example.com.pem": a, "a.example.com.key": a}.items():
        module = module.replace(f"/etc/ssl/shop/{name}", path)
    (tmp_path / "mysite").mkdir()
    (tmp_path / "mysite" / "peers.py").write_text(module)
    monkeypatch.syspath_prepend(tmp_path)
    names = {"RAFT_CONFIG": {}}
    exec(setting, names)  # noqa: S102 - our own page
    with serving(GOOD) as server:
        url = use_tls(server, b, client=a)
        assert transport(names["RAFT_CONFIG"]["SESSION"]).send(REQUEST, url) == REPLY


def test_only_a_node_with_the_right_certificate_gets_through(transport, tmp_path):
    a, b = (make_certificate(tmp_path / f"{name}.pem", name) for name in "ab")
    stranger = make_certificate(tmp_path / "c.pem", "c")
    with serving(GOOD) as server:
        url = use_tls(server, b, client=a)
        OPTIONS.update(verify=b, cert=a)
        mutual = transport(OWN)
        assert [mutual.send(REQUEST, url) for _ in range(3)] == [REPLY] * 3
        for cert in (None, stranger):
            OPTIONS.update(verify=b, cert=cert)
            with pytest.raises(PeerRejectedError, match="Correct the URL, or the certificates"):
                transport(OWN).send(REQUEST, url)
        OPTIONS.update(verify=stranger, cert=a)
        with pytest.raises(PeerRejectedError, match=r"Node a does not trust .* verify failed"):
            transport(OWN).send(REQUEST, url)
        assert len(server.requests) == 3


def test_reply_damaged_within_tls_does_not_say_what_the_peer_did():
    reason = SSLError(ssl.SSLError(1, "[SSL: DECRYPTION_FAILED_OR_BAD_RECORD_MAC]"))
    error = requests.exceptions.SSLError(MaxRetryError(None, "/raft", reason))
    assert sessions.classify_failure(error) == (PeerUnavailableError, reason)


def test_file_of_a_certificate_that_is_missing_is_named(transport):
    OPTIONS.update(cert="/no/such/file.pem")
    with serving(GOOD) as server, pytest.raises(PeerRejectedError, match=r"/no/such/file\.pem"):
        transport(OWN).send(REQUEST, server.url.replace("http:", "https:"))


def test_proxy_of_the_projects_session_is_used(transport):
    def answer_for_the_peer(handler):
        asked.append(handler.path)
        handler.path = urlsplit(handler.path).path
        GOOD(handler)

    asked = []
    with serving(answer_for_the_peer) as proxy:
        OPTIONS.update(proxies={"http": proxy.url})
        assert transport(OWN).send(REQUEST, "http://node-b.invalid/raft") == REPLY
    assert asked == ["http://node-b.invalid/raft/rpc/raft/"]


def test_each_peer_has_a_session_of_its_own(transport, monkeypatch):
    made = []
    monkeypatch.setattr(
        sessions, "default_session", lambda: made.append(project_session()) or made[-1]
    )
    calling = transport()
    with serving(GOOD) as one, serving(GOOD) as other:
        for server in (one, other, one):
            calling.send(REQUEST, server.url)
    assert len(made) == 2


def test_session_may_be_named_itself(transport):
    hooked = []
    shared_session.hooks["response"].append(lambda response, **_: hooked.append(response.url))
    with serving(GOOD) as server:
        assert transport(f"{__name__}.shared_session").send(REQUEST, server.url) == REPLY
        assert hooked == [f"{server.url}/rpc/raft/"]


@pytest.mark.parametrize(
    ("path", "says"),
    [
        ("no.such", "does not return a session: ModuleNotFoundError: No module named 'no'"),
        ("builtins.dict", r"must be or return a requests\.Session, not dict"),
        ("builtins.iter", "does not return a session: TypeError"),
    ],
)
def test_wrong_session_is_reported_with_the_name_of_the_setting(transport, path, says):
    with (
        override_settings(RAFT_CONFIG={"SESSION": path}),
        pytest.raises(ConfigurationError) as caught,
    ):
        sessions.make_session(get_config())
    assert caught.match(says)
    with pytest.raises(PeerRejectedError, match=r'RAFT_CONFIG\["SESSION"\]'):
        transport(path).send(REQUEST, "http://127.0.0.1:1/raft")


# -- ours


def test_cookies_are_neither_kept_nor_sent(transport):
    def answer(handler):
        body = wire.encode_envelope(REPLY)
        caller = signer("b").verify_request("POST", handler.path, handler.headers, handler.body)
        headers = signer("b").sign_reply(caller, 200, body)
        handler.reply(200, body, {**headers, "Set-Cookie": "node=b; Path=/"})

    calling = transport()
    with serving(answer) as server:
        for _ in range(2):
            calling.send(REQUEST, server.url)
        assert [request.headers["Cookie"] for request in server.requests] == [None, None]


def test_body_of_a_redirect_is_read_up_to_the_limit(transport):
    """`requests` reads it whole, also when the redirect is not followed."""
    answer = plain(302, b"x" * (wire.MAX_REPLY_BYTES + 1), {"Location": "http://127.0.0.1:1/"})
    with serving(answer) as server, pytest.raises(UnusableAnswerError, match="more than"):
        transport().send(REQUEST, server.url)


def test_authorities_of_the_system_are_trusted_and_no_others(transport, tmp_path, monkeypatch):
    certificate = make_certificate(tmp_path / "b.pem", "b")
    with serving(GOOD) as server:
        url = use_tls(server, certificate)
        with pytest.raises(PeerRejectedError, match="certificate verify failed"):
            transport().send(REQUEST, url)
        monkeypatch.setenv("SSL_CERT_FILE", certificate)
        assert transport().send(REQUEST, url) == REPLY


def test_shared_tls_context_of_requests_is_not_used(transport, tmp_path, monkeypatch):
    """As in requests 2.32.3 and 2.32.4. `.ci/more moving` runs this file with those releases."""
    method = "build_connection_pool_key_attributes"
    original = getattr(requests.adapters.HTTPAdapter, method, None)  # older releases lack it

    def with_shared_context(*arguments):
        host, options = original(*arguments)
        return host, {**options, "ssl_context": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)}

    monkeypatch.setattr(requests.adapters.HTTPAdapter, method, with_shared_context, raising=False)
    certificate = make_certificate(tmp_path / "b.pem", "b")
    monkeypatch.setenv("SSL_CERT_FILE", certificate)
    with serving(GOOD) as server:
        assert transport().send(REQUEST, use_tls(server, certificate)) == REPLY


def test_connection_that_ends_within_the_handshake_is_no_refusal(transport):
    """A proxy that is stopping does this, or a forwarded port with nothing behind it."""
    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor(1) as pool:
        url = f"https://127.0.0.1:{server.getsockname()[1]}/raft"
        sending = pool.submit(transport().send, REQUEST, url)
        with server.accept()[0] as connection:
            connection.shutdown(socket.SHUT_WR)
            with pytest.raises(PeerUnavailableError, match="does not answer"):
                sending.result()

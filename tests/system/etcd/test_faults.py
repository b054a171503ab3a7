"""etcd dies, comes back, takes a change and does not say so, or asks who is there."""

import http.client
import ipaddress
import itertools
import json
import math
import shutil
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from datetime import datetime, timedelta, timezone
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID
from django.test import Client

from benchmarks.nodes import free_ports
from raft_config import config, history
from raft_config.conf import ETCD, EtcdOptions
from raft_config.core.events import Wake
from raft_config.exceptions import (
    OutcomeUnknownError,
    PeerRejectedError,
    PeerUnavailableError,
    UnavailableError,
)
from raft_config.health import require_values
from raft_config.live import freshness
from raft_config.node import following
from raft_config.node.etcd.client import EtcdClient, encoded
from raft_config.node.etcd.roster import Announcement, Roster
from raft_config.node.node import get_node
from raft_config.state_machine import Command, encode_command
from tests.app.cli.conftest import run
from tests.support.alerts import assert_firing
from tests.support.peers import Clock, eventually, put

from .conftest import settings_for
from .server import HOST, Etcd, needs_etcd
from .test_node import OtherNode, text

pytestmark = needs_etcd


@pytest.fixture
def mortal(transactional_db, own_etcd, tmp_path, set_raft_config):
    """A node whose etcd may be killed."""
    more = {"WRITE_TIMEOUT_SECONDS": 1.0}
    set_raft_config(settings_for(own_etcd, tmp_path, **more))
    found = get_node()
    yield found
    found.close()


def test_wait_fetches_the_values_without_becoming_a_driver(mortal, monkeypatch):
    with pytest.raises(UnavailableError, match="nothing applied"):
        require_values()
    assert run("wait").code == 0
    require_values()

    OtherNode(mortal).write(put("LIMIT", text(30)))
    monkeypatch.setattr(mortal, "clock", lambda: time.time() + 145)  # as after a reboot
    with pytest.raises(UnavailableError, match="not following"):
        require_values()
    assert run("wait").code == 0
    assert (config.LIMIT, mortal.roster.read().nodes) == (30, {})


def test_wait_gives_up_on_a_new_node_while_etcd_is_down(mortal, own_etcd):
    own_etcd.kill()
    ended = run("wait", "--timeout", "1")
    assert ended.code == 3
    assert "nothing applied" in ended.error


def test_node_that_lacks_what_etcd_has_gets_no_visitors_unless_etcd_is_down(
    mortal, own_etcd, client, monkeypatch
):
    def problems():
        return client.get("/raft/health/values").json().get("problems", [])

    monkeypatch.setattr(following, "POLL_SECONDS", 0.0)
    monkeypatch.setattr(freshness, "LATE_SECONDS", 0.0)
    config.set("LIMIT", 20)
    other = OtherNode(mortal)
    other.write(put("LIMIT", text(5)))
    mortal.pull()
    assert problems() == []
    mortal.process(Wake())
    other.write(put("LIMIT", text(6)))  # and no driver pulls it
    eventually(lambda: problems() == ["not following"])
    mortal.pull()
    own_etcd.kill()
    mortal.process(Wake())
    assert (problems(), config.LIMIT) == ([], 6)


def test_max_age_fails_only_while_etcd_has_been_silent_for_that_long(mortal, own_etcd, client):
    def status(query="?max_age=100"):
        return client.get(f"/raft/health/values{query}").status_code

    def drive_after(seconds):
        mortal.clock.skipped += seconds
        mortal.run_for(0.1)

    mortal.clock = Clock()
    config.set("LIMIT", 20)
    drive_after(200)  # without any change
    assert status() == 200
    own_etcd.kill()
    drive_after(50)
    assert status() == 200
    drive_after(51)
    assert (status(), status("")) == (503, 200)
    own_etcd.start()
    drive_after(0)
    assert status() == 200


def test_halted_node_gets_no_visitors_only_if_another_node_goes_on(mortal, client, monkeypatch):
    def answer():
        found = client.get("/raft/health/values").json()
        return found.get("problems", []), "halted" in found["warnings"]

    monkeypatch.setattr(following, "POLL_SECONDS", 0.0)
    monkeypatch.setattr(following, "WAIT_SECONDS", 20.0)
    config.set("LIMIT", 20)
    OtherNode(mortal).write(put("LIMIT", text(5)))
    mortal.storage.halt("Upgrade this node.")
    for is_halted, problems in (True, []), (False, ["not following"]):
        other = Roster(
            mortal.etcd.client,
            mortal.config.etcd.prefix,
            f"other {is_halted}",
            partial(Announcement, "9", 9, is_halted),
        )
        other.announce()
        assert answer() == (problems, True)


def test_without_etcd_reads_go_on_and_writes_say_what_to_look_at(mortal, own_etcd):
    config.set("LIMIT", 20)
    own_etcd.kill()
    with pytest.raises(UnavailableError, match="etcdctl endpoint health"):
        config.set("LIMIT", 30)
    with pytest.raises(UnavailableError, match="etcdctl endpoint health"):
        config.read("LIMIT", consistency="linearizable")
    assert config.LIMIT == 20

    def driver_has_noticed():
        mortal.run_for(0.1)
        return mortal.state.leader_id is None

    eventually(driver_has_noticed)
    own_etcd.start()
    assert config.set("LIMIT", 40) == 3
    assert mortal.state.leader_id == ETCD


def test_driver_tells_once_that_etcd_is_away_and_once_that_it_is_back(mortal, own_etcd, caplog):
    mortal.run_for(0.1)
    own_etcd.kill()
    mortal.run_for(2.0)
    own_etcd.start()
    eventually(lambda: mortal.run_for(2.0) or mortal.state.leader_id == ETCD)
    messages = [record.message for record in caplog.records if "etcd" in record.message]
    assert ["cannot read from" in message for message in messages] == [True, False]
    assert "again" in messages[1]


def test_driver_tells_that_etcd_has_come_back_empty(mortal, own_etcd, caplog):
    config.set("LIMIT", 20)
    own_etcd.kill()
    eventually(lambda: mortal.run_for(0.1) or "ConnectionRefusedError" in caplog.text)
    shutil.rmtree(own_etcd.folder / "etcd")
    own_etcd.start()
    eventually(lambda: mortal.run_for(0.1) or "etcd has no settings" in caplog.text)


def test_driver_follows_a_full_etcd_and_tells_once_that_it_is_full(mortal, own_etcd, caplog):
    mortal.pull()
    OtherNode(mortal).write(put("LIMIT", text(20)))
    own_etcd.request("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE"})
    mortal.run_for(4.0)
    assert config.LIMIT == 20
    messages = [record.message for record in caplog.records if "from etcd" in record.message]
    assert ["has reached its quota" in message for message in messages] == [True]


@pytest.mark.parametrize("name", ["tail", "snapshot", "generation"])
def test_deleted_key_is_reported_with_its_remedy(etcd_node, shared_etcd, name):
    config.set("LIMIT", 20)
    key = encoded(f"{etcd_node.etcd.prefix}/{name}".encode())
    shared_etcd.request("kv/deleterange", {"key": key})
    with pytest.raises(PeerRejectedError, match=r"were deleted.*etcdctl del"):
        etcd_node.pull()
    if name != "snapshot":  # an append does not read it
        with pytest.raises(PeerRejectedError, match=r"were deleted.*etcdctl del"):
            config.set("LIMIT", 30)


def test_alerts_are_quiet_until_etcd_is_down(mortal, own_etcd):
    config.set("LIMIT", 20)
    mortal.run_for(0.1)
    assert_firing()
    own_etcd.kill()

    def driver_has_noticed():
        mortal.run_for(0.1)
        return mortal.state.leader_id is None

    eventually(driver_has_noticed)
    assert_firing("NotReady")
    answer = Client().get("/raft/health/values")
    assert (answer.status_code, answer.json()["warnings"]) == (200, ["no leader"])


class Proxy:
    """Between the node and etcd: lets a request through, and loses so many answers to changes."""

    def __init__(self, etcd):
        self.losses = 0
        self.silence_seconds = 0.0
        proxy = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                connection = http.client.HTTPConnection(HOST, etcd.port, timeout=10)
                connection.request("POST", self.path, body)
                answer = connection.getresponse()
                content = answer.read()
                connection.close()
                changes = any(
                    "request_put" in operation for operation in json.loads(body).get("success", ())
                )
                if changes and proxy.losses:
                    proxy.losses -= 1
                    time.sleep(proxy.silence_seconds)
                    self.close_connection = True
                    return
                self.send_response(answer.status)
                self.send_header("Content-Length", str(len(content)))
                self.end_headers()
                self.wfile.write(content)

            def log_message(self, *_):
                pass

        self.server = ThreadingHTTPServer((HOST, 0), Handler)
        self.server.daemon_threads = True
        self.url = f"http://{HOST}:{self.server.server_port}"
        self.thread = threading.Thread(target=self.server.serve_forever, args=(0.05,))
        self.thread.start()

    def close(self):
        self.server.shutdown()
        self.thread.join()
        self.server.server_close()


@pytest.fixture
def proxy(shared_etcd):
    made = Proxy(shared_etcd)
    yield made
    made.close()


@pytest.fixture
def behind_proxy(transactional_db, proxy, tmp_path, set_raft_config):
    more = {"WRITE_TIMEOUT_SECONDS": 2.0}
    set_raft_config(settings_for(proxy, tmp_path, **more))
    found = get_node()
    config.set("LIMIT", 10)
    yield found
    found.etcd.client.close()
    found.close()


def test_change_whose_answer_is_lost_is_made_once(behind_proxy, proxy):
    proxy.losses = 1
    config.set("LIMIT", 20)
    assert config.LIMIT == 20
    assert proxy.losses == 0
    assert behind_proxy.etcd.read(1).tail == 3  # the second attempt finds it there
    assert len(history.changes(names=["LIMIT"])) == 2


def test_change_that_a_silent_endpoint_has_stored_is_found_by_way_of_the_next(
    transactional_db, proxy, shared_etcd, tmp_path, set_raft_config
):
    given = settings_for(proxy, tmp_path, WRITE_TIMEOUT_SECONDS=0.5)
    given["ETCD"]["ENDPOINTS"].append(shared_etcd.url)
    set_raft_config(given)
    config.set("LIMIT", 10)
    proxy.losses, proxy.silence_seconds = 1, 1.0
    assert config.set("LIMIT", 20) == 3  # it was told that nothing was changed
    assert config.LIMIT == 20
    get_node().close()


def test_change_whose_answers_are_all_lost_is_unknown_and_a_retry_tells(behind_proxy, proxy):
    proxy.losses = 1000
    with pytest.raises(OutcomeUnknownError, match="mine"):
        config.set("LIMIT", 20, request_id="mine")
    proxy.losses = 0
    assert config.set("LIMIT", 20, request_id="mine") == 3
    assert len(history.changes(names=["LIMIT"])) == 2


@pytest.fixture
def three_members(tmp_path):
    first = free_ports(6)
    ports = {name: first + 2 * number for number, name in enumerate("xyz")}
    members = ",".join(f"{name}=http://{HOST}:{port + 1}" for name, port in ports.items())

    def start(name):
        (tmp_path / name).mkdir()
        return Etcd(tmp_path / name, ports[name], name=name, initial_cluster=members)

    with ThreadPoolExecutor(3) as pool:
        started = list(pool.map(start, ports))
    yield started
    for member in started:
        member.kill()


def test_new_process_does_not_wait_for_a_member_that_hangs(
    transactional_db, three_members, tmp_path, set_raft_config
):
    hung, *others = three_members
    hung.process.send_signal(signal.SIGSTOP)
    eventually(lambda: all(_has_other_leader(member, others) for member in others))
    given = settings_for(hung, tmp_path, WRITE_TIMEOUT_SECONDS=120)
    given["ETCD"]["ENDPOINTS"] += [member.url for member in others]
    set_raft_config(given)
    began = time.monotonic()
    config.set("LIMIT", 20)
    assert time.monotonic() - began < given["WRITE_TIMEOUT_SECONDS"] / 2
    assert config.LIMIT == 20
    get_node().close()


def _has_other_leader(member, others):
    ids = [other.request("maintenance/status", {})["header"]["member_id"] for other in others]
    return member.request("maintenance/status", {}).get("leader") in ids


def test_slow_first_attempt_is_not_blamed_on_other_writers(mortal, monkeypatch):
    config.set("LIMIT", 20)
    # So this node guesses the wrong tail.
    OtherNode(mortal).write(encode_command(Command("other", {"LIMIT": text(25)})))
    seconds = itertools.count(step=60)
    monkeypatch.setattr(mortal, "monotonic", lambda: next(seconds))
    assert mortal.store(Command("slow", {"LIMIT": text(30)}), 1.0) == 4


def test_next_endpoint_is_asked_when_one_is_away(shared_etcd):
    options = EtcdOptions(endpoints=("http://127.0.0.1:1", shared_etcd.url))
    client = EtcdClient(options, timeout_seconds=5.0)
    assert client.request("kv/range", {"key": "eA=="})["header"]
    assert client._preferred == 1
    client.close()


@contextmanager
def somebody(status, body, *, seconds=0.0):
    """The URL of a server that gives this answer to every request, after so long."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            time.sleep(seconds)
            with suppress(OSError):  # who asked may have gone
                self.send_response(status)
                self.end_headers()
                self.wfile.write(body)

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer((HOST, 0), Handler) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.05,))
        thread.start()
        try:
            yield f"http://{HOST}:{server.server_port}"
        finally:
            server.shutdown()
            thread.join()


@pytest.mark.parametrize(
    ("status", "body"), [(404, b"<html>not here"), (200, b"<html>Welcome"), (200, b'{"ok": true}')]
)
def test_what_is_no_etcd_is_reported(status, body):
    with somebody(status, body) as url:
        client = EtcdClient(EtcdOptions(endpoints=(url,)), timeout_seconds=5.0)
        message = rf"status {status}: .*{body.decode()[-4:]}.*Correct"
        with pytest.raises(PeerRejectedError, match=message):
            client.request("kv/range", {})
        client.close()


@pytest.mark.parametrize(
    ("status", "body"), [(429, b'{"code": 8, "message": "no space"}'), (403, b'{"code": 7}')]
)
def test_refusal_of_the_next_endpoint_does_not_promise_that_nothing_was_stored(status, body):
    with somebody(200, b"{}", seconds=0.4) as silent, somebody(status, body) as refusing:
        client = EtcdClient(EtcdOptions(endpoints=(silent, refusing)), timeout_seconds=0.2)
        client._answered_at = math.inf  # it has fallen silent just now
        with pytest.raises(PeerUnavailableError, match=f"status {status}"):
            client.request("kv/txn", {})
        client.close()


def test_client_logs_in_again_after_etcd_was_restored(own_etcd, tmp_path):
    for _ in range(50):  # a restored etcd takes long to reach the index in the token
        own_etcd.request("kv/put", {"key": "eA==", "value": "eA=="})
    own_etcd.require_login()
    known = EtcdOptions(endpoints=(own_etcd.url,), user="root", password="the root's")
    client = EtcdClient(known, timeout_seconds=2.0)
    client.request("kv/range", {"key": "eA=="})
    own_etcd.ctl("snapshot", "save", str(tmp_path / "backup"))
    own_etcd.restore(tmp_path / "backup")

    with suppress(PeerUnavailableError):
        client.request("kv/range", {"key": "eA=="})

    assert client.request("kv/range", {"key": "eA=="})["kvs"]
    client.close()


def test_login_is_asked_for_and_asked_for_again_when_etcd_has_forgotten_it(own_etcd):
    own_etcd.require_login()
    known = EtcdOptions(endpoints=(own_etcd.url,), user="root", password="the root's")
    client = EtcdClient(known, timeout_seconds=5.0)
    assert client.request("kv/range", {"key": "eA=="})["header"]
    client._token = "one of another day"
    assert client.request("kv/range", {"key": "eA=="})["header"]
    for options in (
        EtcdOptions(endpoints=(own_etcd.url,)),
        EtcdOptions(endpoints=(own_etcd.url,), user="root", password="guessed"),
    ):
        with pytest.raises(PeerRejectedError, match=r"Correct RAFT_CONFIG\['ETCD'\]"):
            EtcdClient(options, timeout_seconds=5.0).request("kv/range", {"key": "eA=="})
    client.close()


@pytest.fixture
def certificates(tmp_path):
    """One of an authority of the test's own, for etcd and for its client alike."""
    now = datetime.now(timezone.utc)
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "etcd of the tests")])
    made = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=1))
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .add_extension(
            x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(HOST))]),
            critical=False,
        )
        .sign(key, hashes.SHA256())
    )
    paths = {"cert": tmp_path / "cert.pem", "key": tmp_path / "key.pem"}
    paths["cert"].write_bytes(made.public_bytes(serialization.Encoding.PEM))
    paths["key"].write_bytes(
        key.private_bytes(
            serialization.Encoding.PEM,
            serialization.PrivateFormat.PKCS8,
            serialization.NoEncryption(),
        )
    )
    return {name: str(path) for name, path in paths.items()}


def test_certificates_are_asked_for_on_both_sides(certificates, tmp_path):
    cert, key = certificates["cert"], certificates["key"]
    server = Etcd(
        tmp_path, cert_file=cert, key_file=key, trusted_ca_file=cert, client_cert_auth="true"
    )
    try:
        known = EtcdOptions(endpoints=(server.url,), ca=cert, cert=cert, key=key)
        client = EtcdClient(known, timeout_seconds=5.0)
        eventually(lambda: client.request("kv/range", {"key": "eA=="})["header"])
        client.close()
        for message, options in (
            ("no trusted certificate", EtcdOptions(endpoints=(server.url,))),
            ("invalid path", EtcdOptions(endpoints=(server.url,), ca="/no/such/file")),
            ("invalid path", EtcdOptions(endpoints=(server.url,), cert="/none", key="/none")),
        ):
            with pytest.raises(PeerRejectedError, match=f"{message}.*Correct CA, CERT and KEY"):
                EtcdClient(options, timeout_seconds=5.0).request("kv/range", {"key": "eA=="})
        stranger = EtcdClient(EtcdOptions(endpoints=(server.url,), ca=cert), timeout_seconds=5.0)
        with pytest.raises((PeerRejectedError, PeerUnavailableError)):
            stranger.request("kv/range", {"key": "eA=="})
    finally:
        server.kill()

"""An etcd of the tests' own, on loopback; for those who say RAFT_CONFIG_TEST_ETCD=1.

Debian: apt-get install etcd-server.
"""

from __future__ import annotations

import atexit
import json
import os
import shutil
import socket
import subprocess
import time
import urllib.request

import pytest

from benchmarks.nodes import free_ports

HOST = "127.0.0.1"
START_SECONDS = 30.0
ROOT = {"name": "root", "password": "the root's"}

needs_etcd = pytest.mark.skipif(
    os.environ.get("RAFT_CONFIG_TEST_ETCD") != "1", reason="needs etcd-server: see .ci/setup"
)


def old_etcd_folder():
    """The folder of the last etcd that is too old. .ci/more installs it."""
    return os.environ.get("RAFT_CONFIG_TEST_OLD_ETCD") or pytest.skip("needs etcd 3.4.16")


class Etcd:
    """One member; what it stores stays when it is killed."""

    def __init__(self, folder, port=None, **options):
        """`options` are those of etcd itself, with underscores."""
        self.folder = folder
        self.options = options
        self.port = port or free_ports(2)
        self.peer_port = self.port + 1
        scheme = "https" if "cert_file" in options else "http"
        self.url = f"{scheme}://{HOST}:{self.port}"
        self.process = None
        self.has_login = False
        self.start()

    def start(self):
        program = shutil.which("etcd")
        assert program is not None, "install etcd-server, or unset RAFT_CONFIG_TEST_ETCD"
        peer_url = f"http://{HOST}:{self.peer_port}"
        options = {
            "data-dir": str(self.folder / "etcd"),
            "listen-client-urls": self.url,
            "advertise-client-urls": self.url,
            "listen-peer-urls": peer_url,
            "initial-advertise-peer-urls": peer_url,
            "initial-cluster": f"default={peer_url}",
            "heartbeat-interval": "20",
            "election-timeout": "200",
            **{name.replace("_", "-"): value for name, value in self.options.items()},
        }
        with (self.folder / "etcd.log").open("ab") as log:
            self.process = subprocess.Popen(  # noqa: S603 - our own command
                [program, *(f"--{name}={value}" for name, value in options.items())],
                stdout=log,
                stderr=log,
            )
        self._wait_until_it_answers()

    def require_login(self):
        self.request("auth/user/add", ROOT)
        self.request("auth/role/add", {"name": "root"})
        self.request("auth/user/grant", {"user": "root", "role": "root"})
        self.request("auth/enable", {})
        self.has_login = True

    def kill(self):
        self.process.kill()
        self.process.wait()

    def ctl(self, *words):
        """Run etcdctl. Debian: apt-get install etcd-client."""
        command = ["etcdctl", f"--endpoints={self.url}", *words]
        if self.has_login:
            command.append("--user={name}:{password}".format(**ROOT))
        ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)  # noqa: S603
        assert ended.returncode == 0, ended.stderr

    def lose_data(self):
        """Kill it, and delete what it has stored."""
        self.kill()
        shutil.rmtree(self.folder / "etcd")

    def restore(self, backup):
        """Start again from a file of `etcdctl snapshot save`."""
        self.lose_data()
        url = f"http://{HOST}:{self.peer_port}"
        member = (f"--initial-cluster=default={url}", f"--initial-advertise-peer-urls={url}")
        self.ctl("snapshot", "restore", str(backup), f"--data-dir={self.folder}/etcd", *member)
        self.start()

    def request(self, path, content):
        """Past the client that is tested."""
        request = urllib.request.Request(f"{self.url}/v3/{path}", json.dumps(content).encode())  # noqa: S310
        if self.has_login and not path.startswith("auth/"):
            request.add_header("Authorization", self.request("auth/authenticate", ROOT)["token"])
        with urllib.request.urlopen(request, timeout=START_SECONDS) as answer:  # noqa: S310 - our own
            return json.load(answer)

    def compact(self):
        """Drop every old revision, as etcd's --auto-compaction does."""
        revision = self.request("kv/range", {"key": "eA=="})["header"]["revision"]
        self.request("kv/compaction", {"revision": revision, "physical": True})

    def _wait_until_it_answers(self):
        deadline = time.monotonic() + START_SECONDS
        while not self._answers():
            assert time.monotonic() < deadline, (self.folder / "etcd.log").read_text()[-2000:]
            time.sleep(0.05)

    def _answers(self):
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0 and self._can_read()

    def _can_read(self):
        if self.url.startswith("https"):  # with certificates, only the client that is tested can
            return True
        may_be_learner = "initial_cluster_state" in self.options  # it answers no other reads
        try:
            self.request("kv/range", {"key": "eA==", "serializable": may_be_learner})
        except OSError:
            return False
        return True


_shared = []


def the_etcd(tmp_path_factory):
    """One for the whole run, which nobody kills; it ends with the run's process."""
    if not _shared:
        _shared.append(Etcd(tmp_path_factory.mktemp("etcd")))
        atexit.register(_shared[0].kill)
    return _shared[0]

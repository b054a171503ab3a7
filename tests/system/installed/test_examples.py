"""The files in examples/: valid by their schemas, and run without a container engine.

A container is a real process here, with a loopback address of its own. A volume is a folder, and
the name service is a folder too, with a file for each name.
"""

from __future__ import annotations

import itertools
import os
import shlex
import shutil
import subprocess
import sys
import time
from contextlib import ExitStack, suppress
from importlib.util import find_spec
from pathlib import Path

import pytest
import requests
import yaml

from benchmarks.nodes import free_ports

from .site import ON_A_BUSY_MACHINE, ROOT, Site, blocks, eventually, repeat_until_right
from .test_quickstart import ALONE

pytestmark = pytest.mark.long

MANIFEST, COMPOSE = ROOT / "examples/kubernetes.yaml", ROOT / "examples/compose.yaml"
(SETTINGS,) = blocks("docs/cluster/deployment.md", "Kubernetes and Compose", "python")
(REJOIN,) = blocks("docs/cluster/deployment.md", "Kubernetes and Compose", "console")
SECRET = "s" * 32
DNS_CACHE_SECONDS = 30
"""Of CoreDNS, as Kubernetes sets it up."""
AS_IN_PRODUCTION = """
DEBUG, ALLOWED_HOSTS, SECURE_SSL_REDIRECT = False, ["shop.example.com"], True

import socket

def _resolve(host, *more, real=socket.getaddrinfo, **options):
    if not host.startswith("127."):
        try:
            host = os.readlink(BASE_DIR / "names" / host)
        except FileNotFoundError:
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known") from None
    return real(host, *more, **options)

socket.getaddrinfo = _resolve
"""
VALIDATORS = {
    MANIFEST: ["kubernetes_validate", "--strict"],
    COMPOSE: ["check_jsonschema", "--builtin-schema", "vendor.compose-spec"],
}


@pytest.mark.parametrize(("file", "key"), [(MANIFEST, "readinessProbe"), (COMPOSE, "healthcheck")])
def test_file_is_valid_by_its_schema_and_a_misspelt_key_is_not(file, key, tmp_path):
    if find_spec(VALIDATORS[file][0]) is None:
        pytest.skip("it needs Python 3.11")

    def validate(path):
        line = [sys.executable, "-m", *VALIDATORS[file], str(path)]
        return subprocess.run(line, capture_output=True, text=True, check=False)  # noqa: S603 - ours

    assert (ended := validate(file)).returncode == 0, ended.stdout + ended.stderr
    (tmp_path / file.name).write_text(file.read_text().replace(key, f"{key}s"))
    assert (ended := validate(tmp_path / file.name)).returncode != 0
    assert f"{key}s" in ended.stdout + ended.stderr


def read_by_compose() -> dict:
    """The file as Compose understands it. That needs no daemon."""
    program = shutil.which("docker-compose")
    assert program, "install Compose (Debian: apt-get install docker-compose)"
    line = [program, "--file", str(COMPOSE), "config"]
    given = os.environ | {"RAFT_SECRET": SECRET}
    return yaml.safe_load(subprocess.check_output(line, env=given))  # noqa: S603 - ours


def test_compose_gives_each_node_a_volume_of_its_own():
    """Compose 2 reads "a:/data" as a path on a Windows drive. Compose 1 leaves it a text."""
    file, sources = read_by_compose(), []
    for service in file["services"].values():
        (mount,) = service["volumes"]
        assert (mount["type"], mount["target"]) == ("volume", service["environment"]["NODE_FOLDER"])
        sources.append(mount["source"])
    assert sorted(sources) == sorted(file["volumes"])


def test_pods_may_write_their_volume_and_an_update_outlasts_the_dns_cache():
    *_, stateful_set = yaml.safe_load_all(MANIFEST.read_text())
    pod = stateful_set["spec"]["template"]["spec"]
    assert pod["securityContext"]["fsGroup"] > 0
    assert pod["containers"][0]["readinessProbe"]["initialDelaySeconds"] > DNS_CACHE_SECONDS


def test_prometheus_may_scrape_a_pod_by_its_address(settings, client, monkeypatch, db):
    *_, stateful_set = yaml.safe_load_all(MANIFEST.read_text())
    for variable in stateful_set["spec"]["template"]["spec"]["containers"][0]["env"]:
        if variable.get("valueFrom") == {"fieldRef": {"fieldPath": "status.podIP"}}:
            monkeypatch.setenv(variable["name"], "127.0.0.2")
    project = {"ALLOWED_HOSTS": ["shop.example.com"], "os": os}
    (line,) = [line for line in SETTINGS.splitlines() if line.startswith("ALLOWED_HOSTS")]
    exec(line, project)  # noqa: S102 - the manual's own line
    settings.ALLOWED_HOSTS = project["ALLOWED_HOSTS"]
    settings.MIDDLEWARE = ["django.middleware.common.CommonMiddleware"]
    assert client.get("/raft/metrics/", HTTP_HOST="127.0.0.2:8000").status_code == 200
    assert client.get("/raft/metrics/", HTTP_HOST="127.0.0.3:8000").status_code == 400


class Engine:
    """Runs the containers of one image."""

    def __init__(self, site: Site) -> None:
        for block in (ALONE, SETTINGS, AS_IN_PRODUCTION, ON_A_BUSY_MACHINE):
            site.append("settings.py", block)
        self.image, self.port = site, free_ports(1)
        self.names = site.folder / "names"
        self.names.mkdir()
        self.addresses = (f"127.0.0.{number}" for number in itertools.count(2))

    def own(self, text: str, address: str = "") -> str:
        return text.replace("0.0.0.0", address).replace(":8000", f":{self.port}")  # noqa: S104

    def volume(self, name: str) -> Path:
        (folder := self.image.folder / "volumes" / name).mkdir(parents=True, exist_ok=True)
        return folder

    def container(self, environment: dict[str, str], mounts: dict[str, str]) -> Site:
        """`mounts` has the name of the volume at each path."""
        given = {
            name: str(self.volume(mounts[value])) if value in mounts else self.own(value)
            for name, value in environment.items()
        }
        return Site(self.image.python, self.image.folder, given)

    def publish(self, name: str, address: str | None) -> None:
        link = self.names / name
        if link.is_symlink() and str(link.readlink()) != address:
            link.unlink()
        if address and not link.is_symlink():
            link.symlink_to(address)

    def answers(self, address: str, path: str) -> bool:
        with suppress(requests.RequestException):
            url = f"http://{address}:{self.port}{path}"
            return requests.get(url, timeout=5, allow_redirects=False).status_code == 200
        return False


class Kubelet:
    """Does what the manifest says, as the kubelet and the controller of a StatefulSet would."""

    def __init__(self, engine: Engine, running: ExitStack) -> None:
        documents = yaml.safe_load_all(MANIFEST.read_text())
        specs = {
            (document["kind"], document["metadata"]["name"]): document["spec"]
            for document in documents
        }
        self.set = specs["StatefulSet", "shop"]
        self.service = specs["Service", self.set["serviceName"]]
        self.pod = self.set["template"]["spec"]
        assert self.service["selector"] == self.set["template"]["metadata"]["labels"]
        self.web = self.pod["containers"][0]
        self.names = [f"shop-{number}" for number in range(self.set["replicas"])]
        self.engine, self.running = engine, running
        self.pods: dict[str, tuple[str, ExitStack]] = {}
        self.cached: set[str] = set()
        """The names that still resolve as they did."""

    def container(self, name: str, spec: dict) -> Site:
        sources = {"fieldRef": name, "secretKeyRef": SECRET}
        environment = {
            variable["name"]: variable.get("value") or sources[next(iter(variable["valueFrom"]))]
            for variable in spec["env"]
        }
        mounts = {mount["mountPath"]: f"{mount['name']}-{name}" for mount in spec["volumeMounts"]}
        return self.engine.container(environment, mounts)

    def start(self, name: str) -> None:
        address, processes = next(self.engine.addresses), self.running.enter_context(ExitStack())
        for spec in self.pod["initContainers"]:
            self.container(name, spec).run(*spec["command"][1:])
        for spec in self.pod["containers"]:
            words = [self.engine.own(word, address) for word in spec["command"][1:]]
            processes.enter_context(self.container(name, spec).running(*words))
        self.pods[name] = address, processes
        self.ready()

    def delete(self, name: str) -> None:
        self.pods.pop(name)[1].close()
        self.ready()

    def passes(self, name: str, probe: str) -> bool:
        path = self.web[probe]["httpGet"]["path"]
        return name in self.pods and self.engine.answers(self.pods[name][0], path)

    def ready(self) -> list[str]:
        """Probe the pods, and publish their names as the service says."""
        found = [name for name in self.names if self.passes(name, "readinessProbe")]
        for name in {*self.names} - self.cached:
            known = self.pods if self.service.get("publishNotReadyAddresses") else found
            address = self.pods[name][0] if name in known else None
            self.engine.publish(f"{name}.{self.set['serviceName']}", address)
        return found

    def wait_for(self, *names: str) -> None:
        eventually(lambda: {*names} <= {*self.ready()}, f"not ready: one of {names}")

    def wait_until_out_of_service(self, name: str) -> None:
        eventually(lambda: self.passes(name, "livenessProbe"), f"{name} does not live")
        eventually(lambda: name not in self.ready(), f"{name} stays in service")

    def create(self) -> None:
        for name in self.names:
            self.start(name)
            if self.set.get("podManagementPolicy") != "Parallel":
                self.wait_for(name)
        self.wait_for(*self.names)

    def manage(self, name: str, *words: str) -> str:
        return self.container(name, self.web).manage(*map(self.engine.own, words))


@pytest.mark.e2e
def test_stateful_set_starts_is_updated_and_survives_a_lost_volume(site: Site) -> None:
    with ExitStack() as running:
        kubelet = Kubelet(engine := Engine(site), running)

        def change(name, value):
            words = ("raft_config", "set", f"MAX_ITEMS={value}")
            repeat_until_right(lambda: kubelet.manage(name, *words))

        kubelet.create()
        for number, name in reversed([*enumerate(kubelet.names)]):
            kubelet.cached.add(name)
            kubelet.delete(name)
            assert len(kubelet.ready()) == 2
            change(kubelet.names[number - 1], 30 + number)
            kubelet.start(name)
            kubelet.wait_until_out_of_service(name)  # the change cannot reach its new address
            kubelet.cached.clear()  # without waiting for it
            kubelet.wait_for(name)
            time.sleep(kubelet.web["readinessProbe"]["initialDelaySeconds"] - DNS_CACHE_SECONDS)

        kubelet.delete("shop-1")
        kubelet.delete("shop-2")
        address, _ = kubelet.pods["shop-0"]
        eventually(lambda: not engine.answers(address, "/raft/health/ready"), "it has a leader")
        assert kubelet.ready() == ["shop-0"]

        shutil.rmtree(engine.volume("data-shop-2"))
        kubelet.start("shop-2")
        kubelet.start("shop-1")
        kubelet.wait_until_out_of_service("shop-2")
        change("shop-0", 40)
        assert kubelet.ready() == ["shop-0", "shop-1"]
        for line in REJOIN.splitlines():
            words = shlex.split(line)
            command = words[words.index("manage.py") + 1 :]
            repeat_until_right(lambda: kubelet.manage(words[3], *command))  # noqa: B023 - at once
        kubelet.wait_for("shop-2")
        read = ("shop-2", "raft_config", "get", "MAX_ITEMS")
        eventually(lambda: kubelet.manage(*read) == "40\n", "it has not caught up")


@pytest.mark.e2e
def test_services_of_compose_are_a_healthy_cluster_without_a_driver(site: Site) -> None:
    engine, file = Engine(site), read_by_compose()
    site.manage("migrate")
    with ExitStack() as running:
        checks = []
        for name, service in file["services"].items():
            mounts = {volume["target"]: volume["source"] for volume in service["volumes"]}
            node = engine.container(service["environment"], mounts)
            engine.publish(name, address := next(engine.addresses))
            migrate, web = engine.own(service["command"][-1], address).split(" && exec ")
            node.run(*migrate.split()[1:])
            running.enter_context(node.running(*web.split()[1:]))
            code = engine.own(service["healthcheck"]["test"][-1]).replace("localhost", address)
            checks.append([str(node.python), "-c", code])

        def are_healthy():
            ended = [
                subprocess.run(command, capture_output=True, check=False)  # noqa: S603 - ours
                for command in checks
            ]
            return not any(result.returncode for result in ended)

        eventually(are_healthy, "a service is not healthy")
        for command in ("raft_status", "raft_doctor"):
            repeat_until_right(lambda: node.manage(command))  # noqa: B023 - at once


def test_each_container_meets_the_restricted_pod_security_standard():
    objects = yaml.safe_load_all(MANIFEST.read_text())
    (stateful_set,) = [item for item in objects if item["kind"] == "StatefulSet"]
    pod = stateful_set["spec"]["template"]["spec"]
    required = {
        "runAsNonRoot": True,
        "seccompProfile": {"type": "RuntimeDefault"},
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
    }
    for container in pod["initContainers"] + pod["containers"]:
        context = pod["securityContext"] | container["securityContext"]
        assert {key: context.get(key) for key in required} == required

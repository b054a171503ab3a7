"""The three services of examples/compose.yaml, as a cluster that tests/system/faults can judge."""

from __future__ import annotations

import json
import secrets
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.system.e2e.databases import sqlite_rows
from tests.system.faults.observed import ObservedCluster
from tests.system.installed.site import ROOT, eventually

from .daemon import Docker

EXAMPLE = ROOT / "examples/compose.yaml"
PROJECT = "shop"
PORTS = {"a": 8001, "b": 8002, "c": 8003}


class Services(ObservedCluster):
    """One node in each container."""

    database = "sqlite"

    def __init__(self, docker: Docker, file: Path, log_folder: Path) -> None:
        super().__init__(secrets.token_urlsafe(32))
        self.docker = docker
        self.file = file
        self.log_folder = log_folder

    # -- what an operator does

    def compose(self, *words: str, check: bool = True, **streams: object) -> str:
        command = ("--file", self.file, "--project-name", PROJECT, *words)
        return self.docker.run(
            "docker-compose", *command, check=check, streams=streams, RAFT_SECRET=self.secrets[0]
        )

    def follow(self, block: str) -> None:
        """Run the manual's lines of `docker compose`, with their redirections."""
        for line in block.splitlines():
            match shlex.split(line.removeprefix("$ docker compose ")):
                case [*words, ">", name]:
                    with (self.log_folder / name).open("wb") as file:
                        self.compose(*words, stdout=file, stderr=None)
                case [*words, "<", name]:
                    with (self.log_folder / name).open("rb") as file:
                        self.compose(*words, stdin=file)
                case words:
                    self.compose(*words)

    def start(self, *node_ids: str) -> None:
        self.compose("up", "--detach", "--pull", "never", *node_ids)

    def remove(self, *node_ids: str) -> None:
        """Stop and remove their containers. The volumes and the logs are kept."""
        self.compose("stop", *node_ids)
        for node_id in node_ids:
            self._save_log(node_id)
        self.compose("rm", "--force", *node_ids)

    def manage(self, node_id: str, *words: str) -> str:
        """What a command prints, also if it reports a problem."""
        return self.compose("exec", node_id, "python", "manage.py", *words, check=False)

    def wait_until_healthy(self) -> None:
        def pass_their_checks() -> bool:
            states = [self.inspect(node_id)["State"] for node_id in self.node_ids]
            return all(state["Health"]["Status"] == "healthy" for state in states)

        eventually(pass_their_checks, "A container is not healthy.")
        eventually(lambda: "3 of 3 voters up" in self.manage("a", "raft_status"), "A node is down.")

    # -- what Docker knows

    def container(self, node_id: str) -> str:
        return f"{PROJECT}-{node_id}-1"

    def volume(self, node_id: str) -> str:
        return f"{PROJECT}_node-{node_id}"

    def inspect(self, node_id: str) -> dict:
        (details,) = json.loads(self.docker("container", "inspect", self.container(node_id)))
        return details

    def address(self, node_id: str) -> str:
        (network,) = self.inspect(node_id)["NetworkSettings"]["Networks"].values()
        return network["IPAddress"]

    # -- what a run needs

    @property
    def node_ids(self) -> list[str]:
        return list(PORTS)

    def site_url(self, node_id: str) -> str:
        return f"http://127.0.0.1:{PORTS[node_id]}/"

    def rows(self, node_id: str, query: str) -> list[tuple]:
        volume = self.docker.folder / "data/volumes" / self.volume(node_id)
        return sqlite_rows(volume / "_data/raft.sqlite3", query)

    def logs(self, node_id: str) -> list[Path]:
        self._save_log(node_id)
        return sorted(self.log_folder.glob(f"{node_id}-*.log"))

    def _save_log(self, node_id: str) -> None:
        container_id = self.inspect(node_id)["Id"]
        log = self.log_folder / f"{node_id}-{container_id[:12]}.log"
        log.write_text(self.docker("logs", container_id))


@contextmanager
def running(docker: Docker, file: Path, log_folder: Path) -> Iterator[Services]:
    """Found a new cluster, and remove it afterwards."""
    services = Services(docker, file, log_folder)
    try:
        services.start()
        services.wait_until_healthy()
        yield services
    finally:
        print(services.compose("logs", "--tail", "40"))  # noqa: T201 - shown if the test fails
        services.compose("down", "--volumes", "--timeout", "0")

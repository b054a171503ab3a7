"""A Docker daemon of the test's own, in a network namespace that has no route out."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from benchmarks.nodes import wait_for
from tests.system.hosts.network import NAMESPACES, SWITCH, Network

COMMAND_SECONDS = 600
"""Enough to build the image on a busy machine."""

WEIGHT_OF_A_PROCESS = {"cpu.shares": 1024, "cpu.weight": 100}
"""In version 1 and in version 2 of cgroups."""


class Docker:
    """Calls the clients. Each call names this daemon's socket, so it cannot reach another one."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.host = f"unix://{folder}/docker.sock"

    def __call__(self, *words: str | Path) -> str:
        return self.run("docker", *words)

    def run(
        self,
        client: str,
        *words: str | Path,
        check: bool = True,
        streams: dict | None = None,
        **variables: str,
    ) -> str:
        """Return what the client prints, on both streams, unless `streams` redirects them."""
        captured = {
            "stdin": subprocess.DEVNULL,
            "stdout": subprocess.PIPE,
            "stderr": subprocess.STDOUT,
        }
        environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.folder),
            "DOCKER_CONFIG": str(self.folder / "client"),
            "DOCKER_HOST": self.host,
            "DOCKER_BUILDKIT": "0",  # Debian 12 has no buildx
        }
        ended = subprocess.run(  # noqa: S603 - our own command
            [client, "--host", self.host, *words],
            env=environment | variables,
            **captured | (streams or {}),
            text=True,
            timeout=COMMAND_SECONDS,
            check=False,
        )
        if check:
            assert ended.returncode == 0, f"{client} {words}\n{ended.stdout}"
        return ended.stdout

    def set_cpu_weight(self, *, processes: int) -> None:
        """On a busy machine, let the containers have as much CPU time as so many processes.

        Their common cgroup counts as one process by default, which starves the nodes. That cgroup
        exists once a container has run.
        """
        for folder, _, files in os.walk("/sys/fs/cgroup"):
            if Path(folder).name != self.folder.name:
                continue
            for name, weight in WEIGHT_OF_A_PROCESS.items():
                if name in files:
                    Path(folder, name).write_text(str(processes * weight))


@contextmanager
def running_daemon(network: Network) -> Iterator[Docker]:
    """Run it on the network's switch, where the test can reach the published ports."""
    assert "default" not in network.routes(SWITCH)
    command = [Path(__file__).with_name("dockerd.sh"), NAMESPACES / network.namespace(SWITCH)]
    # In a session of its own, so that Ctrl-C does not keep it from cleaning up.
    with subprocess.Popen(  # noqa: S603 - our own script
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True
    ) as script:
        folder = Path(script.stdout.readline().strip())
        _wait_until_listening(folder / "dockerd.log")
        yield Docker(folder)
    assert not folder.exists()


def _wait_until_listening(log: Path) -> None:
    try:
        wait_for(lambda: log.exists() and "API listen on" in log.read_text())
    except TimeoutError:
        raise AssertionError(f"dockerd did not start:\n{log.read_text()}") from None

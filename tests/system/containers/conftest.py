"""A module shares one daemon and one image. Each test founds a cluster of its own."""

from __future__ import annotations

import os
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.system.hosts.network import isolated_network
from tests.system.installed.conftest import Built, built, python  # noqa: F401 - fixtures

from .base_image import import_base_image
from .daemon import Docker, running_daemon
from .project import build_image, download_wheels, make_project
from .services import EXAMPLE, Services, running


@pytest.fixture(scope="session", autouse=True)
def suitable_machine() -> None:
    if sys.platform != "linux" or os.geteuid() != 0:
        pytest.skip("it needs root on Linux, to start a Docker daemon in a network namespace")
    for program in ("docker", "docker-compose", "dockerd", "ip"):
        if shutil.which(program) is None:
            pytest.skip(f"{program} is not installed")


@pytest.fixture(scope="module")
def docker(
    python: Path,  # noqa: F811 - the fixture
    built: Built,  # noqa: F811 - likewise
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[Docker]:
    """A daemon that has the project's image."""
    folder = tmp_path_factory.mktemp("image")
    download_wheels(built.wheel, folder / "wheels")  # while there is still a route out
    make_project(python, built.wheel, folder / "project")
    with isolated_network() as network, running_daemon(network) as started:
        import_base_image(started, folder / "wheels")
        build_image(started, folder / "project")
        started.set_cpu_weight(processes=6)  # three nodes with two workers each
        yield started


@pytest.fixture
def services(docker: Docker, tmp_path: Path) -> Iterator[Services]:
    with running(docker, EXAMPLE, tmp_path) as started:
        yield started

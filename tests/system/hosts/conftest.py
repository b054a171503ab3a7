"""Each module gets a network of its own, and its tests run on the switch."""

from __future__ import annotations

import os
import shutil
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.system.installed.conftest import Built, built, python  # noqa: F401 - fixtures

from .network import Network, NotAllowedError, isolated_network
from .servers import Servers, running

PROGRAMS = {"ip": "iproute2", "ss": "iproute2", "nft": "nftables", "nginx": "nginx"}


@pytest.fixture(scope="module")
def network() -> Iterator[Network]:
    if sys.platform != "linux" or os.geteuid() != 0:
        pytest.skip("it needs root on Linux, to make network namespaces")
    for program, package in PROGRAMS.items():
        if shutil.which(program) is None:
            pytest.skip(f"{package} is not installed")
    with ExitStack() as stack:
        try:
            made = stack.enter_context(isolated_network())
        except NotAllowedError:
            pytest.skip("it needs the right to make network namespaces (SYS_ADMIN and NET_ADMIN)")
        yield made


@pytest.fixture(scope="module")
def servers(
    network: Network,
    python: Path,  # noqa: F811 - a fixture
    built: Built,  # noqa: F811 - a fixture
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[Servers]:
    with running(network, python, built.wheel, tmp_path_factory.mktemp("hosts")) as started:
        yield started

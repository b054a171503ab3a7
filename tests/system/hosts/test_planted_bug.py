"""A run on the hosts fails if the nodes have a bug that lost packets bring out."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.system.faults.run import make_run
from tests.system.installed.conftest import Built

from .faults import LOSSES
from .network import Network
from .servers import running

pytestmark = [pytest.mark.e2e, pytest.mark.long]


def test_leader_that_commits_without_a_majority_is_caught(
    network: Network, python: Path, built: Built, tmp_path: Path
) -> None:
    fault = LOSSES["leader alone"].as_fault("leader alone")
    with running(
        network, python, built.wheel, tmp_path, mutant="one node is a majority"
    ) as servers:
        run = make_run(servers, fault)
    assert run.proof
    assert any("lost Acknowledged" in violation for violation in run.violations), str(run)

"""The site and the clock of `sales.py`."""

import pytest
import time_machine

from raft_config.node.node import get_node
from raft_config.schema import Setting

from .sales import START, at


@pytest.fixture
def deploy(set_raft_config, tmp_path, transactional_db):
    def deploy(**declared):
        declared = {"FEE": Setting(5), "BANNER": Setting("none"), **declared}
        set_raft_config(
            SETTINGS={name: setting for name, setting in declared.items() if setting},
            VERSION_FILE=str(tmp_path / "version"),
            ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
        )

    deploy()
    return deploy


@pytest.fixture
def wait():
    with time_machine.travel(START, tick=False) as clock:

        def wait(hours):
            clock.move_to(at(hours))
            get_node().tick()

        yield wait

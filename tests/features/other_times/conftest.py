"""A chain of clinics, and a clock that the test moves."""

from datetime import datetime, timedelta, timezone

import pytest
import time_machine

from raft_config import Setting
from raft_config.node.node import get_node

MONDAY = datetime(2030, 1, 7, tzinfo=timezone.utc)

SETTINGS = {
    "PRICE": Setting(80, group="Prices"),
    "FEE": Setting(5),
    "OPEN": Setting(False),
    "LARGE": Setting([], type=list[str], segment=True),
    "KEY": Setting("", secret=True),
}


def day(number):
    return MONDAY + timedelta(days=number)


def context(request):
    return {"clinic": request.headers.get("Clinic")}


@pytest.fixture(autouse=True)
def wait_until(settings, set_raft_config, tmp_path, transactional_db):
    """A function that moves the clock, and lets the node apply what is due by then."""
    settings.TIME_ZONE = "UTC"
    set_raft_config(
        SETTINGS=SETTINGS,
        CONTEXT=context,
        VERSION_FILE=str(tmp_path / "version"),
        ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
    )
    with time_machine.travel(MONDAY, tick=False) as clock:

        def wait(moment):
            clock.move_to(moment)
            get_node().tick()
            get_node().tick()  # a correction may have had to come first

        yield wait

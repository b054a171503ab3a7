"""A chain of clinics with a price for each, and a clock that a test moves."""

from datetime import timedelta

import pytest
import time_machine
from django.contrib.auth.models import User
from django.utils import timezone

from raft_config import Conditional, Setting, config
from raft_config.node.node import get_node
from tests.app.admin.conftest import EDIT, Browser
from tests.app.approvals.conftest import KEY

START = timezone.now().replace(microsecond=0)
PAGE = f"{EDIT}?name=PRICE"
CLINICS = ("north", "south", "east")


@pytest.fixture(autouse=True)
def _site(set_raft_config, tmp_path, transactional_db, wait):
    set_raft_config(
        SETTINGS={
            "PRICE": Setting(60, group="Prices"),
            "RATES": Setting({"de": 19}),
            "NAME": Setting("Clinic", group="Look"),
            "MOTTO": Setting("Get well", group="Look"),
            "TOKEN": Setting("", secret=True),
        },
        CONTEXT=lambda _request: {"clinic": None},
        VERSION_FILE=str(tmp_path / "version"),
        ENCRYPTION_KEYS=[KEY],
    )


@pytest.fixture
def wait():
    with time_machine.travel(START, tick=False) as clock:

        def wait(step):
            clock.move_to(at(step))
            get_node().tick()

        yield wait


@pytest.fixture
def editor(_site):
    return Browser(User.objects.create(username="ada", is_staff=True, is_superuser=True))


def at(step):
    return START + timedelta(seconds=5 * step)


def when(start=None, end=None):
    """The fields under "When?"."""
    times = {"apply_at": start, "expires_at": end}
    fields = {
        name: f"{timezone.localtime(at(step)):%Y-%m-%dT%H:%M:%S}" if step else ""
        for name, step in times.items()
    }
    return fields | {"when": "temporarily" if end else "later" if start else "now"}


def by_clinic(base, **prices):
    rules = {f"clinic is {clinic}": price for clinic, price in prices.items() if price}
    return Conditional(base, rules)


def prices():
    return tuple(config.context(clinic=clinic).PRICE for clinic in CLINICS)

"""A node of the fault harness: the demo's settings, registers to write, and what a test plants."""

import os

from demo_site.settings import *  # noqa: F403
from demo_site.settings import INSTALLED_APPS as DEMO_APPS
from demo_site.settings import PORT, SECRET
from demo_site.settings import RAFT_CONFIG as DEMO
from raft_config.schema import Setting

from .registers import REGISTERS

ROOT_URLCONF = "tests.system.faults.urls"

INSTALLED_APPS = [*DEMO_APPS, "tests.system.faults"]

# A login in a test need not be slow.
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]

RAFT_CONFIG = {
    **DEMO,
    "URL": os.environ.get("RAFT_URL", f"http://127.0.0.1:{PORT}/raft"),
    "SECRETS": os.environ.get("SECRETS", "").split() or [SECRET],
    "SETTINGS": {
        **DEMO["SETTINGS"],
        **{name: Setting("", "Written by the clients.", group="Test") for name in REGISTERS},
        "PRICE": Setting(30, "Scheduled, while its rules are edited.", group="Test"),
    },
    "STATE_MACHINES": {
        "stock": "tests.system.faults.machines.InTable",
        "tally": "tests.system.faults.machines.InAttributes",
        "echo": "tests.system.faults.machines.Echo",
    },
    # So that snapshots are taken, and sent, within a run.
    "SNAPSHOT_ENTRIES": 100,
    "TRAILING_ENTRIES": 20,
    "SNAPSHOT_BYTES": 200_000,  # the later ones are abridged
    "SNAPSHOT_CHUNK_BYTES": 50_000,
    "MAX_CLOCK_SKEW_SECONDS": float(os.environ.get("MAX_CLOCK_SKEW_SECONDS", "30")),
    "ELECTION_TIMEOUT_SECONDS": float(os.environ.get("ELECTION_TIMEOUT_SECONDS", "0.8")),
    # A client goes to another node sooner.
    "WRITE_TIMEOUT_SECONDS": 2.0,
}

if os.environ.get("WHOLE_LOG"):
    # The default limits allow a run without a snapshot, so a new node replays the whole log.
    del RAFT_CONFIG["SNAPSHOT_ENTRIES"]
    del RAFT_CONFIG["SNAPSHOT_BYTES"]
    RAFT_CONFIG["MAX_BATCH_ENTRIES"] = 16

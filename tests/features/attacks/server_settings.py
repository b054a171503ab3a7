"""Node b of three under attack; its peers a and c are the tests themselves."""

import json
import os
from pathlib import Path

from raft_config.schema import Setting
from raft_config.storage import sqlite_database

from ...settings import *  # noqa: F403

DATA_DIR = Path(os.environ["DATA_DIR"])
ALLOWED_HOSTS = ["127.0.0.1"]
DATABASES = {"default": sqlite_database(DATA_DIR / "db.sqlite3")}
WSGI_APPLICATION = None
RAFT_CONFIG = {
    "NODE_ID": "b",
    "CLUSTER_ID": "attacked",
    "PEERS": {node_id: f"http://127.0.0.1:1/raft/{node_id}" for node_id in "abc"},
    "URL": "",
    "SECRETS": json.loads(os.environ["SECRETS"]),
    "VERSION_FILE": str(DATA_DIR / "version"),
    "SETTINGS": {"LIMIT": Setting(10)},
    # Or the web process, which no driver relieves, would campaign between two messages.
    "ELECTION_TIMEOUT_SECONDS": 600,
    "RPC_TIMEOUT_SECONDS": 1,
}

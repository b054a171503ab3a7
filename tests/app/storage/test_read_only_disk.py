"""SQLite has one message for a file that is missing and for one on a read-only disk."""

import os

import pytest
from django.db import OperationalError

from raft_config.storage.write_faults import WriteFault, fault_in

from .helpers import IS_SQLITE


@pytest.mark.skipif(not IS_SQLITE, reason="only SQLite has a file")
@pytest.mark.parametrize(
    ("message", "allowed", "fault"),
    [
        ("unable to open database file", [os.R_OK], WriteFault.READ_ONLY),
        ("unable to open database file", [], WriteFault.AWAY),
        ("unable to open database file", [os.R_OK, os.W_OK], WriteFault.AWAY),
        ("file is not a database", [os.R_OK], WriteFault.DAMAGED),
    ],
)
def test_permissions_explain_why_a_file_cannot_be_opened(monkeypatch, message, allowed, fault):
    monkeypatch.setattr(os, "access", lambda _path, mode: mode in allowed)
    assert fault_in("default", OperationalError(message)) is fault

"""A node of 0.1.0, which sorted the keys of a dict, agrees with a node that keeps their order."""

from __future__ import annotations

import json
import subprocess
import sys

import pytest

from raft_config.memory import MemoryStateMachine
from raft_config.schema import Conditional, Setting
from raft_config.state_machine import Command, encode_command

from ..support.releases import code_of

pytestmark = pytest.mark.long

TIERS = {"5": 2, "20": {"z": 1, "a": 2}, "100": 8}
REORDERED = dict(reversed(TIERS.items()))

APPLY = """
import json, sys
from django.conf import settings
settings.configure()
import raft_config
from raft_config.memory import MemoryStateMachine
from raft_config.schema import Setting
machine, read = MemoryStateMachine(), []
for index, command in enumerate(json.load(sys.stdin), 1):
    machine.apply(index, command.encode())
    read.append(Setting({}).decode(machine.values["TIERS"].text))
print(json.dumps([raft_config.__file__, machine.snapshot().decode(), read]))
"""


def test_last_release_has_the_same_snapshot_and_reads_the_same_order(tmp_path):
    values = [TIERS, REORDERED, Conditional(TIERS, {"staff": REORDERED})]
    texts = [Setting({}).clean_with_text(value)[1] for value in values]
    commands = [
        encode_command(Command(f"request {number}", {"TIERS": text}))
        for number, text in enumerate(texts)
    ]
    machine = MemoryStateMachine()
    for index, command in enumerate(commands, 1):
        machine.apply(index, command)

    ended = subprocess.run(  # noqa: S603 - our own
        [sys.executable, "-c", APPLY],
        cwd=code_of("07aabd2", tmp_path),
        input=json.dumps([command.decode() for command in commands]),
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode == 0, ended.stderr
    package, snapshot, read = json.loads(ended.stdout)
    assert package.startswith(str(tmp_path))
    assert snapshot == machine.snapshot().decode()
    assert json.dumps(read) == json.dumps([TIERS, REORDERED, TIERS])

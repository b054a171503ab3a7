"""Each frozen program passes on its release. That of 0.2.0 uses all that its release offered."""

import ast
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.releases import ROOT, code_of

pytestmark = pytest.mark.long

PROGRAM = Path(__file__).with_name("test_program_0_2.py")
RECEIVED = {
    "raft_config.live.DeclaredConfig": "raft_config.config",
    "raft_config.live.Meta": "meta",
    "raft_config.schema.files.StoredFile": "file",
    "raft_config.models.Change": "change",
    "raft_config.state_machine.Scheduled": "scheduled",
    "raft_config.state_machine.Note": "note",
}
"""The classes that a program must not import, and what this one calls their objects."""
OBJECTS = {
    **RECEIVED,
    "raft_config.rollouts.RolloutStatus": "rollout",
    "raft_config.approvals.ChangeRequest": "request",
    "raft_config.exchange.ChangePlan": "plan",
    "raft_config.health.Readiness": "readiness",
    "raft_config.exceptions.ConflictError": "conflict",
    "raft_config.exceptions.AwaitingApprovalError": "awaiting",
    "raft_config.exceptions.OutcomeUnknownError": "unknown",
    "raft_config.exceptions.CommandFailedError": "failure",
}
NOT_DELIVERED = {
    f"change.{field}"
    for field in ("old_text", "new_text", "changed_at", "user", "origin", "node", "comment")
}
"""The page listed these, but a change of that release did not have them."""


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return code_of("8a2b8e88", tmp_path_factory.mktemp("release"))


@pytest.fixture(scope="module")
def offered(release):
    """Each entry and member of python.md, as the program would write it."""
    page = (release / "docs/python.md").read_text(encoding="utf-8")
    names = {f"raft_config.signals.{name}" for name in re.findall(r"(?m)^### `(\w+)`$", page)}
    for entry, options in re.findall(r"(?m)^::: (\S+)\n((?: {4}.*\n)*)", page):
        names.add(RECEIVED.get(entry, entry))
        for members in re.findall(r" members: \[(.*)\]", options):
            names |= {f"{OBJECTS.get(entry, entry)}.{member}" for member in members.split(", ")}
    return names - NOT_DELIVERED


def used_names():
    """Each dotted name that the program reads; an imported one with its whole path."""
    nodes = list(ast.walk(ast.parse(PROGRAM.read_text(encoding="utf-8"))))
    imported = {
        alias.asname or alias.name: f"{node.module}.{alias.name}"
        for node in nodes
        if isinstance(node, ast.ImportFrom)
        for alias in node.names
    }
    names = (
        ast.unparse(node).partition(".")
        for node in nodes
        if isinstance(node, ast.Name | ast.Attribute) and isinstance(node.ctx, ast.Load)
    )
    return {imported.get(first, first) + dot + rest for first, dot, rest in names}


def test_program_uses_each_entry_of_the_manual(offered):
    assert len(offered) > 150
    assert offered - used_names() == set()


def test_program_uses_no_internal_name(offered):
    def is_public(name):
        is_its_module = any(entry.startswith(f"{name}.") for entry in offered)
        is_part_of_entry = any(re.match(rf"{re.escape(entry)}\b", name) for entry in offered)
        return (is_its_module or is_part_of_entry) and "._" not in name

    ours = {name for name in used_names() if name.startswith("raft_config.")}
    assert {name for name in ours if not is_public(name)} == set()


@pytest.mark.parametrize(
    ("commit", "program"),
    [
        ("8a2b8e88", "test_program_0_2.py"),
        ("4f8a133b", "test_program_0_3_0.py"),
        ("dab8e77f", "test_program_0_3_1.py"),
        ("118770fa", "test_program_0_4_0.py"),
        ("4feb6508", "test_program_0_5_0.py"),
        ("b9141fbb", "test_program_1_0_0rc1.py"),
        ("480f37d7", "test_program_1_0_0.py"),
        ("c611763a", "test_program_1_1_0.py"),
        ("f4f7ad33", "test_program_1_2_0.py"),
        ("d2af8fd1", "test_program_1_3_0.py"),
    ],
)
def test_program_passes_on_its_release(commit, program, tmp_path):
    release = code_of(commit, tmp_path)
    # Our conftest.py files know the modules of today, so the program runs without them.
    options = ("--noconftest", "--import-mode=append", "-p", "no:cacheprovider", "-q")
    run = (
        "import sys, pytest, raft_config; print(raft_config.__file__); "
        "sys.exit(pytest.main(sys.argv[1:]))"
    )
    ended = subprocess.run(  # noqa: S603 - our own program
        [sys.executable, "-c", run, *options, str(Path(__file__).with_name(program))],
        cwd=release,
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
    assert ended.stdout.startswith(str(release))

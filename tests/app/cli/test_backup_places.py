"""A backup in a pipe, and the folder for the backup before a node is wiped."""

import errno
import io
import json
import os
from pathlib import Path

import pytest
from django.core.management import call_command
from django.core.management.base import CommandError

from raft_config import config
from raft_config.management.cli import files
from raft_config.storage.spool import PIECE_BYTES
from raft_config.storage.vendors import SQLite

from .conftest import run

REPLACE = ("--replace", "--confirm", "replace a")


@pytest.fixture(autouse=True)
def folder(node, tmp_path, monkeypatch):
    folder = tmp_path / "project"
    folder.mkdir()
    monkeypatch.chdir(folder)
    config.SITE_NAME = "Käse"
    return folder


class SlowPipe(io.BytesIO):
    def write(self, data):
        return super().write(data[:50])


class FullDisk(io.BytesIO):
    def write(self, _data):
        raise OSError(errno.ENOSPC, "No space left on device")


class Terminal(io.BytesIO):
    def isatty(self):
        return True


def piped(*options, kind=io.BytesIO, printed_before=None):
    """Return what standard output and standard error get."""
    out = io.TextIOWrapper(kind(), "ascii")
    err = io.StringIO()
    if printed_before:
        out.write(printed_before)
    call_command("raft_backup", "-", *options, stdout=out, stderr=err)
    return out.detach().getvalue(), err.getvalue()


@pytest.mark.parametrize("kind", [io.BytesIO, SlowPipe])
@pytest.mark.parametrize("printed_before", ["", "Production settings\nLoading ... "])
def test_backup_from_a_pipe_is_checked_and_restored(folder, stdin, kind, printed_before):
    content, summary = piped(kind=kind, printed_before=printed_before)
    assert summary.endswith(f", {len(content) - len(printed_before)} bytes.\n")
    assert list(folder.iterdir()) == []
    stdin(content)
    assert run("--check", "-", command="raft_backup").lines[0] == "The backup is intact."

    config.SITE_NAME = "Mistake"
    stdin(content)
    assert run("-", *REPLACE, command="raft_restore").code == 0
    assert config.SITE_NAME == "Käse"


def test_json_stays_out_of_the_pipe():
    content, summary = piped("--json")
    assert json.loads(summary)["settings"] == 1
    assert content.splitlines()[-1].startswith(b"sha256 ")


def test_only_one_whole_backup_passes_the_check(stdin):
    run("./-", command="raft_backup")
    content = Path("-").read_bytes()
    for wrong in (b"", b"nonsense\n", content[:-9], content * 2, b"\n" * PIECE_BYTES + content):
        stdin(wrong)
        assert "not a backup" in run("--check", "-", command="raft_backup").error


@pytest.mark.parametrize(
    ("kind", "cause"), [(Terminal, "no terminal"), (FullDisk, "No space left")]
)
def test_output_that_cannot_keep_the_backup_is_an_error(kind, cause):
    with pytest.raises(CommandError, match=cause):
        piped(kind=kind)


def test_terminal_as_input_and_text_as_output_are_refused(stdin):
    stdin("", is_terminal=True)
    assert "needs a pipe" in run("-", *REPLACE, command="raft_restore").error
    assert "needs a pipe" in run("-", command="raft_backup").error


@pytest.mark.parametrize("subcommand", ["export", "stubs"])
def test_dash_is_standard_output_for_other_commands_too(folder, subcommand):
    assert "SITE_NAME" in run(subcommand, "--output", "-").out
    assert list(folder.iterdir()) == []


@pytest.mark.parametrize(
    ("is_writable", "is_file", "expected"),
    [(True, True, "project"), (False, True, "data"), (False, False, "project")],
)
def test_last_backup_goes_beside_sqlite_only_from_a_read_only_folder(
    monkeypatch, is_writable, is_file, expected
):
    with monkeypatch.context() as patch:
        patch.setattr(os, "access", lambda *_: is_writable)  # root may write anywhere
        patch.setattr(SQLite, "is_file", is_file)
        patch.setattr(files, "database_file", lambda _alias: "/data/raft.sqlite3")
        assert files._folder_for_last_backup("default").name == expected


def test_restore_stops_without_its_last_backup_and_names_the_way_on(tmp_path):
    run("old.backup", command="raft_backup")
    config.SITE_NAME = "Mistake"
    words = ("old.backup", *REPLACE, "--backup-folder", tmp_path / "volume")
    assert "Add --backup-folder" in run(*words, command="raft_restore").error
    assert config.SITE_NAME == "Mistake"

    (tmp_path / "volume").mkdir()
    assert (run(*words, command="raft_restore").code, config.SITE_NAME) == (0, "Käse")
    (last_backup,) = (tmp_path / "volume").iterdir()
    assert b"Mistake" in last_backup.read_bytes()

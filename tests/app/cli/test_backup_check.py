"""raft_backup --check."""

import io
from datetime import datetime, timedelta
from pathlib import Path
from unittest import mock

import pytest
from django.core.files.base import ContentFile
from django.core.management import call_command
from django.utils import timezone

from raft_config import Setting, config, replicate
from raft_config.management.commands.raft_backup import Command

from ..writing.test_replicate import PATH as JOURNAL
from .conftest import run

KEY = "for the tests only, and long enough for that"
SETTINGS = {
    "LIMIT": Setting(1),
    "TERMS": Setting(None, type="file"),
    "TOKEN": Setting("", secret=True),
    "NEXT_TOKEN": Setting("", secret=True),
}
FILE = Path("settings.backup")


@pytest.fixture(autouse=True)
def made(node, update_raft_config, tmp_path, monkeypatch):
    """What `raft_backup` said about a backup with a file, secrets and a state machine."""
    monkeypatch.chdir(tmp_path)
    update_raft_config(
        SETTINGS=SETTINGS, ENCRYPTION_KEYS=[KEY], STATE_MACHINES={"journal": JOURNAL}
    )
    config.update({"LIMIT": 4711, "TOKEN": "hush", "TERMS": ContentFile(b"Pay.", "terms.txt")})
    config.set("NEXT_TOKEN", "later", apply_at=timezone.now() + timedelta(days=1))
    replicate("journal", {"word": "first"})
    return run(FILE, "--json", command="raft_backup").json


def check(*words):
    return run("--check", FILE, *words, command="raft_backup")


def restore():
    return run(FILE, "--replace", "--confirm", "replace a", command="raft_restore")


def test_good_backup_passes_without_a_query_or_a_new_file(tmp_path, django_assert_num_queries):
    before = {path: path.read_bytes() for path in tmp_path.iterdir()}
    with django_assert_num_queries(0):
        ended = check()
    assert (ended.code, ended.lines[0]) == (0, "settings.backup is intact.")
    assert ended.lines[1].startswith("The backup has 3 settings")
    assert {path: path.read_bytes() for path in tmp_path.iterdir()} == before
    assert restore().code == 0


def test_json_also_says_when_the_backup_was_made(made):
    data = check("--json").json
    made_at = datetime.fromisoformat(data.pop("made_at"))
    assert made_at.timestamp() == pytest.approx(FILE.stat().st_mtime, abs=60)
    assert data == made


@pytest.mark.parametrize(
    ("damage", "cause"),
    [
        (lambda: FILE.write_bytes(FILE.read_bytes()[:-100]), "its end is missing"),
        (lambda: FILE.write_bytes(FILE.read_bytes().replace(b"4711", b"4712")), "checksum"),
        (lambda: FILE.write_bytes(b""), "not a backup"),
        (FILE.unlink, "cannot be read"),
    ],
)
def test_bad_file_is_refused_as_by_a_restore(damage, cause):
    damage()
    ended = check()
    assert cause in ended.error
    assert ended.code == 1
    assert ended == restore()


def test_missing_key_is_not_taken_for_damage(update_raft_config):
    update_raft_config(ENCRYPTION_KEYS=[KEY.upper()])
    ended = check()
    assert ended.error.startswith(
        "The file is intact, but this node cannot decrypt its values of NEXT_TOKEN, TOKEN."
    )
    assert ended.code == restore().code == 1
    update_raft_config(ENCRYPTION_KEYS=[KEY.upper(), KEY])
    assert check().code == 0


def test_state_machine_is_needed_unless_the_project_has_removed_it(update_raft_config):
    update_raft_config(STATE_MACHINES={})
    ended = check()
    assert ended.error.startswith(
        "The file is intact, but this node lacks its state machine journal."
    )
    assert ended.code == restore().code == 1
    update_raft_config(STATE_MACHINES={"journal": None})
    assert check().code == restore().code == 0


def test_system_checks_run_only_before_a_backup_is_made():
    with mock.patch.object(Command, "check") as system_checks:
        call_command("raft_backup", FILE, check=True, skip_checks=False, stdout=io.StringIO())
        system_checks.assert_not_called()
        call_command("raft_backup", "another", skip_checks=False, stdout=io.StringIO())
        system_checks.assert_called_once()


def test_settings_that_are_not_declared_here_are_named(update_raft_config):
    update_raft_config(
        SETTINGS={"CAP": Setting(1, renamed_from="LIMIT"), "TOKEN": SETTINGS["TOKEN"]}
    )
    ended = check()
    assert ended.code == 0
    assert ended.lines[-1].endswith("would not read them after a restore: NEXT_TOKEN, TERMS")
    assert check("--json").json["undeclared"] == ["NEXT_TOKEN", "TERMS"]

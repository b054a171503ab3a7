"""The declarations that `import_constance` and `import_waffle` print."""

from __future__ import annotations

import pytest
from constance import settings as constance
from constance.backends.memory import MemoryBackend

from raft_config import Conditional, config
from raft_config.management.cli.copied_values import declarations_to_paste

from .conftest import run


def test_pasted_declarations_keep_what_the_project_has(settings):
    before = settings.RAFT_CONFIG
    lines = declarations_to_paste({"SETTINGS": "THEIRS", "FIELDS": "{}"})
    module = {"RAFT_CONFIG": before, "THEIRS": {"NEW": (1, ""), "TAX": (2, "")}}
    exec("\n".join(lines), module)  # noqa: S102 - as the project's settings would
    declared = {**before["SETTINGS"], "NEW": (1, "")}
    assert module["RAFT_CONFIG"] == {**before, "SETTINGS": declared, "FIELDS": {}}


def test_constance_copies_the_declared_settings_only_if_asked_to_leave_out_the_others(monkeypatch):
    theirs = {"MAX_ITEMS": (30, ""), "LOGO": ("", "", "upload")}
    monkeypatch.setattr(constance, "CONFIG", theirs)
    monkeypatch.setattr(constance, "ADDITIONAL_FIELDS", {"upload": ["django.forms.FileField", {}]})
    monkeypatch.setattr(constance, "BACKEND", "constance.backends.memory.MemoryBackend")
    monkeypatch.setattr(MemoryBackend, "_storage", {"MAX_ITEMS": 40})

    refused = run(command="import_constance")
    assert (refused.code, config.MAX_ITEMS) == (1, 20)
    assert "# Declare keys and passwords with secret=True" in refused.out
    assert '"LOGO": Setting(None' in refused.out
    assert (run("--partial", command="import_constance").code, config.MAX_ITEMS) == (0, 40)
    del theirs["LOGO"]
    assert run(command="import_constance").lines == ["Nothing to copy"]


def test_value_of_constance_keeps_the_rules_that_were_added_here(monkeypatch):
    monkeypatch.setattr(constance, "CONFIG", {"MAX_ITEMS": (30, "")})
    monkeypatch.setattr(constance, "BACKEND", "constance.backends.memory.MemoryBackend")
    monkeypatch.setattr(MemoryBackend, "_storage", {"MAX_ITEMS": 40})
    config.MAX_ITEMS = Conditional(30, {"staff": 50})

    run("--overwrite", command="import_constance")

    assert (config.MAX_ITEMS, config.context(staff=True).MAX_ITEMS) == (40, 50)


@pytest.mark.parametrize("name", ["MAX_ITEMS", "NOT_DECLARED_YET"])
def test_dry_run_lists_the_code_that_needs_constance(monkeypatch, tmp_path, name):
    monkeypatch.setattr(constance, "CONFIG", {name: (30, "")})
    monkeypatch.setattr(constance, "BACKEND", "constance.backends.memory.MemoryBackend")
    monkeypatch.chdir(tmp_path)
    (tmp_path / "manage.py").write_text("from constance import config\nconfig.MAX_ITEMS")
    (tmp_path / "report.py").write_text("from constance import models\nmodels.Constance.objects")
    (tmp_path / "migrations").mkdir()
    (tmp_path / "migrations/0001.py").write_text("from constance import config")

    notes = run("--dry-run", "--json", command="import_constance").json["notes"]

    assert [note.partition(": ")[0] for note in notes] == ["report.py:2", "migrations/0001.py:1"]

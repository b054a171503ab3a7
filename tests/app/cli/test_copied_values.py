"""The declarations and the notes that `import_constance` and `import_waffle` print."""

from __future__ import annotations

from pathlib import Path

import pytest
from constance import LazyConfig
from constance import settings as constance
from constance.backends.memory import MemoryBackend
from django.urls import reverse

from raft_config import Conditional, Setting, config
from raft_config.management.cli.moving.copied_values import declarations_to_paste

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

    assert [note.partition(": ")[0] for note in notes] == [
        "report.py:1",
        "report.py:2",
        "migrations/0001.py:1",
    ]


@pytest.fixture
def constance_site(monkeypatch, tmp_path):
    monkeypatch.setattr(constance, "CONFIG", {"MAX_ITEMS": (30, "")})
    monkeypatch.setattr(constance, "BACKEND", "constance.backends.memory.MemoryBackend")
    monkeypatch.setattr(MemoryBackend, "_storage", {})
    monkeypatch.chdir(tmp_path)
    Path("manage.py").touch()


def notes_on(files):
    """What a dry run says about these files, by place. Each file is a list of lines."""
    for name, lines in files.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text("\n".join(lines))
    notes = run("--dry-run", "--json", command="import_constance").json["notes"]
    return dict(note.split(": ", 1) for note in notes)


@pytest.mark.usefixtures("constance_site")
def test_dry_run_lists_each_use_of_dir_and_its_advice_gives_what_constance_gave(update_raft_config):
    code = [
        "import constance, inspect; from constance import config as live; from shop import app",
        "{name: getattr(live, name) for name in dir(live)}",
        "inspect.getmembers(constance.config)",
        "constance.admin.config.__dir__()",
        "dir(config)",
        "dir(), dir(app.config), dir(live.MAX_ITEMS), print(live), app.__dir__()",
    ]
    notes = notes_on({"views.py": code})
    assert list(notes) == [f"views.py:{line}" for line in (2, 3, 4, 5)]
    assert all("Write list(config)" in note for note in notes.values())

    update_raft_config(SETTINGS=constance.CONFIG)
    assert list(config) == dir(LazyConfig())
    assert "set" in dir(config)


@pytest.mark.usefixtures("constance_site")
def test_dry_run_lists_the_uses_of_the_form_and_the_admin_of_constance():
    admin = [
        "from constance.admin import Config, ConstanceAdmin as Base, ConstanceForm",
        "from constance import forms; from shop.models import Config as Own",
        "class Form(ConstanceForm): pass",
        "class Other(Mixin, forms.ConstanceForm): pass",
        "class Admin(Base): pass",
        "site.unregister([Config])",
        "class OwnAdmin(ModelAdmin): model = Own",
    ]
    starred = [
        "from constance.admin import *",
        "class Form(ConstanceForm): pass",
        "class Admin(ConstanceAdmin): pass",
    ]
    notes = notes_on({"admin.py": admin, "starred.py": starred})
    assert {place: note.split()[3].strip(",.") for place, note in notes.items()} == {
        "admin.py:3": "form",
        "admin.py:4": "form",
        "admin.py:5": "admin",
        "admin.py:6": "admin",
        "starred.py:2": "form",
        "starred.py:3": "admin",
    }


@pytest.mark.usefixtures("constance_site")
@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("live.MAX_ITEMS = 5", "this assignment"),
        ("constance.config.MAX_ITEMS += 1", "this assignment"),
        ("setattr(live, name, value)", "this assignment"),
        ("live.aset(name, value)", "this assignment"),
        ("receiver(config_updated)", "config_changed"),
        ("constance.signals.config_updated.connect(rebuild)", "config_changed"),
        ("from constance.models import Constance", "imports constance's models"),
        ("from constance.backends.database import models", "imports constance's models"),
        ("import constance.models", "imports constance's models"),
        ("constance.backends.database.models.Constance.objects", "uses a model"),
        ("reverse('admin:constance_config_changelist')", "an admin page"),
        ("redirect('/manage/constance/config/')", "an admin page"),
    ],
)
def test_dry_run_lists_what_another_import_does_not_repair(line, words):
    code = [
        "import constance; from constance import config as live; from .constance import models",
        "from constance.signals import config_updated; from raft_config import config",
        "config.MAX_ITEMS = order.limit = live.MAX_ITEMS; setattr(order, 'constance', live)",
        line,
    ]
    notes = notes_on({"views.py": code})
    assert list(notes) == ["views.py:4"]
    assert words in notes["views.py:4"]


@pytest.mark.usefixtures("constance_site")
def test_dry_run_has_one_note_for_the_assignments_of_a_file_which_leads_to_the_form():
    code = ["from constance import config", "config.A = 1", "", "config.B = config.C = 2"]
    notes = notes_on({"views.py": [*code, "setattr(config, name, 3)"], "tasks.py": code[:2]})
    assert sorted(notes) == ["tasks.py:2", "views.py:2"]
    assert notes["tasks.py:2"].endswith("to everybody.")
    assert notes["views.py:2"].endswith("Other lines with an assignment: 4, 5.")
    assert "use raft_config.forms.SettingsForm" in notes["views.py:2"]


@pytest.mark.usefixtures("constance_site")
def test_dry_run_lists_the_links_in_templates_and_names_a_page_that_exists():
    page = ["{# /admin/constance/ #}", "{% url 'admin:constance_config_changelist' %}"]
    notes = notes_on({"page.html": page})
    assert list(notes) == ["page.html:2"]
    assert reverse(notes["page.html:2"].split()[-1].rstrip(".")).endswith("/storedvalue/")


@pytest.mark.usefixtures("constance_site")
def test_dry_run_lists_each_permission_of_constance_that_the_code_names():
    files = {
        "groups.py": ["NAMES = ['view_config', 'view_order', 7]", "filter(codename__in=NAMES)"],
        "keys.py": ["objects.get_by_natural_key('change_config', app, model)"],
        "page.html": [
            "{# {{ perms.constance }} #}{{ perms.constance_like }} constance.change_config",
            "{% if perms.constance.change_config %}",
            "{% if 'constance.view_config' in perms %}",
        ],
        "urls.py": ["path('config/', views.show, name='view_config')"],
        "views.py": [
            "user.has_perm('shop.change_config'), 'Needs constance.change_config'",
            "permission_required = ['constance.change_config']",
        ],
        "migrations/0001.py": ["objects.get(codename='change_config')"],
    }
    notes = notes_on(files)
    assert list(notes) == [
        *("groups.py:1", "keys.py:1", "page.html:2", "page.html:3", "views.py:2"),
        "migrations/0001.py:1",
    ]
    assert all("names a permission of constance" in note for note in notes.values())


@pytest.mark.usefixtures("constance_site")
def test_secret_that_differs_from_constance_is_named_but_not_shown(update_raft_config):
    constance.CONFIG["KEY"] = ("", "")
    update_raft_config(
        SETTINGS={"MAX_ITEMS": (30, ""), "KEY": Setting("", secret=True)},
        ENCRYPTION_KEYS=["0123456789abcdefghijklmnopqrstuvwxyzABCDEFG"],
    )
    config.KEY = "our sesame"
    LazyConfig().KEY = "their sesame"

    output = run(command="import_constance").out

    assert "Different here and in constance: KEY." in output
    assert "sesame" not in output

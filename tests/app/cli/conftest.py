"""A node of its own for each test, and its command line."""

from __future__ import annotations

import datetime as dt
import importlib
import io
import json
import re
import subprocess
import sys
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace

import pytest
from django.apps import apps
from django.core.cache import cache
from django.core.management import call_command
from django.core.management.base import CommandError
from django.core.validators import MaxValueValidator
from django.db import ConnectionHandler, connection, connections
from django.test import override_settings

from raft_config.schema import Setting

from .old_table import OldTable

ROOT = Path(__file__).resolve().parents[3]
DATABASE_BACKEND = "constance.backends.database.DatabaseBackend"
WAFFLE_APP = "tests.support.waffle_site"

SETTINGS = {
    "SITE_NAME": Setting("Shop", group="Looks"),
    "MAX_ITEMS": Setting(20, validators=(MaxValueValidator(100),)),
    "TAX": Setting(Decimal("0.19")),
    "OPEN": Setting(default=True),
    "PLANS": Setting([]),
    "PAUSE": Setting(dt.timedelta(minutes=5)),
    "NOTE": Setting("", type="text", group="Looks"),
}


@dataclass
class Ended:
    """How a command ended."""

    code: int
    out: str
    error: str = ""

    @property
    def json(self):
        return json.loads(self.out)

    @property
    def lines(self):
        return self.out.splitlines()


class Stdin(io.StringIO):
    """Standard input, of a pipe or a terminal."""

    def __init__(self, content, *, is_terminal=False):
        data = content if isinstance(content, bytes) else content.encode()
        super().__init__(data.decode(errors="replace"))
        self.buffer = io.BytesIO(data)
        self.is_terminal = is_terminal

    def isatty(self):
        return self.is_terminal


class Screen(io.StringIO):
    """Where progress goes: a terminal, or a pipe."""

    def __init__(self, *, is_terminal=True):
        super().__init__()
        self.isatty = lambda: is_terminal

    @property
    def percents(self):
        return [int(percent) for percent in re.findall(r"(\d+) %", self.getvalue())]


def run(*words, command="raft_config"):
    """Run it as `manage.py` would, in this process. Only a CommandError is a refusal."""
    out = io.StringIO()
    try:
        call_command(command, *map(str, words), stdout=out)
    except CommandError as error:
        return Ended(error.returncode, out.getvalue(), str(error))
    except SystemExit as error:
        return Ended(error.code, out.getvalue())
    return Ended(0, out.getvalue())


@pytest.fixture(autouse=True)
def node(settings, set_raft_config, tmp_path, transactional_db):
    set_raft_config(
        NODE_ID="a",
        CLUSTER_ID="shop",
        SETTINGS=SETTINGS,
        VERSION_FILE=str(tmp_path / "version"),
    )
    settings.TIME_ZONE = "UTC"


@pytest.fixture
def stdin(monkeypatch):
    """A function that puts a text, or bytes, into standard input."""
    monkeypatch.setattr(sys, "stdin", Stdin(""))
    return lambda given, **options: monkeypatch.setattr(sys, "stdin", Stdin(given, **options))


@pytest.fixture
def project(tmp_path):
    """A function that runs commands in a project of constance, and returns how each ended."""

    def run(*commands, declared=True, backend=DATABASE_BACKEND):
        ended = subprocess.run(  # noqa: S603 - our own command line
            [
                *(sys.executable, "-m", "tests.app.cli.constance_project", str(tmp_path)),
                *("declared" if declared else "bare", backend),
            ],
            cwd=ROOT,
            input=json.dumps(commands),
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        assert ended.returncode == 0, ended.stderr
        return [SimpleNamespace(**row) for row in json.loads(ended.stdout)]

    return run


@pytest.fixture
def old_table(settings, node):
    """The table of a project that has removed constance. It exists once it is filled."""
    settings.CONSTANCE_BACKEND = DATABASE_BACKEND
    table = OldTable()
    yield table
    table.drop()


@pytest.fixture
def site(settings, update_raft_config, monkeypatch, tmp_path):
    """The models of a site with waffle. It has no admin, because waffle would register with it."""
    monkeypatch.chdir(tmp_path)  # a dry run searches the project's code
    contrib = [f"django.contrib.{name}" for name in ("contenttypes", "auth", "sessions")]
    settings.WAFFLE_FLAG_MODEL = "waffle_site.Flag"
    update_raft_config(
        SETTINGS={name: Setting(default=False) for name in ("NEW_CHECKOUT", "FOR_ALL", "PLAN")},
        CONTEXT=f"{WAFFLE_APP}.pages.context",
    )
    with override_settings(INSTALLED_APPS=[*contrib, "raft_config", "waffle", WAFFLE_APP]):
        apps.clear_cache()  # or users would not know their flags
        names = ("waffle.Switch", "waffle.Sample", "waffle_site.Customer", "waffle_site.Flag")
        models = [apps.get_model(name) for name in names]
        with connection.schema_editor() as editor:
            for model in models:
                editor.create_model(model)
        yield importlib.import_module(f"{WAFFLE_APP}.models")
        with connection.schema_editor() as editor:
            for model in reversed(models):
                editor.delete_model(model)
    cache.clear()


@pytest.fixture
def second_database(tmp_path):
    """The alias of a SQLite database whose file does not exist yet."""
    entry = {"ENGINE": "django.db.backends.sqlite3", "NAME": str(tmp_path / "second.sqlite3")}
    second = ConnectionHandler({"default": {}, "second": entry})["second"]
    connections["second"] = second
    yield "second"
    second.close()
    del connections["second"]

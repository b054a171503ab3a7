"""To mypy --strict and pyright, `Shop.MAX_ITEMS` is an int, without any plugin."""

import ast
import datetime as dt
import json
import os
import re
import subprocess
import sys
import tempfile
from decimal import Decimal
from pathlib import Path

import pytest
from django import forms

from raft_config.schema import Setting, stubs

ROOT = Path(__file__).resolve().parents[2]
# Kept between runs, or each would read all of Django again.
CACHE = Path(tempfile.gettempdir()) / "raft_config_tests_mypy"

PROJECT = """\
import datetime as dt
from collections.abc import Mapping
from decimal import Decimal
from enum import Enum
from typing import Any

from django import forms
from django.http import HttpResponse
from django.utils.translation import gettext_lazy
from typing_extensions import assert_type

from raft_config import approvals, config, exchange, proposals, rollouts
from raft_config.forms import SettingsForm, SettingsFormView
from raft_config.schema import Setting, Settings
from raft_config.schema.files import StoredFile


class ShopForm(SettingsForm): ...


class ShopView(SettingsFormView):
    def form_valid(self, form: ShopForm) -> HttpResponse:
        return super().form_valid(form)


class Mode(Enum):
    SAFE = "safe"
    FAST = "fast"


class Shop(Settings, prefix="S_", group="Shop"):
    MAX_ITEMS = Setting(20, "help", group="x", validators=[])
    OPEN = Setting(default=True, public=True)
    LIMIT = Setting(None, type=int)
    QUOTA = Setting(100, type=int | None)
    CONTACT = Setting(None, type="email")
    SENDER = Setting("a@example.com", type="email")
    PRICE = Setting("1.50", type=Decimal)
    TAGS = Setting(("a", "b"))
    SIZES = Setting(["a"], choices=[("a", "A")])
    LIMITS: Setting[dict[str, int]] = Setting({})
    ADDRESS = Setting("127.0.0.1", type=forms.GenericIPAddressField)
    TOKEN = Setting("", secret=True, env="X", renamed_from="A", on_change=print)
    DAY = Setting(dt.date(2024, 1, 1))
    LOGO = Setting(None, "help", type="image")
    ANYTHING = Setting(None, type="JSON")
    MODE = Setting(Mode.SAFE)
    NEXT_MODE = Setting(None, type=Mode)
    BLOCKED = Setting([], type=list[int])
    DAYS = Setting((), "help", type=list[dt.date])
    MODES = Setting(None, type=list[Mode])
    COPIES = Setting([], type="list[email]")
    GREETING = Setting(gettext_lazy("Hello"))
    FEE = Setting(Decimal(1))

    @classmethod
    def clean(cls, values: Mapping[str, Any]) -> None: ...


assert_type(Shop.MAX_ITEMS, int)
assert_type(Shop.GREETING, str)
assert_type(Shop.FEE, Decimal)
assert_type(Shop.OPEN, bool)
assert_type(Shop.LIMIT, int | None)
assert_type(Shop.QUOTA, int | None)
assert_type(Shop.CONTACT, str | None)
assert_type(Shop.SENDER, str)
assert_type(Shop.PRICE, Decimal)
assert_type(Shop.TAGS, list[str])
assert_type(Shop.SIZES, list[str])
assert_type(Shop.LIMITS, dict[str, int])
assert_type(Shop.ADDRESS, str)
assert_type(Shop.TOKEN, str)
assert_type(Shop.DAY, dt.date)
assert_type(Shop.LOGO, StoredFile | None)
assert_type(Shop.ANYTHING, Any)
assert_type(Shop.MODE, Mode)
assert_type(Shop.NEXT_MODE, Mode | None)
assert_type(Shop.BLOCKED, list[int])
assert_type(Shop.DAYS, list[dt.date])
assert_type(Shop.MODES, list[Mode] | None)
assert_type(Shop.COPIES, list[str])
assert_type(Setting(20), Setting[int])
assert_type(Setting(20).clean("5"), int)
assert_type(config.set("A", 1, user="eve", expires_at=dt.datetime.max, expected_index=3), int)
assert_type(config.reset("A", comment="Why", apply_at=None), int)
assert_type(proposals.end_now(3, user="eve", timeout_seconds=2).index, int)
assert_type(rollouts.pause("A", request_id="r", expected_index=3), int)
assert_type(approvals.approve(3, user="eve", comment="Fine"), int)
"""

WRONG = """\
title: str = Shop.MAX_ITEMS
half = Shop.LIMIT / 2
Shop.MAX_ITEMS = 3
Shop.MIN_ITEMS
Setting(20, hepl="x")
Setting(20, secret="yes")
config.set("A", 1, usr="eve")
config.set("A", 1, expires_at="tomorrow")
config.reset("A", usr="eve")
config.compare_and_set("A", 1, 2, usr="eve")
config.switch_off("A", usr="eve")
proposals.edit_schedule(3, usr="eve")
proposals.end_now(3, apply_at=None)
rollouts.start("A", 1, [], usr="eve")
rollouts.take_back("A", usr="eve")
approvals.approve(3, user="eve", coment="Fine")
exchange.plan_import({}).propose(usr="eve")
"""


DECLARED = {
    "SITE_NAME": Setting("Shop", 'Shown "at the top".'),
    "LIMIT": Setting(None, type=int),
    "PRICE": Setting(Decimal(1)),
    "DAY": Setting(dt.date(2024, 1, 1)),
    "TAGS": Setting(["a"]),
    "DAYS": Setting([], type=list[dt.date]),
    "SIZES": Setting(["s"], choices=[("s", "Small"), ("l", "Large")]),
    "ANYTHING": Setting({}, type="JSON"),
    "SENDER": Setting("", type="email", secret=True),
    "ADDRESS": Setting("127.0.0.1", type=forms.GenericIPAddressField),
}
READING = """\
import datetime as dt
from decimal import Decimal
from typing import Any

from typing_extensions import assert_type

from live_settings import config

assert_type(config.SITE_NAME, str)
assert_type(config.LIMIT, int | None)
assert_type(config.PRICE, Decimal)
assert_type(config.DAY, dt.date)
assert_type(config.TAGS, list[Any])
assert_type(config.DAYS, list[dt.date])
assert_type(config.SIZES, list[str])
assert_type(config.ANYTHING, Any)
assert_type(config.SENDER, str)
assert_type(config.ADDRESS, str)
assert_type(config["SITE_NAME"], Any)
"""
WRONG_READING = """\
config.SITE_NAM
config.SITE_NAM = "Shop"
config.SITE_NAME = 5
"""


@pytest.fixture
def project(tmp_path, set_raft_config):
    (tmp_path / "shop.py").write_text(PROJECT + WRONG)
    (tmp_path / "reading.py").write_text(READING + WRONG_READING)
    (tmp_path / "live_settings.py").write_text("from raft_config import config\n")
    set_raft_config(SETTINGS=DECLARED)
    (tmp_path / "live_settings.pyi").write_text(stubs())
    return tmp_path / "shop.py"


FILES = ("shop.py", "reading.py")
WRONG_LINES = {
    (file, right.count("\n") + number)
    for file, right, wrong in (
        ("shop.py", PROJECT, WRONG),
        ("reading.py", READING, WRONG_READING),
    )
    for number in range(1, wrong.count("\n") + 1)
}


def run(*command, cwd):
    return subprocess.run(  # noqa: S603 - the type checkers of this environment
        [sys.executable, "-m", *command],
        capture_output=True,
        text=True,
        check=False,
        cwd=cwd,
        env={**os.environ, "MYPYPATH": str(ROOT)},
    )


@pytest.mark.long
def test_mypy_knows_the_type_of_each_value(project, tmp_path):
    configuration = tmp_path / "mypy.ini"
    configuration.write_text("[mypy]\nstrict = True\nfollow_imports = silent\n")
    done = run(
        "mypy", f"--config-file={configuration}", f"--cache-dir={CACHE}", *FILES, cwd=tmp_path
    )
    assert done.returncode == 1, done.stdout + done.stderr
    found = re.findall(r"^(.*?):(\d+): error", done.stdout, re.MULTILINE)
    assert {(name, int(line)) for name, line in found} == WRONG_LINES, done.stdout


WITHOUT_STUBS = """\
from decimal import Decimal

from raft_config import Setting, Settings


class Money:
    def __radd__(self, other: object) -> "Money": ...


class Shop(Settings):
    MAX_ITEMS = Setting(20, "help")
    OPEN = Setting(True)
    TITLE = Setting("Shop")
    FEE = Setting(Decimal(1))
    PRICE = Setting(Money())


reveal_type((Shop.MAX_ITEMS, Shop.OPEN, Shop.TITLE, Shop.FEE, Shop.PRICE))
"""


@pytest.mark.long
def test_mypy_knows_the_types_without_django_stubs(tmp_path):
    (tmp_path / "shop.py").write_text(WITHOUT_STUBS)
    options = ("--no-site-packages", "--ignore-missing-imports", "--follow-imports=silent")
    done = run("mypy", *options, f"--cache-dir={CACHE}_without_stubs", "shop.py", cwd=tmp_path)
    revealed = done.stdout.replace("builtins.", "")
    assert '"tuple[int, bool, str, decimal.Decimal, shop.Money]"' in revealed, done.stderr


@pytest.mark.long
def test_pyright_knows_the_type_of_each_value(project, tmp_path):
    configuration = tmp_path / "pyrightconfig.json"
    configuration.write_text(
        json.dumps({"typeCheckingMode": "strict", "extraPaths": [str(ROOT)], "include": [*FILES]})
    )
    options = ("--outputjson", f"--pythonpath={sys.executable}")
    done = run("basedpyright", *options, f"--project={tmp_path}", cwd=tmp_path)
    diagnostics = json.loads(done.stdout)["generalDiagnostics"]
    errors = [diagnostic for diagnostic in diagnostics if diagnostic["severity"] == "error"]
    found = {(Path(error["file"]).name, error["range"]["start"]["line"] + 1) for error in errors}
    assert found == WRONG_LINES, errors


def test_a_stub_without_settings_is_python_too(set_raft_config):
    set_raft_config()
    ast.parse(stubs())

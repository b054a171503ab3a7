"""A project in a temporary folder, which the checks search in this process."""

import importlib
import sys
import textwrap
from pathlib import Path

import pytest
from django.core.checks import run_checks

from raft_config import Setting
from raft_config.schema.declarative import registry


@pytest.fixture(autouse=True)
def _project(set_raft_config, monkeypatch, tmp_path):
    set_raft_config(SETTINGS={"MAX_ITEMS": Setting(20), "OPEN": Setting(True)})
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(registry, "classes", ())
    write("manage.py")
    write("store/__init__.py")
    yield
    for name in list(sys.modules):
        if name.startswith("store"):
            del sys.modules[name]


def write(name, text=""):
    path = Path(name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(textwrap.dedent(text).lstrip("\n"), encoding="utf-8")
    importlib.invalidate_caches()


def hints(check_id, *, deploy=True):
    messages = run_checks(tags=["raft_config"], databases=[], include_deployment_checks=deploy)
    return [message for message in messages if message.id == f"raft_config.{check_id}"]


def places(check_id):
    return [Path(message.obj).as_posix() for message in hints(check_id)]

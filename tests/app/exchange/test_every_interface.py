"""A file means the same in the admin, in the API, on the command line and in Python."""

from __future__ import annotations

import html
import json
from datetime import timedelta
from decimal import Decimal

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile

from raft_config import Conditional, Setting, config, exchange
from raft_config.exceptions import InvalidImportError
from tests.app.cli.conftest import run
from tests.support.html_forms import read_form

IMPORT_PAGE = "/admin/raft_config/storedvalue/import/"


@pytest.fixture(autouse=True)
def node(set_raft_config, tmp_path, transactional_db):
    settings = {
        "PAUSE": Setting(timedelta(hours=2)),
        "DELAY": Setting(timedelta(hours=2)),
        "RATIO": Setting(1.5),
        "FEE": Setting(Decimal("1.50")),
    }
    set_raft_config(SETTINGS=settings, VERSION_FILE=str(tmp_path / "version"))


def all_messages(problem):
    messages = [text for texts in problem.get("errors", {}).values() for text in texts]
    return " ".join([problem["detail"], *messages])


@pytest.fixture(params=["admin", "api", "command", "python"])
def imported(request, tmp_path):
    """A function that imports JSON through one interface, and returns the refusal, or ""."""

    def admin(text, prune):
        client = request.getfixturevalue("admin_client")
        fields = {"file": SimpleUploadedFile("a.json", text.encode()), "prune": "on"}
        if not prune:
            del fields["prune"]
        page = client.post(IMPORT_PAGE, fields).content.decode()
        if "Nothing was imported" in page:
            return html.unescape(page)
        assert client.post(IMPORT_PAGE, read_form(page)).status_code == 302
        return ""

    def api(text, prune):
        client = request.getfixturevalue("admin_client")
        response = client.post(f"/api/settings/import/?prune={prune}", text, "application/json")
        return "" if response.status_code == 200 else all_messages(response.json())

    def command(text, prune):
        (tmp_path / "a.json").write_text(text)
        return run("import", tmp_path / "a.json", *["--prune"] * prune).error

    def python(text, prune):
        try:
            exchange.plan_import(exchange.read_settings(text.encode()), prune=prune).propose()
        except InvalidImportError as error:
            return str(error)
        return ""

    interface = {"admin": admin, "api": api, "command": command, "python": python}[request.param]

    def import_json(content, *, prune=False):
        return interface(content if isinstance(content, str) else json.dumps(content), prune)

    return import_json


def test_duration_is_read_as_it_was_printed_or_typed_and_refused_if_it_may_be_either(imported):
    config.PAUSE = timedelta(minutes=5)
    printed = run("get", "PAUSE", "--json").json["value"]
    config.reset("PAUSE")
    assert imported({"PAUSE": printed, "DELAY": 3600}) == ""
    assert (timedelta(minutes=5), timedelta(hours=1)) == (config.PAUSE, config.DELAY)
    assert '"5000s" or "5ms"' in imported({"PAUSE": 5000})


def test_values_with_two_meanings_may_be_sent_back(imported):
    config.update({"PAUSE": timedelta(milliseconds=250), "DELAY": timedelta(microseconds=1500)})
    config.FEE = Decimal("1.250")
    printed = config.as_dict()
    assert imported(printed | {"RATIO": 2}) == ""
    assert config.as_dict() == printed | {"RATIO": 2}


def test_numbers_in_an_export_may_be_edited(imported):
    config.update({"RATIO": Conditional(3.25, {"staff": 3.75}), "FEE": Decimal("2.50")})
    text = run("export").out.replace("3.25", "4").replace("3.75", "5").replace('"2.50"', "7.5")
    assert imported(text) == ""
    edited = exchange.export()["settings"]
    assert repr(edited["RATIO"]["value"]) + repr(edited["RATIO"]["if"]) == "4.0[['staff', 5.0]]"
    assert Decimal("7.5") == config.FEE


def test_prune_refuses_a_misspelt_name(imported):
    config.RATIO = 2.5
    problem = imported({"FEE": "3.00", "RATOI": 3}, prune=True)
    assert "some names in the file are not settings (RATOI: Did you mean" in problem
    assert "?." not in problem
    assert (2.5, Decimal("1.50")) == (config.RATIO, config.FEE)


def test_repeated_key_is_named(imported):
    assert "more than once" in (problem := imported('{"FEE": 1, "RATIO": 2, "RATIO": 3}'))
    assert "has the key 'RATIO'" in problem

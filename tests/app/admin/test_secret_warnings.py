"""Each interface warns of the mistakes that a secret's mask would hide, and stores the value."""

import io
from datetime import timedelta

import pytest
from django import forms
from django.core.files.uploadedfile import SimpleUploadedFile
from django.utils import timezone

from raft_config import Conditional, Setting, config
from raft_config.exchange.import_export import export, plan_import
from raft_config.writing.planning.plan import ChangePlan

from ..api.conftest import Api
from ..cli.conftest import run
from .conftest import EDIT, HISTORY, LIST, text_of

SPACE = (
    "The secret given for KEY begins or ends with a space or a line break. "
    "If that is a mistake, enter it again."
)
BLANK = "The secret given for KEY has only spaces or line breaks. Enter it again."
EMPTIED = "This change empties the secret KEY."


@pytest.fixture(autouse=True)
def secret(configured, update_raft_config):
    update_raft_config(SETTINGS={"KEY": Setting("", secret=True)})


def test_only_unusual_white_space_gets_a_warning():
    expected = {
        " key": SPACE,
        "key\n": SPACE,
        "key\N{NO-BREAK SPACE}": SPACE,
        "BEGIN\nEND \n": SPACE,
        " ": BLANK,
        "open sesame": None,
        "BEGIN\nEND\n": None,
        "": None,  # it is empty already
    }
    for value, warning in expected.items():
        assert ChangePlan({"KEY": value}).effects().warnings.get("KEY") == warning, repr(value)


def test_space_in_a_rule_of_a_password_gets_a_warning(update_raft_config):
    password = Setting("key", type=lambda: forms.CharField(widget=forms.PasswordInput, strip=False))
    update_raft_config(SETTINGS={"KEY": password})
    plan = ChangePlan({"KEY": Conditional("live", {"staff": "sandbox "})})
    assert plan.effects().warnings == {"KEY": SPACE}


def test_each_interface_warns_of_a_space_and_stores_it(editor, caplog, monkeypatch):
    review = editor.send(LIST, 200, KEY=" ")
    assert BLANK in text_of(editor.send_again(review))
    assert config.KEY == " "
    assert Api(editor.client).put("KEY/", {"value": "api "}).data["warnings"] == {"KEY": [SPACE]}
    assert config.KEY == "api "
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(b"cli \n")))
    assert SPACE in run("set", "KEY", "-").lines
    assert config.KEY == "cli "
    caplog.clear()
    config.KEY = "hunter2 "
    assert SPACE in caplog.messages
    assert "hunter2" not in caplog.text
    assert config.KEY == "hunter2 "


@pytest.mark.parametrize("page", [LIST, f"{EDIT}?name=KEY"])
def test_admin_asks_before_spaces_replace_a_key(editor, page):
    editor.send(page, KEY="open sesame")
    review = editor.send(page, 200, KEY="   ")
    assert BLANK in text_of(review)
    assert 'value="Save as it is"' in review.text
    assert config.KEY == "open sesame"


def test_import_warns_that_it_empties_a_secret(editor, tmp_path):
    without_key = export(with_secrets=True)
    config.KEY = "hunter2"
    assert plan_import(without_key, prune=True).effects().warnings == {"KEY": EMPTIED}
    upload = SimpleUploadedFile("site.env", b"KEY=\n")
    assert EMPTIED in text_of(editor.post(f"{LIST}import/", {"file": upload}, 200))
    path = tmp_path / "site.env"
    path.write_bytes(b"KEY=\n")
    assert EMPTIED in run("import", path, "--dry-run").lines


def test_program_that_empties_a_secret_gets_a_warning(caplog):
    config.KEY = "hunter2"
    config.KEY = ""
    assert EMPTIED in caplog.messages


def test_secret_that_this_node_cannot_decrypt_is_not_taken_for_empty(update_raft_config):
    config.KEY = "hunter2"
    other_keys = ["another key for the tests, which is long enough too"]
    update_raft_config(ENCRYPTION_KEYS=other_keys)
    assert ChangePlan({"KEY": ""}).effects().warnings == {"KEY": EMPTIED}


def test_admin_resets_a_secret_without_asking(editor):
    config.KEY = "hunter2"
    editor.send(f"{EDIT}?name=KEY", reset__KEY="on")
    assert config.KEY == ""


def test_undo_that_restores_the_schedule_of_a_secret_gets_no_warning(editor):
    config.KEY = "first"
    config.set("KEY", "next", apply_at=timezone.now() + timedelta(days=1))
    index = config.set("KEY", "mistake")
    assert "does not fully restore" not in editor.text(f"{HISTORY}{index}/revert/")

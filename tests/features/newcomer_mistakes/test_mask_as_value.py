"""The mask that stands for a secret is refused as its value, in every interface."""

import io
import json

import pytest
from django import forms
from django.contrib.auth.models import User
from django.core.exceptions import ValidationError

from raft_config import Conditional, Setting, config, exchange
from raft_config.exceptions import InvalidImportError
from raft_config.forms import SettingsForm
from raft_config.schema import MASK
from tests.app.admin.conftest import EDIT, Browser, text_of
from tests.app.api.conftest import Api
from tests.app.approvals.conftest import KEY
from tests.app.cli.conftest import run

REFUSAL = "only the mask"
VALUES = {"KEY": "working", "KEYS": ["working"], "PASSWORD": "working"}


def password_field(**options):
    return forms.CharField(widget=forms.PasswordInput, **options)


@pytest.fixture(autouse=True)
def _secrets_are_kept(set_raft_config, transactional_db):
    settings = {
        "KEY": Setting(MASK, secret=True),
        "KEYS": Setting([], type=list[str], secret=True),
        "PASSWORD": Setting("", type=password_field),
        "DIVIDER": Setting(""),
    }
    set_raft_config(SETTINGS=settings, ENCRYPTION_KEYS=[KEY])
    config.update(VALUES)
    yield
    assert {name: config[name] for name in VALUES} == VALUES


@pytest.fixture
def editor():
    return Browser(User.objects.create(username="ada", is_staff=True, is_superuser=True))


@pytest.mark.parametrize("name", VALUES)
def test_every_interface_refuses_it(name, editor, monkeypatch):
    with pytest.raises(ValidationError, match=REFUSAL):
        config.set(name, MASK)

    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(f"{MASK}\n".encode())))
    assert REFUSAL in run("set", name, "-").error

    response = Api(editor.client).put(f"{name}/", {"value": MASK})
    assert (response.status_code, REFUSAL in json.dumps(response.data)) == (400, True)

    page = editor.send(f"{EDIT}?name={name}", 200, **{f"value__{name}": MASK})
    assert REFUSAL in text_of(page)

    meta = type("Meta", (), {"fields": [name]})
    form = type("Form", (SettingsForm,), {"Meta": meta})({name: MASK})
    assert REFUSAL in form.errors[name][0]


@pytest.mark.parametrize("name", VALUES)
def test_it_is_refused_with_the_quotes_of_json_too(name, monkeypatch):
    printed = json.dumps(run("get", name, "--json").json["value"])
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(f"{printed}\n".encode())))
    assert REFUSAL in run("set", name, "-").error


@pytest.mark.parametrize("name", VALUES)
def test_import_refuses_it(name):
    for text, file_name in ((f"{name}={MASK}", ".env"), (json.dumps({name: MASK}), "a.json")):
        with pytest.raises(InvalidImportError, match=REFUSAL):
            exchange.plan_import(exchange.read_settings(text.encode(), file_name))


def test_rule_of_a_masked_setting_refuses_it_and_another_setting_takes_it():
    with pytest.raises(ValidationError, match=REFUSAL):
        config.PASSWORD = Conditional("working", {"staff": MASK})
    config.DIVIDER = MASK
    assert config.DIVIDER == MASK

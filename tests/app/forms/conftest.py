"""A single site, and forms that are filled in as a browser would."""

from urllib.parse import urlencode

import pytest
from django.core.exceptions import ValidationError
from django.core.validators import MinValueValidator
from django.http import QueryDict

from raft_config import Setting, history
from raft_config.forms import SettingsForm

from ...support.html_forms import read_form

SETTINGS = {
    "BANNER": Setting("", group="Look"),
    "OPEN": Setting(default=True),
    "LIMIT": Setting(10, label="Limit", validators=[MinValueValidator(1)]),
    "MOST": Setting(100),
    "KEY": Setting("", secret=True),
    "TERMS": Setting(None, type="file"),
}


def limit_fits(values):
    if values["LIMIT"] > values["MOST"]:
        raise ValidationError({"LIMIT": "Too many."})


@pytest.fixture
def declare(set_raft_config, tmp_path, transactional_db):
    def declare(**more):
        set_raft_config(
            SETTINGS=SETTINGS | more,
            CLEAN=limit_fits,
            VERSION_FILE=str(tmp_path / "version"),
            ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
        )

    declare()
    return declare


def form_of(*names, meta=None, **body):
    options = type("Meta", (), {"fields": names, **(meta or {})})
    return type("Form", (SettingsForm,), {"Meta": options, **body})


def send(form, html=None, files=None, **typed):
    """Submit the page of this form with some inputs changed. None unticks a checkbox."""
    inputs = read_form(f"<form>{html or form}</form>") | typed
    sent = {name: text for name, text in inputs.items() if text is not None}
    return type(form)(QueryDict(urlencode(sent)), files, prefix=form.prefix)


def saved(form, user="ada"):
    """Save a valid form, and return the names that it has changed."""
    assert form.errors == {}
    index = form.save(user=user)
    if index is None:
        return []
    return sorted(change.name for change in history.changes(after_index=index - 1))

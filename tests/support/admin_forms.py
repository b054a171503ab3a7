"""Fills in the admin's forms without a page or a database."""

from __future__ import annotations

import json
from urllib.parse import urlencode

from django.http import QueryDict

from raft_config.schema import Setting, declared
from raft_config.state_machine import Value

from .html_forms import read_form


def stored_value(value, *rules, index=5):
    """A JSON value as it is stored, even if no declaration can read it."""
    content = {"type": Setting(value).kind.stored, "value": value}
    if rules:
        content["if"] = rules
    return Value(json.dumps(content, sort_keys=True, separators=(",", ":")), index)


def inputs_of(form):
    """What a browser would send if nobody touched the form."""
    html = ""
    for bound in form:
        html += str(bound)
        html += getattr(bound.field, "extra_inputs", "")
    return read_form(f"<form>{html}</form>") | form.carries()


def filled_in(form, typed):
    """The data of the form with these inputs changed. None leaves an input out."""
    inputs = inputs_of(form) | typed
    sent = {name: text for name, text in inputs.items() if text is not None}
    return QueryDict(urlencode(sent))


def submit(form, typed, stored=None):
    """Send a form of settings. Give `stored` if the values have changed since it was shown."""
    if stored is None:
        stored = form.stored
    sent = type(form)(declared(), stored, filled_in(form, typed))
    sent.full_clean()
    return sent


def saved_values(form):
    """The values that the form would save. It must be valid."""
    assert form.errors == {}, form.errors
    return form.plan().values

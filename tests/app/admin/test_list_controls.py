"""The controls of the list: which inputs are folded, the state filters, and the live search."""

from __future__ import annotations

import json

from django.http import QueryDict

from raft_config import Conditional, Setting, config
from raft_config.admin.forms.settings import EditorForm
from raft_config.admin.settings.details import load_details
from raft_config.admin.settings.row import Row
from raft_config.admin.settings.search import ListForm
from raft_config.admin.showing.changes import stored_values
from raft_config.schema import declared

from .conftest import LIST, SETTINGS


def test_only_a_short_value_on_one_line_has_its_input_unfolded(update_raft_config, admin_user):
    settings = {
        "LINE": Setting("x" * 80),
        "LONG_LINE": Setting("x" * 81),
        "TEXT": Setting("x" * 80, type="text"),
        "LONG_TEXT": Setting("x" * 81, type="text"),
        "TWO_LINES": Setting("one\ntwo", type="text"),
        "JSON": Setting({}),
        "SECRET": Setting("", secret=True),
        "SECRET_TEXT": Setting("", type="text", secret=True),
        "SEVERAL_CHOICES": Setting(["s"], choices=[("s", "Small"), ("l", "Large")]),
    }
    update_raft_config(SETTINGS=settings)
    form = EditorForm(declared(), {})
    details = load_details(declared(), {}, admin_user)
    rows = {name: Row.of(details[name], form) for name in settings}

    assert [name for name, row in rows.items() if row.is_short] == ["LINE", "TEXT"]
    assert [name for name, row in rows.items() if 'rows="1"' in row.control] == ["TEXT"]


def test_state_filter_is_offered_if_it_finds_something_or_is_chosen(admin_user):
    config.update({"LIMIT": 20, "LOOSE": 2})
    details = load_details(declared(), stored_values(), admin_user)

    links = ListForm(details, QueryDict("state=off")).links()

    assert [(link.label, link.number, link.is_chosen) for link in links] == [
        ("All", 6, False),
        ("Switched off", 0, True),
        ("Changed", 2, False),
    ]


def test_browser_searches_on_its_own_only_if_the_page_has_every_setting(editor, monkeypatch):
    config.LIMIT = Conditional(10, {"staff": 50})
    searched = json.loads(editor.get(LIST).context["searched"])
    assert searched.keys() == SETTINGS.keys()
    assert searched["LIMIT"].endswith("orders an hour. orders 10 staff 50")

    assert editor.get(f"{LIST}?q=limit").context["searched"] == ""

    monkeypatch.setattr("raft_config.admin.settings.page.PAGE_SIZE", 1)
    assert editor.get(LIST).context["searched"] == ""


def test_long_value_is_not_sent_to_the_browser_for_its_search(editor):
    config.NOTE = "x" * 5000
    assert config.NOTE not in editor.get(LIST).text

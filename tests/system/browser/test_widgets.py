"""Widgets from PyPI and from Django's admin, and the inputs for people who do not program."""

from __future__ import annotations

import datetime as dt
from pathlib import Path

import pytest
from django import forms
from django.contrib.admin.widgets import AdminDateWidget, FilteredSelectMultiple

from raft_config import config, history
from raft_config.history.states import current_state
from raft_config.schema import Setting

from .test_admin import LIST, WITHOUT_JAVASCRIPT
from .test_inputs import SIZES, changed_since, declare, field, site, visit  # noqa: F401 - fixtures

# ruff: noqa: F811 - the fixtures are arguments


@pytest.fixture
def widgets(site, declare, settings, tmp_path):
    json_widget = pytest.importorskip("django_json_widget.widgets")
    settings.INSTALLED_APPS = [*settings.INSTALLED_APPS, "django_json_widget"]
    tinymce = pytest.importorskip("tinymce.widgets")
    for module in (json_widget, tinymce):
        for folder in (Path(module.__file__).parent / "static").iterdir():
            (tmp_path / folder.name).symlink_to(folder)
    chooser = FilteredSelectMultiple("sizes", is_stacked=False)
    forms.renderers.get_default_renderer.cache_clear()
    declare(
        RATES=Setting({"b": 1.0}, type=field(forms.JSONField, widget=json_widget.JSONEditorWidget)),
        TERMS=Setting("Be kind", type=field(forms.CharField, widget=tinymce.TinyMCE)),
        DAY=Setting(None, type=field(forms.DateField, widget=AdminDateWidget)),
        SIZES=Setting(["s"], type=field(forms.MultipleChoiceField, choices=SIZES, widget=chooser)),
    )
    yield
    forms.renderers.get_default_renderer.cache_clear()


@WITHOUT_JAVASCRIPT
def test_untouched_editors_neither_block_a_save_nor_are_saved(widgets, visit, javascript):
    config.LIMIT = 1
    before, ada = history.changes()[0].index, visit(javascript)
    for limit, path in enumerate((LIST, f"{LIST}edit/?group="), 11):
        ada.goto(path)
        ada.type(LIMIT=str(limit))
        ada.press("Save")
        assert (limit, {"LIMIT"}) == (config.LIMIT, changed_since(before))


def test_editors_and_the_calendar_save_what_is_entered(widgets, visit):
    ada = visit()
    ada.goto(LIST)
    ada.page.locator("#row-DAY").get_by_text("Today").click()
    ada.press("Save")
    assert isinstance(config.DAY, dt.date)

    with ada.page.expect_event("load"):
        ada.page.get_by_role("link", name="Change: TERMS").click()
    ada.page.frame_locator(".tox iframe").locator("body").fill("Be brief")
    ada.press("Save")
    assert config.TERMS == "<p>Be brief</p>"

    ada.edit("name=RATES")
    ada.page.locator(".ace_content").click()
    ada.page.keyboard.press("Control+A")
    ada.page.keyboard.insert_text('{"b": 2}')
    ada.page.wait_for_function(
        """document.querySelector("[name=value-RATES]").value == '{"b":2}'"""
    )
    # The editor logs an error for the moment in which it is empty.
    ada.problems[:] = [text for text in ada.problems if "onChange" not in text]
    ada.press("Save")
    assert config.RATES == {"b": 2}

    ada.edit("name=SIZES")
    ada.page.locator(".selector-available").get_by_role("option", name="Large").dblclick()
    ada.press("Save")
    assert config.SIZES == ["s", "l"]


def test_json_editor_has_a_textarea_without_javascript(widgets, visit):
    ada = visit(javascript=False)
    ada.edit("name=RATES")
    ada.page.locator("[name=value-RATES]:visible").fill('{"c": 3}')
    ada.press("Save")
    assert config.RATES == {"c": 3}


class Picky(forms.TextInput):
    def get_context(self, name, value, attrs):
        return super().get_context(name, value, {**attrs, "required": True})


def test_constraint_of_an_untouched_widget_does_not_block_a_save(visit, declare):
    declare(NOTE=Setting("", type=field(forms.CharField, widget=Picky)))
    ada = visit()
    for limit, path in enumerate((LIST, f"{LIST}edit/?group="), 11):
        ada.goto(path)
        ada.type(LIMIT=str(limit))
        ada.press("Save")
        assert limit == config.LIMIT


@WITHOUT_JAVASCRIPT
def test_column_pasted_into_a_rule_is_a_list(visit, declare, javascript):
    declare(FLAG=Setting(default=False))
    ada = visit(javascript)
    ada.edit("name=FLAG")
    column = "ada\r\nDoe, John\r\n"
    if javascript:
        ada.context.grant_permissions(["clipboard-read", "clipboard-write"])
        ada.page.get_by_text("Add a rule").first.click()
        ada.page.get_by_label("Attribute").first.select_option("user")
        ada.page.get_by_label("Comparison").first.select_option("is one of")
        ada.page.evaluate("text => navigator.clipboard.writeText(text)", column)
        ada.page.get_by_label("Compared with").first.press("Control+V")
    else:
        ada.page.get_by_text("Rules for some visitors").click()
        ada.page.locator("[data-raft-rules] [name=if-0]").first.fill(f"user is one of {column}")
    ada.press("Save")
    assert current_state("FLAG").conditional.cases == (('user is one of ada, "Doe, John"', True),)


def test_long_values_take_one_line_and_are_edited_at_full_width(visit, declare, axe):
    declare(
        LONG=Setting("Some words. " * 40, label="Terms of delivery"),
        HOSTS=Setting(["example.com", "example.org"]),
        TIERS=Setting({"small": {"from": 5}, "large": {"from": 100}}),
        PAUSE=Setting(dt.timedelta(minutes=30)),
        ENDS=Setting(dt.datetime(2024, 11, 3, 7, 30, tzinfo=dt.timezone.utc)),
    )
    ada = visit()
    ada.goto(LIST)

    def box(selector):
        return ada.page.locator(selector).bounding_box()

    assert box("#row-LONG summary")["height"] <= box("#row-LIMIT input")["height"]
    for name in ("LONG", "HOSTS", "TIERS"):
        ada.page.click(f"#row-{name} summary")
        assert box(f"#row-{name} textarea")["width"] > 0.9 * box(f"#row-{name} .raft-cell")["width"]
    ada.page.click("#row-ENDS summary")
    assert box("#row-ENDS [type=datetime-local]")["width"] <= box("#row-ENDS .raft-cell")["width"]
    assert axe(ada, ".raft-list") == []


def test_calendar_is_still_there_after_choosing_a_group(visit, declare):
    day = Setting(None, type=field(forms.DateField, widget=AdminDateWidget), group="Sale")
    declare(DAY=day)
    ada = visit()
    ada.goto(LIST)
    with ada.page.expect_event("load"):
        ada.page.select_option("#id_group", "Sale")
    assert ada.page.locator("#row-LIMIT").count() == 0
    ada.page.locator("#row-DAY").get_by_text("Today").click()
    ada.press("Save")
    assert isinstance(config.DAY, dt.date)


def test_form_that_is_too_large_is_read_or_stays_on_its_page(visit, declare, settings):
    declare(NOTE=Setting("", type="text"), FILE=Setting(None, type="file"))
    settings.DATA_UPLOAD_MAX_MEMORY_SIZE = 5000
    ada, text = visit(), "語" * 2000
    ada.goto(f"{LIST}edit/?group=")
    ada.type(NOTE=text)
    ada.page.get_by_role("button", name="Save").click()
    assert "the limit is 1000 fields and 4.9" in ada.page.get_by_role("alert").inner_text()
    assert ada.page.locator("[name=value-NOTE]").input_value() == text
    ada.type(NOTE="")
    ada.edit("name=NOTE")
    ada.type(NOTE=text)
    ada.press("Save")
    assert text == config.NOTE

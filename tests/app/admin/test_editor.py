"""The editor: what a save proposes, what a preview shows, and what leads back."""

from __future__ import annotations

import html
import logging
import re
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest
from django.contrib import admin
from django.contrib.messages import get_messages
from django.core.exceptions import ValidationError
from django.db import connections

from raft_config import config, history
from raft_config.admin.forms.why_and_when import WhenForm
from raft_config.exceptions import OutcomeUnknownError
from raft_config.models import StoredValue
from raft_config.schema import Setting

from ...support.html_forms import read_form
from .conftest import (
    EDIT,
    HISTORY,
    LIMIT,
    LIST,
    LOOK,
    ORDERS,
    SCHEDULES,
    SETTINGS,
    TIME,
    changed,
    markup_of,
    moment,
    text_of,
    without_token,
)

# -- which page


def test_one_setting_and_one_group_have_an_editor_each(editor):
    assert "value-LIMIT" in editor.form(LIMIT)
    assert "value-OPEN" not in editor.form(LIMIT)
    assert {"value-LIMIT", "value-OPEN"} <= editor.form(ORDERS).keys()
    assert "value-LOOSE" in editor.form(f"{EDIT}?group=")


@pytest.mark.parametrize("query", ["?name=NO_SUCH", "?group=No+such", "?name=", "?name=a%00b", ""])
def test_what_is_not_declared_is_a_clear_404(editor, query):
    assert "or you may not see it" in editor.text(f"{EDIT}{query}", status=404)


def test_own_page_tells_the_last_changes_and_how_code_reads_it(editor, elsewhere):
    elsewhere(LIMIT=20)
    elsewhere(LIMIT=30, OPEN=False, user="carol")
    page = editor.text(LIMIT)
    assert re.search(
        rf"carol today {TIME} 20 → to 30 Undo today {TIME} bob today {TIME} default → to 20", page
    )
    assert "config.LIMIT" in page
    assert re.search(r"Changed from the default \(carol, today [^)]*\) · Default: 10", page)
    assert "The default in the code" in editor.text(f"{EDIT}?name=NOTE")


def test_own_page_says_why_a_stored_value_does_not_apply(editor, update_raft_config, elsewhere):
    elsewhere(LIMIT=20)
    declared = {"LIMIT": Setting("a@example.com", type="email")}
    update_raft_config(SETTINGS=declared)
    for url in (LIMIT, LIST):
        assert "The default applies, because the value was stored as" in editor.text(url)


# -- what a save proposes


def test_one_save_is_one_entry_of_what_was_changed_with_its_author(editor):
    response = editor.send(
        f"{EDIT}?group=Look", SITE_NAME="Bakery", NOTE="one\r\ntwo", comment="New owner"
    )
    first, second = history.changes()
    assert first.index == second.index
    assert {first.name, second.name} == {"SITE_NAME", "NOTE"}
    note = first.note
    assert (note.user, note.origin, note.comment) == ("admin", "admin", "New owner")
    assert "Saved: NOTE (empty) → one↵two; SITE_NAME Shop → Bakery." in text_of(response)
    assert response.redirect_chain == [(f"{LIST}#row-SITE_NAME", 302)]
    assert (config.SITE_NAME, config.NOTE) == ("Bakery", "one\ntwo")


@pytest.mark.slow
def test_whose_username_is_a_number_changes_puts_back_and_cancels(
    editor, monkeypatch, django_user_model
):
    monkeypatch.setattr(django_user_model, "get_username", lambda _self: 4711)
    editor.send(LIMIT, LIMIT="30")
    (change,) = history.changes()
    editor.send(f"{HISTORY}{change.index}/revert/")
    editor.send(LIMIT, LIMIT="40", apply_at=moment(hours=1))
    (planned,) = history.scheduled()
    editor.send(f"{SCHEDULES}{planned.schedule_id}/cancel/")
    assert history.scheduled() == []
    assert {change.note.user for change in [*history.changes(), planned]} == {"4711"}


def test_save_without_a_change_proposes_nothing(editor, elsewhere):
    elsewhere(NOTE="one\ntwo", COLOUR="#123456")
    data = {name: value.replace("\n", "\r\n") for name, value in editor.form(LOOK).items()}
    assert "Nothing was changed." in text_of(editor.post(LOOK, data, follow=True))
    assert len(history.changes()) == 2


def test_new_value_together_with_the_default_is_refused_and_kept(editor, elsewhere):
    elsewhere(LIMIT=20)
    page = editor.send(LIMIT, status=200, LIMIT="30", reset__LIMIT="on")
    assert "Choose one: this new value, or" in text_of(page)
    assert read_form(page.content.decode())["value-LIMIT"] == "30"
    assert config.LIMIT == 20


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ({"comment": "Why"}, "A comment is stored with a change."),
        ({"expires_at": "9998-01-01T00:00:00"}, "A time belongs to a change."),
        ({"apply_at": "9998-01-01T00:00:00"}, "A time belongs to a change."),
    ],
)
def test_comment_or_time_without_a_change_is_not_ignored(editor, typed, expected):
    page = editor.send(LIMIT, status=200, **typed)
    assert expected in text_of(page)
    assert typed.items() <= read_form(page.content.decode()).items()


@pytest.mark.slow
def test_group_of_a_thousand_settings_can_be_saved(editor, update_raft_config):
    declared = {f"S{number:04}": Setting(number, group="Big") for number in range(1000)}
    update_raft_config(SETTINGS=declared)
    config.update(dict.fromkeys(declared, 2000))
    editor.send(f"{EDIT}?group=Big&page=10", **{"value-S0999": "3000"})
    assert (config.S0998, config.S0999) == (2000, 3000)


LONG_TEXT = ["django.forms.CharField", {"widget": "django.forms.Textarea"}]


@pytest.mark.parametrize("stored", ["one\ntwo", "one\r\ntwo", "  one\n\n", "\none"])
@pytest.mark.parametrize("kind", ["text", "lines"])
def test_text_that_nobody_touched_is_not_saved(editor, update_raft_config, kind, stored):
    declared = {"LINES": Setting("", type=kind, group="Orders"), "LIMIT": SETTINGS["LIMIT"]}
    fields = {"lines": LONG_TEXT}
    update_raft_config(SETTINGS=declared, FIELDS=fields)
    config.LINES = stored
    before = config.LINES
    data = editor.form(ORDERS)
    data["value-LINES"] = data["value-LINES"].replace("\r\n", "\n").replace("\n", "\r\n")
    editor.post(ORDERS, {**data, "value-LIMIT": "30"})
    assert [change.name for change in history.changes()] == ["LIMIT", "LINES"]
    after = config.LINES
    assert after == before


@pytest.mark.parametrize("kind", ["text", "lines"])
def test_lines_are_stored_as_they_were_typed(editor, update_raft_config, kind):
    declared = {"LINES": Setting("", type=kind)}
    update_raft_config(
        SETTINGS=declared,
        FIELDS={"lines": LONG_TEXT},
    )
    editor.send(f"{EDIT}?name=LINES", **{"value-LINES": "one\r\ntwo\r\nthree"})
    assert config.LINES == "one\ntwo\nthree"


def test_reset_unsets(editor, elsewhere):
    elsewhere(LIMIT=20)
    editor.send(LIMIT, reset__LIMIT="on")
    assert not StoredValue.objects.filter(name="LIMIT").exists()
    assert "reset-LIMIT" not in markup_of(editor.get(LIMIT))


def test_setting_changed_elsewhere_and_not_here_is_not_sent_back(editor, elsewhere):
    data = editor.form(ORDERS)
    elsewhere(OPEN=False)
    saved = editor.post(ORDERS, changed(data, LIMIT="30"))
    assert (config.OPEN, config.LIMIT) == (False, 30)
    assert saved.url == f"{LIST}#row-LIMIT"


@pytest.mark.slow
def test_times_are_those_of_the_place_in_a_project_without_time_zones(
    editor, settings, update_raft_config
):
    settings.USE_TZ = False
    settings.TIME_ZONE = "Asia/Tokyo"
    tokyo = ZoneInfo("Asia/Tokyo")
    declared = {"LIMIT": Setting(10), "SINCE": Setting(datetime(2026, 1, 1, 9, tzinfo=tokyo))}
    update_raft_config(SETTINGS=declared)
    both = f"{EDIT}?group="
    assert editor.form(both)["value-SINCE"] == "2026-01-01T09:00:00"
    editor.send(both, LIMIT="30")
    assert [change.name for change in history.changes()] == ["LIMIT"]
    editor.send(both, value__SINCE="2026-01-02T09:00:00", apply_at="2099-01-01T10:00:00")
    (planned,) = history.scheduled()
    assert planned.apply_at == datetime(2099, 1, 1, 10, tzinfo=tokyo).timestamp()
    assert "2026-01-02 09:00" in editor.text(SCHEDULES)
    assert "10:00" in editor.text(f"{SCHEDULES}{planned.schedule_id}/cancel/")


@pytest.mark.parametrize("hour", [6, 7])
def test_time_in_the_hour_that_comes_twice_does_not_block_the_others(
    editor, settings, update_raft_config, hour
):
    at = datetime(2024, 11, 3, hour, 30, tzinfo=ZoneInfo("UTC"))
    orders = {**SETTINGS, "OPENED": Setting(at, group="Orders")}
    update_raft_config(SETTINGS=orders)
    settings.TIME_ZONE = "America/Chicago"
    editor.send(ORDERS, LIMIT="30")
    assert (config.LIMIT, config.source("OPENED")) == (30, "default")


def test_pressing_save_twice_has_one_effect(editor, elsewhere):
    data = changed(editor.form(LIMIT), LIMIT="30")
    editor.post(LIMIT, data)
    elsewhere(LIMIT=40)
    editor.post(LIMIT, data)
    assert config.LIMIT == 40


def test_other_values_of_the_same_page_are_another_request(editor, failing):
    failing(OutcomeUnknownError("r"))
    data = editor.form(ORDERS)
    for limit, comment in (("30", ""), ("30", "again"), ("31", "")):
        editor.post(ORDERS, changed(data, LIMIT=limit, comment=comment), status=503)
    first, second, third = [others["request_id"] for _, others in failing.calls]
    assert first == second != third


def test_stored_value_that_became_invalid_does_not_block_the_others(
    editor, update_raft_config, elsewhere
):
    elsewhere(SITE_NAME="many")
    declared = {
        "SITE_NAME": Setting(1, group="Look"),
        "NOTE": Setting("", group="Look"),
    }
    update_raft_config(SETTINGS=declared)
    editor.send(LOOK, NOTE="B")
    assert config.NOTE == "B"


@pytest.mark.parametrize(
    ("setting", "before"),
    [
        (Setting("s", group="Orders", choices=[("s", "Small"), ("l", "Large")]), "m"),
        (Setting(None, group="Orders", type="choice", choices=[("s", "Small")]), None),
        (Setting(None, group="Orders", type="colour"), None),
    ],
)
def test_choice_that_a_browser_could_not_show_is_not_made_for_anybody(
    editor, update_raft_config, setting, before
):
    """Of a list in which nothing is chosen it sends the first option, and black for no colour."""
    orders = {**SETTINGS, "PICKED": Setting(before, type="str", group="Orders")}
    update_raft_config(SETTINGS=orders)
    config.set("PICKED", before)
    update_raft_config(SETTINGS={**orders, "PICKED": setting})
    assert 'type="color"' not in editor.get(ORDERS).content.decode()
    editor.send(ORDERS, LIMIT="30")
    assert config.LIMIT == 30
    assert config["PICKED"] == before


def test_one_of_several_choices_that_is_offered_no_more_stays_until_it_is_taken_away(
    editor, update_raft_config
):
    def declare(*keys):
        sizes = Setting(["s"], group="Orders", choices=[(key, key) for key in keys])
        declared = {**SETTINGS, "SIZES": sizes}
        update_raft_config(SETTINGS=declared)

    declare("s", "m")
    config.set("SIZES", ["s", "m"])
    declare("s", "l")
    page = editor.get(ORDERS).content.decode()
    assert re.findall(r'name="value-SIZES" value="(.)"[^>]* checked', page) == ["m", "s"]
    form = read_form(page)
    editor.post(ORDERS, {**form, "value-SIZES": ["m", "s"], "value-LIMIT": "30"})
    assert (config.LIMIT, config.SIZES) == (30, ["s", "m"])
    editor.post(ORDERS, {**form, "value-SIZES": ["m", "l"]}, status=200)
    editor.post(ORDERS, {**form, "value-SIZES": ["s", "l"]})
    assert config.SIZES == ["s", "l"]


def test_setting_that_the_page_did_not_show_is_left_alone(editor, update_raft_config):
    data = changed(editor.form(ORDERS), LIMIT="30")
    added = {**SETTINGS, "NEW": Setting(default=True, group="Orders")}
    update_raft_config(SETTINGS=added)
    editor.post(ORDERS, data)
    assert [change.name for change in history.changes()] == ["LIMIT"]


@pytest.mark.slow
def test_setting_that_is_stored_under_a_former_name_is_edited(
    editor, update_raft_config, elsewhere
):
    elsewhere(LIMIT=20)
    declared = {"MAXIMUM": Setting(10, renamed_from="LIMIT")}
    update_raft_config(SETTINGS=declared)
    url = f"{EDIT}?name=MAXIMUM"
    assert editor.form(url)["value-MAXIMUM"] == "20"
    editor.send(url, **{"value-MAXIMUM": "30"})
    assert config.MAXIMUM == 30
    editor.send(url, **{"reset-MAXIMUM": "on"})
    assert config.MAXIMUM == 10


def test_save_works_in_a_project_with_atomic_requests(editor, settings):
    settings.DATABASES["default"]["ATOMIC_REQUESTS"] = True
    try:
        editor.send(LIMIT, LIMIT="30")
    finally:
        settings.DATABASES["default"]["ATOMIC_REQUESTS"] = False
    assert config.LIMIT == 30


def test_no_database_has_a_transaction_around_a_page(monkeypatch):
    monkeypatch.setitem(connections.settings, "node", connections.settings["default"])
    for route in admin.site.get_model_admin(StoredValue).get_urls():
        assert route.callback._non_atomic_requests == {"default", "node"}


# -- preview


def test_preview_tells_old_and_new_and_stores_nothing_until_it_is_confirmed(editor, elsewhere):
    elsewhere(LIMIT=20)
    page = editor.send(ORDERS, status=200, LIMIT="30", OPEN=None, comment="Why", _preview="Preview")
    expected = text_of(page)
    assert "LIMIT 20 30" in expected
    assert "OPEN on (default) off" in expected
    assert "Why" in expected
    assert config.LIMIT == 20
    editor.send_again(page)
    assert (config.LIMIT, config.OPEN) == (30, False)
    assert history.changes()[0].note.comment == "Why"


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ({}, "In force at once."),
        ({"apply_at": "2101-01-01T12:00"}, "20 now 30 from Saturday 2101-01-01 12:00"),
        (
            {"expires_at": "2101-01-01T13:00"},
            "30 now 20 from Saturday 2101-01-01 13:00",
        ),
        (
            {"apply_at": "2101-01-01T12:00", "expires_at": "2101-01-02T12:00", "OPEN": None},
            (
                "LIMIT 20 now 30 from Saturday 2101-01-01 12:00 20 from Sunday 2101-01-02 12:00 "
                "OPEN on now"
            ),
        ),
    ],
)
def test_review_tells_once_what_will_happen(editor, elsewhere, typed, expected):
    elsewhere(LIMIT=20)
    assert expected in text_of(editor.send(ORDERS, status=200, LIMIT="30", _preview="x", **typed))


def test_preview_leads_back_to_what_was_typed(editor):
    sent = changed(editor.form(LOOK), NOTE="a\nb", comment="c")
    page = editor.post(LOOK, changed(sent, _preview="Preview"), status=200)
    back = editor.send_again(page, status=200, _edit="Back")
    assert without_token(read_form(back.content.decode())) == without_token(sent)


def test_preview_of_a_wrong_value_marks_it(editor):
    page = editor.send(LIMIT, status=200, LIMIT="many", _preview="Preview")
    assert "Enter a whole number." in text_of(page)


# -- what nobody changed, and what was


def test_default_that_a_deployment_changes_while_the_page_is_open_is_not_saved(
    editor, update_raft_config
):
    data = changed(editor.form(LIST), SITE_NAME="Bakery")
    declared = {**SETTINGS, "LIMIT": Setting(99), "OPEN": Setting(default=False)}
    update_raft_config(SETTINGS=declared)
    editor.post(LIST, data)
    assert [change.name for change in history.changes()] == ["SITE_NAME"]


def test_save_returns_to_the_search_and_the_row_from_a_page_that_the_list_links_to(editor):
    page = editor.get(f"{LIST}?q=hour").content.decode()
    link = html.unescape(re.search(r'href="([^"]*edit/\?name=[^"]*)"', page)[1])
    saved = editor.send(link, LIMIT="30")
    assert saved.redirect_chain == [(f"{LIST}?q=hour#row-LIMIT", 302)]
    undo = re.search(r'class="raft-undo" href="([^"]*)"', saved.content.decode())[1]
    assert editor.send(undo).redirect_chain == saved.redirect_chain


def test_message_shows_where_a_long_text_differs(editor):
    config.NOTE = f"{'Many words. ' * 30}Open on Monday"
    saved = text_of(editor.send(LOOK, NOTE=config.NOTE.replace("Monday", "Friday")))
    assert re.search(r"Saved: NOTE ….* on \[Monday → Friday\]\.", saved)


@pytest.mark.parametrize(("start", "problem"), [(None, "in the past"), (2, "after the start")])
def test_end_that_is_too_early_says_what_it_has_to_follow(start, problem):
    times = {"apply_at": start and moment(days=start), "expires_at": moment(days=-1)}
    form = WhenForm({"when": "temporarily", **times})
    assert problem in form.errors["expires_at"][0]


def test_save_is_logged_once_and_leads_back_to_its_row_with_a_link_to_undo_it(editor, caplog):
    form = editor.form(LIMIT) | {"value-LIMIT": "20"}
    assert "reset-LIMIT" not in editor.get(LIMIT).text
    with caplog.at_level(logging.INFO, "raft_config"):
        saved, _again = (editor.post(LIMIT, form) for _ in range(2))
    assert [text for text in caplog.messages if text.startswith("User")] == [
        f"User 'admin' changed LIMIT at index {history.changes()[0].index}"
    ]
    assert saved["Location"] == f"{LIST}#row-LIMIT"
    (message, *_) = get_messages(saved.wsgi_request)
    assert f'<a class="raft-undo" href="{HISTORY}' in message.message


def test_refusal_that_names_no_setting_has_no_label(editor, update_raft_config):
    def refuse(_values):
        raise ValidationError("Not today.")

    index = config.set("LIMIT", 20)
    update_raft_config(CLEAN=refuse)
    for page, typed in ((LIMIT, {"value-LIMIT": "30"}), (f"{HISTORY}{index}/revert/", {})):
        text = text_of(editor.client.post(page, editor.form(page) | typed))
        assert "Not today." in text
        assert ": Not today." not in text

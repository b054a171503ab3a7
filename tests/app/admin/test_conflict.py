"""Two people change one setting: nothing is overwritten unnoticed, nothing typed is lost."""

from __future__ import annotations

import pytest

from raft_config import config, history
from raft_config.schema import Setting

from ...support.html_forms import read_form
from .conftest import EDIT, changed, markup_of, text_of

ORDERS = f"{EDIT}?group=Orders"
LOOK = f"{EDIT}?group=Look"


def test_conflict_shows_base_theirs_and_yours(editor, elsewhere):
    elsewhere(LIMIT=20)
    data = editor.form(ORDERS)
    elsewhere(LIMIT=77)
    page = editor.post(ORDERS, changed(data, LIMIT="30"), status=409)
    text = text_of(page)
    assert "LIMIT was changed in the meantime. Choose which value to keep." in text
    assert "Before 20 Saved meanwhile 77 bob" in text
    assert "Yours 30" in text
    assert config.LIMIT == 77


def test_own_earlier_save_is_not_called_somebody_elses(editor):
    data = editor.form(ORDERS)
    editor.send(ORDERS, LIMIT="77")
    page = editor.post(ORDERS, changed(data, LIMIT="30"), status=409)
    assert "Saved meanwhile 77 admin" in text_of(page)


def test_conflict_shows_why_the_colleague_has_changed_it(editor):
    data = editor.form(ORDERS)
    config.set("LIMIT", 77, user="bob", comment="A second oven")
    page = editor.post(ORDERS, changed(data, LIMIT="30"), status=409)
    assert "“A second oven”" in text_of(page)


def test_choosing_theirs_keeps_it_and_saves_the_rest(editor, elsewhere):
    data = editor.form(LOOK)
    elsewhere(SITE_NAME="Bakery")
    page = editor.post(LOOK, changed(data, SITE_NAME="Dairy", NOTE="x", comment="why"), status=409)
    assert "Your other changes are saved with it: NOTE." in text_of(page)
    editor.send_again(page, choice__SITE_NAME="theirs")
    assert (config.SITE_NAME, config.NOTE) == ("Bakery", "x")
    last = history.changes()[0]
    assert (last.name, last.note.comment) == ("NOTE", "why")


def test_choosing_theirs_alone_changes_nothing(editor, elsewhere):
    data = editor.form(ORDERS)
    elsewhere(LIMIT=77)
    page = editor.post(ORDERS, changed(data, LIMIT="30"), status=409)
    assert "Nothing was changed." in text_of(editor.send_again(page, choice__LIMIT="theirs"))
    assert config.LIMIT == 77


@pytest.mark.slow
def test_no_choice_is_asked_for_again(editor, elsewhere):
    data = editor.form(LOOK)
    elsewhere(SITE_NAME="Bakery")
    page = editor.post(LOOK, changed(data, SITE_NAME="Dairy", NOTE="x"), status=409)
    page = editor.send_again(page, status=409)
    assert "Choose one of the two." in text_of(page)
    assert "Yours Dairy" in text_of(page)
    editor.send_again(page, choice__SITE_NAME="mine")
    assert (config.SITE_NAME, config.NOTE) == ("Dairy", "x")


def test_someone_changing_it_once_more_is_another_conflict(editor, elsewhere):
    data = editor.form(LOOK)
    elsewhere(SITE_NAME="Bakery", NOTE="theirs")
    page = editor.post(LOOK, changed(data, SITE_NAME="Dairy", NOTE="mine"), status=409)
    elsewhere(SITE_NAME="Butcher")
    page = editor.send_again(page, 409, choice__SITE_NAME="mine", choice__NOTE="theirs")
    assert "Before Bakery Saved meanwhile Butcher" in text_of(page)
    assert read_form(page.content.decode())["choice-NOTE"] == "theirs"
    editor.send_again(page, choice__SITE_NAME="mine")
    assert (config.SITE_NAME, config.NOTE) == ("Dairy", "theirs")


def test_reset_conflicts_with_a_change_and_with_a_reset(editor, elsewhere):
    elsewhere(LIMIT=20, OPEN=False)
    data = changed(editor.form(ORDERS), reset__LIMIT="on", reset__OPEN="on")
    elsewhere(LIMIT=21, reset=["OPEN"])
    page = editor.post(ORDERS, data, status=409)
    assert "LIMIT Before 20 Saved meanwhile 21 bob" in text_of(page)
    assert "Yours 10 (default)" in text_of(page)
    editor.send_again(page, choice__LIMIT="mine", choice__OPEN="mine")
    assert (config.LIMIT, config.OPEN) == (10, True)


def test_preview_finds_the_conflict_already(editor, elsewhere):
    data = editor.form(ORDERS)
    elsewhere(LIMIT=77)
    page = editor.post(ORDERS, changed(data, LIMIT="30", _preview="x"), status=409)
    assert "Saved meanwhile 77" in text_of(page)


@pytest.mark.slow
def test_choice_can_be_made_in_the_editor_too(editor, elsewhere):
    data = editor.form(ORDERS)
    elsewhere(LIMIT=77)
    page = editor.post(ORDERS, changed(data, LIMIT="30"), status=409)
    page = editor.send_again(page, status=200, _edit="Back")
    assert "LIMIT was changed in the meantime. Which" in text_of(page)
    assert read_form(page.content.decode())["value-LIMIT"] == "30"
    page = editor.send_again(page, status=200, LIMIT="31", choice__LIMIT="mine", _preview="x")
    assert "LIMIT 77 31" in text_of(page)
    editor.send_again(page)
    assert config.LIMIT == 31


def test_conflict_about_a_secret_tells_neither(editor, update_raft_config, elsewhere):
    update_raft_config(SETTINGS={"KEY": Setting("", secret=True)})
    url = f"{EDIT}?name=KEY"
    data = editor.form(url)
    elsewhere(KEY="their secret")
    page = editor.post(url, changed(data, KEY="my secret"), status=409)
    assert "their secret" not in markup_of(page)
    assert "my secret" not in markup_of(page)
    editor.send_again(page, choice__KEY="mine")
    assert config.KEY == "my secret"


@pytest.mark.slow
def test_conflict_with_the_release_before_a_rename_offers_the_choice(
    editor, elsewhere, settings, set_raft_config
):
    elsewhere(LIMIT=11)
    before = settings.RAFT_CONFIG
    renamed = before | {"SETTINGS": {"CAP": Setting(10, renamed_from="LIMIT")}}
    set_raft_config(renamed)
    url = f"{EDIT}?name=CAP"
    data = editor.form(url)
    set_raft_config(before)
    elsewhere(LIMIT=12)
    set_raft_config(renamed)
    page = editor.post(url, changed(data, value__CAP="13"), status=409)
    assert "CAP was changed in the meantime." in text_of(page)
    editor.send_again(page, choice__CAP="mine")
    assert config.CAP == 13

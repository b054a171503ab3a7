"""Uploading a picture in the admin."""

import re
from datetime import timedelta
from unittest.mock import Mock

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.utils import timezone

from raft_config import config, history
from raft_config.exceptions import UnavailableError
from raft_config.schema import Setting
from raft_config.writing.sending import delivery

from ..writing.test_files import GIF, PNG
from .conftest import EDIT, HISTORY, LIST, SCHEDULES, moment, text_of

LOGO = f"{EDIT}?name=LOGO"
KEY = "value-LOGO"


@pytest.fixture(autouse=True)
def _settings(update_raft_config, configured):
    update_raft_config(
        SETTINGS={"LOGO": Setting(None, "On each page", type="image"), "LIMIT": Setting(10)}
    )


def chosen(content, name="logo.png"):
    """As a browser sends it: the text of what was shown, and the file."""
    return ["", upload(content, name)]


def upload(content, name="logo.png"):
    return SimpleUploadedFile(name, content, content_type="image/png")


@pytest.mark.parametrize("page", [LIST, LOGO])
def test_picture_is_uploaded_and_shown(editor, page):
    form = editor.form(page)
    editor.post(page, {**form, KEY: chosen(PNG), "_save": ""})
    assert config.LOGO.read() == PNG
    shown = editor.get(page).content.decode()
    assert f'src="{config.LOGO.url}"' in shown
    assert 'enctype="multipart/form-data"' in shown


def test_preview_shows_both_pictures_and_carries_the_new_one(editor):
    config.LOGO = upload(GIF, "old.gif")
    preview = editor.post(LOGO, {**editor.form(LOGO), KEY: chosen(PNG), "_preview": ""}, 200)
    page = preview.content.decode()
    assert f'src="{config.LOGO.url}"' in page
    assert 'src="data:image/png;' in page
    editor.send_again(preview)
    assert config.LOGO.read() == PNG


def test_page_that_is_saved_untouched_keeps_the_picture(editor):
    config.LOGO = upload(GIF, "old.gif")
    before = config.LOGO
    editor.send(LIST, LIMIT="11")
    assert (before, 11) == (config.LOGO, config.LIMIT)


@pytest.mark.parametrize(
    ("content", "text"),
    [(b"<html>", "as an image"), (PNG + bytes(1024 * 1024), "has 1,048,646 bytes")],
)
def test_wrong_file_is_refused_and_the_rest_stays_typed(editor, content, text):
    data = {**editor.form(LIST), KEY: chosen(content), "value-LIMIT": "12", "_save": ""}
    response = editor.post(LIST, data, 200)
    assert text in response.content.decode()
    assert 'value="12"' in response.content.decode()
    assert config.LOGO is None


def test_page_does_not_show_a_refused_file_as_the_value(editor):
    config.LOGO = upload(GIF, "old.gif")
    data = {**editor.form(LOGO), KEY: chosen(b"notes", "notes.txt"), "_save": ""}
    response = editor.post(LOGO, data, 200)
    page = response.content.decode()
    assert "as an image" in page
    assert "old.gif" in page
    assert "notes.txt" not in page


@pytest.mark.slow
def test_visitors_can_have_other_pictures_and_keep_them(editor):
    config.LOGO = upload(PNG)
    page = f"{LIST}visitors/?name=LOGO"
    form = {**editor.form(page), "if-0": "staff", "then-0": chosen(GIF, "staff.gif")}
    editor.post(page, form)
    editor.post(page, {**editor.form(page), "if-1": "10 %", "then-1": chosen(GIF, "some.gif")})
    assert config.LOGO.name == "logo.png"
    assert config.context(staff=True).LOGO.name == "staff.gif"


def test_picture_that_is_uploaded_again_after_undo_has_a_whole_row(editor):
    drawing = b'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 1 1">%s</svg>' % (
        b"<g/>" * 900
    )
    config.LOGO = upload(drawing, "logo.svg")
    editor.send(f"{HISTORY}{history.changes()[0].index}/revert/")
    config.LOGO = upload(drawing, "logo.svg")
    assert KEY in editor.form(LIST)
    assert f'src="{config.LOGO.url}"' in editor.get(LIST).content.decode()


@pytest.fixture
def large_files(editor, settings, update_raft_config):
    """A form with two uploads that Django accepts as files, but not as text."""
    declared = {name: Setting(None, type="file") for name in ("TERMS", "PRICES")}
    declared["LIMIT"] = Setting(10)
    update_raft_config(SETTINGS=declared)
    settings.DATA_UPLOAD_MAX_MEMORY_SIZE = 100_000
    return editor.form(LIST) | {
        "value-TERMS": chosen(b"t" * 40_000, "terms.txt"),
        "value-PRICES": chosen(b"p" * 40_000, "prices.txt"),
        "value-LIMIT": "12",
    }


def test_files_that_no_form_could_carry_pass_the_review_and_the_way_back(editor, large_files):
    review = editor.post(LIST, {**large_files, "_preview": ""}, 200)
    assert history.changes() == []
    editor.send_again(editor.send_again(review, 200, _edit=""))
    assert (config.TERMS.read(), config.PRICES.read()) == (b"t" * 40_000, b"p" * 40_000)


@pytest.mark.slow
def test_large_files_are_asked_for_again_if_the_cluster_cannot_keep_them(
    editor, large_files, monkeypatch
):
    with monkeypatch.context() as patch:
        patch.setattr(delivery, "submit", Mock(side_effect=UnavailableError("No leader.")))
        page = editor.post(LIST, {**large_files, "_preview": ""}, 503)
    assert "Choose your files again." in text_of(page)
    editor.send_again(page)
    assert (config.LIMIT, config.TERMS) == (12, None)


def test_large_files_are_asked_for_again_after_the_end_of_the_session(editor, large_files):
    editor.client.logout()
    page = editor.post(LIST, large_files, 403)
    assert "Choose your files again." in text_of(page)
    editor.send_again(page, 403)


def test_file_whose_upload_was_not_kept_stays_as_it_is(editor):
    config.LOGO = upload(GIF, "old.gif")
    form = editor.send(LOGO, 200, value__LOGO=None, _edit="")
    assert "Nothing was changed." in text_of(editor.send_again(form))


@pytest.mark.slow
def test_temporary_picture_can_be_extended_replaced_and_ended(editor):
    def page(verb):
        return f"{SCHEDULES}{history.scheduled()[0].schedule_id}/{verb}/"

    config.LOGO = upload(GIF, "old.gif")
    config.set("LOGO", upload(PNG), expires_at=timezone.now() + timedelta(hours=1))

    editor.send(page("edit"), expires_at=moment(days=2))
    assert config.LOGO.read() == PNG
    editor.send(page("edit"), value__LOGO=chosen(GIF, "new.gif"))
    assert (config.LOGO.name, len(history.scheduled())) == ("new.gif", 1)
    editor.send(page("end"))
    assert (config.LOGO.name, config.LOGO.read()) == ("old.gif", GIF)


def test_folded_row_shows_a_picture_but_no_link(editor, update_raft_config):
    declared = {"LOGO": Setting(None, type="image"), "TERMS": Setting(None, type="file")}
    update_raft_config(SETTINGS=declared)
    config.update({"LOGO": upload(PNG), "TERMS": SimpleUploadedFile("terms.txt", b"Be kind")})
    page = editor.get(LIST).content.decode()
    logo, terms = re.findall(r"<summary.*?</summary>", page)
    assert "<img" in logo
    assert "terms.txt" in terms
    assert "<a " not in terms
    assert f'href="{config.TERMS.url}"' in page

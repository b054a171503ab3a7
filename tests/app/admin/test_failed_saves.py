"""A save that fails: what is said, and that nothing typed is lost."""

from __future__ import annotations

import json

import pytest
from django.core.exceptions import ValidationError
from django.test import Client

from raft_config import config, history
from raft_config.exceptions import (
    EntryLostError,
    InvalidCommandError,
    NotLeaderError,
    OutcomeUnknownError,
    PeerUnavailableError,
    UnavailableError,
)

from ...support.html_forms import read_form
from .conftest import (
    HISTORY,
    LIMIT,
    LIST,
    LOOK,
    ORDERS,
    Browser,
    changed,
    markup_of,
    text_of,
    without_token,
)


def test_refusal_is_in_the_language_of_the_page(editor, settings, monkeypatch):
    # Let the time pass the form, so that the write refuses it.
    monkeypatch.setattr("raft_config.admin.forms.why_and_when.MAX_TIMESTAMP", float("inf"))
    settings.LANGUAGE_CODE = "de"
    page = text_of(editor.send(LIMIT, status=200, LIMIT="30", expires_at="9999-06-01T00:00"))
    assert "Jahr 9999" in page


def test_wrong_value_is_marked_and_nothing_is_proposed(editor, failing):
    page = editor.send(LOOK, status=200, COLOUR="red", SITE_NAME="B")
    assert failing.calls == []
    data = read_form(page.content.decode())
    assert (data["value-COLOUR"], data["value-SITE_NAME"]) == ("red", "B")
    assert "Nothing was stored." in text_of(page)
    assert 'aria-invalid="true"' in markup_of(page)


def test_unknown_outcome_asks_a_person_for_nothing_but_the_button(editor, failing):
    sent = changed(editor.form(LIMIT), LIMIT="30")
    failing(OutcomeUnknownError("r"))
    page = text_of(editor.post(LIMIT, sent, status=503))
    assert "Submit the form again, unchanged" in page
    assert "request id" not in page


@pytest.mark.parametrize(
    ("error", "status", "expected"),
    [
        (NotLeaderError(None, 3), 503, "Nothing was stored."),
        (UnavailableError("Too <b>busy</b>."), 503, "Too &lt;b&gt;busy&lt;/b&gt;."),
        (PeerUnavailableError("Node b does not answer."), 503, "Nothing was stored."),
        (EntryLostError(5, 3), 503, "Nothing was stored."),
        (OutcomeUnknownError("r"), 503, "not known yet whether"),
        (InvalidCommandError("Too large."), 200, "Too large."),
    ],
)
def test_failed_save_tells_what_happened_and_keeps_what_was_typed(
    editor, failing, error, status, expected
):
    sent = changed(editor.form(LOOK), SITE_NAME="B", NOTE="a\nb", comment="why")
    failing(error)
    direct = editor.post(LOOK, sent, status=status)
    preview = editor.post(LOOK, changed(sent, _preview="x"), status=200)
    confirmed = editor.send_again(preview, status=status)
    for page in (direct, confirmed):
        assert expected in text_of(page)
        assert without_token(read_form(page.content.decode())) == without_token(sent)


def test_retry_after_an_unknown_outcome_is_the_same_request(editor, failing):
    failing(OutcomeUnknownError("r"))
    page = editor.send(LIMIT, status=503, LIMIT="30")
    failing(None)
    editor.send_again(page)
    (_, first), (_, second) = failing.calls
    assert first["request_id"] == second["request_id"]
    assert config.LIMIT == 30


@pytest.mark.slow
def test_later_pages_tell_what_became_of_a_change_without_an_answer(editor, failing):
    sent = changed(editor.form(LIMIT), LIMIT="30")
    failing(NotLeaderError(None, 3))
    editor.post(LIMIT, sent, status=503)
    assert "last change" not in editor.text(LIST)  # it was certainly not stored
    request_id = failing.calls[-1][1]["request_id"]
    failing(OutcomeUnknownError(request_id))
    editor.post(LIMIT, sent, status=503)
    unknown = "It is not known yet whether your last change was stored: LIMIT."
    assert unknown in editor.text(LIST)
    assert unknown in editor.text(HISTORY)
    failing(None)
    config.update({"LIMIT": 30}, request_id=request_id)
    assert "Your last change was stored after all: LIMIT." in editor.text(LIST)
    assert "last change" not in editor.text(LIST)


@pytest.mark.slow
def test_preview_after_an_unknown_outcome_is_no_conflict_with_oneself(editor, failing):
    failing(OutcomeUnknownError("r"))
    page = editor.send(LIMIT, LIMIT="30", status=503)
    failing(None)
    values, options = failing.calls[-1]
    index = config.update(values, **options)  # it has taken effect after all
    again = editor.send_again(page, _preview="Preview")
    assert "Saved: LIMIT 10 → 30." in text_of(again)
    assert f"/{index}/revert/" in markup_of(again)


@pytest.mark.slow
def test_later_refusal_does_not_say_that_an_earlier_attempt_stored_nothing(editor, failing):
    sent = changed(editor.form(LIMIT), LIMIT="30")
    failing(NotLeaderError(None, 3))
    editor.post(LIMIT, sent, status=503)
    failing(OutcomeUnknownError(failing.calls[-1][1]["request_id"]))
    editor.post(LIMIT, sent, status=503)
    failing(NotLeaderError(None, 3))
    assert "not known yet whether" in text_of(editor.post(LIMIT, sent, status=503))
    other = changed(sent, LIMIT="31")
    assert "Nothing was stored." in text_of(editor.post(LIMIT, other, status=503))


@pytest.mark.slow
def test_without_its_peers_the_page_says_so_at_once_and_keeps_everything(
    editor, update_raft_config, failing
):
    update_raft_config(
        NODE_ID="a",
        PEERS={node_id: f"http://127.0.0.1:9/{node_id}" for node_id in "abc"},
        SECRETS=["for the tests only, and long enough for that"],
        WRITE_TIMEOUT_SECONDS=0.3,
    )
    editor.send(LOOK, status=503, SITE_NAME="A")  # the node is set up, and waits in vain
    failing.calls.clear()
    page = editor.send(LOOK, status=503, SITE_NAME="B", NOTE="kept")
    assert "This node is empty, and waits for b, c" in text_of(page)
    kept = read_form(page.content.decode())
    assert (kept["value-SITE_NAME"], kept["value-NOTE"]) == ("B", "kept")
    assert failing.calls == []


def test_error_of_one_setting_stands_at_its_field(editor, failing):
    failing(ValidationError({"LIMIT": ["Too many while closed."]}))
    page = markup_of(editor.send(ORDERS, status=200, LIMIT="30"))
    field = page[page.index('id="id_value-LIMIT_error"') :]
    assert field.index("Too many while closed.") < field.index("</ul>")


@pytest.mark.parametrize("button", ["_save", "_preview"])
def test_settings_that_do_not_fit_together_are_reported_before_a_save(
    editor, update_raft_config, button
):
    def clean(values):
        if values["LIMIT"] > 20 and not values["OPEN"]:
            raise ValidationError({"LIMIT": "Too many while closed."})

    update_raft_config(CLEAN=clean)
    page = editor.send(ORDERS, status=200, LIMIT="30", OPEN=None, **{button: "x"})
    assert "Too many while closed." in text_of(page)
    assert read_form(page.content.decode())["value-LIMIT"] == "30"
    assert history.changes() == []


def test_error_of_a_setting_on_another_page_names_it(editor, failing):
    failing(ValidationError({"SITE_NAME": ["Too long for that limit."]}))
    page = editor.send(LIMIT, status=200, LIMIT="30")
    assert "SITE_NAME: Too long for that limit." in text_of(page)


@pytest.mark.slow
@pytest.mark.parametrize(
    "forged",
    [
        {"shown": "no JSON"},
        {"shown": "[]"},
        {"shown": json.dumps({"LIMIT": [-1, None]})},
        {"shown": json.dumps({"LIMIT": [2**63, None]})},
        {"shown": json.dumps({"LIMIT": [True, None]})},
        {"shown": json.dumps({"LIMIT": [1, 5]})},
        {"shown": json.dumps({"LIMIT": 5})},
        {"shown": json.dumps({"SITE_NAME": [0, None]})},
        {"nonce": "x"},
        {"nonce": None},
    ],
)
def test_forged_page_is_refused_with_a_way_out(editor, forged):
    page = editor.send(LIMIT, status=400, LIMIT="30", **forged)
    assert "is out of date" in text_of(page)
    assert history.changes() == []
    editor.send_again(page)
    assert config.LIMIT == 30


@pytest.fixture(params=["cookie", "session"])
def each_place_of_the_token(request, settings):
    settings.CSRF_USE_SESSIONS = request.param == "session"


@pytest.mark.usefixtures("each_place_of_the_token")
def test_post_without_csrf_token_changes_nothing(admin_user):
    ada = Browser(admin_user)
    ada.client.handler.enforce_csrf_checks = True
    typed = changed(ada.form(LIMIT), LIMIT="11", csrfmiddlewaretoken=None)
    assert "What you typed is still here." in text_of(ada.post(LIMIT, typed, status=403))
    assert history.changes() == []


@pytest.mark.usefixtures("each_place_of_the_token")
@pytest.mark.parametrize("is_logged_in", [True, False])
def test_form_of_another_site_is_refused(admin_user, is_logged_in):
    client = Client(enforce_csrf_checks=True)
    if is_logged_in:
        client.force_login(admin_user)
    page = client.post(LIMIT, {"value-LIMIT": "11"}, headers={"Origin": "https://evil.example"})
    assert page.status_code == 403
    assert "value-LIMIT" not in markup_of(page)


@pytest.mark.slow
@pytest.mark.usefixtures("each_place_of_the_token")
@pytest.mark.parametrize("button", ["_save", "_preview"])
def test_typed_text_survives_the_end_of_the_session(admin_user, button):
    ada = Browser(admin_user)
    ada.client.handler.enforce_csrf_checks = True
    typed = changed(ada.form(LIMIT), LIMIT="30", comment="Why", **{button: "x"})
    ada.client.logout()
    page = ada.post(LIMIT, typed, status=403)
    assert "your session has ended" in text_of(page)
    login = ada.form("/admin/login/")  # in another tab
    ada.post("/admin/login/", {**login, "username": "admin", "password": "password"})
    for forged in ({"_resumed": "guessed"}, {"_resumed": ""}, {"_edit": None}):
        assert "What you typed is still here." in text_of(ada.send_again(page, 403, **forged))
    page = ada.send_again(page, status=200)  # one "Continue" is enough
    assert history.changes() == []
    ada.send_again(page)
    assert (config.LIMIT, history.changes()[0].note.comment) == (30, "Why")


def test_a_preview_that_crosses_the_save_costs_no_second_continue(admin_user):
    """While one types, the script asks what a save would do. Its answer can arrive last."""
    ada = Browser(admin_user)
    ada.client.handler.enforce_csrf_checks = True
    typed = changed(ada.form(LIMIT), LIMIT="30")
    ada.client.logout()
    script = Client(enforce_csrf_checks=True)  # both requests leave with the same cookies
    page = ada.post(LIMIT, {**typed, "_save": "x"}, status=403)
    preview = script.post(LIMIT, {**typed, "_edit": "1", "_effect": "1"})
    ada.client.cookies.update(preview.cookies)
    login = ada.form("/admin/login/")  # in another tab
    ada.post("/admin/login/", {**login, "username": "admin", "password": "password"})

    form = ada.send_again(page, status=200)
    ada.send_again(form)

    assert config.LIMIT == 30


def test_error_that_names_no_setting_is_shown_in_full(editor, failing):
    failing(ValidationError(["Too many.", "Ask the warehouse."]))
    page = editor.send(LIMIT, status=200, LIMIT="30")
    assert "Too many. Ask the warehouse." in text_of(page)

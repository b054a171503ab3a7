"""The button "Continue" needs no current CSRF token, so no page may act on what it sends."""

import json
from datetime import timedelta

import pytest
from django.contrib.auth.models import User
from django.http import HttpResponse
from django.urls import reverse
from django.utils import timezone

from raft_config import Setting, approvals, config
from raft_config.admin.cluster import operations
from raft_config.admin.posting.csrf import COOKIE
from raft_config.admin.settings.page import SettingsPages
from raft_config.exceptions import AwaitingApprovalError
from raft_config.node.node import get_node

from ...support.html_forms import read_form
from .conftest import LIMIT, LIST, SETTINGS, moment, text_of
from .test_queries import PAGES

CONTINUE = {"_edit": "1", "_resumed": "key", "csrfmiddlewaretoken": "x" * 64}
FILE = json.dumps({"format": 1, "settings": {"LOOSE": {"type": "int", "value": 3}}})

TYPED = {
    "storedvalue_changelist": ("", {"value-LOOSE": "7"}),
    "storedvalue_edit": ("name=LOOSE", {"value-LOOSE": "7"}),
    "storedvalue_visitors": ("name=LOOSE", {"value-LOOSE": "7"}),
    "storedvalue_switch_off": ("name=OPEN", {}),
    "storedvalue_resume": ("name=CARDS", {}),
    "storedvalue_request": ("", {"_answer": "approved"}),
    "storedvalue_rollout": ("name=LOOSE", {"value": "7"}),
    "storedvalue_import": ("", {"text": FILE}),
    "scheduledchange_edit": ("", {"value-LIMIT": "7"}),
    "scheduledchange_cancel": ("", {}),
    "scheduledchange_end": ("", {}),
    "change_revert": ("", {}),
    "change_restore": ("", {}),
    "node_snapshot": ("", {}),
}
"""The query string and the input with which each of these pages would change something."""

REVIEWED_FIRST = ("storedvalue_rollout", "storedvalue_import")


@pytest.fixture
def arguments(update_raft_config, editor, monkeypatch):
    """Give each page something to act on, and return the arguments of the routes."""
    more = {"PRICE": Setting(10, approval=True), "CARDS": Setting(default=True)}
    update_raft_config(SETTINGS=SETTINGS | more)
    index = config.set("SITE_NAME", "Market")
    config.switch_off("CARDS")
    sale = config.set("LIMIT", 25, expires_at=timezone.now() + timedelta(hours=2))
    with pytest.raises(AwaitingApprovalError):
        config.set("PRICE", 12, user=User.objects.create_user("bob"), comment="Costs rose")
    # Operations on the cluster do not all write to the log.
    monkeypatch.setattr(operations, "_perform", lambda _operation: config.set("NOTE", "done"))
    editor.client.handler.enforce_csrf_checks = True
    editor.client.cookies[COOKIE] = "key"
    return {"index": index, "schedule_id": sale, "number": approvals.open_requests()[0].number}


def written():
    return get_node().state.last_log_index


def filled_in(editor, name, arguments):
    """The URL of a route, and its form as it is after the review."""
    query, typed = TYPED.get(name, ("name=LIMIT", {}))
    given = {key: arguments[key] for key in PAGES[name].pattern.converters}
    url = f"{reverse(f'admin:raft_config_{name}', kwargs=given)}?{query}"
    page = editor.client.get(url).content.decode()
    form = read_form(page) if 'method="post"' in page else {}
    form |= {**typed, "comment": "Why"}
    if name in REVIEWED_FIRST:
        form = read_form(editor.post(url, form, 200).text)
    return url, form


def test_no_route_writes_for_a_form_without_a_token(editor, arguments):
    before = written()
    for name in PAGES:
        url, form = filled_in(editor, name, arguments)
        for button in ({}, {"_without_approval": "1"}):
            response = editor.client.post(url, form | button | CONTINUE)
            assert written() == before, name
            assert response.status_code == 200 or name not in TYPED, name


@pytest.mark.parametrize("name", TYPED)
def test_the_same_form_writes_with_a_token(editor, arguments, name):
    before = written()
    editor.post(*filled_in(editor, name, arguments))
    assert written() != before


def test_an_offer_is_not_taken_without_a_token(editor, arguments, settings):
    settings.TIME_ZONE = "UTC"
    url = f"{LIST}edit/?name=LOOSE"
    times = {"apply_at": moment(hours=1), "expires_at": moment(hours=3)}
    start = timezone.now() + timedelta(minutes=90)
    config.set("LOOSE", 40, apply_at=start, expires_at=start + timedelta(hours=10))
    review = editor.send(url, 200, LOOSE="30", **times)
    form = read_form(review.content.decode()) | {"_offer": review.context["offers"][0].key}
    before = written()
    editor.post(url, form | CONTINUE, 200)
    assert written() == before
    editor.post(url, form)
    assert written() != before


def test_a_new_page_never_sees_a_form_without_a_token(editor, arguments, monkeypatch):
    def careless(_pages, _request):
        config.set("LOOSE", 7)
        return HttpResponse()

    monkeypatch.setattr(SettingsPages, "export", careless)
    editor.get(LIMIT)  # sets the CSRF cookie, without which every page refuses the form
    page = editor.post(f"{LIST}export/", {"comment": "Why", **CONTINUE}, 403)
    assert "What you typed is still here." in text_of(page)
    assert config.LOOSE == 1


def test_continue_needs_the_key_of_its_page_and_says_that_nothing_is_saved_yet(editor):
    editor.client.handler.enforce_csrf_checks = True
    page = editor.send(LIMIT, 403, LIMIT="30", csrfmiddlewaretoken=None)
    assert "<h1>Not saved yet</h1>" in page.text
    assert "Choose your files again." not in text_of(page)
    assert len(page.cookies[COOKIE].value) == 32

    editor.send_again(page, 403, csrfmiddlewaretoken=None, _resumed="guessed")
    editor.send_again(page, 403, csrfmiddlewaretoken=None, _edit=None)
    form = editor.send_again(page, 200, csrfmiddlewaretoken=None)

    assert "Check what is below, and press the button again." in text_of(form)
    assert config.LIMIT == 10


def test_after_a_logout_a_link_leads_to_the_login_and_a_form_is_kept(client):
    assert client.get(LIMIT).url.startswith("/admin/login/")
    page = client.post(LIMIT, {"value-LIMIT": "30"})
    assert "<h1>Log in again</h1>" in page.text
    assert read_form(page.text)["value-LIMIT"] == "30"


def test_empty_form_without_a_token_is_not_offered_again(editor):
    editor.client.handler.enforce_csrf_checks = True
    assert "CSRF verification failed." in text_of(editor.post(LIMIT, {}, 403))


def test_secret_that_cannot_be_decrypted_is_asked_for_again(editor, update_raft_config):
    update_raft_config(SETTINGS={"KEY": Setting("", secret=True)})
    review = editor.send(f"{LIST}edit/?name=KEY", 200, KEY="hunter2", _preview="1")
    update_raft_config(ENCRYPTION_KEYS=["another key for the tests, and long enough too"])

    page = editor.send_again(review, 400)

    assert "This node cannot decrypt the secret that you typed." in text_of(page)
    assert config.KEY == ""

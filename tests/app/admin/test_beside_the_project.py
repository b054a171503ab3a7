"""A project hides some of our pages, or walks through all the models of its admin."""

import re
from datetime import timedelta
from html import unescape
from types import ModuleType

import pytest
from django.apps import apps
from django.contrib import admin
from django.contrib.admin.utils import quote
from django.contrib.auth.models import User
from django.urls import path, reverse
from django.utils import timezone

from raft_config import Setting, config
from raft_config.admin import register
from raft_config.exceptions import AwaitingApprovalError
from raft_config.models import Change, LogEntry, Node, ScheduledChange, StoredValue
from raft_config.permissions import create_group_permissions

from .conftest import HISTORY, LIMIT, LIST, SCHEDULES, SETTINGS, moment, text_of

REQUESTS = "/admin/raft_config/request/"
PAGES = (LIST, LIMIT, HISTORY, SCHEDULES, REQUESTS, "/admin/raft_config/node/")


@pytest.fixture
def plan(update_raft_config):
    """The site has a change, a request and a plan, whose number this is."""
    declared = {**SETTINGS, "PRICE": Setting(10, approval=True)}
    update_raft_config(SETTINGS=declared)
    create_group_permissions(apps.get_app_config("raft_config"))
    with pytest.raises(AwaitingApprovalError):
        config.set("PRICE", 12, user=User.objects.create_user("bob"), comment="Costs rose")
    config.LIMIT = 4711
    return config.set("LIMIT", 30, apply_at=timezone.now() + timedelta(days=1))


@pytest.fixture
def hide(settings):
    def hide(model):
        site, urls = admin.AdminSite(), ModuleType("urls")
        register(site)
        site.unregister(model)
        urls.urlpatterns = [path("admin/", site.urls)]
        settings.ROOT_URLCONF = urls
        return f"/admin/raft_config/{model._meta.model_name}/"

    return hide


def links(response):
    return {unescape(url) for url in re.findall(r'href="([^"]*)"', response.text)}


@pytest.mark.parametrize("model", [StoredValue, Change, ScheduledChange, Node, LogEntry])
def test_other_pages_work_and_do_not_link_to_a_hidden_one(editor, plan, hide, model):
    hidden = hide(model)
    gone = (hidden, REQUESTS) if model is StoredValue else hidden
    for url in PAGES:
        if not url.startswith(gone):
            found = links(editor.get(url))
            assert [link for link in found if link.startswith(gone) or not link] == [], url


@pytest.mark.parametrize("model", [Change, ScheduledChange])
def test_save_offers_no_way_back_through_a_hidden_page(editor, hide, model):
    hide(model)
    when = moment(days=9) if model is ScheduledChange else ""
    page = editor.send(f"{LIMIT}&list=q%3DLIMIT", LIMIT="7", apply_at=when)
    assert re.search("Saved: |Scheduled: ", text_of(page))
    assert "raft-undo" not in page.text


def test_undo_returns_to_the_history_if_the_list_is_hidden(editor, elsewhere, hide):
    index = elsewhere(LIMIT=20)
    hide(StoredValue)
    page = editor.send(f"{HISTORY}{index}/revert/")
    assert (config.LIMIT, page.wsgi_request.path) == (10, HISTORY)
    editor.get(REQUESTS, 403)


def test_plan_cannot_be_cancelled_through_the_history_if_its_page_is_hidden(editor, plan, hide):
    hide(ScheduledChange)
    editor.get(f"{HISTORY}{plan}/revert/", 403)


@pytest.mark.slow
def test_each_registered_model_has_the_urls_that_django_documents(editor, plan):
    ours = [model for model in admin.site._registry if model._meta.app_label == "raft_config"]
    for model in ours:
        prefix = f"admin:raft_config_{model._meta.model_name}"
        editor.get(f"{reverse(f'{prefix}_changelist')}?q=example.com")
        assert editor.client.get(reverse(f"{prefix}_add")).status_code in (200, 403)
        key = quote(getattr(model._default_manager.first(), "pk", 1))
        for name in ("change", "delete", "history"):
            page = editor.client.get(reverse(f"{prefix}_{name}", args=[key]))
            assert page.status_code in (200, 302, 403), (model, name)
            assert "4711" not in page.text

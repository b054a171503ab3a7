"""The tabs, the breadcrumbs and the entries in the admin's index."""

from __future__ import annotations

import pytest
from django.contrib import admin

from raft_config import Setting
from raft_config.admin import register
from raft_config.admin.index import CLUSTER_PAGE_NAME
from raft_config.models import Change, StoredValue

from .conftest import HISTORY, LIMIT, LIST, SETTINGS

REQUESTS = "/admin/raft_config/request/"


@pytest.fixture
def with_approvals(update_raft_config):
    update_raft_config(SETTINGS={**SETTINGS, "PRICE": Setting(10, approval=True)})


def current_tabs(page):
    return [(tab.name, tab.url) for tab in page.context["tabs"] if tab.is_here]


@pytest.mark.usefixtures("with_approvals")
def test_only_the_tab_of_the_open_page_is_marked(editor):
    assert current_tabs(editor.get(HISTORY)) == [("History", HISTORY)]
    assert current_tabs(editor.get(f"{LIST}requests/")) == [("Requests", REQUESTS)]


@pytest.mark.usefixtures("with_approvals")
def test_operator_who_may_see_no_setting_has_no_tab_for_requests(staff):
    page = staff("view_node").get("/admin/raft_config/node/")
    assert [tab.name for tab in page.context["tabs"]] == ["Status"]


@pytest.mark.usefixtures("with_approvals")
def test_index_links_to_the_requests_if_a_setting_needs_approval(editor):
    assert f'href="{REQUESTS}"' in editor.get("/admin/").text


def test_pages_below_the_list_have_a_breadcrumb_to_it_and_no_tabs(editor):
    setting = editor.get(LIMIT)
    review = editor.send(LIST, 200, LIMIT="30", _preview="1")
    for page in (setting, review):
        assert page.context["breadcrumbs"][-1] == (LIST, "Settings")
        assert page.context["tabs"] == []


def test_page_that_the_project_has_replaced_is_not_linked():
    site = admin.AdminSite()
    register(site)
    site.unregister(Change)
    site.register(Change, admin.ModelAdmin)
    assert site.get_model_admin(StoredValue).link(Change, "revert", index=1) == ""


def test_status_page_is_named_cluster_on_a_node_with_peers(one_of_three):
    assert str(CLUSTER_PAGE_NAME) == "cluster"

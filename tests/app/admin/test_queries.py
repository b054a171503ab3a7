"""What it costs the site's database to open a page: few queries, and no write."""

import re
from datetime import timedelta

import pytest
from django.apps import apps
from django.contrib import admin
from django.contrib.auth.models import Permission, User
from django.db import connection
from django.urls import reverse
from django.utils import timezone

from raft_config import Conditional, Setting, approvals, config, rollouts
from raft_config.admin.cluster.operations import ACTIONS
from raft_config.admin.model_admins import OPERATIONS, RoutedAdmin
from raft_config.exceptions import AwaitingApprovalError
from raft_config.models import Node, ScheduledChange
from raft_config.permissions import create_group_permissions

from .conftest import SETTINGS, Browser

MAX_QUERIES = 15
MAX_QUERIES_OF_STATUS = MAX_QUERIES + (0 if connection.vendor == "sqlite" else 4)
"""On a database server, Status also checks for locked tables, and on MySQL for their engine."""

POLL = re.compile(r"SELECT .incarnation., .last_applied., .values_hash., \(")
"""A process polls once a second, whichever page it serves at that moment."""

STATUS = ("node_changelist", "node_picture", "node_attention", *(f"node_{n}" for n in OPERATIONS))

PAGES = {
    url.name.removeprefix("raft_config_"): url
    for model_admin in admin.site._registry.values()
    if isinstance(model_admin, RoutedAdmin)
    for url in model_admin.get_urls()[: 1 + len(model_admin.routes)]
}
"""Every route of ours, so a new page is held to the limit too."""

QUERY_STRINGS = {
    "storedvalue_edit": ("name=LIMIT", "name=OPEN", "name=LOOSE", "name=PRICE", "group=Orders"),
    "storedvalue_rollout": ("name=LIMIT", "name=LOOSE"),
    "storedvalue_progress": ("name=LOOSE",),
    "storedvalue_switch_off": ("name=OPEN",),
    "change_changelist": ("", "name=LIMIT"),
    "change_diff": ("from=1",),
    "storedvalue_changelist": ("",),
}

READS = (
    "SELECT",
    "(SELECT",
    "PRAGMA query_only",
    "SET LOCAL lock_timeout",
    "SET SESSION",
    "SET @@",
)


@pytest.fixture
def viewer(update_raft_config):
    """Not a superuser, because Django needs two more queries for anybody else's permissions.

    The site has overlapping plans, a roll-out, conditions and a request for approval.
    """
    declared = {**SETTINGS, "PRICE": Setting(10, approval=True)}
    update_raft_config(SETTINGS=declared)
    create_group_permissions(apps.get_app_config("raft_config"))  # to approve
    with pytest.raises(AwaitingApprovalError):
        config.set("PRICE", 12, user=User.objects.create_user("bob"), comment="Costs rose")
    rollouts.start("LOOSE", 2, [("10 %", "1h"), ("50 %", "1h")])
    user = User.objects.create_user("ada", is_staff=True)
    user.user_permissions.set(Permission.objects.filter(content_type__app_label="raft_config"))
    config.update({"LIMIT": 20, "SITE_NAME": "Market", "COLOUR": "#ffffff"})
    config.set("LIMIT", 30, apply_at=timezone.now() + timedelta(hours=1))
    config.OPEN = Conditional(False, {"50 %": True})
    config.set("LIMIT", 25, expires_at=timezone.now() + timedelta(hours=2))
    return Browser(user)


def statements_of(browser, url):
    found = []

    def note(execute, sql, *more):
        found.append(" ".join(sql.split()))
        return execute(sql, *more)

    browser.client.get(url)  # the process loads its values, once
    with connection.execute_wrapper(note):
        response = browser.client.get(url)
    assert response.status_code < 400, url
    return [sql for sql in found if not POLL.match(sql)]


@pytest.mark.slow
def test_every_page_takes_few_queries_and_writes_nothing(viewer):
    captured = {"index": config.meta.index - 1, "number": approvals.open_requests()[0].number}
    captured["schedule_id"] = ScheduledChange.objects.latest("schedule_id").schedule_id
    too_many, writes = {}, {}
    for name, route in PAGES.items():
        arguments = {key: captured[key] for key in route.pattern.converters}
        for query in QUERY_STRINGS.get(name, ("name=LIMIT",)):
            url = f"{reverse(f'admin:raft_config_{name}', kwargs=arguments)}?{query}"
            found = statements_of(viewer, url)
            selects = [sql for sql in found if not sql.startswith("SET")]
            if len(selects) > (MAX_QUERIES_OF_STATUS if name in STATUS else MAX_QUERIES):
                too_many[url] = len(selects)
            if others := [sql for sql in found if not sql.startswith(READS) or "FOR UPDATE" in sql]:
                writes[url] = others
    assert (too_many, writes) == ({}, {})


def test_first_status_page_of_a_new_site_is_well_and_creates_no_node():
    browser = Browser(User.objects.create_superuser("ada"))
    page = browser.client.get(reverse("admin:raft_config_node_changelist"))
    assert "All is well." in page.text
    assert not Node.objects.exists()


def test_each_operation_has_its_route():
    assert tuple(ACTIONS) == OPERATIONS

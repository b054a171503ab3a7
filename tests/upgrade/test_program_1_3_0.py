"""A program written for 1.3.0 (d2af8fd1): cached pages with rules, piped lists, fixtures, tasks.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that commit.
"""

import io
import json
import sys

import pytest
from django.contrib.auth.models import User
from django.core.cache import cache
from django.core.management import call_command
from django.http import HttpResponse
from django.test import Client
from django.urls import path
from django.views.decorators.cache import cache_page

from raft_config import Conditional, Setting, config
from raft_config.exchange import export
from raft_config.tasks import beat_schedule, leader_only, queue_name

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.urls(__name__)]

SETTINGS = {
    "MAX_ITEMS": Setting(20),
    "NEW_CHECKOUT": Setting(False),
    "CUSTOMERS": Setting([], type=list[int], segment=True),
}

rendered = []


def checkout(_request):
    page = "new" if config.NEW_CHECKOUT else "old"
    rendered.append(page)
    return HttpResponse(page)


def profile(_request):
    """It shows what the page's author gets, which is the same for every visitor."""
    rendered.append("profile")
    return HttpResponse(str(config.context(user="ada").MAX_ITEMS))


urlpatterns = [
    path("checkout/", cache_page(60)(checkout)),
    path("profile/", cache_page(60)(profile)),
]


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {
        "NODE_ID": "a",
        "SETTINGS": SETTINGS,
        "CONTEXT": lambda request: {"org": request.headers.get("X-Org")},
        "VERSION_FILE": str(tmp_path / "version"),
    }
    cache.clear()
    rendered.clear()
    yield
    cache.clear()


def logged_in(username, **fields):
    client = Client()
    client.force_login(User.objects.create(username=username, **fields))
    return client


def pipe(monkeypatch, text, *words):
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(text.encode())))
    call_command("raft_config", *words, stdout=io.StringIO())


# -- cached pages


def test_users_with_the_same_value_share_a_copy_of_the_page(client):
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    visitors = [client, logged_in("ada", is_staff=True), logged_in("bob", is_staff=True), client]
    pages = [visitor.get("/checkout/").content for visitor in visitors]
    assert pages == [b"old", b"new", b"new", b"old"]
    assert rendered == ["old", "new"]


def test_copy_that_a_guest_has_warmed_serves_the_users_too(client):
    config.CUSTOMERS = [7]
    config.NEW_CHECKOUT = Conditional(False, {"org listed in CUSTOMERS": True})
    for org in ("1", "7"):
        client.get("/checkout/", headers={"X-Org": org})
    assert logged_in("ada").get("/checkout/", headers={"X-Org": "7"}).content == b"new"
    assert rendered == ["old", "new"]


def test_switch_off_reaches_a_page_that_was_cached_with_a_rule(admin_client):
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    assert admin_client.get("/checkout/").content == b"new"
    call_command("raft_config", "switch-off", "NEW_CHECKOUT", stdout=io.StringIO())
    assert admin_client.get("/checkout/").content == b"old"


def test_page_that_reads_only_for_its_author_is_cached_for_everybody(client, admin_client):
    config.MAX_ITEMS = Conditional(20, {"user is ada": 99})
    pages = [visitor.get("/profile/").content for visitor in (client, admin_client)]
    assert pages == [b"99", b"99"]
    assert rendered == ["profile"]


# -- an operator's scripts


@pytest.mark.parametrize(
    "text",
    [
        "101\n102\n103\n104\n105\n106\n",
        "101, 102, 103, 104, 105, 106\n",
        "101, 102,\n103, 104,\n105, 106\n",
        "101, 102, 103, 104\n105, 106\n",
        "[101, 102,\n 103, 104,\n 105, 106]\n",
    ],
)
def test_ids_are_piped_into_a_list(monkeypatch, text):
    pipe(monkeypatch, text, "add", "CUSTOMERS", "-")
    assert config.CUSTOMERS == [101, 102, 103, 104, 105, 106]


def test_dump_of_a_single_site_is_loaded_again(tmp_path):
    dump = str(tmp_path / "settings.json")
    config.MAX_ITEMS = 30
    call_command("dumpdata", "raft_config", output=dump)
    config.MAX_ITEMS = 40
    call_command("loaddata", dump, verbosity=0)
    assert export()["settings"] == {"MAX_ITEMS": {"type": "int", "value": 30}}


def test_export_and_local_backup_of_a_healthy_node_say_nothing_else(tmp_path):
    config.MAX_ITEMS = 30
    output = io.StringIO()
    errors = io.StringIO()
    call_command("raft_config", "export", stdout=output, stderr=errors)
    assert list(json.loads(output.getvalue())["settings"]) == ["MAX_ITEMS"]
    call_command("raft_backup", str(tmp_path / "backup"), "--local", stdout=output, stderr=errors)
    assert errors.getvalue() == ""


# -- Celery


def test_schedule_and_decorator_come_from_the_tasks_module():
    queues = [entry["options"]["queue"] for entry in beat_schedule("a", "b").values()]
    assert queues == [queue_name(), "raft.b"]
    assert leader_only(lambda: "done")() == "done"

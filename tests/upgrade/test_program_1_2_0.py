"""A program written for 1.2.0 (f4f7ad33): named lists, a settings page, and its ways of caching.

Never adapt it to a change of the code: if it fails, correct the code. `test_program_is_frozen.py`
runs it on that commit.
"""

import io
import json
import re
from html import unescape

import pytest
from asgiref.sync import async_to_sync
from django.contrib.auth.models import Group, User
from django.core.cache import cache
from django.core.management import call_command
from django.http import HttpResponse, StreamingHttpResponse
from django.template import engines
from django.urls import include, path
from django.utils.cache import get_cache_key
from django.views.decorators.cache import cache_page
from django.views.decorators.vary import vary_on_cookie

from raft_config import Conditional, Setting, config, history
from raft_config.forms import SettingsForm, SettingsFormView

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.urls(__name__)]

SETTINGS = {
    "BANNER": Setting("", group="Shop"),
    "MAX_ITEMS": Setting(20, group="Shop"),
    "NEW_CHECKOUT": Setting(False, group="Shop"),
    "BETA": Setting([], type=list[str], segment=True),
    "BLOCKED": Setting([], type=list[int], segment=True),
}

rendered = []


class ShopForm(SettingsForm):
    class Meta:
        fields = ("BANNER", "MAX_ITEMS", "NEW_CHECKOUT")


class ShopSettingsView(SettingsFormView):
    form_class = ShopForm
    success_url = "/settings/"

    def get_template_names(self):
        return engines["django"].from_string("{{ form }}")


def items(_request):
    rendered.append("items")
    return HttpResponse(str(config.MAX_ITEMS))


def export(request):
    visitor = config.context(request)
    return StreamingHttpResponse(str(visitor.MAX_ITEMS) for _ in range(1))


urlpatterns = [
    path("settings/", ShopSettingsView.as_view()),
    path("items/", cache_page(60)(items)),
    path("own-items/", cache_page(60)(vary_on_cookie(items))),
    path("export/", export),
    path("api/settings/", include("raft_config.api.urls")),
]


@pytest.fixture(autouse=True)
def _project(settings, tmp_path):
    settings.RAFT_CONFIG = {
        "SETTINGS": SETTINGS,
        "CONTEXT": lambda _request: {"org": None},
        "VERSION_FILE": str(tmp_path / "version"),
    }
    cache.clear()
    rendered.clear()
    yield
    cache.clear()


def manage(*words):
    output = io.StringIO()
    call_command(*words, stdout=output)
    return output.getvalue()


# -- named lists


def test_flag_follows_its_list():
    manage("raft_config", "add", "BETA", "ada")
    manage("raft_config", "set", "NEW_CHECKOUT", "off", "--when", "user listed in BETA", "on")
    assert config.context(user="ada").NEW_CHECKOUT
    assert config.remove_items("BETA", "ada", comment="Has left the beta")
    assert not config.context(user="ada").NEW_CHECKOUT
    assert not config.remove_items("BETA", "ada")


def test_list_keeps_somebody_out():
    config.NEW_CHECKOUT = Conditional(False, {"org not listed in BLOCKED": True})
    assert async_to_sync(config.aadd_items)("BLOCKED", *range(100))
    assert not config.context(org=7).NEW_CHECKOUT
    assert config.context(org=100).NEW_CHECKOUT
    assert config.context(org=None).NEW_CHECKOUT


def test_script_reads_the_whole_list_from_the_command_and_the_history():
    names = [f"customer{number}@example.com" for number in range(40)]
    config.add_items("BETA", *names)
    assert manage("raft_config", "add", "BETA", "ada").splitlines()[-1].startswith("Added (index")
    assert json.loads(manage("raft_config", "get", "BETA")) == [*names, "ada"]
    assert len(history.changes(names="BETA")) == 2


def test_service_edits_a_list_through_the_api(admin_client):
    config.BETA = ["ada", "bob"]
    for edit in ({"items": ["cem"]}, {"items": ["ada"], "remove": True}):
        answer = admin_client.post("/api/settings/BETA/items/", edit, "application/json")
        assert answer.status_code == 200
    assert config.BETA == ["bob", "cem"]


def test_report_lists_who_has_a_flag():
    testers = Group.objects.create(name="Testers")
    User.objects.create(username="ada").groups.add(testers)
    User.objects.create(username="bob")
    config.NEW_CHECKOUT = Conditional(False, {"group is Testers": True})
    found = []
    for user in User.objects.prefetch_related("groups"):
        groups = [group.name for group in user.groups.all()]
        if config.context(user=user, group=groups)["NEW_CHECKOUT"]:
            found.append(user.username)
    assert found == ["ada"]


# -- a settings page


def test_own_page_saves_the_edited_field_and_keeps_the_rules(admin_client):
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    page = admin_client.get("/settings/").content.decode()
    hidden = re.findall(r'<input type="hidden" name="([^"]+)" value="([^"]*)"', page)
    data = {name: unescape(value) for name, value in hidden} | {"BANNER": "", "MAX_ITEMS": "30"}
    assert admin_client.post("/settings/", data).status_code == 302
    assert config.MAX_ITEMS == 30
    assert config.base_value("NEW_CHECKOUT") is False
    assert config.context(staff=True).NEW_CHECKOUT is True


# -- caches and streams


def test_page_with_a_plain_value_is_cached_for_everybody(client, admin_client):
    answers = [client.get("/items/"), admin_client.get("/items/")]
    assert [answer.content for answer in answers] == [b"20", b"20"]
    assert rendered == ["items"]
    assert "Vary" not in answers[1]
    assert cache.get(get_cache_key(answers[0].wsgi_request)).content == b"20"


def test_page_with_a_rule_is_purged_by_its_key(client):
    config.MAX_ITEMS = Conditional(20, {"staff": 99})
    client.get("/items/")
    request = client.get("/items/").wsgi_request
    assert rendered == ["items"]
    cache.delete(get_cache_key(request))
    client.get("/items/")
    assert rendered == ["items"] * 2


def test_page_that_varies_by_cookie_is_cached_for_each_visitor(client, admin_client):
    config.MAX_ITEMS = Conditional(20, {"staff": 99})
    for _ in range(2):
        assert admin_client.get("/own-items/").content == b"99"
        assert client.get("/own-items/").content == b"20"
    assert rendered == ["items"] * 2


def test_stream_reads_for_its_visitor(admin_client):
    config.MAX_ITEMS = Conditional(20, {"staff": 99})
    assert b"".join(admin_client.get("/export/").streaming_content) == b"99"

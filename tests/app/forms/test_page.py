"""A site with ATOMIC_REQUESTS that is made of docs/settings/forms.md does what the page says."""

import re
import shlex
import sys
from types import ModuleType

import pytest
from django.apps import apps
from django.contrib import admin
from django.contrib.auth.models import Group, Permission, User
from django.core.management import call_command
from django.core.validators import MinValueValidator
from django.db import connection
from django.urls import path

from raft_config import Conditional, Setting, config, history
from raft_config.permissions import create_group_permissions

from ...support.html_forms import read_form
from ...support.project import ROOT
from .conftest import saved, send

PAGE = (ROOT / "docs/settings/forms.md").read_text("utf-8")
FILE = re.compile(r"^```python\n# (\S+)\.py\n(.*?)^```", re.MULTILINE | re.DOTALL)
TEMPLATE, HTMX_TEMPLATE = re.findall(r"```django\n(.*?)```", PAGE, re.DOTALL)
STAFF_ONLY = Conditional(False, {"staff": True})


@pytest.fixture
def shop(settings, set_raft_config, tmp_path, monkeypatch, transactional_db):
    monkeypatch.setitem(connection.settings_dict, "ATOMIC_REQUESTS", True)
    # The page replaces this entry, and monkeypatch restores it.
    monkeypatch.setitem(admin.site._registry, User, admin.site.get_model_admin(User))
    for name in ("settings", "urls", "shop", "shop.views", "shop.api", "shop.admin"):
        monkeypatch.setitem(sys.modules, name, ModuleType(name))
    monkeypatch.setenv("RAFT_KEY", "for the tests only, and long enough for that")
    for file, code in FILE.findall(PAGE):
        exec(code, vars(sys.modules[file.replace("/", ".")]))  # noqa: S102 - our own page
    views = sys.modules["shop.views"]
    sys.modules["urls"].urlpatterns += [
        path("owners/", views.OwnerSettingsView.as_view()),
        path("beta/", views.choose_beta),
        path("admin/", admin.site.urls),
    ]
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/settings.html").write_text(TEMPLATE)
    settings.TEMPLATES = [{**settings.TEMPLATES[0], "DIRS": [tmp_path]}]
    settings.ROOT_URLCONF = "urls"
    set_raft_config(sys.modules["settings"].RAFT_CONFIG, VERSION_FILE=str(tmp_path / "v"))
    create_group_permissions(apps.get_app_config("raft_config"), apps)
    return views


@pytest.fixture
def ada(shop, client):
    user = User.objects.create_user("ada")
    client.force_login(user)
    return user


def grant(user, codename, is_staff=False):
    user.user_permissions.add(Permission.objects.get(codename=codename))
    user.is_staff = is_staff
    user.save()


def changes_after(index):
    return [(change.name, change.user) for change in history.changes(after_index=index)]


def test_page_does_not_give_a_flag_for_staff_to_everybody(client, ada):
    grant(ada, "change_group_shop", is_staff=True)
    index = config.set("NEW_CHECKOUT", STAFF_ONLY)
    inputs = read_form(client.get("/settings/").text)
    assert "whole number" in client.post("/settings/", inputs | {"MAX_ITEMS": "x"}).text
    response = client.post("/settings/", inputs | {"BANNER": "Sale"}, follow=True)
    assert "The settings are saved." in response.text
    assert changes_after(index) == [("BANNER", "ada")]


def test_page_is_not_kept_by_the_browser_and_warns_if_it_is_sent_again(client, ada):
    grant(ada, "change_group_shop")
    page = client.get("/settings/")
    assert "no-store" in page["Cache-Control"]
    inputs = read_form(page.text)
    with_error = client.post("/settings/", inputs | {"MAX_ITEMS": "x"})
    assert "Cache-Control" not in with_error  # or Back would end on the browser's error page
    client.post("/settings/", inputs | {"MAX_ITEMS": "200"}, follow=True)
    assert "Items in a basket was not saved" in client.post("/settings/", inputs, follow=True).text


def test_only_a_clean_method_insists_on_an_untouched_value(shop):
    assert saved(send(shop.ShopForm(), MAX_ITEMS="5")) == ["MAX_ITEMS"]
    assert send(shop.LaunchForm(), MAX_ITEMS="6").errors == {"BANNER": ["Enter a banner."]}
    assert saved(send(shop.LaunchForm(), BANNER="Sale")) == ["BANNER"]
    assert saved(send(shop.LaunchForm(), MAX_ITEMS="6")) == ["MAX_ITEMS"]


def test_checkbox_removes_a_secret_unless_a_new_one_is_entered(shop):
    saved(send(shop.PaymentForm(), PAYMENT_KEY="first", remove_key="on"))
    assert saved(send(shop.PaymentForm())) == []
    assert config.PAYMENT_KEY == "first"
    saved(send(shop.PaymentForm(), remove_key="on"))
    assert config.PAYMENT_KEY == ""


def test_page_requires_the_permission_to_change_each_of_its_settings(client, ada, shop):
    grant(ada, "view_storedvalue", is_staff=True)
    assert client.get("/settings/").status_code == 403
    assert client.post("/settings/", {"BANNER": "Sale"}).status_code == 403
    grant(ada, "change_group_shop")
    assert client.get("/settings/").status_code == 200
    assert client.put("/settings/").status_code == 405
    shop.ShopForm.Meta.fields.append("TESTERS")
    assert client.get("/settings/").status_code == 403
    client.logout()
    assert client.get("/settings/").url == "/accounts/login/?next=/settings/"


def test_own_check_replaces_the_permission(client, ada):
    assert client.get("/owners/").status_code == 403
    ada.groups.create(name="Owners")
    client.post("/owners/", {"BANNER": "Sale"})
    assert config.BANNER == "Sale"


def test_serializer_saves_only_what_differs(client, ada):
    assert client.get("/api/shop/").status_code == 403
    grant(ada, "change_group_shop", is_staff=True)
    index = config.set("NEW_CHECKOUT", STAFF_ONLY)
    values = client.get("/api/shop/").json() | {"MAX_ITEMS": 5}
    for _ in range(2):
        response = client.put("/api/shop/", values, "application/json")
        assert response.json() == {"MAX_ITEMS": 5, "NEW_CHECKOUT": False}
    assert changes_after(index) == [("MAX_ITEMS", "ada")]


def test_serializer_reports_the_error_of_a_validator(client, ada, update_raft_config):
    grant(ada, "change_storedvalue")
    limited = Setting(20, validators=[MinValueValidator(1)])
    update_raft_config(SETTINGS={"MAX_ITEMS": limited, "NEW_CHECKOUT": Setting(False)})
    response = client.patch("/api/shop/", {"MAX_ITEMS": 0}, "application/json")
    assert (response.status_code, list(response.json())) == (400, ["MAX_ITEMS"])


def test_admin_action_adds_testers_with_the_permission(client, ada):
    action = {"action": "add_testers", "_selected_action": ada.pk, "index": 0}
    grant(ada, "change_user", is_staff=True)
    client.post("/admin/auth/user/", action)
    assert config.TESTERS == []
    grant(ada, "change_storedvalue", is_staff=True)
    assert "are testers now" in client.post("/admin/auth/user/", action, follow=True).text
    assert (config.TESTERS, changes_after(0)) == (["ada"], [("TESTERS", "ada")])


def test_user_joins_and_leaves_the_beta(client, ada):
    Group.objects.create(name="Beta")
    call_command(*shlex.split(re.search(r"^manage.py (.*)", PAGE, re.MULTILINE)[1]))
    for data, has_flag in (({"join": "on"}, True), ({}, False)):
        client.post("/beta/", data)
        assert config.context(user=User.objects.get()).NEW_CHECKOUT is has_flag

"""Every interface names the settings for which an export does not tell the whole story."""

import datetime as dt
import html
import io
import json
import re

import pytest
from django import forms
from django.contrib.auth.models import User
from django.core.management import call_command
from django.utils import timezone

from raft_config import Conditional, Setting, config, exchange, permissions, rollouts

from ..admin.conftest import LIST
from ..api.conftest import PREFIX, permission

NAMES = ("LASTING", "UNSET", "DISCOUNT", "CHECKOUT", "FEE", "TOKEN", "REGION")
LEFT_OUT = {
    "without their end": "DISCOUNT",
    "current step of these roll-outs": "CHECKOUT",
    "scheduled changes of these settings": "FEE",
    "these secrets": "TOKEN",
}
LEFT_OUT_OF_A_SELECTION = LEFT_OUT | {
    "they have their default": "FEE, UNSET",
    "from environment variables": "REGION",
}


@pytest.fixture(autouse=True)
def _declared(set_raft_config, tmp_path, transactional_db, monkeypatch):
    monkeypatch.setenv("SHOP_REGION", "north")
    set_raft_config(
        SETTINGS={
            **{name: Setting(0) for name in ("LASTING", "UNSET", "DISCOUNT", "FEE")},
            "CHECKOUT": Setting(default=False),
            "TOKEN": Setting("", secret=True),
            "REGION": Setting("", env="SHOP_REGION"),
        },
        ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
        VERSION_FILE=str(tmp_path / "version"),
    )


@pytest.fixture
def staging(_declared):
    tomorrow = timezone.now() + dt.timedelta(days=1)
    config.update({"LASTING": 1, "TOKEN": "hunter2"})
    config.set("DISCOUNT", 20, expires_at=tomorrow)
    config.set("FEE", 5, apply_at=tomorrow)
    rollouts.start("CHECKOUT", value=True, steps=[("10 %", "1h")])


@pytest.fixture
def root(client):
    client.force_login(User.objects.create(username="root", is_staff=True, is_superuser=True))
    return client


def left_out(text):
    """The names in each sentence, by the words before them."""
    return dict(re.findall(rf"({'|'.join(LEFT_OUT_OF_A_SELECTION)}): ([^.]+)\.", text))


def export_link(client):
    page = client.get(LIST).content.decode()
    return html.unescape(re.search(r'href="([^"]+)">Export<', page)[1])


@pytest.mark.usefixtures("staging")
@pytest.mark.parametrize(("names", "expected"), [((), LEFT_OUT), (NAMES, LEFT_OUT_OF_A_SELECTION)])
def test_python_command_line_and_api_say_what_the_file_leaves_out(names, expected, root, caplog):
    caplog.clear()
    data = exchange.export(names or None)
    assert left_out(caplog.text) == expected

    out, err = io.StringIO(), io.StringIO()
    call_command("raft_config", "export", *names, stdout=out, stderr=err)
    assert left_out(err.getvalue()) == expected
    assert json.loads(out.getvalue()) == data

    response = root.get(f"{PREFIX}export/", {"name": names}, headers={"Accept-Language": "de"})
    assert left_out(response["Warning"]) == expected
    assert response.json() == data


@pytest.mark.usefixtures("staging")
def test_admin_says_what_the_file_leaves_out_before_the_download(root):
    page = root.get(export_link(root)).content.decode()
    assert left_out(page) == LEFT_OUT
    download = re.search(r'action="([^"]+)">\s*<input[^>]+"Download the file"', page)[1]
    assert root.get(download).json()["settings"].keys() == {"LASTING", "DISCOUNT", "CHECKOUT"}


def test_export_that_leaves_nothing_out_says_nothing(root, caplog):
    config.update({"LASTING": 1})
    assert root.get(export_link(root)).json()["settings"].keys() == {"LASTING"}
    assert "Warning" not in root.get(f"{PREFIX}export/")
    config.update({"TOKEN": "hunter2"})
    caplog.clear()
    exchange.export(["LASTING", "TOKEN"], with_secrets=True)
    assert caplog.messages == []


def test_rollout_is_named_only_if_its_setting_is_in_the_file(update_raft_config, caplog):
    password = Setting("", type=lambda: forms.CharField(widget=forms.PasswordInput))
    declared = {"FEE": Setting(0), "PASSWORD": password}
    update_raft_config(SETTINGS=declared)
    rollouts.start("FEE", 5, [("10 %", "1h")])
    rollouts.start("PASSWORD", "hunter2", [("10 %", "1h")])
    viewer = User.objects.create(username="eve", is_staff=True)
    viewer.user_permissions.add(permission("view_storedvalue"))

    exchange.export(user=viewer)

    assert left_out(caplog.text) == {
        "current step of these roll-outs": "FEE",
        "these secrets": "PASSWORD",
    }


def test_stored_value_that_the_environment_overrides_is_named(
    update_raft_config, monkeypatch, caplog
):
    config.LASTING = 1
    monkeypatch.setenv("SHOP_LASTING", "2")
    overridden = {"LASTING": Setting(0, env="SHOP_LASTING")}
    update_raft_config(SETTINGS=overridden)
    exchange.export()
    assert left_out(caplog.text) == {"from environment variables": "LASTING"}


def test_setting_that_the_user_may_not_see_is_not_named(update_raft_config, client):
    declared = {"FEE": Setting(0, group="Open"), "DISCOUNT": Setting(0, group="Closed")}
    update_raft_config(SETTINGS=declared)
    config.update(dict.fromkeys(declared, 5), expires_at=timezone.now() + dt.timedelta(days=1))
    user = User.objects.create(username="eve", is_staff=True)
    user.user_permissions.add(permission(permissions.group_codename("view", "Open")))
    client.force_login(user)
    expected = {"without their end": "FEE"}
    assert left_out(client.get(f"{PREFIX}export/")["Warning"]) == expected
    assert left_out(client.get(export_link(client)).content.decode()) == expected


def test_header_stays_small_enough_for_a_proxy(update_raft_config, root):
    declared = {f"SETTING_{number:03}": Setting(0, group="Many") for number in range(400)}
    update_raft_config(SETTINGS=declared)
    header = root.get(f"{PREFIX}export/?group=Many")["Warning"]
    assert len(header) < 2000
    assert f"and {400 - header.count('SETTING_')} more" in header


def test_unreadable_value_is_named_and_exported_only_for_those_who_may_see_it(
    update_raft_config, root
):
    config.update({"LASTING": 1, "FEE": 5})
    changed = {"LASTING": Setting(0), "FEE": Setting(dt.date(2030, 1, 31))}
    update_raft_config(SETTINGS=changed)
    response = root.get(f"{PREFIX}export/")
    assert response.json()["settings"].keys() == {"LASTING", "FEE"}
    assert "cannot be read, so their defaults apply here: FEE." in response["Warning"]

    viewer = User.objects.create(username="eve", is_staff=True)
    viewer.user_permissions.add(permission("view_storedvalue"))
    root.force_login(viewer)
    response = root.get(f"{PREFIX}export/")
    assert response.json()["settings"].keys() == {"LASTING"}
    assert "cannot be read, so their defaults apply here: FEE." in response["Warning"]
    assert "secrets" not in response["Warning"]


def test_unreadable_rule_is_not_said_to_bring_back_the_default(settings, set_raft_config, root):
    usual = settings.RAFT_CONFIG
    set_raft_config(usual, SETTINGS={"IDS": Setting([])})
    config.IDS = Conditional([1], {"staff": ["none"]})
    set_raft_config(usual, SETTINGS={"IDS": Setting([], type=list[int])})
    response = root.get(f"{PREFIX}export/")
    assert response.json()["settings"].keys() == {"IDS"}
    assert "rules that cannot be read, and are skipped here: IDS." in response["Warning"]

    viewer = User.objects.create(username="eve", is_staff=True)
    viewer.user_permissions.add(permission("view_storedvalue"))
    root.force_login(viewer)
    assert root.get(f"{PREFIX}export/").json()["settings"] == {}

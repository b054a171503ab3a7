"""A site that is made of the snippets of docs/flag-recipes.md does what the page says."""

import re
import shlex
import sys
from datetime import datetime, timedelta
from types import ModuleType

import pytest
import time_machine
from django.contrib.auth.models import User
from django.core.management import call_command
from django.http import JsonResponse
from django.test import Client
from django.urls import path
from django.utils import timezone

from raft_config import config, rollouts

from ..support.project import ROOT
from ..support.rollouts import Supervisor

pytestmark = pytest.mark.slow

INTRODUCTION, DEVICE, HOURS, DEPENDENCY, LINK = (
    (ROOT / "docs/flag-recipes.md").read_text().split("\n## ")
)
FILE = re.compile(r"^```python\n# (\S+)\.py\n(.*?)^```", re.MULTILINE | re.DOTALL)


def flag_view(_request, name):
    return JsonResponse(config[name], safe=False)


def has(client, name):
    return client.get(f"/flag/{name}/").json()


@pytest.fixture
def follow(settings, tmp_path, monkeypatch, transactional_db):
    """A function that installs the files of a recipe, and runs its commands."""
    for name in ("settings", "urls", "shop", "shop.visitors"):
        monkeypatch.setitem(sys.modules, name, ModuleType(name))
    site_settings = sys.modules["settings"]
    site_settings.MIDDLEWARE = list(settings.MIDDLEWARE)
    sys.modules["urls"].urlpatterns = [path("flag/<name>/", flag_view)]

    def follow(recipe):
        for file, code in FILE.findall(INTRODUCTION + recipe):
            exec(code, vars(sys.modules[file.replace("/", ".")]))  # noqa: S102 - our own page
        settings.ROOT_URLCONF = "urls"
        settings.MIDDLEWARE = site_settings.MIDDLEWARE
        settings.RAFT_CONFIG = site_settings.RAFT_CONFIG | {"VERSION_FILE": str(tmp_path / "v")}
        for command in re.findall(r"^manage.py (.*)", recipe, re.MULTILINE):
            call_command(*shlex.split(command))

    return follow


def test_nobody_changes_sides_at_the_login_and_the_guard_counts_them(follow):
    follow(DEVICE)
    rollouts.next_step("NEW_CHECKOUT")
    clients = [Client() for _ in range(40)]
    before = [has(client, "NEW_CHECKOUT") for client in clients]
    for number, client in enumerate(clients):
        client.force_login(User.objects.create(username=f"user{number}"))
    assert [has(client, "NEW_CHECKOUT") for client in clients] == before
    assert set(before) == {True, False}
    Supervisor().poll()
    assert rollouts.status("NEW_CHECKOUT").tally.new.requests == 2 * sum(before)


def test_flags_follow_the_clock_of_the_site(follow, client):
    def hours_with(name, day):
        hours = []
        for hour in range(24):
            with time_machine.travel(day.replace(hour=hour).timestamp(), tick=False):
                if has(client, name):
                    hours.append(hour)
        return hours

    follow(HOURS)
    friday = timezone.make_aware(datetime.fromisoformat("2030-01-04"))
    assert hours_with("LIVE_CHAT", friday) == list(range(9, 17))
    assert hours_with("LIVE_CHAT", friday + timedelta(days=1)) == []
    assert hours_with("NIGHT_BANNER", friday) == [0, 1, 2, 3, 4, 5, 22, 23]


def test_flag_follows_the_rules_and_the_switch_of_another(follow, client):
    follow(DEPENDENCY)
    ada = Client()
    ada.force_login(User.objects.create(username="ada"))
    assert [has(ada, "ONE_CLICK"), has(client, "ONE_CLICK")] == [False, True]
    config.switch_off("PAYMENTS")
    assert not has(client, "ONE_CLICK")


def test_only_a_signed_and_recent_link_gives_the_flag(follow, client, capsys):
    follow(LINK)
    link = capsys.readouterr().out.split()[-1]
    assert client.get("/try/NEW_CHECKOUT/").status_code == 404
    with time_machine.travel(timezone.now() + timedelta(days=8)):
        assert client.get(link).status_code == 404
    assert not has(client, "NEW_CHECKOUT")
    assert client.get(link).url == "/"
    assert [has(client, "NEW_CHECKOUT"), has(Client(), "NEW_CHECKOUT")] == [True, False]

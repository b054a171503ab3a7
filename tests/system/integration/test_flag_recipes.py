"""A site that is made of the snippets of docs/flags/flag-recipes.md does what the page says."""

import inspect
import re
import shlex
import sys
from datetime import datetime, timedelta
from types import ModuleType, SimpleNamespace

import pytest
import time_machine
from django.contrib.auth.models import AnonymousUser, Group, User
from django.core.management import call_command
from django.db import connection
from django.http import JsonResponse
from django.test import Client
from django.test.utils import CaptureQueriesContext
from django.urls import path
from django.utils import timezone

from raft_config import Conditional, config, pytest_plugin, rollouts
from raft_config.exceptions import UnavailableError

from ...support.project import ROOT
from ...support.rollouts import Supervisor

PAGE = (
    (ROOT / "docs/flags/flag-recipes.md").read_text().replace("\\\n", "")
)  # as a shell joins lines
INTRODUCTION, ALL_ON, EXPORTED, OLD_VIEW, SALT, AB_TEST, WHO, WITH_ATTRIBUTES = PAGE.split("\n## ")
CONTEXT, DEVICE, HOURS, DEPENDENCY, LINK = WITH_ATTRIBUTES.split("\n### ")
SEGMENT = (ROOT / "tests/system/integration/recipe_of_1_1.md").read_text()
FILE = re.compile(r"^```python\n# (\S+)\.py\n(.*?)^```", re.MULTILINE | re.DOTALL)

override_raft_config = pytest_plugin.override_raft_config


def flag_view(_request, name):
    return JsonResponse(config[name], safe=False)


def has(client, name):
    return client.get(f"/flag/{name}/").json()


@pytest.fixture
def follow(settings, set_raft_config, tmp_path, monkeypatch, transactional_db):
    """A function that installs the files of a recipe, and runs its commands."""
    for name in ("shop", *(file.replace("/", ".") for file, _code in FILE.findall(PAGE))):
        monkeypatch.setitem(sys.modules, name, ModuleType(name))
    site_settings = sys.modules["settings"]
    site_settings.MIDDLEWARE = list(settings.MIDDLEWARE)
    sys.modules["urls"].urlpatterns = [path("flag/<name>/", flag_view)]

    monkeypatch.chdir(tmp_path)

    def follow(recipe):
        for file, code in FILE.findall(recipe):
            exec(code, vars(sys.modules[file.replace("/", ".")]))  # noqa: S102 - our own page
        settings.ROOT_URLCONF = "urls"
        settings.MIDDLEWARE = site_settings.MIDDLEWARE
        set_raft_config(site_settings.RAFT_CONFIG, VERSION_FILE=str(tmp_path / "v"))
        for command in re.findall(r"^manage.py (.*)", recipe, re.MULTILINE):
            call_command(*shlex.split(command))

    follow(INTRODUCTION)
    return follow


def users_with(name):
    users = (User(username=f"user{number}") for number in range(200))
    return {user.username for user in users if config.context(user=user)[name]}


def use_fixture(name, *arguments):
    """Run a fixture of the page's conftest.py."""
    inspect.unwrap(getattr(sys.modules["conftest"], name))(*arguments)


def test_all_flags_are_on_in_development_and_in_a_test(follow, override_raft_config):
    defaults = config.all()
    flags = ("NEW_CHECKOUT", "LIVE_CHAT", "NIGHT_BANNER", "ONE_CLICK")
    all_on = defaults | dict.fromkeys(flags, True)
    config.LIVE_CHAT = Conditional(False, {"user is user1": False, "staff": True})

    follow(ALL_ON)
    assert config.all() == all_on
    assert "user1" in users_with("LIVE_CHAT")

    config.reset(*flags)
    use_fixture("all_flags", override_raft_config)
    assert config.all() == all_on


def what_visitors_get():
    return config.all(), config.context(staff=True).MAX_ITEMS, users_with("NEW_CHECKOUT")


def export_production(switched_off):
    """Write settings.json, and return what its visitors get."""
    config.NEW_CHECKOUT = Conditional(False, {"10 %": True}, salt="x")
    config.MAX_ITEMS = Conditional(30, {"staff": 40})
    config.LIVE_CHAT = True
    for name in switched_off:
        config.switch_off(name)
    call_command("raft_config", "export", "--output", "settings.json")
    production = what_visitors_get()
    for name in switched_off:
        config.resume(name)
    config.reset(*config)
    return production


def test_exported_file_gives_the_values_of_production_in_development(follow):
    production = export_production(switched_off=["PAYMENTS"])
    config.ONE_CLICK = True
    follow(EXPORTED)
    assert what_visitors_get() == production


@pytest.mark.parametrize("switched_off", [(), ("LIVE_CHAT", "PAYMENTS", "MAX_ITEMS")])
def test_exported_file_gives_the_values_of_production_in_a_test(
    follow, override_raft_config, django_db_blocker, switched_off
):
    production = export_production(switched_off)
    follow(EXPORTED.replace("\nmanage.py", "\n"))  # without the import
    assert config.MAX_ITEMS == 20
    with django_db_blocker.block():
        use_fixture("exported_values", override_raft_config)
    assert what_visitors_get() == production


def test_one_url_gives_each_visitor_their_view_behind_a_cache(follow, client, settings):
    follow(OLD_VIEW)
    settings.CACHE_MIDDLEWARE_KEY_PREFIX = "one-url"
    settings.MIDDLEWARE = [
        "django.middleware.cache.UpdateCacheMiddleware",
        *settings.MIDDLEWARE,
        "django.middleware.cache.FetchFromCacheMiddleware",
    ]
    assert client.get("/checkout/7/").text == "Pay for cart 7 in three steps"
    config.NEW_CHECKOUT = Conditional(True, {"user is ada": False})
    assert client.get("/checkout/7/").text == "Pay for cart 7 on one page"
    client.force_login(User.objects.create(username="ada"))
    assert client.get("/checkout/7/").text == "Pay for cart 7 in three steps"


def test_two_flags_with_one_salt_have_the_same_users_until_the_rules_are_removed(follow):
    tenth = Conditional(False, {"10 %": True})
    config.update({"NEW_CHECKOUT": tenth, "ONE_CLICK": tenth})
    first_users = users_with("NEW_CHECKOUT")
    assert users_with("ONE_CLICK") != first_users

    follow(SALT)
    assert users_with("NEW_CHECKOUT") == users_with("ONE_CLICK") == first_users

    call_command("raft_config", "set", "ONE_CLICK", "off", "--when", "20 %", "on")
    assert users_with("ONE_CLICK") > first_users
    call_command("raft_config", "rollout", "ONE_CLICK", "on", "--step", "30 %", "1d")
    assert users_with("ONE_CLICK") > first_users

    config.ONE_CLICK = Conditional(False)
    config.ONE_CLICK = tenth
    assert users_with("ONE_CLICK") != first_users


def test_half_of_the_users_get_each_variant_and_keep_it(follow):
    def variants():
        return [config.context(user=f"user{number}").MAX_ITEMS for number in range(200)]

    follow(AB_TEST)
    first_visit = variants()
    assert set(first_visit) == {20, 40}
    assert 80 < first_visit.count(40) < 120
    assert variants() == first_visit


def customer_middleware(get_response):
    def middleware(request):
        if "Customer" in request.headers:
            request.customer = SimpleNamespace(slug=request.headers["Customer"])
        return get_response(request)

    return middleware


def test_two_flags_and_a_task_follow_one_list_of_customers(follow, settings, client):
    def answers(slug):
        browser = Client(headers={"Customer": slug})
        in_task = sys.modules["shop.tasks"].has_new_checkout(SimpleNamespace(slug=slug))
        return {has(browser, "NEW_CHECKOUT"), has(browser, "LIVE_CHAT"), in_task}

    follow(CONTEXT + SEGMENT)
    settings.MIDDLEWARE = [*settings.MIDDLEWARE, f"{__name__}.customer_middleware"]
    assert (answers("deli"), answers("florist")) == ({True}, {False})
    assert not has(client, "NEW_CHECKOUT")
    with pytest.raises(UnavailableError, match="Pass in_beta="):
        config.context(customer="deli").get("NEW_CHECKOUT")

    config.BETA_CUSTOMERS = ["florist"]

    assert (answers("deli"), answers("florist")) == ({False}, {True})


@pytest.mark.slow
def test_nobody_changes_sides_at_the_login_and_the_guard_counts_them(follow):
    follow(CONTEXT + DEVICE)
    rollouts.next_step("NEW_CHECKOUT")
    clients = [Client() for _ in range(40)]
    before = [has(client, "NEW_CHECKOUT") for client in clients]
    for number, client in enumerate(clients):
        client.force_login(User.objects.create(username=f"user{number}"))
    assert [has(client, "NEW_CHECKOUT") for client in clients] == before
    assert set(before) == {True, False}
    Supervisor().poll()
    assert rollouts.status("NEW_CHECKOUT").tally.new.requests == 2 * sum(before)


@pytest.mark.parametrize("recipe", [DEVICE, LINK], ids=["device", "link"])
def test_task_needs_only_the_line_of_its_recipe(follow, update_raft_config, recipe):
    follow(CONTEXT + recipe + WHO)
    User.objects.create(username="ada")
    assert users_with("NEW_CHECKOUT") == set()
    assert list(sys.modules["shop.reports"].users_with("NEW_CHECKOUT")) == []
    update_raft_config(WITHOUT_REQUEST={})
    with pytest.raises(UnavailableError, match="WITHOUT_REQUEST"):
        users_with("NEW_CHECKOUT")


def test_pages_and_tasks_follow_the_clock_of_the_site(follow, client):
    def hours_with(name, day):
        hours = []
        for hour in range(24):
            with time_machine.travel(day.replace(hour=hour).timestamp(), tick=False):
                assert config.context(user=User(username="ada"))[name] == has(client, name)
                if has(client, name):
                    hours.append(hour)
        return hours

    follow(CONTEXT + HOURS)
    friday = timezone.make_aware(datetime.fromisoformat("2030-01-04"))
    assert hours_with("LIVE_CHAT", friday) == list(range(9, 17))
    assert hours_with("LIVE_CHAT", friday + timedelta(days=1)) == []
    assert hours_with("NIGHT_BANNER", friday) == [0, 1, 2, 3, 4, 5, 22, 23]
    ada = config.context(user=User(username="ada"))
    open_hours = [hour for hour in range(24) if ada.at(friday.replace(hour=hour)).LIVE_CHAT]
    assert open_hours == list(range(9, 17))


def test_flag_follows_the_rules_and_the_switch_of_another(follow, client):
    follow(CONTEXT + DEPENDENCY)
    ada = Client()
    ada.force_login(User.objects.create(username="ada"))
    assert [has(ada, "ONE_CLICK"), has(client, "ONE_CLICK")] == [False, True]
    in_task = sys.modules["shop.tasks"].has_one_click
    users = [User(username="ada"), User(username="bob"), AnonymousUser(), None]
    assert [in_task(user) for user in users] == [False, True, True, True]
    config.switch_off("PAYMENTS")
    assert not has(client, "ONE_CLICK")
    assert not any(in_task(user) for user in users)


def test_users_with_a_flag_are_found_with_two_queries(follow):
    follow(WHO)
    for name in ("ada", "bob", "cyd", "gone"):
        User.objects.create(username=name, is_active=name != "gone")
    User.objects.get(username="ada").groups.add(Group.objects.create(name="Testers"))
    config.LIVE_CHAT = Conditional(False, {"group is Testers": True, "user is cyd, gone": True})
    with CaptureQueriesContext(connection) as queries:
        found = {user.username for user in sys.modules["shop.reports"].users_with("LIVE_CHAT")}
    assert found == {"ada", "cyd"}
    assert len([query for query in queries if "auth_" in query["sql"]]) == 2


def test_only_a_signed_and_recent_link_gives_the_flag(follow, client, capsys):
    follow(CONTEXT + LINK)
    link = capsys.readouterr().out.split()[-1]
    assert client.get("/try/NEW_CHECKOUT/").status_code == 404
    with time_machine.travel(timezone.now() + timedelta(days=8)):
        assert client.get(link).status_code == 404
    assert not has(client, "NEW_CHECKOUT")
    assert client.get(link).url == "/"
    assert [has(client, "NEW_CHECKOUT"), has(Client(), "NEW_CHECKOUT")] == [True, False]


def test_preview_ends_with_a_link_for_another_flag_and_with_its_rule(follow, client):
    follow(CONTEXT + LINK)
    trial_link = sys.modules["shop.visitors"].trial_link
    client.get(trial_link("NEW_CHECKOUT"))
    client.get(trial_link("LIVE_CHAT"))
    assert [has(client, "NEW_CHECKOUT"), has(client, "LIVE_CHAT")] == [False, False]

    client.get(trial_link("NEW_CHECKOUT"))
    assert has(client, "NEW_CHECKOUT")
    config.NEW_CHECKOUT = Conditional(False)
    assert not has(client, "NEW_CHECKOUT")

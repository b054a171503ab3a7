"""The command, the API, the admin and cached pages answer as `config.at` does."""

import io

import pytest
from django.contrib.auth.models import User
from django.core.cache import cache
from django.core.management import call_command
from django.http import HttpResponse
from django.template import engines
from django.test import RequestFactory
from django.views.decorators.cache import cache_page

from raft_config import Conditional, Setting, config, rollouts
from raft_config.middleware import settings_for_visitor
from raft_config.schema import MASK
from raft_config.schema.showing.wording import without_isolation

from ...app.api.conftest import api, logged_in, problem  # noqa: F401 - fixtures
from ...app.cli.conftest import run
from .conftest import day

PAST, FUTURE, TOO_EARLY = "2030-01-08T00:00Z", "2030-01-12T00:00Z", "2029-01-01T00:00Z"
NO_VALUE = "today's default, because no value is stored for that time"


@pytest.fixture(autouse=True)
def _prices(wait_until):
    for_large = "clinic listed in LARGE"
    config.update({"LARGE": ["north"], "KEY": "xyzzy", "PRICE": Conditional(70, {for_large: 71})})
    wait_until(day(2))
    config.update({"LARGE": [], "KEY": "", "PRICE": Conditional(75), "FEE": 6})
    config.update({"LARGE": ["north"], "PRICE": Conditional(90, {for_large: 91})}, apply_at=day(5))
    wait_until(day(3))


def look_up(client, at):
    data = {"known": "clinic=north", "at": at}
    return client.post("/admin/raft_config/storedvalue/lookup/", data).context


@pytest.mark.parametrize(("at", "base", "north"), [(PAST, 70, 71), (FUTURE, 90, 91)])
def test_every_interface_gives_the_same_value(at, base, north, api):  # noqa: F811
    assert run("get", "PRICE", "--at", at).out == f"{base}\n"
    assert f"PRICE = clinic listed in LARGE: {north}; else: {base}" in run("list", "--at", at).out
    for_north = ("--with", "clinic=north", "--at", at)
    assert f"PRICE = {north}  (condition" in run("list", *for_north).out
    assert run("explain", "PRICE", *for_north, "--json").json["value"] == north
    assert api.get(f"PRICE/explain/?with=clinic=north&at={at}").data["value"] == north
    assert look_up(api.client, at)["answer"]["rows"][0].value == str(north)


def test_command_and_admin_say_that_a_default_is_todays(api):  # noqa: F811
    assert f"FEE = 5  ({NO_VALUE})" in run("list", "--at", PAST).lines
    assert "FEE" not in run("list", "--changed", "--at", PAST).out
    assert run("explain", "FEE", "--at", PAST).out == f"FEE = 5  ({NO_VALUE})\n"
    out, error = io.StringIO(), io.StringIO()
    call_command("raft_config", "get", "FEE", "--at", PAST, stdout=out, stderr=error)
    assert (out.getvalue(), error.getvalue()) == ("5\n", f"FEE: {NO_VALUE}\n")
    assert look_up(api.client, PAST)["answer"]["rows"][1][:3] == ("FEE", "5", NO_VALUE)


def test_time_before_the_history_is_refused(api):  # noqa: F811
    assert "The history begins at 2030-01-07" in run("get", "PRICE", "--at", TOO_EARLY).error
    problem(api.get(f"PRICE/explain/?at={TOO_EARLY}"), 410, "history_forgotten")
    assert text_of_page(api, at=TOO_EARLY).count("The history begins at Monday 2030-01-07 ") == 1


def text_of_page(api, **data):  # noqa: F811
    response = api.client.post("/admin/raft_config/storedvalue/lookup/", data)
    return " ".join(without_isolation(response.text).split())


def test_page_names_its_time_zone_and_says_past_or_future(api, settings):  # noqa: F811
    settings.TIME_ZONE = "Europe/Zurich"
    assert "Tuesday 2030-01-08 01:00 (Europe/Zurich), in the past" in text_of_page(api, at=PAST)
    assert "2030-01-12 01:00 (Europe/Zurich), in the future" in text_of_page(api, at=FUTURE)
    assert "This is for" not in text_of_page(api, user="")


def test_page_says_which_attributes_are_todays_and_what_everybody_else_gets(api):  # noqa: F811
    User.objects.create_user("cleo")
    config.FEE = Conditional(6, {"group is Trade": 1, "user is cleo": 2, "staff": 3})
    later = text_of_page(api, user="cleo", at=FUTURE, known="clinic=west")
    assert later.count("what the visitor has today") == later.count("has today: group.") == 1
    assert later.count("No rule holds, so this is what everybody else gets") == 1  # PRICE
    assert "has today" not in text_of_page(api, user="cleo")


def test_coming_steps_of_a_rollout_make_the_future_uncertain(api):  # noqa: F811
    rollouts.start("FEE", 9, [("staff", "1h"), ("50 %", "1h")])
    answer = api.get(f"FEE/explain/?at={FUTURE}").data
    assert (answer["value"], answer["is_certain"]) == (6, False)
    assert "it is 6 (no condition holds). The coming steps" in text_of_page(api, at=FUTURE)
    assert api.get("FEE/explain/").data["is_certain"]
    rollouts.pause("FEE")
    assert api.get(f"FEE/explain/?at={FUTURE}").data["is_certain"]


def test_api_explains_the_plus_that_a_url_has_lost(api):  # noqa: F811
    assert "%2B" in str(api.get("PRICE/explain/?at=2030-01-12T02:00:00+02:00").data)
    assert "%2B" not in str(api.get("PRICE/explain/?at=2030-01-12+02:00").data)
    assert api.get("PRICE/explain/?at=2030-01-12T02:00:00%2B02:00").data["value"] == 90


def test_interfaces_for_editors_show_the_present_within_a_block(api):  # noqa: F811
    with config.at(day(5)):
        assert api.get("PRICE/").data["value"] == 75
        assert run("get", "PRICE").out == "75\n"
        assert "90" not in run("export").out


def test_past_secret_stays_masked(api):  # noqa: F811
    for words in (["get", "KEY"], ["explain", "KEY"], ["list"], ["list", "--json"]):
        printed = run(*words, "--at", PAST).out
        assert MASK in printed
        assert "xyzzy" not in printed
    assert api.get(f"KEY/explain/?at={PAST}").data["value"] == MASK
    assert look_up(api.client, PAST)["answer"]["rows"][-1].value == MASK


def test_past_secret_stays_masked_when_the_setting_is_no_longer_one(api, update_raft_config):  # noqa: F811
    update_raft_config(SETTINGS={"KEY": Setting("")})
    assert "xyzzy" not in str(api.get("history/").data)
    assert "stored as a secret" in api.get(f"KEY/explain/?at={PAST}").data["detail"]
    assert run("get", "KEY", "--at", FUTURE).code == 0  # that value is in use already
    assert "xyzzy" not in str(look_up(api.client, PAST)["answer"])


def test_reader_learns_nothing_of_other_settings_or_their_lists(logged_in):  # noqa: F811
    reader = logged_in("view Prices")
    assert reader.get(f"FEE/explain/?at={PAST}").status_code == 404
    answer = reader.get(f"PRICE/explain/?with=clinic=north&at={PAST}").data
    assert (answer["value"], answer["is_certain"]) == (70, False)


def pages_of(view):
    cache.clear()
    requests = [
        RequestFactory().get("/", headers={"Clinic": name}) for name in ("north", "west") * 2
    ]
    pages = [settings_for_visitor(view)(request).text for request in requests]
    cache.clear()
    return pages


def test_cached_page_has_a_copy_for_each_value_of_that_time():
    renders = []

    @cache_page(600)
    def view(_request):
        renders.append(1)
        return HttpResponse(f"{config.PRICE} {config.at(day(5)).PRICE} {config.at(day(1)).PRICE}")

    assert pages_of(view) == ["75 91 71", "75 90 70"] * 2
    assert len(renders) == 2


@pytest.mark.parametrize(("key", "renders"), [("", 4), ("config.PRICE", 4), ("then.PRICE", 2)])
def test_fragment_is_stored_only_if_its_key_has_the_value_of_that_time(key, renders):
    text = f"{{% load cache %}}{{% cache 600 a {key} %}}{{{{ count }}}}{{{{ then.PRICE }}}}"
    template = engines["django"].from_string(text + "{% endcache %}")
    counted = []
    names = {"config": config, "then": config.at(day(5)), "count": lambda: counted.append(1) or ""}
    assert pages_of(lambda _request: HttpResponse(template.render(names))) == ["91", "90"] * 2
    assert len(counted) == renders

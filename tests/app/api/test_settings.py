"""Reading: list, detail, the public subset, and how current a node is."""

from __future__ import annotations

import datetime as dt
from decimal import Decimal
from unittest.mock import Mock
from uuid import UUID

import pytest
from django.contrib.auth.middleware import LoginRequiredMiddleware
from django.contrib.auth.models import AnonymousUser
from django.db import OperationalError

from raft_config import config, ofrep
from raft_config.api import urls
from raft_config.schema import Conditional, Setting
from raft_config.testing import override_config

from ...support.single_node import store
from .conftest import SECRET, SETTINGS, Bearer, change, problem


def rows(response):
    assert response.status_code == 200, response.data
    return {row["name"]: row for row in response.data["settings"]}


def test_list_has_the_newest_values_although_the_request_is_pinned(api):
    change({"MAX_ITEMS": 30})
    with config.pinned():
        store(MAX_ITEMS=40)
        assert (rows(api.get())["MAX_ITEMS"]["value"], config.MAX_ITEMS) == (40, 30)


def test_stored_value_that_cannot_be_read_is_a_problem_of_its_setting(api, update_raft_config):
    change({"MAX_ITEMS": 30})
    update_raft_config(SETTINGS={"MAX_ITEMS": Setting([])})
    found = rows(api.get())["MAX_ITEMS"]
    assert (found["value"], found["source"]) == ([], "default")
    assert "was stored as 'int'" in found["problem"]


def test_list_shows_each_setting_as_it_is_in_force(api):
    index = change({"MAX_ITEMS": 30}, user="bob", comment="Sale", origin="cli")
    response = api.get()
    assert response.data["index"] == index
    assert list(rows(response)) == list(SETTINGS)
    row = rows(response)["MAX_ITEMS"]
    last = row.pop("last_change")
    assert row == {
        "name": "MAX_ITEMS",
        "type": "int",
        "group": "Shop",
        "help_text": "Items in a cart.",
        "value": 30,
        "default": 20,
        "choices": [],
        "source": "cluster",
        "index": index,
        "is_secret": False,
        "is_public": True,
        "can_change": True,
    }
    assert last.pop("changed_at").endswith("+00:00")
    assert last == {
        "index": index,
        "user": "bob",
        "origin": "cli",
        "node": "node",
        "comment": "Sale",
    }


def test_setting_that_is_not_set_has_its_default_and_index_0(api):
    row = rows(api.get())["THEME"]
    assert (row["value"], row["default"]) == ("light", "light")
    assert (row["source"], row["index"]) == ("default", 0)
    assert row["choices"] == ["light", "dark"]
    assert row["last_change"] is None


def test_list_is_filtered(api):
    change({"MAX_ITEMS": 30})
    for query, names in [
        ("group=Mail", {"SENDER", "API_KEY"}),
        ("group=", {"LIMITS"}),
        ("group=Mail&group=", {"SENDER", "API_KEY", "LIMITS"}),
        ("name=BANNER&name=LIMITS&name=NONE", {"BANNER", "LIMITS"}),
        ("changed=true", {"MAX_ITEMS"}),
        ("changed=false&group=Shop", {"BANNER", "THEME"}),
        ("group=None", set()),
    ]:
        assert rows(api.get(f"?{query}")).keys() == names, query


def test_detail_is_the_same_as_in_the_list(api):
    change({"MAX_ITEMS": 30})
    assert api.get("MAX_ITEMS/").data == rows(api.get())["MAX_ITEMS"]


def test_unknown_setting_is_404(api):
    for name in ["NONE", "max_items", "a%20b", "%00", "_", "__class__"]:
        problem(api.get(f"{name}/"), 404, "not_found")


def test_value_of_override_config_is_shown(api):
    with override_config(MAX_ITEMS=7):
        assert api.get("MAX_ITEMS/").data["value"] == 7


def test_value_of_each_type_can_be_written_as_it_was_read(api, update_raft_config):
    values = {
        "A": Decimal("1.50"),
        "B": dt.timedelta(seconds=1.5),
        "C": dt.datetime(2030, 1, 31, 8, tzinfo=dt.timezone.utc),
        "D": UUID(int=5),
        "E": [1, {"x": None}],
        "F": 0.5,
        "G": dt.date(2030, 1, 31),
    }
    declared = {name: Setting(value) for name, value in values.items()}
    update_raft_config(SETTINGS=declared)
    answers = {name: row["value"] for name, row in rows(api.get()).items()}
    response = api.patch("", {"values": answers})
    assert response.status_code == 200, response.data
    assert {name: row["value"] for name, row in rows(api.get()).items()} == answers
    assert (answers["A"], answers["B"]) == ("1.50", 1_500_000)


# -- secrets


def test_secret_is_masked_everywhere(api):
    first = change({"API_KEY": SECRET})
    change({"API_KEY": f"{SECRET} 2"})
    assert api.get("API_KEY/").data["value"] == "********"
    for path in (
        "",
        "history/",
        f"diff/?from={first}",
        f"diff/?from=0&to={first}",
        "export/",
        "schedules/",
        "public/",
        "watch/?index=0",
        "meta/",
        f"history/?search={SECRET[:5]}",
    ):
        assert api.get(path).status_code == 200
    api.post("revert/", {"index": first + 1, "dry_run": True})
    api.post("restore/", {"index": 0, "dry_run": True})
    assert len(api.answers) == 13
    assert SECRET not in repr(api.answers)
    assert "********" in repr(api.answers)


def test_secret_that_is_not_set_is_masked_too(api):
    row = api.get("API_KEY/").data
    assert (row["value"], row["default"]) == ("********", "********")


# -- how fresh


def test_read_waits_for_the_index_it_is_asked_for(api, update_raft_config):
    update_raft_config(WRITE_TIMEOUT_SECONDS=0.2)
    index = change({"MAX_ITEMS": 30})
    assert api.get(f"MAX_ITEMS/?at_least={index}").data["value"] == 30
    found = api.get(f"?at_least={index + 100}")
    problem(found, 503, "stale")
    assert found.headers["Retry-After"] == "1"


def test_linearizable_read_asks_the_leader(api):
    index = change({"MAX_ITEMS": 30})
    response = api.get("MAX_ITEMS/?consistency=linearizable")
    assert response.data["value"] == 30
    assert int(response.headers["X-Raft-Config-Index"]) >= index


@pytest.mark.parametrize(
    "query", ["consistency=strong", "at_least=-1", "at_least=x", "at_least=9223372036854775808"]
)
def test_wrong_consistency_is_400_and_named(api, query):
    errors = problem(api.get(f"?{query}"), 400, "invalid")["errors"]
    assert list(errors) == [query.partition("=")[0]]


def test_misspelt_parameter_is_refused(api):
    errors = problem(api.get("?consistncy=linearizable"), 400, "invalid")["errors"]
    assert "consistency" in errors["consistncy"][0]


def test_parameter_given_twice_is_refused(api):
    problem(api.get("?at_least=1&at_least=2"), 400, "invalid")


# -- the public subset


def test_anonymous_user_sees_only_public_settings(nobody):
    change({"MAX_ITEMS": 30, "API_KEY": SECRET})
    response = nobody.get("public/")
    assert response.data == {"settings": {"MAX_ITEMS": 30}}
    assert response.headers["Cache-Control"] == "public, max-age=5"
    assert "Cookie" not in response.headers.get("Vary", "")


def test_public_settings_are_not_sent_again_until_one_of_them_changes(nobody):
    tag = nobody.get("public/").headers["ETag"]
    change({"BANNER": "new"})
    response = nobody.get("public/", headers={"If-None-Match": tag})
    assert (response.status_code, response.content) == (304, b"")
    change({"MAX_ITEMS": 30})
    assert nobody.get("public/", headers={"If-None-Match": tag}).status_code == 200


def test_public_settings_ignore_a_wrong_login(nobody):
    response = nobody.get("public/", headers={"Authorization": "Basic d3Jvbmc6d3Jvbmc="})
    assert response.status_code == 200


def test_anonymous_request_cannot_make_a_node_ask_the_leader(nobody):
    problem(nobody.get("public/?consistency=linearizable"), 400, "invalid")


def test_front_end_gets_the_values_for_its_visitor(nobody, api):
    change({"MAX_ITEMS": Conditional(20, {"superuser": 99})})
    response = nobody.get("public/")
    assert response.data == {"settings": {"MAX_ITEMS": 20}}
    assert response.headers["Cache-Control"] == "private, max-age=5"
    assert "Cookie" in response.headers["Vary"]
    assert api.get("public/").data == {"settings": {"MAX_ITEMS": 99}}
    assert api.get("MAX_ITEMS/").data["value"] == 20


def test_front_end_with_a_token_gets_what_the_views_of_the_project_show(
    nobody, token, update_raft_config
):
    update_raft_config(CONTEXT=lambda request: {"name": request.user.get_username()})
    change({"MAX_ITEMS": Conditional(20, {"authenticated and name is service": 99})})
    response = nobody.get("public/", headers=token)
    assert response.data == {"settings": {"MAX_ITEMS": 99}}
    assert "Authorization" in response.headers["Vary"]
    assert "WWW-Authenticate" not in response.headers
    expired = nobody.get("public/", headers={"Authorization": "Bearer expired"})
    assert expired.data == {"settings": {"MAX_ITEMS": 20}}
    assert expired.headers["WWW-Authenticate"] == 'Bearer error="invalid_token"'


def test_public_settings_that_are_the_same_for_all_look_up_no_user(api):
    assert "Cookie" not in api.get("public/").headers.get("Vary", "")


def test_public_settings_are_served_while_the_users_cannot_be_read(nobody, token, monkeypatch):
    change({"MAX_ITEMS": Conditional(20, {"language is en": 30})})
    monkeypatch.setattr(Bearer, "authenticate_credentials", Mock(side_effect=OperationalError))
    assert nobody.get("public/", headers=token).data == {"settings": {"MAX_ITEMS": 30}}


# -- who gets which value


def test_several_settings_get_conditions_as_one_change(api):
    case = {"if": "staff", "value": 99}
    sent = {"values": {"MAX_ITEMS": 20, "BANNER": "Hi"}, "when": {"MAX_ITEMS": [case]}}
    assert api.patch("", sent).status_code == 200
    assert rows(api.get())["MAX_ITEMS"]["when"] == [case]
    assert "when" not in rows(api.get())["BANNER"]
    assert config.context(staff=True).MAX_ITEMS == 99
    problem(api.patch("", {"when": {"MAX_ITEMS": [case]}}), 400, "invalid")
    problem(api.put("MAX_ITEMS/", {"value": 1, "when": [{"if": "=", "value": 2}]}), 400, "invalid")
    problem(api.put("MAX_ITEMS/", {"value": 1, "when": [{"if": "staff"}]}), 400, "invalid")


def test_api_explains_which_value_a_user_gets(api, logged_in):
    change({"MAX_ITEMS": Conditional(20, {"user is eve": 30, "language is de": 40})})
    reader = logged_in("view Shop")

    def explained(query):
        data = api.get(f"MAX_ITEMS/explain/{query}").data
        return data["value"], data["condition"], data["reason"]

    assert explained("?user=eve") == (30, "user is eve", "condition “user is eve”")
    assert explained("?with=language=de") == (40, "language is de", "condition “language is de”")
    assert explained("") == (20, None, "no condition holds")
    problem(api.get("MAX_ITEMS/explain/?user=bob"), 400, "invalid")
    # Who may only view it does not learn which users there are.
    assert reader.get("MAX_ITEMS/explain/?user=bob").data["verdicts"][0] == {
        "condition": "user is eve",
        "decides": False,
        "reason": "“user is eve” does not hold for bob",
    }


@pytest.mark.parametrize(("example", "is_certain"), [(0, True), (None, False)])
def test_api_says_whether_it_knows_the_type_of_an_attribute(
    api, update_raft_config, example, is_certain
):
    update_raft_config(CONTEXT=lambda _request: {"total": example})
    change({"MAX_ITEMS": Conditional(20, {"total less than 49.5": 30})})
    data = api.get("MAX_ITEMS/explain/?with=total=49.20").data
    assert (data["is_certain"], data["value"] == 30) == (is_certain, is_certain)


# -- how current a node is


def test_meta_shows_what_is_applied_and_who_leads(api):
    index = change({"MAX_ITEMS": 30})
    data = api.get("meta/").data
    assert data["index"] == index
    assert (data["node_id"], data["leader_id"], data["age_seconds"]) == ("node", "node", 0)
    assert (data["cluster_id"], data["oldest_index"]) == ("raft-config", 0)


def test_renamed_setting_is_shown_and_planned_with_what_its_former_name_holds(
    api, update_raft_config
):
    index = change({"MAX_ITEMS": 30})
    renamed = {"PAGE_SIZE": Setting(20, renamed_from="MAX_ITEMS")}
    update_raft_config(SETTINGS=renamed)
    (found,) = api.get("?changed=true").data["settings"]
    assert (found["value"], found["index"]) == (30, index)
    file = {"format": 1, "settings": {"PAGE_SIZE": {"type": "int", "value": 40}}}
    (planned,) = api.post("import/?dry_run=true", file).data["changes"]
    assert planned["old"] == {"value": 30}


@pytest.mark.parametrize("routes", [urls.urlpatterns, ofrep.urlpatterns], ids=["api", "ofrep"])
def test_login_required_middleware_sends_no_client_to_the_login_page(routes, rf):
    """A client with a token is anonymous until the view has authenticated it."""
    request = rf.get("/")
    request.user = AnonymousUser()
    middleware = LoginRequiredMiddleware(Mock())
    for route in routes:
        assert middleware.process_view(request, route.callback, (), {}) is None, route

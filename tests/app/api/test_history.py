"""History, difference, revert and restore."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.core.exceptions import ValidationError
from django.utils import timezone

from raft_config import config, history
from raft_config.history import paging
from raft_config.models import StoredValue
from raft_config.schema import Setting

from ...support.single_node import shorten_history
from .conftest import SETTINGS, change, problem


def names(response):
    assert response.status_code == 200, response.data
    return [(row["index"], row["name"]) for row in response.data["changes"]]


def test_history_has_who_changed_what_from_where_and_why(api):
    index = change({"MAX_ITEMS": 30}, user="bob", origin="cli", comment="Sale")
    later = change(reset=["MAX_ITEMS"])
    reset, first = api.get("history/").data["changes"]
    assert (reset["index"], reset["old"], reset["new"]) == (later, {"value": 30}, None)
    assert first.pop("changed_at")
    assert first == {
        "index": index,
        "name": "MAX_ITEMS",
        "old": None,
        "new": {"value": 30},
        "user": "bob",
        "origin": "cli",
        "node": "node",
        "comment": "Sale",
    }


def test_value_of_null_is_not_the_same_as_no_value(api, update_raft_config):
    settings = {**SETTINGS, "NOTE": Setting(None, type="text")}
    update_raft_config(SETTINGS=settings)
    index = change({"NOTE": None})
    (row,) = api.get("history/").data["changes"]
    assert (row["index"], row["old"], row["new"]) == (index, None, {"value": None})


@pytest.mark.slow
def test_history_is_filtered(api):
    first = change({"MAX_ITEMS": 30}, user="bob", comment="For the sale")
    second = change({"BANNER": "x", "SENDER": "x@example.com"}, user="eve", origin="cli")
    third = change({"BANNER": "y"}, user="bob")
    for query, found in {
        "name=MAX_ITEMS": [(first, "MAX_ITEMS")],
        "group=Mail": [(second, "SENDER")],
        "user=bob": [(third, "BANNER"), (first, "MAX_ITEMS")],
        "origin=cli&name=BANNER": [(second, "BANNER")],
        "search=sale": [(first, "MAX_ITEMS")],
        f"after={second}": [(third, "BANNER")],
        f"before={second}": [(first, "MAX_ITEMS")],
        "since=2099-01-01T00:00:00Z": [],
        "until=2001-01-01T00:00:00Z": [],
        "since=2001-01-01T00:00:00Z&name=MAX_ITEMS": [(first, "MAX_ITEMS")],
    }.items():
        assert names(api.get(f"history/?{query}")) == found, query


def test_history_has_pages_and_never_splits_an_entry(api):
    for number in range(5):
        change({"MAX_ITEMS": number, "BANNER": str(number)})
    pages, query = [], "limit=3"
    while query:
        response = api.get(f"history/?{query}")
        pages.append(names(response))
        following = response.data["next"]
        query = following and f"limit=3&before={following}"
    assert [len(page) for page in pages] == [4, 4, 2]
    assert [row for page in pages for row in page] == names(api.get("history/"))


def test_wrong_parameter_of_the_history_is_400(api):
    for query in ["limit=0", "limit=501", "limit=x", "since=today", "before=-1", "page=2"]:
        problem(api.get(f"history/?{query}"), 400, "invalid")


def test_undeclared_name_is_shown_to_users_who_may_see_everything(
    api, logged_in, settings, update_raft_config
):
    change({"BANNER": "old words"})
    declared = dict(settings.RAFT_CONFIG["SETTINGS"])
    del declared["BANNER"]
    update_raft_config(SETTINGS=declared)
    (row,) = api.get("history/").data["changes"]
    assert "old words" in row["new"]["value"]
    assert names(logged_in("view Shop").get("history/")) == []


# -- difference


def test_difference_between_two_points_is_shown(api):
    first = change({"MAX_ITEMS": 30, "BANNER": "x"})
    second = change({"MAX_ITEMS": 40, "THEME": "dark"})
    change(reset=["BANNER"])
    between = api.get(f"diff/?from={first}&to={second}").data
    assert (between["from_index"], between["to_index"]) == (first, second)
    assert between["changes"] == [
        {"name": "MAX_ITEMS", "old": {"value": 30}, "new": {"value": 40}},
        {"name": "THEME", "old": None, "new": {"value": "dark"}},
    ]
    until_now = {row["name"]: row for row in api.get(f"diff/?from={second}").data["changes"]}
    assert until_now == {"BANNER": {"name": "BANNER", "old": {"value": "x"}, "new": None}}


def test_difference_needs_a_first_index(api):
    assert list(problem(api.get("diff/"), 400, "invalid")["errors"]) == ["from"]


def test_point_that_the_history_does_not_reach_is_410(api, monkeypatch):
    change({"MAX_ITEMS": 30})
    shorten_history(monkeypatch, 1)
    for _ in range(3):
        index = change({"BANNER": str(_)})
    data = problem(api.get("diff/?from=1"), 410, "history_forgotten")
    assert data["oldest_index"] == index - 1
    problem(api.post("restore/", {"index": 1}), 410, "history_forgotten")
    problem(api.post("revert/", {"index": 1}), 410, "history_forgotten")
    data = problem(api.get(f"diff/?from={index + 5}"), 410, "history_forgotten")
    assert data["newest_index"] == index


# -- revert


def test_entry_is_reverted_as_a_change_of_its_own(api):
    change({"MAX_ITEMS": 30})
    index = change({"MAX_ITEMS": 40, "BANNER": "x"})
    response = api.post("revert/", {"index": index, "comment": "Undo"})
    assert response.status_code == 200
    assert (config.MAX_ITEMS, config.BANNER) == (30, "")
    rows = api.get(f"history/?after={index}").data["changes"]
    assert {row["index"] for row in rows} == {response.data["index"]}
    assert {(row["user"], row["origin"], row["comment"]) for row in rows} == {
        ("ada", "api", "Undo")
    }


def test_dry_run_shows_what_a_revert_would_change(api):
    index = change({"MAX_ITEMS": 40, "BANNER": "x"})
    response = api.post("revert/", {"index": index, "dry_run": True})
    assert response.data == {
        "dry_run": True,
        "changes": [
            {"name": "BANNER", "old": {"value": "x"}, "new": None},
            {"name": "MAX_ITEMS", "old": {"value": 40}, "new": None},
        ],
        "overtaken": [],
    }
    assert config.MAX_ITEMS == 40


def test_dry_run_is_refused_like_the_revert_itself(api, update_raft_config):
    index = change({"MAX_ITEMS": 40})

    def clean(values):
        if values["MAX_ITEMS"] < 30:
            raise ValidationError({"MAX_ITEMS": "Too few."})

    update_raft_config(CLEAN=clean)
    for is_dry in (True, False):
        refusal = problem(api.post("revert/", {"index": index, "dry_run": is_dry}), 400, "invalid")
        assert refusal["errors"] == {"MAX_ITEMS": ["Too few."]}


def test_later_change_is_reverted_only_with_force(api):
    index = change({"MAX_ITEMS": 30})
    change({"MAX_ITEMS": 40})
    assert api.post("revert/", {"index": index, "dry_run": True}).data["overtaken"] == ["MAX_ITEMS"]
    data = problem(api.post("revert/", {"index": index}), 409, "conflict")
    assert data["names"] == ["MAX_ITEMS"]
    assert config.MAX_ITEMS == 40
    assert api.post("revert/", {"index": index, "force": True}).status_code == 200
    assert config.MAX_ITEMS == 20


def test_revert_to_a_value_that_is_not_valid_any_more_is_refused(api):
    change({"MAX_ITEMS": 30})
    StoredValue.objects.filter(name="MAX_ITEMS").update(text='{"type":"text","value":"x"}')
    index = change({"MAX_ITEMS": 40})
    errors = problem(api.post("revert/", {"index": index}), 400, "invalid")["errors"]
    assert list(errors) == ["MAX_ITEMS"]


def test_revert_needs_the_permission_for_all_that_it_changes(api, logged_in):
    both = change({"MAX_ITEMS": 30, "SENDER": "x@example.com"})
    shopkeeper = logged_in("change Shop")
    data = problem(shopkeeper.post("revert/", {"index": both}), 403, "permission_denied")
    assert "SENDER" not in repr(data)
    preview = shopkeeper.post("revert/", {"index": both, "dry_run": True})
    assert [row["name"] for row in preview.data["changes"]] == ["MAX_ITEMS"]
    viewer = logged_in("view", name="viewer")
    data = problem(viewer.post("revert/", {"index": both}), 403, "permission_denied")
    assert data["names"] == ["MAX_ITEMS", "SENDER"]
    assert config.MAX_ITEMS == 30


# -- restore


def test_restore_is_one_entry(api):
    first = change({"MAX_ITEMS": 30, "BANNER": "x"})
    change({"MAX_ITEMS": 40})
    change({"THEME": "dark"}, reset=["BANNER"])
    response = api.post("restore/", {"index": first})
    assert response.status_code == 200
    assert (config.MAX_ITEMS, config.BANNER, config.THEME) == (30, "x", "light")
    assert api.get(f"diff/?from={first}").data["changes"] == []


def test_restore_of_some_names_leaves_the_others(api):
    change({"MAX_ITEMS": 40, "BANNER": "x"})
    assert api.post("restore/", {"index": 0, "names": ["BANNER"]}).status_code == 200
    assert (config.MAX_ITEMS, config.BANNER) == (40, "")


def test_restore_needs_the_permission_for_all_that_it_changes(api, logged_in):
    change({"MAX_ITEMS": 30, "SENDER": "x@example.com"})
    shopkeeper = logged_in("change Shop")
    problem(shopkeeper.post("restore/", {"index": 0}), 403, "permission_denied")
    names = ["MAX_ITEMS", "BANNER", "THEME"]
    assert shopkeeper.post("restore/", {"index": 0, "names": names}).status_code == 200
    assert (config.MAX_ITEMS, config.SENDER) == (20, "x@example.com")
    problem(shopkeeper.post("restore/", {"index": 0, "names": ["SENDER"]}), 400, "invalid")


def test_restore_leaves_out_settings_of_the_environment(api, update_raft_config, monkeypatch):
    update_raft_config(SETTINGS={**SETTINGS, "REGION": Setting("eu", env="SHOP_REGION")})
    change({"MAX_ITEMS": 30, "REGION": "us"})
    monkeypatch.setenv("SHOP_REGION", "uk")
    named = api.post("restore/", {"index": 0, "names": ["MAX_ITEMS", "REGION"]})
    assert list(problem(named, 400, "invalid")["errors"]) == ["REGION"]
    assert api.post("restore/", {"index": 0}).status_code == 200
    assert config.MAX_ITEMS == 20
    assert api.get("diff/?from=0").data["changes"] == [
        {"name": "REGION", "old": None, "new": {"value": "us"}}
    ]


@pytest.mark.slow
def test_revert_restores_a_value_under_the_former_name(api, update_raft_config):
    renamed = {name: setting for name, setting in SETTINGS.items() if name != "MAX_ITEMS"}
    renamed["PAGE_SIZE"] = Setting(10, renamed_from="MAX_ITEMS")
    first = change({"MAX_ITEMS": 30})
    second = change({"MAX_ITEMS": 40})
    update_raft_config(SETTINGS=renamed)
    assert api.get("PAGE_SIZE/").data["last_change"]["index"] == second
    assert api.post("revert/", {"index": second}).status_code == 200
    assert config.PAGE_SIZE == 30
    last = change({"PAGE_SIZE": 50})
    assert problem(api.post("revert/", {"index": second}), 409, "conflict")["names"] == [
        "PAGE_SIZE"
    ]
    assert api.post("revert/", {"index": last}).status_code == 200
    assert config.PAGE_SIZE == 30
    assert api.post("restore/", {"index": second}).status_code == 200
    assert config.PAGE_SIZE == 40
    assert api.post("restore/", {"index": first - 1}).status_code == 200
    assert config.PAGE_SIZE == 10


def test_change_under_a_former_name_conflicts_with_an_older_version(api, settings, set_raft_config):
    """While nodes of both releases run, each changes its own name."""
    older = settings.RAFT_CONFIG
    renamed = {"PAGE_SIZE": Setting(10, renamed_from="MAX_ITEMS")}
    change({"MAX_ITEMS": 30})
    newer = {**older, "SETTINGS": renamed}
    set_raft_config(newer)
    seen = api.get().headers["ETag"]
    set_raft_config(older)
    change({"MAX_ITEMS": 40})
    set_raft_config(newer)
    response = api.patch("", {"values": {"PAGE_SIZE": 5}}, headers={"If-Match": seen})
    assert problem(response, 412, "precondition_failed")["names"] == ["PAGE_SIZE"]


@pytest.mark.slow
def test_history_of_a_setting_goes_back_to_before_it_was_renamed(
    api, logged_in, update_raft_config
):
    """A reader of its group sees it as well, and those who watch it are told."""
    first = change({"MAX_ITEMS": 30})
    renamed = {"PAGE_SIZE": Setting(10, group="Shop", renamed_from="MAX_ITEMS")}
    update_raft_config(SETTINGS=renamed)
    expected = [{"value": 30}]
    for reader in (api, logged_in("view Shop")):
        for query in ("history/?name=PAGE_SIZE", "history/?group=Shop", "watch/?index=0"):
            assert [row["new"] for row in reader.get(query).data["changes"]] == expected
    watched = api.get("watch/?index=0&name=PAGE_SIZE").data
    assert [(row["index"], row["name"]) for row in watched["changes"]] == [(first, "MAX_ITEMS")]


def test_secret_of_a_former_name_stays_masked(api, update_raft_config):
    change({"MAX_ITEMS": 30})
    renamed = {"PAGE_SIZE": Setting(10, secret=True, renamed_from="MAX_ITEMS")}
    update_raft_config(SETTINGS=renamed)
    assert "30" not in repr(api.get("history/").data["changes"][0]["new"])


@pytest.mark.parametrize("path", ["revert/", "restore/"])
def test_wrong_request_to_revert_or_restore_is_400(api, path):
    for body in [{}, {"index": -1}, {"index": "1"}, {"index": 1, "forced": True}]:
        problem(api.post(path, body), 400, "invalid")


def test_undo_of_a_plan_has_a_dry_run_and_can_be_forced(api):
    planned = config.set("MAX_ITEMS", 30, apply_at=timezone.now() + timedelta(days=1))
    assert api.post("revert/", {"index": planned, "dry_run": True}).data["overtaken"] == []
    assert api.post("revert/", {"index": planned, "force": True}).status_code == 200
    assert history.scheduled() == []


def test_page_of_large_changes_ends_early_and_next_leads_to_the_rest(api, monkeypatch):
    monkeypatch.setattr(paging, "PAGE_CHARACTERS", 2500)
    made = [change({"BANNER": str(number) * 1000, "MAX_ITEMS": number}) for number in range(5)]
    responses = [api.get("history/")]
    while before := responses[-1].data["next"]:
        responses.append(api.get(f"history/?before={before}"))
    assert [names(response) for response in responses] == [
        [(entry, name) for entry in entries for name in ("BANNER", "MAX_ITEMS")]
        for entries in ([made[4], made[3]], [made[2], made[1]], [made[0]])
    ]
    small = api.get("history/?name=MAX_ITEMS")
    assert (len(names(small)), small.data["next"]) == (5, None)

"""Every change can be tried first. That stores nothing, and reveals no more than the change."""

import secrets
from datetime import timedelta

import pytest
from django.urls import resolve
from django.utils import timezone

from raft_config import Conditional, Setting, config, rollouts
from raft_config.api.urls import urlpatterns
from raft_config.schema import MASK

from .conftest import PREFIX, SECRET, SETTINGS, problem

STEPS = [{"if": "staff", "duration": "1h"}]


def tomorrow():
    return timezone.now() + timedelta(days=1)


def dry_run(api, method, path, body=None, **options):
    index = config.meta.index
    if method == "DELETE":
        response = api(method, f"{path}?dry_run=true", **options)
    else:
        response = api(method, path, {**(body or {}), "dry_run": True}, **options)
    assert config.meta.index == index
    return response


def test_each_change_can_be_tried_but_only_with_its_permission(api, logged_in, update_raft_config):
    update_raft_config(SETTINGS=SETTINGS | {"IDS": Setting([1], group="Shop")})
    config.MAX_ITEMS = Conditional(25, {"superuser": 50})
    later = config.set("BANNER", "Later", apply_at=tomorrow())
    running = config.set("BANNER", "Now", expires_at=tomorrow() - timedelta(hours=1))
    rollouts.start("THEME", "dark", [("staff", "1h")])
    changes = [
        ("PATCH", "", {"values": {"MAX_ITEMS": 30}}),
        ("PUT", "MAX_ITEMS/", {"value": 30}),
        ("PATCH", "MAX_ITEMS/", {"value": 30}),
        ("DELETE", "MAX_ITEMS/", None),
        ("POST", "MAX_ITEMS/switch-off/", {}),
        ("POST", "MAX_ITEMS/resume/", {}),
        ("POST", "IDS/items/", {"items": [2]}),
        ("POST", "MAX_ITEMS/rules/", {"if": "superuser", "value": 2}),
        ("POST", "MAX_ITEMS/rollout/", {"value": 30, "steps": STEPS}),
        ("PATCH", "THEME/rollout/", {"action": "take-back"}),
        ("PATCH", f"schedules/{later}/", {"values": {"BANNER": "Soon"}}),
        ("DELETE", f"schedules/{later}/", None),
        ("POST", f"schedules/{running}/end/", {}),
        ("POST", f"schedules/{running}/keep/", {}),
    ]
    others = [logged_in("view Shop"), logged_in("change Mail", name="bob")]
    for change in changes:
        response = dry_run(api, *change)
        assert response.status_code == 200, response.data
        assert len(response.data["changes"]) == 1
        for other in others:
            refusal = dry_run(other, *change)
            assert refusal.status_code >= 400
            assert refusal.data == other(*change).data

    tried = {(method.lower(), resolve(PREFIX + path).url_name) for method, path, _body in changes}
    not_tried = {
        route.name
        for route in urlpatterns
        for method in ("post", "put", "patch", "delete")
        if hasattr(route.callback.view_class, method) and (method, route.name) not in tried
    }
    assert not_tried == {"change-request", "import", "restore", "revert"}


def test_it_foretells_the_consequences_and_leaves_the_request_id_unused(api):
    body = {"value": 30, "expires_at": tomorrow().isoformat(), "request_id": "once"}
    tried = dry_run(api, "PUT", "MAX_ITEMS/", body).data
    assert tried["changes"] == [{"name": "MAX_ITEMS", "old": None, "new": {"value": 30}}]
    made = api.put("MAX_ITEMS/", {**body, "dry_run": False}).data
    assert tried["consequences"] == made["consequences"]
    assert config.MAX_ITEMS == 30


def test_it_fails_as_the_change_does(api):
    config.MAX_ITEMS = 25
    for status, body, headers in [
        (400, {}, {}),
        (400, {"values": {"MAX_ITEMS": "many"}}, {}),
        (
            400,
            {"values": {"THEME": "dark"}, "when": {"THEME": [{"if": "?", "value": "light"}]}},
            {},
        ),
        (400, {"reset": ["MAX_ITEMS"], "expires_at": tomorrow().isoformat()}, {}),
        (409, {"values": {"MAX_ITEMS": 30}, "expected": {"MAX_ITEMS": 0}}, {}),
        (412, {"values": {"MAX_ITEMS": 30}}, {"If-Match": '"0"'}),
    ]:
        tried = dry_run(api, "PATCH", "", body, headers=headers)
        assert tried.status_code == status, body
        assert tried.data == api.patch("", body, headers=headers).data


def test_it_refuses_a_value_that_is_too_large(api):
    body = {"value": secrets.token_urlsafe(600_000)}
    refusal = problem(dry_run(api, "PUT", "BANNER/", body), 400, "invalid")
    assert "MAX_COMMAND_BYTES" in str(refusal)


def test_it_neither_shows_a_secret_nor_confirms_a_guess(api):
    config.API_KEY = SECRET
    config.set("API_KEY", SECRET, apply_at=tomorrow())
    for times in ({}, {"apply_at": (tomorrow() + timedelta(days=1)).isoformat()}):
        right = dry_run(api, "PUT", "API_KEY/", {"value": SECRET, **times}).data
        assert right == dry_run(api, "PUT", "API_KEY/", {"value": "wrong", **times}).data
        assert right["changes"][0]["new"] == {"value": MASK}
    assert SECRET not in str(api.answers)


def test_it_stores_no_file_and_requests_no_approval(api, update_raft_config):
    declared = {**SETTINGS, "TERMS": Setting(None, type="file", approval=True)}
    update_raft_config(SETTINGS=declared)
    tried = dry_run(api, "PUT", "TERMS/", {"value": "data:text/plain;base64,SGk="}).data
    assert [consequence["kind"] for consequence in tried["consequences"]] == ["needs_approval"]


@pytest.mark.parametrize(
    ("method", "query", "body"),
    [
        ("PUT", "?dry_run=true", {"value": 30}),
        ("PUT", "", {"value": 30, "dry_run": "true"}),
        ("DELETE", "?dry_run", None),
        ("DELETE", "", {"dry_run": True}),
    ],
)
def test_misplaced_or_malformed_option_is_refused(api, method, query, body):
    refusal = problem(api(method, f"MAX_ITEMS/{query}", body), 400, "invalid")
    assert list(refusal["errors"]) == ["dry_run"]
    assert config.meta.index == 0


def test_any_other_body_of_a_delete_is_ignored(api):
    assert api("DELETE", "MAX_ITEMS/", b"not JSON").status_code == 200


@pytest.mark.parametrize(("body", "status"), [(b'{"dry_run": true}', 400), (b"other", 200)])
def test_option_in_the_body_of_a_delete_is_noticed_with_the_content_type_of_curl(api, body, status):
    form = "application/x-www-form-urlencoded"
    assert api("DELETE", "MAX_ITEMS/", body, content_type=form).status_code == status


def test_body_that_is_a_list_is_not_searched_for_the_option(api):
    config.MAX_ITEMS = 30
    assert api("POST", "import/", ["dry_run"]).status_code == 400
    assert api("DELETE", "MAX_ITEMS/", ["dry_run"]).status_code == 200
    assert config.source("MAX_ITEMS") == "default"


def test_option_in_the_url_of_a_put_is_pointed_to_the_body(api):
    refusal = problem(api.put("MAX_ITEMS/?dry_run=true", {"value": 30}), 400, "invalid")
    assert "belong in its body" in refusal["errors"]["dry_run"][0]


def test_option_in_the_file_of_an_import_is_pointed_to_the_url(api):
    body = {"MAX_ITEMS": 30, "dry_run": True}
    refusal = problem(api("POST", "import/", body), 400, "invalid")
    assert "in the URL" in refusal["errors"]["dry_run"][0]
    assert api("POST", "import/?dry_run=true", body).data["dry_run"]
    assert config.meta.index == 0


def test_false_option_in_the_file_of_an_import_is_only_an_unknown_name(api):
    answer = api("POST", "import/", {"MAX_ITEMS": 30, "dry_run": False}).data
    assert (config.MAX_ITEMS, answer["unknown"]) == (30, ["dry_run"])


def test_setting_with_the_name_of_the_option_can_be_imported(api, update_raft_config):
    update_raft_config(SETTINGS={"DRY_RUN": (False, "Send no mail")})
    assert api("POST", "import/", {"dry_run": True}).status_code == 200
    assert config.DRY_RUN is True

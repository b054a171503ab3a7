"""A list or an object of the wrong shape gets a 400, wherever it is in a body."""

import copy
from datetime import timedelta

import pytest
from django.urls import resolve
from django.utils import timezone
from rest_framework import serializers

from raft_config import Setting, config
from raft_config.api.urls import urlpatterns

from .conftest import PREFIX, SETTINGS, problem

RULES = [{"if": "staff", "value": 40}]
VALUES = {"values": {"MAX_ITEMS": 30}, "when": {"MAX_ITEMS": RULES}}
STORED = {"type": "int", "value": 30, "if": [["staff", 40]]}
BODIES = {
    ("PATCH", ""): {**VALUES, "reset": ["BANNER"], "expected": {"BANNER": 0}},
    ("PUT", "MAX_ITEMS/"): {"value": 30, "when": RULES},
    ("PATCH", "MAX_ITEMS/"): {"value": 30, "when": RULES},
    ("POST", "MAX_ITEMS/rollout/"): {"value": 30, "steps": [{"if": "staff", "duration": "1h"}]},
    ("PATCH", "schedules/{id}/"): VALUES,
    ("POST", "MAILS/items/"): {"items": ["ada@example.com"]},
    ("POST", "restore/"): {"index": 1, "names": ["MAX_ITEMS"]},
    ("POST", "import/"): {"format": 1, "settings": {"MAX_ITEMS": STORED}},
}
"""A valid body for each endpoint that takes a list or an object."""

CONTAINERS = [[10, 50], [True], [None], ["10 %"], [[]], [{}], {"MAX_ITEMS": [1]}]
SCALARS = [None, True, 10, "staff"]


def wrong_versions(valid):
    """Yield copies of a list or an object, in each of which one part has a wrong shape."""
    keys = valid.keys() if isinstance(valid, dict) else range(len(valid))
    for key in keys:
        replacements = CONTAINERS
        if isinstance(valid[key], list | dict):
            replacements = [*CONTAINERS, *SCALARS, *wrong_versions(valid[key])]
        for replacement in replacements:
            wrong = copy.copy(valid)
            wrong[key] = replacement
            yield wrong


@pytest.mark.parametrize(("method", "path"), BODIES)
def test_each_wrong_shape_is_refused_and_changes_nothing(api, update_raft_config, method, path):
    update_raft_config(SETTINGS=SETTINGS | {"MAILS": Setting([], type="list[email]")})
    valid = BODIES[method, path]
    config.set("MAX_ITEMS", 21)  # so that there is something to restore
    scheduled = config.set("MAX_ITEMS", 25, apply_at=timezone.now() + timedelta(days=1))
    url = path.format(id=scheduled)

    for wrong in wrong_versions(valid):
        problem(api(method, url, wrong), 400, "invalid")

    assert config.meta.index == scheduled
    assert api(method, url, valid).status_code < 300


def test_each_list_and_object_of_each_endpoint_is_tried():
    tried = set()
    for (method, path), body in BODIES.items():
        route = resolve(PREFIX + path.format(id=1))
        tried |= {(method, route.url_name, name) for name in body}

    nested = serializers.ListField | serializers.DictField | serializers.BaseSerializer
    existing = set()
    for route in urlpatterns:
        for method in ("POST", "PUT", "PATCH"):
            handler = getattr(route.callback.view_class, method.lower(), None)
            fields = handler.body().fields if handler else {}
            existing |= {
                (method, route.name, name) for name in fields if isinstance(fields[name], nested)
            }

    assert ("POST", "rollout", "steps") in existing
    assert existing <= tried


@pytest.mark.parametrize("item", [10, "10 %", ["10 %", "1h"]])
def test_item_that_is_not_an_object_gets_the_names_of_the_fields(api, item):
    response = api.post("MAX_ITEMS/rollout/", {"value": 30, "steps": [item]})
    (message,) = problem(response, 400, "invalid")["errors"]["steps"]
    assert message.endswith("Each item must be an object with these fields: duration, if.")

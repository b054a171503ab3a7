"""The roll-out of a setting."""

from __future__ import annotations

from datetime import timedelta
from unittest.mock import ANY

import pytest
from django.utils import timezone

from raft_config import Conditional, config

PATH = "MAX_ITEMS/rollout/"
STEPS = [{"if": "staff", "duration": "1h"}, {"if": "10 %", "duration": "1d"}]
START = {"value": 30, "steps": STEPS}


def test_rollout_is_started_shown_and_moved_on(api):
    assert api.get(PATH).status_code == 404
    index = api.post(PATH, {**START, "min_requests": 5, "comment": "More"}).data["index"]
    nothing = {"requests": 0, "failed": 0}
    assert api.get(PATH).data == {
        "name": "MAX_ITEMS",
        "value": 30,
        "state": "running",
        "index": index,
        "steps": STEPS,
        "step": 1,
        "deferred_steps": [],
        "due_at": ANY,
        "waiting_for": "",
        "guard": True,
        "verdict": "unwatched",
        "reason": "",
        "new": nothing,
        "old": nothing,
    }
    assert api.patch(PATH, {"action": "next", "expected": index}).status_code == 200
    assert api.patch(PATH, {"action": "next", "expected": index}).status_code == 409
    last = api.patch(PATH, {"action": "next", "request_id": "once"}).data
    assert api.patch(PATH, {"action": "next", "request_id": "once"}).data["index"] == last["index"]
    assert (api.get(PATH).data["state"], config.MAX_ITEMS) == ("finished", 30)
    first = api.get("history/").data["changes"][-1]
    assert (first["user"], first["origin"], first["comment"][-4:]) == ("ada", "api", "More")


@pytest.mark.parametrize("way", ["reset", "set", "revert"])
def test_other_change_says_that_it_ends_the_rollout(api, way):
    index = api.post(PATH, START).data["index"]
    answers = {
        "reset": lambda: [api.delete("MAX_ITEMS/")],
        "set": lambda: [api.put("MAX_ITEMS/", {"value": 5, "when": []})],
        "revert": lambda: [
            api.post("revert/", {"index": index, "dry_run": dry}) for dry in (True, False)
        ],
    }[way]()
    warnings = {"MAX_ITEMS": ["This change ends the roll-out of MAX_ITEMS, and its guard."]}
    assert [answer.data["warnings"] for answer in answers] == [warnings] * len(answers)
    assert api.get(PATH).data["state"] != "running"


def test_step_for_a_group_that_does_not_exist_gets_a_warning(api):
    answer = api.post(
        PATH, {**START, "steps": [*STEPS, {"if": "group is tsetrs", "duration": "1h"}]}
    )
    assert answer.data["warnings"]["MAX_ITEMS"][0].endswith(
        "“tsetrs” is not a known group on this node."
    )


def test_viewer_sees_it_but_cannot_change_it_and_others_do_not_see_it(api, logged_in):
    api.post(PATH, START)
    viewer, other = logged_in("view Shop"), logged_in("change Mail", name="bob")
    assert viewer.get(PATH).status_code == 200
    assert viewer.patch(PATH, {"action": "take-back"}).status_code == 403
    assert viewer.post("BANNER/rollout/", {**START, "value": "Hi"}).status_code == 403
    assert other.get(PATH).status_code == other.patch(PATH, {"action": "next"}).status_code == 404


def test_mistake_is_a_400(api):
    for body in [
        {"value": 30},
        {**START, "value": "many"},
        {**START, "steps": []},
        {**START, "steps": "staff"},
        {**START, "steps": [{"if": "staff"}]},
        {**START, "steps": [{"if": "staff", "duration": "9" * 400}]},
        {**START, "steps": [{"if": "what ever", "duration": "1h"}]},
        {**START, "min_requests": 0},
    ]:
        assert api.post(PATH, body).status_code == 400, body
    assert api.patch(PATH, {"action": "pause"}).status_code == 400


def test_take_back_during_a_temporary_value_is_not_answered_as_a_scheduled_change(api):
    api.post(PATH, START)
    config.set("MAX_ITEMS", Conditional(50), expires_at=timezone.now() + timedelta(days=1))

    answer = api.patch(PATH, {"action": "take-back"})

    assert answer.status_code == 200
    assert "schedule_id" not in answer.data
    assert api.get(PATH).data["state"] == "taken back"

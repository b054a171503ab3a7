"""Off for everybody, and resume."""

from raft_config import Conditional, config

CASES = [{"if": "staff", "value": 50}]


def test_setting_that_is_off_shows_what_everybody_gets_and_what_it_holds(api):
    config.MAX_ITEMS = Conditional(20, {"staff": 50})
    tag = api.get("MAX_ITEMS/")["ETag"]
    assert api.post("MAX_ITEMS/switch-off/", {"comment": "slow"}).status_code == 200
    off = {"value": 20, "switched_off": True, "held": {"value": 20, "when": CASES}}
    row = api.get("MAX_ITEMS/", headers={"If-None-Match": tag}).data
    assert ({key: row[key] for key in off}, "when" in row) == (off, False)
    change = api.get("history/").data["changes"][0]
    assert (change["new"], change["origin"], change["comment"]) == (off, "api", "slow")

    assert api.post("MAX_ITEMS/resume/", None).status_code == 200
    row = api.get("MAX_ITEMS/").data
    assert (row["when"], "switched_off" in row) == (CASES, False)


def test_answer_says_who_does_not_get_the_new_value(api):
    assert "warnings" not in api.put("MAX_ITEMS/", {"value": 20, "when": CASES}).data
    (warning,) = api.put("MAX_ITEMS/", {"value": 0}).data["warnings"]["MAX_ITEMS"]
    assert warning.startswith("MAX_ITEMS keeps its conditions")
    config.switch_off("MAX_ITEMS")
    assert api.delete("MAX_ITEMS/").data["warnings"] == {
        "MAX_ITEMS": [
            "MAX_ITEMS stays switched off for everybody until it is resumed. Visitors get 20."
        ]
    }


def test_switching_needs_the_permission_to_change_and_something_to_switch(api, logged_in):
    viewer = logged_in("view Shop")
    assert viewer.post("MAX_ITEMS/switch-off/", {}).status_code == 403
    assert viewer.post("SENDER/resume/", {}).status_code == 404
    refused = api.post("BANNER/switch-off/", {})
    assert (refused.status_code, "is not a flag" in refused.content.decode()) == (400, True)

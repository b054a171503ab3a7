"""A healthy cluster refuses a change, a value or a file, and accepts it after the remedy."""

from __future__ import annotations

import json
import re
from base64 import b64encode

import pytest

from tests.system.e2e.growing import Cluster

from .operator import REAL_NODES
from .user import PATIENT, await_stored, change, refused, show, stored

pytestmark = REAL_NODES

PICTURE = '<svg xmlns="http://www.w3.org/2000/svg"/>'


def index_of(output: str) -> str:
    return re.findall(r"\(index (\d+)\)", output)[0]


def save(nodes: Cluster, name: str, text: str, encoding: str = "utf-8") -> None:
    (nodes.cluster.node("a").folder / name).write_text(text, encoding)


@pytest.mark.follows("The setting was changed after you read it")
def test_history_names_the_colleague_and_the_index_for_the_next_try(shared: Cluster) -> None:
    seen = index_of(change(shared, "set", "GOODS_SHOWN=5"))
    change(shared, "set", "GOODS_SHOWN=6", "--user=bob", "--comment=New shelf", on="b")
    words = ("set", "GOODS_SHOWN=7", "--expected-index")
    conflict = "GOODS_SHOWN was changed"
    assert conflict in refused(shared, *words, seen, "--request-id=first", *PATIENT)
    assert "was changed again since" in refused(shared, "revert", seen)

    latest = show(shared, "history", "GOODS_SHOWN").splitlines()[0]
    assert latest.endswith("bob (cli, b)  GOODS_SHOWN: 5 -> 6  # New shelf")
    assert conflict in refused(shared, *words, latest.split()[0], "--request-id=first", *PATIENT)
    change(shared, *words, latest.split()[0], "--request-id=second")
    await_stored(shared, GOODS_SHOWN=7)


@pytest.mark.follows("The number is wrong")
def test_schedule_and_history_have_the_numbers_to_cancel_and_revert(shared: Cluster) -> None:
    change(shared, "set", "GOODS_SHOWN=10")
    change(shared, "set", "GOODS_SHOWN=11", "--apply-at=+1d")
    assert "no scheduled change with number 1." in refused(shared, "cancel", "1", *PATIENT)
    change(shared, "cancel", show(shared, "schedule").split()[0])
    assert show(shared, "schedule") == "Nothing is scheduled"

    number = index_of(change(shared, "set", "GOODS_SHOWN=12", "--apply-at=+10s"))
    await_stored(shared, GOODS_SHOWN=12)
    assert "made or cancelled already" in refused(shared, "cancel", number, *PATIENT)
    assert "The history does not contain" in refused(shared, "revert", "99999")
    change(shared, "revert", show(shared, "history").split()[0])
    await_stored(shared, GOODS_SHOWN=10)


@pytest.mark.follows("The change is above a limit")
def test_change_above_a_limit_is_accepted_when_it_is_smaller(shared: Cluster) -> None:
    save(shared, "banner.json", json.dumps({"BANNER": "x" * 600_000}))
    assert "The value of BANNER is too large" in refused(shared, "import", "banner.json")
    save(shared, "banner.json", json.dumps({"BANNER": "media/banner.txt"}))
    words = ("import", "banner.json", "--comment")
    message = refused(shared, *words, "x" * 5000, *PATIENT)
    (limit,) = re.findall(r"The comment is longer than (\d+) characters", message)
    change(shared, *words, "x" * int(limit))
    await_stored(shared, BANNER="media/banner.txt")


@pytest.mark.follows("The value does not fit the setting's type")
def test_values_are_accepted_as_the_table_of_types_writes_them(shared: Cluster) -> None:
    before = stored(shared)
    message = refused(shared, "set", "SALE=maybe", "ACCENT_COLOUR=green", "GOODS_SHOWN=1'500")
    for sentence in ("Enter true or false.", "Enter a colour like", "Enter a whole number."):
        assert sentence in message
    assert stored(shared) == before
    change(shared, "set", "SALE=yes", "ACCENT_COLOUR=#1f6f50", "GOODS_SHOWN=1500")
    await_stored(shared, SALE=True, ACCENT_COLOUR="#1f6f50", GOODS_SHOWN=1500)


@pytest.mark.follows("The file for a [picture or file setting]")
def test_picture_is_accepted_by_the_path_of_a_whole_file(shared: Cluster) -> None:
    save(shared, "logo.svg", "")
    assert "The file is empty." in refused(shared, "set", "LOGO", "logo.svg")
    save(shared, "logo.png", "%PDF-1.7")
    assert "Browsers cannot show this" in refused(shared, "set", "LOGO", "logo.png")
    save(shared, "logo.svg", PICTURE)
    save(shared, "logo.json", '{"LOGO": "logo.svg"}')
    assert "Upload a file, or write it as a data URL" in refused(shared, "import", "logo.json")

    change(shared, "set", "LOGO", "logo.svg")
    await_stored(shared, LOGO=stored(shared)["LOGO"])
    assert b64encode(PICTURE.encode()).decode() in show(shared, "export", "LOGO", on="c")
    save(shared, "staff.svg", PICTURE)
    change(shared, "set", "LOGO", "logo.svg", "--when", "staff", "staff.svg")
    assert "staff.svg" in show(shared, "explain", "LOGO", "--user=admin")


@pytest.mark.follows("A condition cannot be read", "The visitor of `explain`")
def test_conditions_decide_with_the_narrower_one_first(shared: Cluster) -> None:
    words = ("set", "SALE_PERCENT=10")
    staff, users = ("--when", "staff", "30"), ("--when", "authenticated", "20")
    assert "cannot be read" in refused(shared, *words, "--when", "Sprache ist de", "30")
    assert "Visitors have no attribute" in refused(shared, *words, "--when", "staf", "30")
    assert "is never reached after" in refused(shared, *words, *users, *staff)
    change(shared, *words, *staff, *users, "--when", "language is de", "15")

    explain = ("explain", "SALE_PERCENT")
    assert "There is no user" in refused(shared, *explain, "--user=admin@example.com")
    assert "= 30" in show(shared, *explain, "--user=admin")
    assert "as ATTRIBUTE=VALUE" in refused(shared, *explain, "--with", "language is de")
    assert "= 15" in show(shared, *explain, "--with", "language=de")


@pytest.mark.follows("Some visitors do not get the value")
def test_switch_off_takes_a_feature_from_those_whom_a_new_value_leaves_it(shared: Cluster) -> None:
    explain = ("explain", "SALE", "--user=admin")
    change(shared, "set", "SALE=on", "--when", "staff", "on")
    assert "keeps its conditions" in change(shared, "set", "SALE=off")
    assert "= true" in show(shared, *explain)
    change(shared, "switch-off", "SALE")
    assert "= false" in show(shared, *explain)
    change(shared, "resume", "SALE")
    assert "= true" in show(shared, *explain)
    change(shared, "reset", "SALE")


@pytest.mark.follows("Two [plans]")
def test_plan_that_another_one_ends_is_edited(shared: Cluster) -> None:
    change(shared, "set", "BANNER=Flash", "--apply-at=+2h", "--expires-at=+12h")
    answer = change(shared, "set", "BANNER=Weekend", "--apply-at=+1h", "--expires-at=+9h")
    assert "The value Weekend of BANNER was to last until" in answer
    _weekend, flash = json.loads(show(shared, "schedule", "--json"))
    assert "was to last" not in change(shared, "edit", str(flash["id"]), "--apply-at=+10h")
    spans = json.loads(show(shared, "timeline", "BANNER", "--json"))["BANNER"]
    assert [span["value"] for span in spans[1::2]] == ["Weekend", "Flash"]
    for plan in json.loads(show(shared, "schedule", "--json")):
        change(shared, "cancel", str(plan["id"]))


@pytest.mark.follows("The time of a [scheduled change]")
def test_change_is_scheduled_with_a_future_time_and_a_later_end(shared: Cluster) -> None:
    change(shared, "set", "BANNER=Open")
    words = ("set", "BANNER=Closed")
    assert "is neither like" in refused(shared, *words, "--apply-at=tomorrow")
    assert "must be in the future" in refused(shared, *words, "--apply-at=2020-01-31T08:00")
    assert "must be later" in refused(shared, *words, "--apply-at=+2h", "--expires-at=+1h")
    change(shared, *words, "--apply-at=+10s", "--expires-at=+1h")
    await_stored(shared, BANNER="Closed")
    (end,) = json.loads(show(shared, "schedule", "--json"))
    assert end["values"] == {"BANNER": "Open"}
    change(shared, "cancel", str(end["id"]))


@pytest.mark.follows("The file to import is not in a")
def test_file_is_imported_after_the_named_line_is_corrected(shared: Cluster) -> None:
    before = stored(shared)
    save(shared, "shop.csv", "SHOP_NAME;Café\nGOODS_SHOWN;8\nGOODS_SHOWN;9\n", "cp1252")
    assert "Line 1 has a character that is not" in refused(shared, "import", "shop.csv")
    save(shared, "shop.csv", "SHOP_NAME;Café\nGOODS_SHOWN;8\nGOODS_SHOWN;9\n")
    assert "appears on line 2 and again on line 3" in refused(shared, "import", "shop.csv")
    save(shared, "shop.csv", "SHOP_NAME;Café\nGOODS_SHOWN;8\n")
    assert "-> Café" in show(shared, "import", "shop.csv", "--dry-run")
    assert stored(shared) == before
    change(shared, "import", "shop.csv")
    await_stored(shared, **before | {"SHOP_NAME": "Café", "GOODS_SHOWN": 8})

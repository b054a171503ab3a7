"""What support does in the admin: looking a customer up, and editing lists of names."""

from __future__ import annotations

import pytest

from raft_config import Conditional, Setting, config

from .test_admin import LIST
from .test_entered_names import paste
from .test_inputs import declare, site, visit  # noqa: F401 - fixtures

# ruff: noqa: F811 - the fixtures are arguments

PHONE = {"width": 375, "height": 667}
PASTED = {
    'Gießen, Bahnhof\r\nBern\r\n"Roma"; Pizza\r\n': '"Gießen, Bahnhof"\nBern\n"""Roma""; Pizza"\n',
    '"a, b"\nc, d': '"a, b"\n"c, d"\n',
}
PASTED_AS_IT_IS = (
    "a, b",
    "a\nb",
    "»a, b«\nc",
    "a, b,\nc",
    "a, b\tc\nd\te",
    '[\n"a", "b"]',
    "# a, b\nc",
)


@pytest.fixture(autouse=True)
def shop(declare, update_raft_config):
    others = {f"NUMBER_{number}": Setting(1) for number in range(20)}
    declare(**others, PRESALE=Setting(default=False), STOPS=Setting(["Basel"]))
    update_raft_config(CONTEXT=lambda _request: {"stop": None})


def test_answer_fits_a_phone_and_outlasts_following_a_link(visit, axe):
    config.PRESALE = Conditional(False, {"staff": True})
    ada = visit(viewport=PHONE)
    ada.goto(LIST)
    ada.page.get_by_role("link", name="What does somebody get?").click()
    ada.page.fill("[name=user]", "admin")
    ada.press("Show")
    assert axe(ada, "#content") == []
    assert ada.page.evaluate("document.documentElement.scrollWidth") == PHONE["width"]
    with ada.context.expect_page() as opened:
        ada.page.get_by_role("link", name="PRESALE").click()
    opened.value.get_by_role("button", name="Add a rule").wait_for()
    assert "PRESALE on Condition “staff”" in ada.text()
    assert ada.page.url.endswith("/lookup/")
    ada.goto(LIST)
    ada.page.go_back()
    assert ada.page.locator("[name=user]").is_visible()


def test_new_rule_on_an_own_attribute_starts_with_is(visit):
    ada = visit()
    ada.edit("name=PRESALE")
    ada.page.get_by_role("button", name="Add a rule").click()
    ada.page.get_by_label("Attribute").select_option("stop")
    assert ada.page.get_by_label("Comparison").input_value() == "is"
    ada.page.get_by_label("Compared with").fill("Bern")
    ada.press("Save")
    assert config.context(stop="Bern").PRESALE is True


def test_cells_of_a_pasted_column_keep_their_commas(visit):
    ada = visit(permissions=["clipboard-read", "clipboard-write"])
    ada.edit("name=STOPS")
    for pasted in (*PASTED, *PASTED_AS_IT_IS):
        ada.type(STOPS="")
        paste(ada.page, pasted)
        assert ada.value("STOPS") == PASTED.get(pasted, pasted)
    ada.type(STOPS="Basel")
    ada.page.keyboard.press("Control+a")
    paste(ada.page, "a, b\nc")
    ada.page.keyboard.press("Control+z")
    assert ada.value("STOPS") == "Basel"
    ada.type(STOPS="Basel")
    paste(ada.page, next(iter(PASTED)))
    ada.press("Save")
    assert config.STOPS == ["Basel", "Gießen, Bahnhof", "Bern", '"Roma"; Pizza']


@pytest.mark.parametrize("item_type", [str, int])
@pytest.mark.parametrize(("key", "items"), [("End", "123"), ("Home", "231")])
def test_pasted_column_does_not_stick_to_an_item(visit, declare, item_type, key, items):
    declare(STOPS=Setting([item_type(1)]))
    ada = visit(permissions=["clipboard-read", "clipboard-write"])
    ada.edit("name=STOPS")
    ada.type(STOPS="1")
    ada.page.keyboard.press(key)
    paste(ada.page, "2\r\n3")
    ada.press("Save")
    assert list(map(item_type, items)) == config.STOPS


def save_unknown_users(ada):
    ada.edit("name=PRESALE&text=1")
    for row in range(3):  # more than three names in a rule would share one warning
        names = ", ".join(f"customer{row}{number}" for number in range(3))
        ada.page.fill(f"[name=if-{row}]", f"user is {names}")
    ada.press("Save")
    return ada.page.locator(".raft-messages")


def test_long_warning_is_shown_whole_and_scrolls_away(visit):
    config.PRESALE = Conditional(False, {"staff": True})
    ada = visit(viewport=PHONE)
    messages = save_unknown_users(ada)
    ada.page.locator(".raft-long-messages").wait_for()
    assert messages.bounding_box()["height"] > PHONE["height"] / 2
    assert abs(messages.bounding_box()["y"]) < 50
    ada.page.locator("#row-STOPS").scroll_into_view_if_needed()
    assert messages.bounding_box()["y"] < -messages.bounding_box()["height"]

    ada.save("name=NUMBER_19", NUMBER_19="2")
    assert ada.page.evaluate("scrollY") > PHONE["height"]
    assert messages.bounding_box()["y"] == 0


def test_long_warning_leaves_most_of_the_screen_free_without_javascript(visit):
    config.PRESALE = Conditional(False, {"staff": True})
    messages = save_unknown_users(visit(javascript=False, viewport=PHONE))
    assert messages.bounding_box()["height"] < PHONE["height"] / 3

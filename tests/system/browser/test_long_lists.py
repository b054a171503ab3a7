"""A rule with many names stays small, and an editor can still change one of them."""

from __future__ import annotations

import pytest

from raft_config import Conditional, config
from raft_config.history.states import current_state
from raft_config.schema import Setting
from raft_config.schema.conditions import parse_condition

from .test_inputs import declare, site, visit  # noqa: F401 - fixtures

# ruff: noqa: F811 - the fixtures are arguments

PHONE = {"width": 375, "height": 700}


@pytest.fixture
def open_rule(visit, declare):
    """Store a rule for these values, and open its page on a phone."""
    declare(PLAYER=Setting(default=False))

    def open_rule(values, javascript=True, attribute="user"):
        config.PLAYER = Conditional(False, {f"{attribute} is one of {', '.join(values)}": True})
        ada = visit(javascript, viewport=PHONE)
        ada.edit("name=PLAYER")
        return ada

    return open_rule


def customers(count):
    return [f"customer{number}" for number in range(count)]


def stored_values():
    ((condition, _value),) = current_state("PLAYER").cases
    return list(parse_condition(condition).clauses[0].operands)


def height_of_rule(ada):
    return ada.page.locator("[data-raft-rules] tr").first.bounding_box()["height"]


def test_one_of_5000_names_is_found_removed_added_and_pasted_by_keyboard(open_rule, axe):
    names = [*customers(4999), "customer"]
    ada = open_rule(names)
    keyboard = ada.page.keyboard
    names_list = ada.page.locator(".raft-long-list")
    assert names_list.inner_text() == "customer0, customer1, customer2, … (5,000 in all)"
    assert height_of_rule(ada) < PHONE["height"] / 4

    ada.page.get_by_label("Comparison").focus()
    for key in ("Tab", "Enter", "Tab"):
        keyboard.press(key)
    keyboard.type("customer7")
    keyboard.press("Enter")
    assert "That is in the list already." in names_list.inner_text()
    keyboard.type("ada, bob")
    keyboard.press("Enter")
    assert "Added: ada, bob. The first 50 are shown." in names_list.inner_text()
    ada.context.grant_permissions(["clipboard-read", "clipboard-write"])
    ada.page.evaluate("text => navigator.clipboard.writeText(text)", "bob\r\nDoe, John\r\n")
    keyboard.press("Control+V")
    keyboard.type("not confirmed")

    for key in ("Tab", "Tab"):
        keyboard.press(key)
    keyboard.type("CUSTOMER")  # it is part of every other name too
    for key in ("Enter", "Tab", "Enter"):
        keyboard.press(key)
    assert "Removed: customer." in names_list.inner_text()
    assert ada.page.locator(":focus").get_attribute("aria-label") == "Remove customer0"
    assert axe(ada, "#content") == []
    assert ada.page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]

    ada.press("Review")
    assert ada.page.locator(".raft-rule-lines").bounding_box()["height"] < PHONE["height"] / 2
    assert axe(ada, "#content") == []
    ada.press("Back to editing")
    ada.press("Save")
    assert stored_values() == [*customers(4999), "ada", "bob", "Doe, John", "not confirmed"]


def test_five_names_have_an_input_each_and_a_sixth_makes_them_a_list(open_rule):
    ada = open_rule(customers(5))
    assert ada.page.get_by_label("Compared with").count() == 5
    ada.page.get_by_role("button", name="Add a value").click()
    assert ada.page.get_by_label("Compared with").count() == 0
    ada.page.keyboard.type("ada")
    ada.press("Save")
    assert stored_values() == [*customers(5), "ada"]


def test_list_outlasts_a_search_and_a_look_at_other_attributes_and_comparisons(
    open_rule, update_raft_config
):
    update_raft_config(CONTEXT=lambda _request: {"company": None})
    ada = open_rule(customers(30), attribute="company")
    for comparison in ("has a value", "is not", "is one of"):
        ada.page.get_by_label("Comparison").select_option(comparison)
    for attribute in ("staff", "language", "company"):
        ada.page.get_by_label("Attribute").select_option(attribute)
    ada.page.locator(".raft-long-list").get_by_text("(30 in all)").click()
    ada.page.get_by_label("Find a value").fill("nobody")
    assert "No value was found." in ada.text()
    ada.press("Save")
    assert "Nothing was changed." in ada.text()


@pytest.mark.parametrize(
    ("label", "choices"),
    [
        ("Comparison", ["ends with", "is"]),
        ("Comparison", ["at least", "at most", "has a value", "is"]),
        ("Attribute", ["staff", "language", "company"]),
    ],
)
def test_short_list_outlasts_a_look_at_other_attributes_and_comparisons(
    open_rule, update_raft_config, label, choices
):
    update_raft_config(CONTEXT=lambda _request: {"company": None})
    ada = open_rule(["ada", "bob", "cy"], attribute="company")
    for choice in choices:
        ada.page.get_by_label(label).select_option(choice)
    ada.press("Save")
    assert stored_values() == ["ada", "bob", "cy"]


def test_list_of_choices_is_changed_by_their_labels(open_rule):
    ada = open_rule(["de", "fr", "es", "it", "nl", "pl"], attribute="language")
    ada.page.get_by_text("German, French, Spanish, … (6 in all)").click()
    ada.page.get_by_role("button", name="Remove Dutch").click()
    ada.page.get_by_role("combobox", name="Add a value").select_option(label="Danish")
    ada.page.get_by_role("button", name="Add to the list").click()
    ada.press("Save")
    assert stored_values() == ["de", "fr", "es", "it", "pl", "da"]


def test_without_javascript_5000_names_are_a_short_text_with_their_count(open_rule):
    ada = open_rule(customers(5000), javascript=False)
    assert "The list has 5,000 values." in ada.text()
    assert height_of_rule(ada) < PHONE["height"] / 2
    ada.page.locator("[data-raft-rules] [name=if-0]").press("Control+End")
    for _letter in ", customer4999":
        ada.page.keyboard.press("Backspace")
    ada.page.keyboard.insert_text("\nada\nDoe, John")
    ada.press("Save")
    assert stored_values() == [*customers(4999), "ada", "Doe, John"]

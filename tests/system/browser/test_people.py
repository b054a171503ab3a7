"""An editor finds users and groups, and puts them into rules and named lists."""

from __future__ import annotations

import pytest
from django.contrib.auth.models import Group, User

from raft_config import Conditional, Setting, config
from raft_config.history.states import current_state
from raft_config.writing.checking import accounts

from .test_inputs import declare, site, visit  # noqa: F401 - fixtures

# ruff: noqa: F811 - the fixtures are arguments


@pytest.fixture
def ada(visit, declare):
    named_list = Setting([], type=list[str], segment=True)
    declare(CHAT=Setting(default=False), ALPHA=named_list, BETA=named_list)
    User.objects.create(username="kw17", email="kim@northwind.example")
    return visit()


def open_rule(ada, condition):
    config.CHAT = Conditional(False, {condition: True})
    ada.edit("name=CHAT")


def suggestions(field, text):
    assert field.get_attribute("list") == "raft-users"  # Firefox needs it before the focus
    field.fill("")
    field.press_sequentially(text)
    field.page.locator("#raft-users option").first.wait_for(state="attached")
    return field.evaluate("input => [...input.list.options].map(option => option.value)")


def paste(ada, text):
    ada.context.grant_permissions(["clipboard-read", "clipboard-write"])
    ada.page.evaluate("text => navigator.clipboard.writeText(text)", text)
    ada.page.keyboard.press("Control+V")


def test_users_are_suggested_in_rules_and_in_the_lookup(ada):
    open_rule(ada, "user is ann")
    field = ada.page.get_by_label("Compared with")
    assert suggestions(field, "ann, northw") == ["ann, kw17"]
    field.press("Tab")
    assert field.input_value() == "ann, northw"
    ada.page.get_by_label("Comparison").select_option("ends with")
    assert [each.input_value() for each in field.all()] == ["ann", "northw"]
    assert [each.get_attribute("data-raft-users") for each in field.all()] == [None, None]
    ada.press("Save")

    ada.goto("raft_config/storedvalue/lookup/")
    assert suggestions(ada.page.locator("#id_user"), "northw") == ["kw17"]

    open_rule(ada, "user is one of a, b, c, d, e, f")
    ada.page.click(".raft-long-list summary")
    assert suggestions(ada.page.get_by_label("Add a value"), "northw") == ["kw17"]


def test_paste_starts_no_search_and_one_search_runs_at_a_time(ada):
    ada.page.clock.install()
    ada.goto("raft_config/storedvalue/lookup/")
    ada.page.evaluate(
        """() => {
            window.searches = [];
            window.fetch = (url, { body }) => new Promise((resolve, reject) => {
                searches.push(body.get("search"));
                window.failSearch = reject;
            });
        }"""
    )
    ada.page.focus("#id_user")
    paste(ada, "no")
    ada.page.clock.run_for(1000)
    for letter in "rth":
        ada.page.keyboard.type(letter)
        ada.page.clock.run_for(1000)
    assert ada.page.evaluate("searches") == ["nor"]
    ada.page.evaluate("failSearch()")
    assert ada.page.evaluate("searches") == ["nor", "north"]


def test_named_list_gets_the_names_that_are_entered_below_it(ada, visit, axe):
    config.update({"BETA": ["ann"], "CHAT": Conditional(False, {"user listed in BETA": True})})
    ada.edit("name=BETA")
    field = ada.page.get_by_label("Find a user to add")
    assert suggestions(field, "northw") == ["kw17"]
    assert axe(ada, "#content") == []
    field.fill("kw17, ann")
    field.press("Enter")
    assert (ada.value("BETA"), field.input_value()) == ("ann\nkw17", "")
    paste(ada, "ben\r\nDoe, John\r\n")
    field.press_sequentially("cyd")
    assert config.BETA == ["ann"]
    ada.press("Save")
    assert config.BETA == ["ann", "kw17", "ben", "Doe, John", "cyd"]

    without_script = visit(javascript=False)
    without_script.edit("name=BETA")
    assert "Find a user to add" not in without_script.text()


def test_named_list_is_chosen_in_the_builder(ada):
    open_rule(ada, "user is ann")
    comparison = ada.page.get_by_label("Comparison")
    operand = ada.page.get_by_label("Compared with")
    comparison.select_option("listed in")
    assert operand.locator("option").all_inner_texts() == ["Choose …", "ALPHA", "BETA"]
    comparison.select_option("is")
    assert operand.input_value() == "ann"
    comparison.select_option("listed in")
    operand.select_option("BETA")
    ada.press("Save")
    assert current_state("CHAT").cases == (("user listed in BETA", True),)

    ada.edit("name=CHAT")
    comparison.select_option("not listed in")
    ada.press("Save")
    assert current_state("CHAT").cases == (("user not listed in BETA", True),)


def test_group_is_typed_if_there_are_too_many_for_a_menu(ada, monkeypatch):
    monkeypatch.setattr(accounts, "MAX_GROUPS", 1)
    Group.objects.bulk_create([Group(name="Panel"), Group(name="Testers")])
    open_rule(ada, "group is Panel")
    assert "Testers" not in ada.page.content()
    ada.page.get_by_label("Compared with").fill("Testers")
    ada.press("Save")
    assert current_state("CHAT").cases == (("group is Testers", True),)

"""What a page shows is what it saves: with decimal commas, unfinished input, and after Back."""

from __future__ import annotations

import datetime as dt
import re
from decimal import Decimal

import pytest
from django.contrib.auth.models import Group

from raft_config import Conditional, config, history, rollouts
from raft_config.history.states import current_state
from raft_config.schema import Setting

from .test_admin import LIST
from .test_inputs import declare, site, visit  # noqa: F401 - fixtures

# ruff: noqa: F811 - the fixtures are arguments

TYPED = "input[type=text]:visible:not([name=comment], [name=user], [name=known])"
SHOWN = """form => [...form.querySelectorAll("input:not([type=hidden], [type=submit]), select")]
    .filter(input => input.checkVisibility())
    .map(input => input.type === "checkbox" ? input.checked : input.value)"""


def rules_of_fee(ada):
    ada.edit("name=FEE")
    first = ada.page.locator("[data-raft-rules] tr").first
    first.get_by_role("button", name="and …").click()
    first.get_by_label("Attribute").last.select_option(label="A share")
    ada.page.get_by_role("button", name="Add a rule").click()
    added = ada.page.locator("[data-raft-rules] tr").last
    added.get_by_label("Attribute").select_option("orders")
    added.get_by_label("Comparison").select_option("at least")
    ada.page.locator("[data-raft-rules] tr").nth(1).get_by_label("Remove this rule").click()
    added.get_by_label("Move up").click()
    return "form[data-raft-guard]", "Review", "Save"


def steps_of_rate(ada):
    ada.edit("name=RATE")
    ada.page.get_by_text("Roll out a new value").click()
    for _ in range(2):
        ada.page.get_by_label("Remove this step").first.click()
    ada.page.get_by_label("Unit").select_option(label="hours")
    return ".raft-start form", "Review the roll-out", "Start the roll-out"


def the_list(ada):
    ada.goto(f"{LIST}?q=rate")
    return "[data-raft-console]", "Review", "Save"


def the_group(ada):
    ada.edit("group=Rates")
    return "form[data-raft-guard]", "Review", "Save"


def started():
    found = rollouts.status("RATE")
    steps = [(step.condition, step.seconds) for step in found.rollout.steps]
    return found.value, steps, found.rollout.min_requests


HALF = Decimal("0.5")
FORMS = {
    # how to open it, what is stored afterwards, and what that must be
    "list": (the_list, lambda: config.RATE, 0.5),
    "group": (the_group, lambda: config.RATE, 0.5),
    "rules": (
        rules_of_fee,
        lambda: current_state("FEE").given,
        Conditional(HALF, {"orders at least 0.5": HALF, "staff and 0.5 %": HALF}),
    ),
    "steps": (steps_of_rate, started, ("0.5", [("0.5 %", 1800)], 7)),
}


@pytest.fixture
def ada(visit, declare, update_raft_config):
    declare(RATE=Setting(1.0, group="Rates"), FLAG=Setting(default=False))
    update_raft_config(CONTEXT=lambda _: {"orders": 1, "land": ""})
    config.FEE = Conditional(Decimal(5), {"staff": Decimal(0), "language is de": Decimal(3)})
    person = visit()
    person.page.on("dialog", lambda dialog: dialog.accept())
    return person


def type_into(field, keys):
    field.fill("")
    field.press_sequentially(keys)


@pytest.mark.parametrize("name", FORMS)
def test_each_field_reads_a_comma_refuses_half_a_number_and_survives_back(ada, name):
    open_form, stored, expected = FORMS[name]
    selector, review, save = open_form(ada)
    form, last = ada.page.locator(selector).first, history.changes()[0].index
    assert ada.page.locator("input[type=number]").count() == 0

    def good(field):
        return "7" if field.get_attribute("name") == "min_requests" else "0,5"

    for field in form.locator(TYPED).all():
        type_into(field, good(field))
    shown = form.evaluate(SHOWN)
    ada.press(review)
    ada.page.go_back()
    assert form.evaluate(SHOWN) == shown

    for place in range(form.locator(TYPED).count()):
        type_into(form.locator(TYPED).nth(place), "5e-,")
        ada.press(review)
        form = ada.page.locator(
            "form:has(.errorlist), .raft-section:has(> div > .errorlist) form"
        ).last
        assert "Nothing was stored." in ada.text()
        assert form.locator(TYPED).nth(place).input_value() == "5e-,"
        type_into(form.locator(TYPED).nth(place), good(form.locator(TYPED).nth(place)))
    assert history.changes()[0].index == last

    ada.press(review)
    ada.press(save)
    assert stored() == expected


def test_list_typed_into_one_box_is_several_values_unless_it_is_in_quotes(ada):
    ada.edit("name=FLAG")
    for comparison, keys in (("is one of", "CH, DE,1,2"), ("is", '"Bonn, Stadt"')):
        ada.page.get_by_role("button", name="Add a rule").click()
        ada.page.get_by_label("Attribute").last.select_option("land")
        ada.page.get_by_label("Comparison").last.select_option(comparison)
        ada.page.get_by_label("Compared with").last.press_sequentially(keys)
    ada.press("Save")
    conditions = [text for text, _value in current_state("FLAG").conditional.cases]
    assert conditions == ["land is one of CH, DE, 1, 2", 'land is "Bonn, Stadt"']
    ada.edit("name=FLAG")
    assert ada.page.get_by_label("Compared with").last.input_value() == '"Bonn, Stadt"'


def test_letters_typed_into_a_list_choose_the_entry_that_begins_with_them(ada):
    Group.objects.create(name="Beta testers")
    ada.edit("name=FLAG")
    for keys, chosen in (("Lang", "language"), ("Bet", "group:Beta testers")):
        ada.page.get_by_role("button", name="Add a rule").click()
        ada.page.keyboard.type(keys)
        assert ada.page.get_by_label("Attribute").last.input_value() == chosen


def test_take_back_after_the_end_of_a_session_is_said_to_be_open(ada):
    rollouts.start("RATE", 2.0, [("10 %", dt.timedelta(days=1))])
    ada.edit("name=RATE")
    ada.page.get_by_role("button", name="Stop refreshing").click()
    session = ada.context.cookies()
    ada.context.clear_cookies(name=re.compile("sessionid"))
    ada.press("Take back")
    ada.context.add_cookies(session)
    ada.press("Continue")
    assert "The roll-out is not taken back yet." in ada.text()
    ada.press("Take back")
    assert rollouts.status("RATE").state == "taken back"


def test_one_continue_brings_the_form_back_after_a_login_in_another_tab(ada):
    ada.edit("name=RATE")
    ada.type(RATE="2.5")
    ada.context.clear_cookies(name=re.compile("sessionid"))
    ada.press("Save")
    with ada.context.expect_page() as opened:
        ada.page.get_by_role("link", name="Log in", exact=True).click()
    tab = opened.value
    tab.fill("[name=username]", "admin")
    tab.fill("[name=password]", "admin")
    tab.click("[type=submit]")
    tab.wait_for_url(ada.admin)
    ada.press("Continue")
    assert (ada.value("RATE"), config.RATE) == ("2.5", 1.0)
    ada.press("Save")
    assert config.RATE == 2.5


def test_conflict_about_a_setting_with_a_label_passes_axe(ada, declare, axe):
    declare(RATE=Setting(1.0, label="Tax rate"))
    ada.edit("name=RATE")
    ada.type(RATE="2")
    config.RATE = 3.0
    ada.press("Save")
    assert axe(ada, ".raft-conflict") == []


def test_headline_and_buttons_follow_a_rollout_while_a_comment_is_typed(visit):
    rollouts.start("LIMIT", 5, [("10 %", "1d"), ("50 %", "1d")])
    ada = visit()
    ada.edit("name=LIMIT")
    ada.page.fill("#act_comment", "Looks fine")
    rollouts.pause("LIMIT")
    ada.page.get_by_role("button", name="Continue").wait_for()
    ada.press("Continue")
    assert "Running. Step 1 of 2" in ada.text()

    ada.page.fill("#act_comment", "Not so sure")
    rollouts.take_back("LIMIT")
    ada.page.locator("#raft-overview", has_text="Taken back").wait_for()
    assert ada.page.locator("button[name=action]").count() == 0
    assert "Running" not in ada.text()
    assert ada.page.input_value("#act_comment") == "Not so sure"

    with ada.page.expect_event("load"):
        ada.page.fill("#act_comment", "")
    assert "Roll out a new value" in ada.text()

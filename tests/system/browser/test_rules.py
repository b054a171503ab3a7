"""The rule builder, and a feature's way to everybody, as an editor finds them."""

from __future__ import annotations

from django.contrib.auth.models import Group, User

from raft_config import Conditional, config, history, rollouts
from raft_config.live.cache import latest
from raft_config.schema import Setting
from tests.upgrade.later_release import NEW_COMPARISON, PAYMENTS, store, stored, value

from .test_admin import LIST
from .test_inputs import declare, site, visit  # noqa: F401 - fixtures

# ruff: noqa: F811 - the fixtures are arguments


def add_rule(ada, attribute):
    ada.page.get_by_role("button", name="Add a rule").click()
    row = ada.page.locator("[data-raft-rules] tr").last
    row.get_by_label("Attribute").select_option(label=attribute)
    return row


def test_rules_are_chosen_from_lists_moved_by_keyboard_and_tried(visit, declare, axe):
    declare(CHECKOUT=Setting(default=False))
    User.objects.create_user("bob").groups.add(Group.objects.create(name="R, and D"))
    ada = visit()
    ada.goto(f"{LIST}visitors/?name=CHECKOUT")
    add_rule(ada, "A share").get_by_label("Percent").fill("0.5")
    row = add_rule(ada, "Group")
    row.get_by_label("Compared with").select_option(label="R, and D")
    row.get_by_role("button", name="and …").click()
    row.get_by_label("Attribute").last.select_option(label="Language")
    row.get_by_label("Comparison").last.select_option(label="is not")
    row.get_by_label("Compared with").last.select_option(label="German")
    row.get_by_role("button", name="Add a value").click()
    row.get_by_label("Compared with").last.select_option(label="French")
    add_rule(ada, "Staff").get_by_role("button", name="Remove this rule").click()

    row.get_by_role("button", name="Move up").focus()
    for _ in range(2):  # the focus stays, and the first row cannot go further
        ada.page.keyboard.press("Enter")
    assert ada.page.locator("[data-raft-moved]").first.text_content() == "This is now rule 1."
    assert axe(ada, "#content") == []

    ada.page.get_by_text("Which value does somebody get?").click()
    ada.page.get_by_label("User:").fill("bob")
    ada.press("Try without saving")
    condition = 'group is "R, and D" and language is not de, fr'
    assert f"{condition}: it holds for bob 0.5 %: an earlier condition decides" in ada.text()
    assert ("Nothing is saved yet." in ada.text(), history.changes()) == (True, [])
    with ada.page.expect_event("load"):
        ada.page.get_by_label("Why?").press("Enter")
    assert latest().conditional["CHECKOUT"].cases == ((condition, True), ("0.5 %", True))

    ada.edit("name=CHECKOUT")
    ada.page.set_viewport_size({"width": 360, "height": 700})
    assert ada.page.evaluate("document.documentElement.scrollWidth") <= 360
    ada.page.get_by_role("link", name="Write the conditions as text").first.click()
    assert ada.page.input_value("[name=if-0]") == condition


def test_switch_becomes_the_last_row_and_a_rule_without_effect_is_named_at_once(visit, declare):
    declare(CHECKOUT=Setting(default=False))
    ada = visit()
    ada.edit("name=CHECKOUT")
    others, switch = ada.page.locator(".raft-else"), ada.page.locator("[name=value-CHECKOUT]")
    assert not others.is_visible()
    switch.check()
    rule = add_rule(ada, "Staff").locator("[name^=then-]")
    rule.check()
    assert others.inner_text() == "Everybody else"
    assert others.is_visible()
    assert switch.bounding_box()["y"] > rule.bounding_box()["y"]
    ada.page.get_by_text("the rule for staff makes no difference").wait_for()


def test_feature_goes_to_staff_to_a_tenth_is_stopped_resumed_and_given_to_all(visit, declare, axe):
    declare(CHECKOUT=Setting(default=False))
    users = [User(username="ada", is_staff=True), *(User(username=f"u{n}") for n in range(200))]

    def having():
        return {user.username for user in users if config.context(user=user).CHECKOUT}

    def follow(link):
        with ada.page.expect_event("load"):
            ada.page.get_by_role("link", name=link).first.click()

    ada = visit()
    ada.goto(LIST)
    follow("CHECKOUT")
    ada.page.get_by_text("Roll out a new value").click()
    ada.page.get_by_role("button", name="Remove this step").last.click()
    with ada.page.expect_event("load"):
        ada.page.get_by_label("How long").last.press("Enter")
    assert (having(), axe(ada, "#content")) == (set(), [])
    ada.press("Start the roll-out")
    assert having() == {"ada"}
    ada.press("Next step")
    tenth = having()
    assert 10 < len(tenth) < 35

    ada.goto(LIST)
    assert "Rolling out: 10 %, step 2 of 2" in ada.text()
    with ada.page.expect_event("load"):
        ada.page.get_by_role("button", name="Switch off").click()
    assert (having(), axe(ada, "#content")) == (set(), [])

    follow("CHECKOUT")
    assert "Held while the setting is switched off" in ada.text()
    follow("Resume")
    ada.press("Resume")
    assert having() == tenth

    follow("CHECKOUT")
    ada.press("Finish with “on” for everybody")
    assert "The guard cannot tell yet." in ada.text()
    assert (having(), axe(ada, "#content")) == (tenth, [])
    ada.press("Finish with “on” for everybody")
    assert (len(having()), config.CHECKOUT) == (len(users), True)


def test_rule_whose_group_is_gone_is_marked_and_a_test_for_a_value_needs_no_input(
    visit, declare, update_raft_config
):
    declare(CHECKOUT=Setting(default=False), TITLE=Setting("Shop"))
    update_raft_config(CONTEXT=lambda _request: {"company": None})
    config.CHECKOUT = Conditional(value=False, when={"group is Earlybirds": True})
    ada = visit()
    ada.goto(LIST)
    assert "groups that do not exist on this site: “Earlybirds”" in ada.text()
    ada.edit("name=CHECKOUT")
    row = add_rule(ada, "company")
    row.get_by_label("Comparison").select_option(label="has a value")
    assert row.get_by_label("Compared with").count() == 0
    ada.press("Save")
    assert latest().conditional["CHECKOUT"].cases[1] == ("company has a value", True)


def test_new_rule_stands_first_while_it_names_users_unless_it_is_moved(visit, declare):
    declare(CHECKOUT=Setting(default=False))
    config.CHECKOUT = Conditional(value=False, when={"staff": True, "10 %": True})
    ada = visit()
    ada.edit("name=CHECKOUT")
    add_rule(ada, "User")
    row = ada.page.locator("[data-raft-rules] tr:has(:focus)")

    def place_with(comparison):
        row.get_by_label("Comparison").select_option(comparison)
        return row.evaluate("row => row.rowIndex")

    assert [place_with("is"), place_with("ends with"), place_with("is one of")] == [1, 3, 1]
    row.get_by_label("Move down").click()
    assert [place_with("ends with"), place_with("is")] == [2, 2]
    row.get_by_label("Compared with").fill("admin")
    row.get_by_role("checkbox").uncheck()
    ada.press("Save")
    assert "the earlier rule for staff can override the rule for admin" in ada.text()
    ada.press("Save as it is")
    assert latest().conditional["CHECKOUT"].cases[1] == ("user is admin", False)


def test_new_named_list_stays_below_exclusions_unless_it_turns_the_flag_off(visit, declare):
    declare(CHECKOUT=Setting(default=False), BETA=Setting([], type=list[str], segment=True))
    config.CHECKOUT = Conditional(value=False, when={"user is amir": False})
    ada = visit()
    ada.edit("name=CHECKOUT")
    add_rule(ada, "User")
    row = ada.page.locator("[data-raft-rules] tr:has(:focus)")
    row.get_by_label("Comparison").select_option("listed in")
    row.get_by_label("Compared with").select_option("BETA")

    def place_with(*, is_on):
        row.get_by_role("checkbox").set_checked(is_on)
        return row.evaluate("row => row.rowIndex")

    assert [place_with(is_on=True), place_with(is_on=False), place_with(is_on=True)] == [2, 1, 2]
    ada.press("Save")
    assert "can override" not in ada.text()
    assert latest().conditional["CHECKOUT"].cases[1] == ("user listed in BETA", True)


def test_new_named_list_of_a_number_goes_up_to_the_last_exception(visit, declare):
    declare(LIMIT=Setting(10), BETA=Setting([], type=list[str], segment=True))
    config.LIMIT = Conditional(10, {"superuser": 0, "staff": 10, "5 %": 50})
    ada = visit()
    ada.edit("name=LIMIT")
    add_rule(ada, "User")
    row = ada.page.locator("[data-raft-rules] tr:has(:focus)")
    row.get_by_label("Comparison").select_option("listed in")
    row.get_by_label("Compared with").select_option("BETA")

    def place_with(value):
        row.locator("[name^=then-]").fill(value)
        return row.evaluate("row => row.rowIndex")

    assert [place_with("20"), place_with("0"), place_with("30"), place_with("10")] == [3, 1, 3, 1]


def test_button_that_removes_a_name_stays_beside_it_at_each_width(visit, declare):
    declare(CHECKOUT=Setting(default=False))
    config.CHECKOUT = Conditional(value=False, when={"user is one of a, b, c, d, e": True})
    ada = visit()
    ada.edit("name=CHECKOUT")
    rules = ada.page.locator("[data-raft-rules]")
    names = rules.get_by_label("Compared with")
    buttons = rules.get_by_text("\N{MULTIPLICATION SIGN}")
    tops = "all => all.map(part => part.getBoundingClientRect().top)"
    for width in range(340, 640, 20):
        ada.page.set_viewport_size({"width": width, "height": 700})
        assert buttons.evaluate_all(tops) == names.evaluate_all(tops)


def test_new_rule_stays_above_those_of_a_rollout_which_goes_on(visit, declare, axe):
    declare(CHECKOUT=Setting(default=False))
    Group.objects.create(name="Key accounts")
    rollouts.start("CHECKOUT", True, [("staff", "1h"), ("10 %", "1d"), ("50 %", "1d")])
    rollouts.next_step("CHECKOUT")
    ada = visit()
    ada.edit("name=CHECKOUT")
    ada.page.get_by_text("Value and conditions").click()
    ada.page.get_by_role("button", name="Add a rule").click()
    row = ada.page.locator("[data-raft-rules] tr").first
    row.get_by_label("Attribute").select_option(label="Key accounts")
    row.get_by_role("button", name="Move down").click()
    row.locator("[name^=then-]").uncheck()
    assert axe(ada, "#content") == []
    rollouts.next_step("CHECKOUT")
    ada.press("Save")
    exception = ("group is Key accounts", False)
    assert latest().conditional["CHECKOUT"].cases == (exception, ("staff", True), ("50 %", True))

    ada.edit("name=CHECKOUT")
    ada.page.get_by_text("Value and conditions").click()
    ada.page.get_by_label("Percent").fill("5")
    ada.press("Save")
    assert "The new value stays, without a guard, for staff and for 5 %." in ada.text()
    ada.press("Take back the roll-out of CHECKOUT instead")
    assert latest().conditional["CHECKOUT"].cases == (exception,)


def test_rules_that_cannot_be_read_are_kept_when_another_is_added(visit, declare):
    declare(PAYMENTS=PAYMENTS)
    rules = [["staff", "wallet", "a label"], [NEW_COMPARISON, "cash"], {"segment": 7}]
    store({"PAYMENTS": value(*rules)})
    ada = visit()
    ada.edit("name=PAYMENTS")
    add_rule(ada, "Superuser").get_by_label("Value").select_option("card")
    ada.press("Save")
    assert stored("PAYMENTS") == value(*rules, ["superuser", "card"])

"""A review shows one rule on each line, and marks those that differ."""

from __future__ import annotations

import json

import pytest
from django.utils.html import strip_tags

from raft_config import Conditional, config
from raft_config.admin.forms.condition_field import ConditionInput
from raft_config.admin.forms.vocabulary import vocabulary
from raft_config.admin.review.value_steps import coming_step
from raft_config.exceptions import AwaitingApprovalError
from raft_config.history.change_summary import summarize
from raft_config.schema import Setting
from raft_config.state_machine.switching import off_text
from raft_config.writing.building.command_builder import encoded
from raft_config.writing.forecasting.differences import Difference

from ...features.transcripts.pages import read_page
from .conftest import LIMIT, LIST, changed

BEFORE = Conditional(10, {"staff": 1, "language is de": 2, "25 %": 3})


def step_to(value, before=BEFORE):
    return coming_step(*Difference.of_values("LIMIT", before, value))


def lines_on(response):
    lists = read_page(response).all(".raft-rule-lines")
    return [[line.label for line in rules.all(".raft-rule-line")] for rules in lists]


@pytest.mark.parametrize(
    ("after", "kinds"),
    [
        (Conditional(10, {"staff": 1, "25 %": 3}), "same removed same same"),
        (Conditional(10, {"superuser": 4, **dict(BEFORE.cases)}), "added same same same same"),
        (
            Conditional(10, {"staff": 5, "language is de": 2, "50 %": 3}),
            "changed same changed same",
        ),
        (Conditional(10, {"language is de": 2, "25 %": 3, "staff": 1}), "same same moved same"),
        (11, "removed removed removed changed"),
    ],
)
def test_each_rule_is_marked_with_what_happens_to_it(after, kinds):
    step = step_to(after)
    assert [line.kind for line in step.rule_lines] == kinds.split()
    assert not step.needs_summary


def test_edit_of_a_long_list_is_also_summarized():
    users = ", ".join(f"user{number}" for number in range(200))
    before = Conditional(10, {f"user is {users}": 1})
    step = step_to(Conditional(10, {f"user is {users}, ada": 1}), before)
    assert step.needs_summary
    assert [part.text for part in step.rule_lines[0].who if part.kind != "same"] == [", ada"]


def test_rule_of_a_later_release_has_a_line_too():
    name, old, new = Difference.of_values("LIMIT", BEFORE, Conditional(10, {"staff": 1, "25 %": 3}))
    old = old.replace("language is de", "language sounds like de")
    lines = coming_step(name, old, new).rule_lines
    assert [line.kind for line in lines] == ["same", "removed", "same", "same"]
    assert "language sounds like de" in lines[1].html


def test_masked_setting_shows_no_rules(update_raft_config):
    declared = {"LIMIT": Setting(10, secret=True)}
    difference = Difference.of_values("LIMIT", BEFORE, 11)
    update_raft_config(SETTINGS=declared)
    assert coming_step(*difference).rule_lines == []


def test_review_and_conflict_page_have_the_same_lines(editor, elsewhere):
    config.set("LIMIT", Conditional(10, {"staff": 1}))
    form = changed(editor.form(LIMIT), then__0="2")
    yours = ["Edited staff: 1 → 2", "everybody else: 10"]
    assert lines_on(editor.post(LIMIT, form | {"_preview": "1"}, 200)) == [yours]

    elsewhere(LIMIT=Conditional(10, {"5 %": 3}))
    before = ["staff: 1", "everybody else: 10"]
    theirs = ["Removed staff: 1", "Added 5 %: 3", "everybody else: 10"]
    assert lines_on(editor.post(LIMIT, form, 409)) == [before, theirs, yours]


def test_request_has_the_lines_with_its_markup_escaped(editor, update_raft_config):
    declared = {"NOTE": Setting("a", approval=True)}
    update_raft_config(SETTINGS=declared)
    value = Conditional("a", {'group is "<i>"': "<b>"})
    with pytest.raises(AwaitingApprovalError) as waiting:
        config.set("NOTE", value, user="admin", comment="A trial")
    page = editor.get(f"{LIST}requests/{waiting.value.number}/")
    assert lines_on(page) == [["Added group is <i>: <b>", "everybody else: a"]]


@pytest.mark.parametrize(
    ("arms", "kinds", "summary"),
    [
        ([1, 12], "changed same same", "11 → 1"),
        ([11, 1], "same changed same", "12 → 1"),
        ([11], "same removed same", "Removed"),
        ([11, 12, 13], "same same added same", "Added"),
    ],
)
def test_each_of_several_equal_shares_is_compared(arms, kinds, summary):
    before = Conditional(10, [("33 %", 11), ("33 %", 12)])
    after = Conditional(10, [("33 %", value) for value in arms])
    assert [line.kind for line in step_to(after, before).rule_lines] == kinds.split()
    assert summary in summarize(*Difference.of_values("LIMIT", before, after))


@pytest.mark.parametrize(("count", "is_long"), [(5, False), (6, True)])
def test_text_of_a_long_list_has_its_count(count, is_long):
    condition = f"staff and user is one of {', '.join('abcdef'[:count])}"
    markup = ConditionInput().render("if-0", condition)
    assert (f"The list has {count} values." in markup) == is_long


def test_builder_gets_a_list_of_any_length():
    names = [f"user{number}" for number in range(5000)]
    context = ConditionInput().get_context("if-0", f"user is one of {', '.join(names)}", None)
    clauses = json.loads(context["widget"]["attrs"]["data-raft-clauses"])
    assert clauses == [["user", "is one of", names]]


@pytest.mark.parametrize(
    ("condition", "clauses"),
    [
        ('[["user", "is", [""]]]', [["user", "is", [""]]]),  # the builder gets its empty input back
        ('user is ""', None),
        ("user is a\N{ZERO WIDTH SPACE}b", None),
    ],
)
def test_condition_that_the_builder_would_garble_is_edited_as_text(condition, clauses):
    context = ConditionInput().get_context("if-0", condition, None)
    assert json.loads(context["widget"]["attrs"]["data-raft-clauses"]) == clauses


def test_only_a_long_rule_scrolls_in_the_review():
    users = ", ".join(f"user{number}" for number in range(100))
    step = step_to(Conditional(10, {f"user is one of {users}": 1}), before=10)
    long_rule, base = (line.html for line in step.rule_lines)
    assert long_rule.startswith('<span class="raft-long-rule"')
    assert strip_tags(long_rule).endswith("user99 Value: 1")
    assert "raft-long-rule" not in base


@pytest.mark.parametrize(
    ("old_salt", "new_salt", "has_other_visitors"),
    [("a", "b", True), ("a", "a", False), ("", "b", False), ("a", "", False)],
)
def test_share_that_moves_to_other_visitors_is_summarized(old_salt, new_salt, has_other_visitors):
    def with_salt(value, salt):
        condition = "25 %" if salt else "staff"
        return encoded({"LIMIT": Conditional(value, {condition: 3}, salt)})["LIMIT"]

    step = coming_step("LIMIT", with_salt(10, old_salt), with_salt(11, new_salt))

    assert step.needs_summary == has_other_visitors


def test_long_rule_that_stays_the_same_is_not_summarized():
    users = ", ".join(f"user{number}" for number in range(200))
    before = Conditional(10, {f"user is {users}": 1})
    assert not step_to(Conditional(11, before.cases), before).needs_summary
    assert not step_to(before, before).needs_summary


@pytest.mark.parametrize(("before", "after"), [(10, 11), (BEFORE, Conditional(11, BEFORE.cases))])
def test_switch_that_comes_with_a_new_value_is_summarized(before, after):
    name, old, new = Difference.of_values("LIMIT", before, after)
    assert coming_step(name, old, off_text(new, new)).needs_summary
    assert coming_step(name, off_text(old, old), new).needs_summary


def test_cell_of_a_switched_off_setting_leaves_out_the_value_that_is_kept():
    name, served, kept = Difference.of_values("LIMIT", 10, 77)
    step = coming_step(name, kept, off_text(kept, served))

    _old, (new,) = step.cells

    assert "77" in step.new
    assert "10" in new.text
    assert "77" not in new.text


def test_builder_offers_several_inputs_only_for_comparisons_with_a_list(rf, admin_user):
    request = rf.get("/")
    request.user = admin_user
    groups = vocabulary(request)["vocabulary"]["operatorGroups"]
    assert "is one of" in groups["lists"]
    assert "at least" not in groups["lists"]

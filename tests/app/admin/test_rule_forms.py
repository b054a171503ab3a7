"""The rows of rules and of roll-out steps save what was typed, and lose no stored rule."""

import enum
import json
from datetime import timedelta

import pytest
from django.core.exceptions import ValidationError
from django.http import QueryDict

from raft_config import Conditional
from raft_config.admin.forms.condition_field import ConditionField, ConditionInput, row_numbers
from raft_config.admin.forms.conditions import ConditionsForm
from raft_config.admin.forms.rollouts import StartForm
from raft_config.admin.forms.settings import EditorForm
from raft_config.admin.forms.vocabulary import vocabulary
from raft_config.live.setting_state import state_in
from raft_config.schema import Setting, declared, for_everybody
from raft_config.schema.showing.masking import revealing_unknown

from ...support.admin_forms import filled_in, saved_values, stored_value, submit

Size = enum.Enum("Size", {"SMALL": "s", "LARGE": "l"})
UNKNOWN_CONDITION = ["user sounds like ada", 30]
UNKNOWN_FIELD = ["staff", 30, {"note": "of a later release"}]


@pytest.fixture(autouse=True)
def configured(set_raft_config):
    """These forms need no database."""
    set_raft_config(SETTINGS={"LIMIT": Setting(10)})


@pytest.fixture
def may_change_everything():
    with revealing_unknown(is_allowed=True):
        yield


def form_of(value, *rules):
    return ConditionsForm(declared(), {"LIMIT": stored_value(value, *rules)})


# -- a condition


@pytest.mark.parametrize(
    ("typed", "condition"),
    [
        ("user is one of ada\n\nbob", "user is one of ada, bob"),
        ("user is one of ada,\nbob, eve", "user is one of ada, bob, eve"),
        ("user is one of\nada, bob,\neve", "user is one of ada, bob, eve"),
        ('user is one of ada\n"Doe, John"', 'user is one of ada, "Doe, John"'),
        ("user is one of\nada\t\tbob", "user is one of ada, bob"),
    ],
)
def test_pasted_list_may_have_gaps_commas_and_quotes(typed, condition):
    assert ConditionField().clean(typed) == condition


@pytest.mark.parametrize(
    ("clause", "condition"),
    [
        (["total", "at least", ["1,5"]], "total at least 1.5"),
        (["total", "at least", ["1.000"]], "total at least 1.000"),
        (["room", "is", ["1,5"]], 'room is "1,5"'),
    ],
)
def test_builder_reads_a_decimal_comma_only_where_numbers_are_compared(clause, condition):
    assert ConditionField().clean(json.dumps([clause])) == condition


@pytest.mark.parametrize("clause", [["", "is", ["ada"]], ["user", "is", [""]]])
def test_unfinished_condition_is_refused_and_returns_to_the_builder(clause):
    sent = json.dumps([clause])
    with pytest.raises(ValidationError, match="Finish this condition, or remove it"):
        ConditionField().clean(sent)
    assert clauses_for_the_builder(sent) == [clause]


@pytest.mark.parametrize("empty", ["", None])
def test_empty_condition_starts_in_the_builder(empty):
    assert clauses_for_the_builder(empty) == []


def clauses_for_the_builder(text):
    context = ConditionInput().get_context("if-0", text, None)
    return json.loads(context["widget"]["attrs"]["data-raft-clauses"])


def test_builder_is_left_out_for_an_editor_who_asks_for_text(rf, transactional_db, admin_user):
    request = rf.get("/?text=1")
    request.user = admin_user
    assert vocabulary(request)["vocabulary"] is None


def test_rows_are_the_numbered_conditions_in_the_order_of_the_page():
    assert row_numbers(QueryDict("if-2=&if-__number__=&if-²=&7=&if-0=")) == ["2", "0"]


# -- the rules of a setting


def test_rules_are_folded_away_only_while_there_is_nothing_to_see():
    assert not form_of(20).shows_rules
    assert form_of(20, ["staff", 30]).shows_rules
    assert submit(form_of(20), {"then-0": "30"}).shows_rules


def test_removing_every_row_removes_the_rules():
    no_rows = dict.fromkeys(["if-0", "if-1", "if-2"])
    sent = submit(form_of(20, ["staff", 30]), {"rules": "1", **no_rows})
    assert saved_values(sent) == {"LIMIT": Conditional(20)}


def test_emptying_both_inputs_of_a_row_removes_its_rule():
    form = form_of(20, ["staff", 30], ["10 %", 40])
    sent = submit(form, {"if-0": "", "then-0": ""})
    assert saved_values(sent) == {"LIMIT": Conditional(20, {"10 %": 40})}


@pytest.mark.parametrize("mistaken", ["if-0", "then-0"])
def test_mistake_in_a_rule_marks_its_input_and_gives_no_value(mistaken):
    changed_meanwhile = {"LIMIT": stored_value(25, index=6)}
    sent = submit(form_of(20, ["staff", 30]), {mistaken: "?"}, changed_meanwhile)
    assert list(sent.errors) == [mistaken]
    assert 'aria-invalid="true"' in str(sent[mistaken])
    assert sent.typed_values() == {}


def test_refusal_is_shown_beside_the_value_only_if_no_rule_was_edited():
    form = form_of(20, ["staff", 30])
    assert submit(form, {"value-LIMIT": "21"}).field_for_errors("LIMIT") == "value-LIMIT"
    assert submit(form, {"then-0": "31"}).field_for_errors("LIMIT") is None


def test_rule_that_a_colleague_has_edited_in_the_same_way_is_not_saved_again():
    theirs = {"LIMIT": stored_value(20, ["staff", 31], index=6)}
    sent = submit(form_of(20, ["staff", 30]), {"then-0": "31"}, theirs)
    answered = submit(sent.after_conflict(["LIMIT"]), {"choice-LIMIT": "mine"})
    assert saved_values(answered) == {}


@pytest.mark.parametrize("rule", [UNKNOWN_CONDITION, UNKNOWN_FIELD])
def test_rule_of_a_later_release_is_kept_when_another_is_added(rule):
    sent = submit(form_of(20, rule), {"if-1": "10 %", "then-1": "40"})
    kept, added = saved_values(sent)["LIMIT"].cases
    condition, value = kept
    assert [condition, value, *condition.unknown_fields] == rule
    assert added == ("10 %", 40)


def test_condition_of_a_later_release_can_be_replaced():
    sent = submit(form_of(20, UNKNOWN_CONDITION), {"if-0": "staff"})
    assert saved_values(sent) == {"LIMIT": Conditional(20, {"staff": 30})}


@pytest.mark.parametrize("rule", [UNKNOWN_CONDITION, UNKNOWN_FIELD])
def test_old_page_cannot_bring_back_a_rule_of_a_later_release(rule):
    form = form_of(20, rule)
    without_rule = {"LIMIT": stored_value(20, index=6)}

    new_rule = submit(form, {"if-1": "10 %"}, without_rule)
    new_value = submit(form, {"value-LIMIT": "21"}, without_rule)

    assert new_rule.non_field_errors() == ["The rules have changed meanwhile. Reload this page."]
    assert saved_values(new_value) == {"LIMIT": 21}


def test_first_rule_is_not_called_unreadable_if_a_colleague_has_added_one_too():
    theirs = {"LIMIT": stored_value(20, ["staff", 30], index=6)}
    sent = submit(form_of(20), {"if-0": "10 %", "then-0": "40"}, theirs)
    assert sent.errors == {}
    assert sent.changed_since_shown(["LIMIT"]) == ["LIMIT"]


@pytest.mark.usefixtures("may_change_everything")
def test_value_of_another_type_is_converted_by_saving_its_own_form_untouched(set_raft_config):
    set_raft_config(SETTINGS={"LIMIT": Setting("few")})
    sent = submit(form_of(True), {})
    assert saved_values(sent) == {"LIMIT": Conditional("true")}


@pytest.mark.usefixtures("may_change_everything")
def test_unreadable_rules_do_not_block_a_list_in_which_they_are_untouched():
    form = EditorForm(declared(), {"LIMIT": stored_value("few", ["staff", "many"])})
    assert saved_values(submit(form, {})) == {}


@pytest.mark.parametrize("form_class", [EditorForm, ConditionsForm])
@pytest.mark.parametrize("sees_it", [True, False])
def test_removed_enum_member_can_be_replaced_beside_readable_rules(
    set_raft_config, form_class, sees_it
):
    set_raft_config(SETTINGS={"SIZE": Setting(Size.SMALL)})
    with revealing_unknown(is_allowed=sees_it):
        form = form_class(declared(), {"SIZE": stored_value("xl", ["staff", "s"])})
        sent = submit(form, {"value-SIZE": "l"})
    assert for_everybody(saved_values(sent)["SIZE"]) == "l"


# -- the steps of a roll-out


def start(typed):
    state = state_in("LIMIT", None)
    shown = StartForm(state, state.setting, None)
    form = StartForm(state, state.setting, filled_in(shown, {"index": "0", **typed}))
    form.full_clean()
    return form


def test_suggested_steps_last_an_hour_for_staff_and_a_day_for_a_share():
    assert start({}).cleaned_data["steps"] == [
        ("staff", timedelta(hours=1)),
        ("10 %", timedelta(days=1)),
        ("50 %", timedelta(days=1)),
    ]


def test_added_step_takes_a_typed_unit_instead_of_the_selected_one():
    form = start({"if-9": "90 %", "for-9": "2h", "unit-9": "d"})
    assert form.cleaned_data["steps"][-1] == ("90 %", timedelta(hours=2))
    assert (form["for-9"].value(), form["unit-9"].value()) == ("2", "h")

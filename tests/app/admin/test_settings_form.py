"""A form of several settings saves what its editor changed, also after a conflict."""

import json

import pytest

from raft_config.admin.forms.settings import EditorForm
from raft_config.forms.shown import Shown, load_shown
from raft_config.schema import Setting, declared
from raft_config.state_machine import Value
from raft_config.state_machine.switching import switched_text

from ...support.admin_forms import saved_values, stored_value, submit

SECRET = Setting("", secret=True)
STORED = {"LIMIT": stored_value(20), "NAME": stored_value("Bakery")}


@pytest.fixture(autouse=True)
def configured(set_raft_config):
    """This form needs no database."""
    set_raft_config(
        SETTINGS={"LIMIT": Setting(10), "NAME": Setting("Shop"), "OPEN": Setting(default=True)},
        ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
    )


@pytest.fixture
def form():
    return EditorForm(declared(), STORED)


def in_conflict(form, typed):
    """The form that asks "theirs or yours", because a colleague has set LIMIT to 40."""
    theirs = STORED | {"LIMIT": stored_value(40, index=6)}
    return submit(form, typed, theirs).after_conflict(["LIMIT"])


def test_input_that_was_not_sent_keeps_its_value(form):
    sent = submit(form, {"value-LIMIT": "30", "value-NAME": None})
    assert saved_values(sent) == {"LIMIT": 30}
    assert sent.typed_values() == {"LIMIT": 30, "NAME": "Bakery", "OPEN": True}


def test_shortened_form_has_only_the_edited_and_the_reset_settings(form):
    short = submit(form, {"value-LIMIT": "30", "reset-NAME": "on"}).only_touched()
    assert list(short.seen) == ["LIMIT", "NAME"]
    assert "value-OPEN" not in short.data
    assert saved_values(short) == {"LIMIT": 30}
    assert short.plan().reset == ("NAME",)


@pytest.mark.parametrize("typed", [{"reset-LIMIT": "on"}, {"value-LIMIT": "many"}])
def test_choosing_theirs_drops_my_reset_or_my_mistake(form, typed):
    answered = submit(in_conflict(form, typed), {"choice-LIMIT": "theirs"})
    assert answered.errors == {}
    assert answered.plan().is_empty


def test_value_from_before_a_conflict_can_be_typed_again(form):
    asked = in_conflict(form, {"value-LIMIT": "30"})
    answered = submit(asked, {"choice-LIMIT": "mine", "value-LIMIT": "20"})
    assert saved_values(answered) == {"LIMIT": 20}


def test_new_value_beside_a_reset_is_refused_after_a_conflict_too(form):
    asked = in_conflict(form, {"reset-LIMIT": "on"})
    answered = submit(asked, {"choice-LIMIT": "mine", "value-LIMIT": "30"})
    error = "Choose one: this new value, or “Back to the default”."
    assert answered.errors == {"value-LIMIT": [error]}


def test_conflict_shows_my_value_even_if_it_equals_theirs(form):
    asked = in_conflict(form, {"value-LIMIT": "40"})
    assert asked.own_plan().values == {"LIMIT": 40}


def test_choosing_mine_does_not_revert_their_change_of_another_setting(form):
    theirs = {"LIMIT": stored_value(40, index=6), "NAME": stored_value("Dairy", index=6)}
    asked = submit(form, {"value-LIMIT": "30"}, theirs).after_conflict(["LIMIT"])
    answered = submit(asked, {"choice-LIMIT": "mine"})
    assert saved_values(answered) == {"LIMIT": 30}


@pytest.mark.parametrize("hidden", [{"shown": None}, {"shown": "["}, {"conflicts": "["}])
def test_form_with_a_damaged_hidden_field_is_outdated_and_keeps_what_was_typed(form, hidden):
    sent = submit(form, {"value-LIMIT": "30", **hidden})
    assert sent.is_outdated
    assert sent.own_plan().values == {"LIMIT": 30}


def test_outdated_form_does_not_switch_off_a_flag_that_it_did_not_send(form):
    sent = submit(form, {"shown": None, "value-OPEN": None})
    assert sent.own_plan().is_empty


@pytest.mark.parametrize("pair", [[-1, None], [2**63, None], [1.5, None], [True, None], [5, 20]])
def test_hidden_field_needs_an_index_and_an_encoded_value(pair):
    assert load_shown(json.dumps({"LIMIT": pair})) is None


def test_hidden_field_cannot_carry_an_encrypted_value():
    encrypted = SECRET.encode("hunter2")
    switched_off = switched_text(encrypted, off=True)
    assert load_shown(json.dumps({"NAME": [5, encrypted]})) is None
    assert load_shown(json.dumps({"NAME": [5, switched_off]})) is None
    assert load_shown(json.dumps({"NAME": [5, None]})) == {"NAME": Shown(5, None)}


def test_setting_that_is_no_longer_secret_can_be_edited():
    form = EditorForm(declared(), {"NAME": Value(SECRET.encode("hunter2"), 5)})
    sent = submit(form, {"value-NAME": "Dairy"})
    assert not sent.is_outdated
    assert saved_values(sent) == {"NAME": "Dairy"}

"""An edit of names says so if it does less than it seems to."""

import pytest
from django.contrib.auth.models import User

from raft_config import Conditional, Setting, config
from raft_config.exceptions import InvalidCommandError
from raft_config.writing.planning.list_items import plan_items
from raft_config.writing.planning.plan import ChangePlan
from tests.app.admin.conftest import LIST, changed, text_of
from tests.app.forms.conftest import form_of, send

from .conftest import FOR_BETA, on_for, page

FOR_BETA_AND_ANN = on_for("user listed in BETA", "user is ann")


def warnings_of(reader=None, **values):
    consequences = ChangePlan(values).effects(reader).consequences
    return [consequence.text for consequence in consequences if consequence.is_warning]


def test_duplicate_is_named_when_it_comes_and_when_it_goes():
    assert warnings_of(BETA=["ann", "ben", "ann"]) == ["BETA now has ann more than once."]
    config.BETA = ["ann", "ben", "ann"]
    assert warnings_of(BETA=["ann"]) == ["BETA still has ann. Only a duplicate is removed."]
    assert warnings_of(BETA=["ann", "ann", "cyd"]) == []


def test_name_in_a_list_and_in_a_rule_has_to_leave_both():
    config.update({"BETA": ["ann", "ben"], "CHAT": FOR_BETA_AND_ANN})
    assert warnings_of(BETA=[]) == ["CHAT also names ann in a rule of its own."]
    assert warnings_of(CHAT=FOR_BETA) == [
        "A name that leaves these rules is still in the list BETA."
    ]
    assert warnings_of(BETA=["ann"]) == warnings_of(BETA=["ben"], CHAT=FOR_BETA) == []


def test_names_that_move_into_a_list_get_no_warning():
    config.update({"BETA": ["ann"], "CHAT": on_for("user is ann")})
    assert warnings_of(CHAT=FOR_BETA) == []


def test_exclusion_or_another_attribute_does_not_keep_the_name():
    rules = on_for("user listed in BETA", "org listed in BLOCKED", "org is ann", "user is not ann")
    config.update({"BETA": ["ann"], "CHAT": rules})
    assert warnings_of(BETA=[]) == []


def test_names_in_a_hidden_or_secret_setting_are_not_revealed(deploy):
    config.update({"BETA": ["ann"], "CHAT": FOR_BETA_AND_ANN, "CART": FOR_BETA_AND_ANN})
    deploy(CART=Setting(False, secret=True))
    assert warnings_of(BETA=[]) == ["CHAT also names ann in a rule of its own."]
    reader = User.objects.get(username="cyd")
    assert warnings_of(reader, BETA=[]) == warnings_of(reader, CHAT=FOR_BETA) == []


def test_new_customer_does_not_get_a_flag_that_is_switched_off():
    config.update({"BETA": ["ann"], "CHAT": FOR_BETA, "CART": FOR_BETA})
    config.switch_off("CHAT")
    assert warnings_of(BETA=["ben"]) == ["CHAT is switched off, so its rules do not apply now."]
    assert warnings_of(BETA=[]) == []


@pytest.mark.parametrize(("count", "is_cut"), [(20, False), (21, True)])
def test_last_warning_says_if_there_are_more(count, is_cut):
    warnings = warnings_of(CART=on_for(*(f"user is u{number}" for number in range(count))))
    assert len(warnings) == 20
    assert ("Further warnings are left out" in warnings[-1]) is is_cut


def test_removal_in_the_wrong_case_is_refused_unless_that_is_another_account():
    config.update({"BETA": ["ann", "Ann"], "BLOCKED": ["ann"], "CHAT": FOR_BETA})
    assert config.remove_items("BETA", "Ann")
    with pytest.raises(InvalidCommandError, match="BETA has ann, but not Ann"):
        config.remove_items("BETA", "Ann")
    assert not config.remove_items("BLOCKED", "Ann")
    User.objects.filter(username="ann").update(username="Ann")
    assert not config.remove_items("BETA", "Ann")


def test_conflict_page_shows_whom_the_colleague_has_removed(editor):
    config.BETA = ["ann", "ben"]
    form = editor.form(page("BETA"))
    config.remove_items("BETA", "ben")
    conflict = editor.post(page("BETA"), changed(form, value__BETA="ann\nben\ncyd"), 409)
    assert "Saved meanwhile ann Removed: ben." in text_of(conflict)


def test_conflict_page_names_no_item_of_a_secret(deploy, editor):
    deploy(KEYS=Setting([], type=list[str], secret=True))
    form = editor.form(page("KEYS"))
    config.KEYS = ["sesame"]
    conflict = editor.post(page("KEYS"), changed(form, value__KEYS="other"), 409)
    assert "sesame" not in conflict.text


def test_conflict_in_a_settings_form_names_the_edit_of_the_colleague():
    config.BETA = ["ann", "ben"]
    tab = form_of("BETA")()
    config.BETA = ["ann", "ada"]
    (error,) = send(tab, BETA="ann\nben\ncyd").errors["BETA"]
    assert "Added: ada. Removed: ben. Make the same edit here" in error


def test_hidden_list_that_only_keeps_people_out_does_not_block_a_removal():
    config.CHAT = Conditional(False, {"user listed in BLOCKED": False, "user is ann": True})
    reader = User.objects.get(username="cyd")
    assert not plan_items("CHAT", ["ann"], "user", adds=False, reader=reader).is_empty


def test_edit_of_a_list_does_not_name_the_flags_of_another_list():
    config.update({"CHAT": FOR_BETA, "CART": on_for("user listed in BLOCKED")})
    (consequence,) = ChangePlan({"BETA": ["ann"]}).effects().consequences
    assert consequence.text == "This also changes who gets what in CHAT, whose rules name BETA."


def test_list_of_organisations_is_not_compared_with_the_users():
    config.update({"CHAT": FOR_BETA, "CART": on_for("org listed in BLOCKED")})
    assert warnings_of(BLOCKED=["acme"]) == []


def test_list_that_stays_the_same_changes_no_flag():
    config.update({"BETA": ["ann"], "CHAT": FOR_BETA})
    assert not ChangePlan({"BETA": ["ann"]}).effects().consequences


def test_name_can_leave_a_flag_whose_list_is_missing(deploy, editor):
    config.CHAT = FOR_BETA_AND_ANN
    deploy(BETA=None)
    assert not any("still in the list" in text for text in warnings_of(CHAT=FOR_BETA))
    assert "CHAT" in editor.text(LIST)


def test_flag_that_is_no_longer_declared_does_not_count(deploy):
    config.CHAT = FOR_BETA
    deploy(CHAT=None)
    assert not ChangePlan({"BETA": ["nobody"]}).effects().consequences

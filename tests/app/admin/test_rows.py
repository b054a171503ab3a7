"""The words of one row of the list, and of the sentence beside Save, without their pages."""

import datetime as dt

import pytest
import time_machine
from django import forms
from django.core.validators import MaxValueValidator, MinValueValidator

from raft_config import Conditional, Setting, config, history, rollouts
from raft_config.admin.review.change_preview import (
    EffectsInWords,
    without_repetitions,
    without_replaced,
)
from raft_config.admin.settings.details import SettingDetails
from raft_config.admin.settings.row import Row
from raft_config.admin.settings.summary import Summary
from raft_config.admin.showing.wording import WORDING
from raft_config.exceptions import AwaitingApprovalError
from raft_config.forms.inputs import field_of
from raft_config.history.states import current_state
from raft_config.schema import declared
from raft_config.writing.forecasting.consequences import Consequence, ConsequenceKind
from raft_config.writing.forecasting.trial import Present
from raft_config.writing.planning.overlaps import as_edit_of_end
from raft_config.writing.planning.plan import ChangePlan
from raft_config.writing.planning.schedule_changes import plan_edit

MONDAY = dt.datetime(2030, 1, 7, tzinfo=dt.timezone.utc)


@pytest.fixture(autouse=True)
def declare(configured, settings, update_raft_config):
    def declare(setting):
        declared = {"KEY": setting, "FEE": Setting(5)}
        update_raft_config(SETTINGS=declared)

    settings.TIME_ZONE = "UTC"
    declare(Setting(10))
    with time_machine.travel(MONDAY, tick=False):
        yield declare


def at(hours):
    return hours and MONDAY + dt.timedelta(hours=hours)


def details(user=None, **more):
    last = history.latest().get("KEY")
    return SettingDetails(current_state("KEY"), declared()["KEY"], last, user, **more)


def line():
    summary = Summary(details())
    return "".join(piece.text for piece in summary.line_pieces), summary.more


# -- the state


def test_value_with_a_plan_is_followed_by_that_plan():
    config.set("KEY", 20, apply_at=at(3))
    assert line() == ("10", "20 from today 03:00")


def test_temporary_value_is_followed_by_its_end():
    config.set("KEY", 20, expires_at=at(3))
    assert line() == ("20", "until today 03:00, then 10")


def test_value_without_a_plan_is_for_everybody():
    assert line() == ("10 for everybody", "")


def test_request_follows_the_value(declare, admin_user):
    declare(Setting(10, approval=True))
    with pytest.raises(AwaitingApprovalError):
        config.set("KEY", 20, user=admin_user, comment="More")
    assert line() == ("10", "admin requests 20")
    assert not Summary(details()).needs_attention
    assert Summary(details(to_answer=current_state("KEY").requests)).needs_attention


def test_rule_with_a_missing_group_needs_a_person():
    assert Summary(details(missing=["It names a group that does not exist."])).needs_attention


def test_plan_of_a_setting_that_is_off_says_that_visitors_do_not_get_it():
    config.set("KEY", Conditional(20, {"staff": 1}), expires_at=at(2))
    config.set("KEY", 30, apply_at=at(3), expires_at=at(5))
    config.set("KEY", 40, apply_at=at(4))
    assert [fact.warning for fact in Summary(details()).facts] == [
        "",
        "The value 30 of KEY was to last until today 05:00, but ends today 04:00.",
        "",
    ]
    config.switch_off("KEY")
    assert [fact.warning for fact in Summary(details()).facts] == [
        "",
        "The value 30 of KEY was to last until today 05:00, but ends today 04:00.",
        "Visitors get it only once the setting is resumed.",
    ]
    missed = "30 from today 03:00 until 05:00; 40 from today 04:00"
    assert line() == ("20 for everybody", f"visitors will not get {missed}")


@pytest.mark.parametrize(
    ("validators", "limits"),
    [
        ((), ""),
        ((MaxValueValidator(50),), "at most 50"),
        ((MinValueValidator(lambda: 1), MaxValueValidator(50)), "at most 50"),
    ],
)
def test_limits_are_those_that_can_be_known(declare, validators, limits):
    declare(Setting(10, validators=validators))
    assert Row(details()).limits == limits


@pytest.mark.parametrize(
    ("setting", "folded"),
    [
        (Setting("Hello"), "Hello"),
        (Setting(None, type=str), "(empty)"),
        (Setting(None, type=list), "(empty)"),
    ],
)
def test_folded_input_shows_its_value(declare, setting, folded):
    declare(setting)
    assert Row(details()).folded == folded


# -- inputs


def input_of(declare, setting):
    declare(setting)
    return field_of("KEY", declared()["KEY"], declared()["KEY"].default, "value-KEY")


def test_duration_is_offered_in_the_unit_of_its_default(declare):
    def unit(setting):
        return input_of(declare, setting).widget.decompress(None)[1]

    assert unit(Setting(dt.timedelta(days=2))) == "d"
    assert unit(Setting(None, type=dt.timedelta)) == unit(Setting(dt.timedelta(0))) == "m"


def test_only_a_list_of_datetimes_names_the_time_zone(declare):
    assert "Time zone" in input_of(declare, Setting([], type=list[dt.datetime])).hint
    assert "Time zone" not in input_of(declare, Setting([], type=list[dt.date])).hint


def test_list_that_may_be_none_is_none_only_without_items(declare):
    field = input_of(declare, Setting(None, type=list[int] | None))
    assert (field.clean(" "), field.clean("7")) == (None, [7])


def test_json_that_may_be_a_list_is_not_typed_as_lines(declare):
    field = input_of(declare, Setting(["a"], type="json"))
    assert field.initial == '[\n  "a"\n]'
    assert field.clean('["2030-01-01"]') == ["2030-01-01"]


def test_json_that_may_be_none_can_be_emptied(declare):
    assert input_of(declare, Setting(None, type=dict)).clean(" ") is None


def test_choice_of_several_is_one_group_with_a_name(declare, editor):
    declare(Setting([], choices=[("a", "A"), ("b", "B")]))
    page = editor.get("/admin/raft_config/storedvalue/edit/?name=KEY").text
    assert page.count('<div role="group" aria-label="KEY">') == 1


# -- the sentence


def in_words(plan):
    return EffectsInWords(*plan.effects(None, WORDING), (plan.apply_at, plan.expires_at))


def temporary(value, start, end, **others):
    plan = ChangePlan({"KEY": value, **others}, apply_at=at(start), expires_at=at(end))
    return as_edit_of_end(plan, Present())


def shown(plan):
    return [
        (one.kind.value, one.text) for one in without_repetitions(plan.effects(None, WORDING)[1])
    ]


def test_sentence_of_a_single_temporary_value_has_its_period_and_what_returns():
    assert (
        in_words(temporary(20, 1, 9)).sentence()
        == "In force from today 01:00 until 09:00. Then back to 10."
    )


def test_sentence_quotes_the_returning_value_of_a_flag(declare):
    declare(Setting(default=True))
    plan = ChangePlan({"KEY": False}, expires_at=at(9))
    assert in_words(plan).sentence().endswith("Then back to “on”.")


def test_sentence_has_the_start_of_a_value_that_waits_for_a_shorter_one():
    temporary(20, 1, 4).propose()
    temporary(30, 2, 3).propose()  # 20 also returns at 03:00, but not because of the new change
    temporary(50, 5, 6).propose()
    sentence = in_words(temporary(20, 5, 9)).sentence()
    assert sentence == "In force from today 06:00 until 09:00. Then back to 10."


def test_sentence_of_a_temporary_value_among_others_has_only_its_own_period():
    temporary(20, 1, 9).propose()
    sentence = in_words(temporary(50, 2, 3)).sentence()
    assert sentence == "In force from today 02:00 until 03:00. Then back to 20."


def test_sentence_of_a_temporary_value_says_that_another_one_interrupts_it():
    longer = temporary(20, 1, 9).propose().index
    temporary(50, 2, 3).propose()
    assert in_words(plan_edit(longer, {"KEY": 25})).sentence() == (
        "In force from today 01:00 until 09:00. Another scheduled change interrupts that."
    )


def test_sentence_of_plans_that_change_nothing_is_no_timeline():
    temporary(10, 1, 9).propose()
    assert (
        in_words(temporary(10, 2, 3)).sentence()
        == "In force from today 02:00 until 03:00. Then back to 10."
    )


def test_sentence_says_once_what_several_settings_share():
    temporary(20, 1, 9).propose()
    sentence = in_words(temporary(50, 2, 3, FEE=6)).sentence()
    assert sentence == "2 settings change from today 02:00 until 03:00, and then go back."


def test_sentence_promises_no_return_if_one_of_the_settings_has_none():
    config.set("FEE", 7, apply_at=at(3))
    sentence = in_words(temporary(50, 2, 4, FEE=6)).sentence()
    assert sentence == "Scheduled from today 02:00 until 04:00."


def test_sentence_of_a_permanent_change_has_only_its_start():
    plan = ChangePlan({"KEY": 20}, apply_at=at(1))
    assert in_words(plan).sentence() == "In force from today 01:00."


def test_sentence_does_not_say_in_force_while_the_setting_is_switched_off():
    config.KEY = Conditional(10, {"staff": 1})
    config.switch_off("KEY")
    sentence = in_words(temporary(20, 1, 9)).sentence()
    assert sentence == "Scheduled from today 01:00 until 09:00."


def test_sentence_names_a_rollout_that_returns_without_its_rules():
    rollouts.start("KEY", 20, [("10 %", "1d")])
    sentence = in_words(temporary(Conditional(5), None, 9)).sentence()
    assert sentence.endswith("Then back to the roll-out of 20.")


def test_sentence_writes_a_flag_with_choices_like_any_other_choice(declare):
    declare(Setting(default=True, choices=[(True, "open"), (False, "closed")]))
    assert in_words(temporary(False, None, 9)).sentence().endswith("Then back to open.")


def test_sentence_does_not_quote_the_mask_of_a_flag(declare):
    def masked_field():
        return forms.BooleanField(required=False, widget=forms.PasswordInput)

    declare(Setting(default=True, type=masked_field))
    assert in_words(temporary(False, None, 9)).sentence().endswith("Then back to ********.")


def test_warnings_and_the_replaced_plan_are_not_in_the_sentence():
    edit = plan_edit(temporary(20, 1, 9).propose().index, {"KEY": Conditional(25, {"staff": 25})})
    found = in_words(edit)
    found.consequences.append(Consequence(ConsequenceKind.MUTED, "", "Nobody is notified."))
    assert found.sentence() == "In force from today 01:00 until 09:00. Then back to 10."
    assert [text for text in found.warnings if "driver" not in text] == [
        ("KEY: the rule for staff makes no difference, because it is 25 for everybody else too.")
    ]
    assert "cancels" not in [one.kind for one in without_replaced(found.consequences)]


def test_bar_takes_the_place_of_the_sentences_unless_a_setting_has_none():
    assert shown(temporary(20, 1, 9)) == [("timeline", "")]
    assert shown(temporary(20, 1, 9, FEE=6)) == [("timeline", "FEE"), ("timeline", "KEY")]
    assert [kind for kind, _text in shown(temporary(20, 1, 9, FEE=5))] == [
        "period",
        "returns",
        "returns",
        "timeline",
    ]


def test_row_says_that_a_scheduled_change_has_no_effect():
    config.set("KEY", 10, apply_at=at(3))
    assert line() == ("10", "its scheduled changes have no effect on visitors")


def test_only_a_change_with_a_time_is_warned_of_a_missing_driver(monkeypatch):
    monkeypatch.setattr(
        "raft_config.admin.review.change_preview.missing_driver", lambda: "No driver."
    )
    assert in_words(temporary(20, 1, 9)).warnings == ["No driver."]
    assert in_words(ChangePlan({"KEY": 20})).warnings == []


def test_period_is_said_in_words_if_there_is_no_bar():
    period = Consequence(ConsequenceKind.PERIOD, "", "In force from noon.")
    assert without_repetitions([period]) == [period]


def test_list_with_other_items_than_lines_can_hold_is_typed_as_json(declare):
    field = input_of(declare, Setting([{"a": 1}]))
    assert (field.initial.lstrip()[0], field.hint) == ("[", "")
    field = input_of(declare, Setting({"a": 1}))
    assert (field.initial.lstrip()[0], field.hint) == ("{", "")

"""How a given timeline is written: in a sentence, as a bar, and as data for programs."""

from dataclasses import replace
from datetime import datetime

import pytest

from raft_config import Conditional, Setting
from raft_config.history.forecast import Span, Timeline
from raft_config.history.timeline_text import (
    Wording,
    gaps_in_words,
    timeline_bar_segments,
    timeline_data,
    timeline_in_words,
)
from raft_config.live.rollout import Rollout, Step
from raft_config.live.setting_state import state_in
from raft_config.schema import MASK

TIMES = Wording(time="{:g}".format)
FOR_EDITORS = TIMES._replace(quotes_flags=True)
SETTINGS = {
    "FEE": Setting(0),
    "OPEN": Setting(default=False),
    "LAYOUT": Setting(default=False, choices=[(False, "List"), (True, "Grid")]),
    "HIDDEN": Setting(default=False, secret=True),
}


@pytest.fixture(autouse=True)
def _declared(set_raft_config):
    keys = ["for the tests only, and long enough for that"]
    set_raft_config(SETTINGS=SETTINGS, ENCRYPTION_KEYS=keys)


def state(name, value):
    _cleaned, text = SETTINGS[name].clean_with_text(value)
    return state_in(name, text)


def rolling_out(name, value):
    setting = SETTINGS[name]
    rollout = Rollout("id", setting.encode(value), before=None, steps=(Step("50 %", 60),))
    _value, first_step = setting.clean_with_text(Conditional(setting.default, {"50 %": value}))
    return state_in(name, rollout.added_to(first_step))


def unchanging(present):
    return Timeline(present.name, (Span(None, None, present),))


def rising_fee(*times):
    """The fee is 0 now, and rises by 1 at each of these times."""
    periods = zip([None, *times], [*times, None], strict=True)
    spans = []
    for fee, (start, end) in enumerate(periods):
        spans.append(Span(start, end, state("FEE", fee), schedule_id=fee))
    return Timeline("FEE", tuple(spans))


def test_value_of_a_flag_is_quoted_once_and_only_for_editors():
    for_staff = state("OPEN", Conditional(False, {"staff": True}))
    assert TIMES.quoted(state("OPEN", True)) == "on"
    assert FOR_EDITORS.quoted(state("OPEN", True)) == "“on”"
    assert FOR_EDITORS.quoted(for_staff) == "“For staff: on. Else: off.”"
    assert FOR_EDITORS._replace(lists_conditions=False).quoted(for_staff) == "“On for staff”"


def test_numbers_labels_and_masks_are_not_quoted():
    assert FOR_EDITORS.quoted(state("FEE", 3)) == "3"
    assert FOR_EDITORS.quoted(state("LAYOUT", True)) == "Grid"
    assert FOR_EDITORS.quoted(state_in("HIDDEN", None)) == MASK


def test_sentence_names_a_rollout_instead_of_its_rules():
    assert FOR_EDITORS.in_sentence(state("OPEN", True)) == "“on”"
    assert FOR_EDITORS.in_sentence(rolling_out("OPEN", True)) == "“on” for some visitors (roll-out)"
    assert FOR_EDITORS.in_sentence(rolling_out("FEE", 3)) == "the roll-out of 3"


def test_setting_in_a_rollout_is_not_said_to_stay():
    assert timeline_in_words(unchanging(state("FEE", 3))) == "FEE stays 3."
    assert timeline_in_words(unchanging(rolling_out("FEE", 3))) == "FEE is the roll-out of 3."


def test_value_from_the_environment_stays_despite_the_schedule(update_raft_config, monkeypatch):
    monkeypatch.setenv("SHOP_FEE", "9")
    update_raft_config(SETTINGS={"FEE": Setting(0, env="SHOP_FEE")})
    assert timeline_in_words(rising_fee(1, 2)) == "FEE stays 9."


def test_removed_setting_has_a_timeline_without_a_value():
    removed = unchanging(state_in("GONE", None))
    assert timeline_in_words(removed, FOR_EDITORS) == "GONE stays \N{EN DASH}."
    assert FOR_EDITORS.quoted(state_in("GONE", None)) == "\N{EN DASH}"
    assert timeline_data(removed) == [{"start": None, "end": None, "value": None}]


def test_long_bar_shows_the_changes_around_its_focus_and_counts_the_others():
    bar = timeline_bar_segments(rising_fee(*range(1, 31)), TIMES, focus=15)
    around = [str(fee) for fee in range(11, 22)]
    assert [part.value for part in bar] == ["0", "… 10 more changes", *around, "… 9 more changes"]


def test_longer_period_is_wider_in_the_bar():
    _present, *periods, _last = timeline_bar_segments(rising_fee(1, 2, 52, 152), TIMES)
    assert [period.width for period in periods] == [1, 2, 3]


@pytest.mark.parametrize(("group", "width"), [("Club", 1), ("Club" * 20, 3)])
def test_value_with_a_long_description_of_its_rules_is_wide_in_the_bar(group, width):
    timeline = rising_fee(1, 2, 1000)
    first, short, *others = timeline.changes
    with_rules = state("FEE", Conditional(1, {f"group is {group}": 2, f"user is {group}": 3}))
    changes = (first, replace(short, state=with_rules), *others)
    bar = timeline_bar_segments(replace(timeline, changes=changes), TIMES)
    assert bar[1].width == width


def test_value_that_never_changes_has_no_bar():
    assert timeline_bar_segments(unchanging(state("FEE", 3)), TIMES) == []


def test_permanent_value_that_a_temporary_one_replaces_at_its_start_never_takes_effect():
    requested = Span(2, None, state("FEE", 3))
    gap = Span(2, 5, state("FEE", 4))
    sentence = gaps_in_words(requested, [gap], TIMES)
    assert sentence == "The value 3 of FEE, scheduled for 2, never takes effect."


def test_programs_get_the_time_of_each_change():
    present, following = timeline_data(rising_fee(60))
    assert (present["start"], following["end"]) == (None, None)
    assert present["end"] == following["start"]
    assert datetime.fromisoformat(present["end"]).timestamp() == 60


def test_programs_get_the_rules_and_the_new_value_of_a_rollout():
    assert timeline_data(unchanging(rolling_out("FEE", 3))) == [
        {
            "start": None,
            "end": None,
            "value": 0,
            "when": [{"if": "50 %", "value": 3}],
            "rolls_out": 3,
        }
    ]

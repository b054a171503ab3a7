"""Timelines of a schedule that is given as data: their gaps, their sentences and their bars."""

from itertools import permutations

import pytest

from raft_config.history.forecast import Span, Timeline, machine_state_of, timeline_in
from raft_config.history.timeline_text import (
    Wording,
    changes_in_words,
    timeline_bar_segments,
    timeline_in_words,
)
from raft_config.live.rollout import Rollout, Step
from raft_config.live.setting_state import setting_state_of, state_in
from raft_config.schema import Conditional, Setting
from raft_config.state_machine import Command, State, apply, read_scheduled
from raft_config.state_machine.switching import switched_text

TIMES = Wording(time="{:g}".format)
FEE = Setting(5)


@pytest.fixture(autouse=True)
def _declared(set_raft_config):
    set_raft_config(SETTINGS={"FEE": FEE, "NOTE": Setting("")})


def text(value):
    return FEE.clean_with_text(value)[1]


def plan(value, start=None, end=None, **options):
    return {"values": {"FEE": text(value)}, "apply_at": start, "expires_at": end, **options}


def timeline(*commands):
    state = State()
    for index, fields in enumerate(commands, 1):
        state.apply_changes("", index, apply(state, Command(f"r{index}", **fields), index))
    return timeline_in(state, "FEE", 0.5)


def gaps(*commands):
    """Those of the first command."""
    (first,) = timeline(commands[0]).plans
    return [(gap.start, gap.end) for gap in timeline(*commands).gaps(first)]


@pytest.mark.parametrize(
    ("other", "expected"),
    [
        (plan(50, 3, 4, nests=True), []),
        (plan(50, 3, 9, nests=True), []),
        (plan(50, 3, 4), [(3, 4), (4, 9)]),
        (plan(50, 3, 12, nests=True), [(3, 9)]),
        (plan(50, 2, 9, nests=True), [(2, 9)]),
        (plan(7, 3), [(3, 9)]),
    ],
)
def test_only_an_interruption_after_which_a_sale_goes_on_is_no_gap(other, expected):
    assert gaps(plan(20, 2, 9), other) == expected


def test_interruption_is_a_gap_if_the_sale_does_not_come_back():
    assert gaps(plan(20, 2, 9), plan(50, 3, 5, nests=True), plan(7, 5)) == [(3, 5), (5, 9)]


def test_interruption_is_no_gap_if_the_sale_comes_back_for_a_while():
    assert gaps(plan(20, 2, 9), plan(50, 3, 4, nests=True), plan(7, 5)) == [(5, 9)]


def test_plans_are_in_the_order_of_their_start_also_if_one_has_to_wait():
    found = timeline(plan(50, 2, 4, nests=True), plan(20, 2, 9), plan(7, 12))
    assert [span.state.value for span in found.plans] == [50, 20, 7]
    assert (
        timeline_in_words(found, TIMES)
        == "FEE is 5 until 2, then 50 until 4, then 20 until 9, then 5 until 12, then 7."
    )


def test_value_that_is_replaced_at_its_start_does_not_follow_anything():
    found = timeline(plan(7, 3), plan(8, 3))
    assert [span.state.value for span in found.after(found.changes[0])] == [8]


@pytest.mark.parametrize(
    ("other", "is_alike"),
    [((20, 2, 9), True), ((20, 2, 8), False), ((21, 2, 9), False), ((20, 2), False)],
)
def test_timelines_are_alike_only_with_the_same_values_at_the_same_times(other, is_alike):
    assert timeline(plan(20, 2, 9)).has_spans_of(timeline(plan(*other))) is is_alike


def test_change_of_the_conditions_of_a_setting_that_is_off_begins_no_span():
    first, second = (text(Conditional(5, {"staff": value})) for value in (1, 2))
    off = [state_in("FEE", switched_text(kept, off=True)) for kept in (first, second)]
    assert len(Timeline("FEE", (Span(None, 3, off[0]), Span(3, None, off[1]))).spans) == 1


def test_bar_marks_the_planned_parts_and_those_of_a_sale_that_goes_on():
    bar = timeline_bar_segments(timeline(plan(20, 2, 9), plan(50, 3, 4, nests=True)), TIMES)
    assert [(part[0], part[1], part[3]) for part in bar] == [
        ("5", "now", False),
        ("20", "from 2", True),
        ("50", "from 3", True),
        ("20", "from 4", True),
        ("5", "from 9", False),
    ]


def test_short_line_ends_after_three_changes():
    found = timeline(*(plan(value, value) for value in (6, 7, 8, 9)), plan(20, 10, 11))
    assert changes_in_words(found, TIMES) == "6 from 6; 7 from 7; 8 from 8; …"


def test_conditions_are_listed_in_a_sentence_and_summed_up_in_a_short_line():
    state = state_in("FEE", text(Conditional(6, {"staff": 1})))
    assert TIMES.quoted(state) == "“For staff: 1. Else: 6.”"
    assert TIMES._replace(lists_conditions=False).quoted(state) == "1 for staff, else 6"
    assert TIMES.quoted(state_in("FEE", None)) == "5"
    assert TIMES.quoted(state_in("GONE", None)) == "\N{EN DASH}"


def test_text_from_right_to_left_is_isolated_only_for_a_browser():
    hebrew, for_browser = "שלום", TIMES._replace(isolates=True)
    for value in (hebrew, Conditional("", {"staff": hebrew})):
        state = state_in("NOTE", Setting("").clean_with_text(value)[1])
        assert "\N{POP DIRECTIONAL ISOLATE}" in for_browser.quoted(state)
        assert "\N{POP DIRECTIONAL ISOLATE}" not in TIMES.quoted(state)


def test_rollout_that_a_plan_replaces_with_the_same_rules_is_a_span_of_its_own():
    plain = text(Conditional(5, {"50 %": 3}))
    rollout = Rollout(id="one", value=text(3), steps=(Step("50 %", 86400),), before=None).added_to(
        plain
    )

    def count(*texts):
        first, second = (state_in("FEE", stored) for stored in texts)
        return len(Timeline("FEE", (Span(None, 3, first), Span(3, None, second))).spans)

    off_plain, off_rollout = (switched_text(stored, off=True) for stored in (plain, rollout))
    assert (count(rollout, plain), count(rollout, rollout)) == (2, 1)
    assert (count(off_rollout, off_plain), count(off_rollout, plain)) == (1, 2)
    assert count(rollout, off_plain) == 2


def test_timeline_of_a_setting_has_the_ends_of_its_state():
    state = State()
    for index, fields in enumerate([plan(20, None, 9), plan(50, None, 3, nests=True)], 1):
        state.apply_changes("", index, apply(state, Command(f"r{index}", **fields), index))
    pending = map(read_scheduled, state.scheduled.values())

    assert (
        machine_state_of(setting_state_of("FEE", state.values, pending)).scheduled
        == state.scheduled
    )


def test_salt_does_not_make_another_value():
    salted = text(Conditional(5, {"50 %": 3}, "other"))
    assert state_in("FEE", salted).has_value_of(state_in("FEE", text(Conditional(5, {"50 %": 3}))))


@pytest.mark.parametrize(("stored", "count"), [(FEE.encode(5), 1), (Setting("").encode("free"), 2)])
def test_default_is_the_same_as_its_value_but_not_as_one_that_cannot_be_read(stored, count):
    for first, second in permutations([state_in("FEE", stored), state_in("FEE", None)]):
        assert len(Timeline("FEE", (Span(None, 3, first), Span(3, None, second))).spans) == count

"""One more scheduled change replays only the part of a long schedule that it can meet."""

from __future__ import annotations

import logging
import random
from unittest import mock

import pytest
from django.core.exceptions import ValidationError

from raft_config import Conditional, Setting, config
from raft_config.history import nearby, records
from raft_config.live import setting_state
from raft_config.node import due_changes
from raft_config.schema.stored_format import typed_text
from raft_config.state_machine import Command, State, apply
from raft_config.writing.forecasting.change_effects import effects_of
from raft_config.writing.forecasting.consequences import ConsequenceKind
from raft_config.writing.forecasting.later_values import check_later_values
from raft_config.writing.forecasting.trial import Present

from .sales import at

pytestmark = pytest.mark.usefixtures("wait")

CASES = 100


@pytest.fixture(autouse=True)
def _settings(deploy):
    deploy(LIMIT=Setting(100))


def fee_is_within_limit(values):
    if values["FEE"] > values["LIMIT"]:
        raise ValidationError({"FEE": "It is above LIMIT."})


def schedule_hourly(hours, *, is_temporary=True):
    for hour in hours:
        end = at(hour + 1) if is_temporary else None
        config.set("FEE", hour, apply_at=at(hour), expires_at=end)


def work_of(write):
    """How many scheduled changes are replayed, and how many are turned into a state."""
    with (
        mock.patch.object(due_changes, "apply", wraps=apply) as replay,
        mock.patch.object(setting_state, "Planned", wraps=setting_state.Planned) as decode,
    ):
        write()
    return replay.call_count, decode.call_count


@pytest.mark.parametrize("is_temporary", [True, False])
@pytest.mark.parametrize("clean", [None, fee_is_within_limit])
def test_work_does_not_grow_with_the_schedule(update_raft_config, clean, is_temporary):
    update_raft_config(CLEAN=clean)
    config.set("FEE", Conditional(5, {"staff": 0}))
    config.set("LIMIT", 90, apply_at=at(1))
    schedule_hourly(range(1, 15), is_temporary=is_temporary)
    early = work_of(lambda: schedule_hourly([15], is_temporary=is_temporary))
    schedule_hourly(range(16, 30), is_temporary=is_temporary)
    assert work_of(lambda: schedule_hourly([30], is_temporary=is_temporary)) == early
    assert all(early)


def test_clean_does_not_replay_a_schedule_that_it_ignores(update_raft_config):
    update_raft_config(CLEAN=lambda values: values["LIMIT"])
    schedule_hourly(range(1, 4))
    assert work_of(lambda: config.set("LIMIT", 90)) == (0, 0)


def test_clean_may_fail_for_values_that_never_meet(update_raft_config):
    update_raft_config(CLEAN=lambda values: 1 / (values["LIMIT"] - values["FEE"]))
    config.set("FEE", 6, apply_at=at(1))
    config.set("LIMIT", 5, apply_at=at(2))
    with pytest.raises(ZeroDivisionError):
        config.set("LIMIT", 6, apply_at=at(3))


def test_clean_follows_a_setting_that_it_reads_only_later(update_raft_config):
    def clean(values):
        if values["BANNER"] == "sale":
            fee_is_within_limit(values)

    update_raft_config(CLEAN=clean)
    config.set("BANNER", "sale", apply_at=at(1))
    config.set("LIMIT", 10, apply_at=at(2))
    with pytest.raises(ValidationError, match="above LIMIT"):
        config.set("FEE", 20)


def test_value_after_a_distant_scheduled_rule_is_checked_with_that_rule(update_raft_config):
    config.set("FEE", Conditional(5, {"staff": 0}))
    config.set("FEE", Conditional(5, {"staff": 1}), apply_at=at(0.5))
    schedule_hourly(range(1, 15), is_temporary=False)
    config.set("LIMIT", 90, apply_at=at(30))
    seen = set()
    update_raft_config(CLEAN=lambda values: seen.add((values["FEE"], values["LIMIT"])))
    config.set("FEE", 50, apply_at=at(20))
    assert {fee for fee, limit in seen if limit == 90} == {50, 1}


def test_log_warns_of_an_overlap_but_has_no_partial_timeline(caplog):
    schedule_hourly(range(1, 20))
    with caplog.at_level(logging.INFO, logger="raft_config"):
        config.set("FEE", 50, apply_at=at(9.5), expires_at=at(10.5))
    assert "was to last until" in caplog.text
    assert "FEE is 5 until" not in caplog.text


def random_command(chance, *, is_scheduled):
    names = chance.choice([["FEE"], ["FEE"], ["LIMIT"], ["FEE", "LIMIT"]])
    values = {name: typed_text("int", chance.randrange(4)) for name in names}
    start = chance.randint(1, 30) if is_scheduled else 0
    hours = chance.choice([0, 1, 1, 1, 2, 3, 8])
    return Command(
        request_id=str(chance.random()),
        values=values,
        apply_at=at(start).timestamp() if start else None,
        expires_at=at(start + hours).timestamp() if hours else None,
        nests=bool(hours) and chance.random() < 0.5,
    )


def random_state(chance):
    state = State()
    for index in range(1, 21):
        command = random_command(chance, is_scheduled=chance.random() < 0.85)
        if chance.random() < 0.02:
            command = Command(str(index), switch={"FEE": True})
        state.apply_changes(command.request_id, index, apply(state, command, index))
    return state


def messages(command, state, *, needs_timelines):
    present = Present.of(state)
    present.needs_timelines = needs_timelines
    consequences = effects_of(command, present).consequences
    return [found.text for found in consequences if found.kind is not ConsequenceKind.TIMELINE]


def test_messages_are_those_of_the_whole_schedule(monkeypatch):
    monkeypatch.setattr(nearby, "SHORT_SCHEDULE", 0)
    for seed in range(CASES):
        chance = random.Random(seed)
        state = random_state(chance)
        command = random_command(chance, is_scheduled=True)
        expected = messages(command, state, needs_timelines=True)
        assert messages(command, state, needs_timelines=False) == expected, seed


def refusal(command, state, *, short_schedule):
    copy = State(dict(state.values), scheduled=dict(state.scheduled))
    with (
        mock.patch.object(nearby, "SHORT_SCHEDULE", short_schedule),
        mock.patch.object(records, "whole_state", return_value=copy),
    ):
        try:
            check_later_values(command, list(command.values))
        except ValidationError as error:
            return error.messages
    return []


def test_clean_refuses_the_same_as_with_the_whole_schedule(update_raft_config):
    update_raft_config(CLEAN=fee_is_within_limit)
    refusals = []
    for seed in range(CASES):
        chance = random.Random(seed)
        state = random_state(chance)
        command = random_command(chance, is_scheduled=True)
        refusals.append(refusal(command, state, short_schedule=100))
        assert refusal(command, state, short_schedule=0) == refusals[-1], seed
    assert any(refusals)
    assert not all(refusals)

"""The past, if the times in the history are not quite those of the changes."""

from datetime import timedelta
from unittest import mock

import pytest

from raft_config import config, history
from raft_config.state_machine import Note
from raft_config.writing.building import command_builder

from .conftest import day


def save(price, at):
    with mock.patch.object(command_builder, "build_note", return_value=Note(at)):
        config.PRICE = price


@pytest.mark.parametrize("below_a_microsecond", [2.4e-7, 7.2e-7])
def test_change_is_in_force_at_the_time_that_the_history_shows(wait_until, below_a_microsecond):
    wait_until(day(9))
    for price in (1, 2):
        save(price, day(price).timestamp() + below_a_microsecond)
    times = [change.changed_at_datetime for change in history.changes()]
    assert [config.at(time).PRICE for time in times] == [2, 1]


@pytest.mark.parametrize(
    "wrong_days",
    [[8], [365], [365, 366, 367, 368], [7, 8], [-365], [-2, -1]],
    ids=str,
)
def test_saves_with_a_wrong_clock_move_no_other_change(wait_until, wrong_days):
    wait_until(day(9))
    for price in (1, 2, 3):
        save(price, day(price).timestamp())
    for number in wrong_days:
        save(3, day(number).timestamp())
    for price in (4, 5, 6):
        save(price, day(price).timestamp())
    noons = [day(number) + timedelta(hours=12) for number in range(1, 7)]
    assert [config.at(noon).PRICE for noon in noons] == [1, 2, 3, 4, 5, 6]

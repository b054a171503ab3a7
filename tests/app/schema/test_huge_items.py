"""One huge item of a list is refused with a short message, and with little memory."""

from __future__ import annotations

import tracemalloc
from datetime import date, timedelta
from decimal import Decimal

import pytest
from django.core.exceptions import ValidationError

from raft_config.schema import Setting
from raft_config.schema.typed_input.size import most_items, require_room

DIGITS = "1" * 50_000


@pytest.mark.parametrize("item_type", [int, float, Decimal, date, timedelta])
@pytest.mark.parametrize("form", ["{}x", "{}x, 2", '"{}x", 2', "1,{}x"])
def test_message_is_short_and_memory_is_in_proportion(item_type, form):
    setting = Setting([], type=list[item_type])
    with pytest.raises(ValidationError):
        setting.parse(form.format("1"))  # imports and patterns are not to be counted
    tracemalloc.start()
    try:
        with pytest.raises(ValidationError) as raised:
            setting.parse(form.format(DIGITS))
        _current, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert len(raised.value.messages[0]) < 1000
    assert peak < 40 * len(DIGITS)


def test_number_with_two_meanings_is_not_repeated_in_full():
    with pytest.raises(ValidationError, match="…” has two meanings") as raised:
        Setting([], type=list[Decimal]).parse(f"{DIGITS},5")
    assert len(raised.value.messages[0]) < 1000


def test_values_of_a_dict_count_towards_the_size_before_it_is_encoded():
    require_room({"ids": [0] * 10})
    with pytest.raises(ValidationError, match="too large"):
        require_room({"ids": [0] * (most_items() + 1)})


def test_line_that_no_entry_could_hold_is_refused_before_it_is_split():
    with pytest.raises(ValidationError, match="too large"):
        Setting([], type=list[int]).parse(DIGITS * 100 + ", 2")

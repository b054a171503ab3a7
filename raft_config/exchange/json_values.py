"""Recognizes a JSON value that a client has read from us, and now sends back.

Some of our JSON would have two meanings as input: 250000 is how we print 250 ms, but it could be
seconds. If the setting has that value, there is no doubt.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ..live.setting_state import SettingState
from ..schema import Conditional
from ..schema.showing.formatting import json_value


def is_sent_back(state: SettingState, sent: object) -> bool:
    """Whether this is the JSON of the value, the default, a rule's value or a scheduled value."""
    setting = state.setting
    if setting is None or setting.is_secret:  # the answer would confirm a guess
        return False
    values = [setting.default, *_values_of(state)]
    return not isinstance(sent, bool) and sent in [json_value(setting, value) for value in values]


def _values_of(state: SettingState) -> Iterator[Any]:
    later_values = [later.given for later in state.later_values]
    for value in (state.in_force, state.given, *later_values):
        if isinstance(value, Conditional):
            yield value.value
            yield from (case_value for _condition, case_value in value.cases)
        else:
            yield value

"""The values and indexes that a page showed, which it posts back in a hidden field."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ..live.setting_state import SettingState, state_in
from ..schema import SchemaError, Setting
from ..schema.encryption import token_of
from ..schema.stored_format import parse_cases, without_mark
from ..schema.strict_json import MAX_INTEGER, parse_json
from .unreadable import decode_each, may_show


@dataclass(frozen=True, slots=True)
class Shown:
    """What a page showed of a setting. The index is 0 for a default; a secret has no `text`.

    A default is recorded too: a deployment may change it while the page is open.
    """

    index: int
    text: str | None

    def was_rewritten_to(self, present: Shown) -> bool:
        """Whether the value has followed a renamed user or group since. That keeps its index."""
        if not (self.index and self.index == present.index and self.text and present.text):
            return False
        try:
            return self.text != present.text and parse_cases(self.text) != parse_cases(present.text)
        except SchemaError:  # written by a later release
            return False


def dump_shown(shown: Mapping[str, Shown]) -> str:
    """As JSON: {"LIMIT": [5, "..."]}."""
    pairs = {name: [state.index, state.text] for name, state in shown.items()}
    return json.dumps(pairs, ensure_ascii=False)


def load_shown(sent: str | None) -> dict[str, Shown] | None:
    """Parse the output of `dump_shown`; return None if it is malformed."""
    try:
        return {name: _parse_pair(name, pair) for name, pair in parse_json(sent or "{}").items()}
    except (SchemaError, AttributeError, TypeError, ValueError):
        return None


def _parse_pair(name: str, pair: Any) -> Shown:
    index, text = pair
    if not isinstance(index, int) or isinstance(index, bool) or not 0 <= index <= MAX_INTEGER:
        raise ValueError(index)
    if not isinstance(text, str | None) or state_in(name, text).is_off:
        raise TypeError(text)
    if text is not None and token_of(text) is not None:  # a forged field could reveal a secret
        raise ValueError("encrypted")
    return Shown(index, text)


def shown_state(setting: Setting[Any], state: SettingState) -> Shown:
    """What a page shows of a setting. If it is switched off, that is the value it will resume."""
    text = without_mark(state.value_text)
    if setting.is_secret:
        return Shown(state.index, None)
    if (
        text is None
        or token_of(text) is not None
        or (state.problem and not may_show(setting, text))
    ):
        text = setting.encode(state.value)
    return Shown(state.index, text)


def decode_shown(setting: Setting[Any], text: str | None) -> Any:
    """Decode an encoded value, perhaps to an `UnreadableValue`; None gives the default."""
    if text is None:
        return setting.default
    try:
        return setting.decode(text)
    except SchemaError:
        return decode_each(setting, text).value

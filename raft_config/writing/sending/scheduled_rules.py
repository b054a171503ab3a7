"""After a write, updates the rules of scheduled base values; see `building.copied_rules`."""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from django.db import Error as DatabaseFailure

from ...conf import get_config
from ...history import records
from ...history.states import current_states, may_be_scheduled
from ...schema import Conditional, declared
from ...state_machine import Rewrite, has_conditions, inner_texts
from ..building.command_builder import Author
from ..building.copied_rules import copying_ids, texts_with_present_rules
from . import delivery
from .large_changes import split_rewrite

Copies = Mapping[str, set[int]]
"""The settings to update after a write, each with its `copying_ids` from before the write."""


def copies_to_update(new_values: Mapping[str, Any]) -> Copies:
    """Call this before the write. Most writes cannot affect a copy, and need nothing afterwards."""
    values = {name: new_values[name] for name in declared().keys() & new_values}
    copies: dict[str, set[int]] = {}
    for name, value in values.items():
        if isinstance(value, Conditional) and value.cases:
            copies[name] = set()  # somebody may be scheduling a base value just now
    with suppress(DatabaseFailure):  # the write itself reports that
        if values and may_be_scheduled(values):
            names = {*copies, *_with_other_rules(values)}
            states = current_states(names) if names else {}
            copies = {name: copying_ids(state) for name, state in states.items()}
    return copies


def _with_other_rules(new_values: Mapping[str, Any]) -> list[str]:
    """The settings whose present, scheduled and new values may not all have the same rules."""
    state = records.whole_state()
    texts = {name: {inner_texts(state.text_of(name))[0]} for name in new_values}
    for row in state.scheduled.values():
        for name in row.values.keys() & texts.keys():
            texts[name].add(row.values[name])
    names = []
    for name, value in new_values.items():
        rules = set(map(_encoded_rules, texts[name]))
        if isinstance(value, Conditional):
            rules.add("")
        if len(rules) > 1:
            names.append(name)
    return names


def _encoded_rules(text: str | None) -> str:
    """Rules are stored before the type. A long schedule would be slow to decode."""
    return text.rpartition('"type":')[0] if text and has_conditions(text) else ""


def update_copied_rules(copies: Copies, author: Author) -> None:
    """Bring the scheduled values of these settings up to date. Raises as `config.set`.

    It starts from what is stored, so a retry or a later edit finishes what a failure has left.
    """
    if not (copies and may_be_scheduled(copies)):
        return
    sent: dict[str, str] = {}
    while True:
        texts = {}
        for name, state in current_states(copies).items():
            texts.update(texts_with_present_rules(state, copies[name]))
        if not texts or texts == sent:
            return
        rewrite = Rewrite(uuid.uuid4().hex, texts, note=author.note())
        for part in split_rewrite(rewrite, get_config().timing.max_command_bytes):
            delivery.submit(part, author.timeout_seconds)
        sent = texts  # look again, because somebody else may have edited the rules meanwhile

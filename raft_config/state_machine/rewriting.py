"""Maintenance that changes how a setting is stored, but not what it means.

A value keeps the index of the entry that set it. So a temporary value still ends, and a form that
was opened earlier can still be saved. Scheduled changes are rewritten together with the values.
Existing history records are not rewritten.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from .commands import Rewrite
from .state import Content, State
from .switching import inner_texts, is_off, off_text
from .values import Value


def text_key(name: str, text: str) -> str:
    """The key of an encoded value in `Rewrite.texts`. It is a hash: the value may be a secret."""
    return hashlib.sha256(json.dumps([name, text]).encode()).hexdigest()


def rewritten(state: State, command: Rewrite) -> State:
    """The values and scheduled changes after the command."""

    def text_for(name: str, text: str) -> str:
        if is_off(text):
            kept, meanwhile = inner_texts(text)
            return off_text(kept and text_for(name, kept), meanwhile and text_for(name, meanwhile))
        return command.texts.get(text_key(name, text), text)

    after = State()
    for name, value in state.values.items():
        if name not in command.removed:
            after.values[name] = Value(text_for(name, value.text), value.index)
    for schedule_id, row in state.scheduled.items():
        # A request is approved as a whole, so it keeps removed names, and becomes out of date.
        removed = () if row.is_request else command.removed
        kept = _without(row.values, removed)
        if kept or not row.values:
            texts = {name: text and text_for(name, text) for name, text in kept.items()}
            interrupts = _without(row.interrupts, command.removed)
            after.scheduled[schedule_id] = replace(row, values=texts, interrupts=interrupts)
    for name, former in sorted(command.renamed.items()):
        _merge_names(after, (name, *former))
    return after


def _merge_names(state: State, names: Sequence[str]) -> None:
    """Merge a renamed setting into `names[0]`. As in a read, the first name with a value wins."""
    current_name = names[0]
    stored_names = [name for name in names if name in state.values]
    # A temporary value may hide a value under a former name, which is restored when it ends.
    lasting = _first(state.lasting_text(name) for name in stored_names)
    winner = state.values[stored_names[0]] if stored_names else None
    for name in stored_names:
        del state.values[name]
    if winner:
        state.values[current_name] = winner

    for row in list(state.scheduled.values()):
        if row.values.keys().isdisjoint(names):
            continue
        name_in_row = next(name for name in names if name in row.values)
        interrupts = _without(row.interrupts, names)
        if name_in_row in row.interrupts:
            interrupts[current_name] = row.interrupts[name_in_row]
        ends_winner = winner is not None and row.end_of == winner.index
        # With overlapping values, the end may restore a temporary value, not the permanent one.
        if ends_winner and not row.interrupts.get(name_in_row):
            text = lasting
        else:
            text = _first(row.values.get(name) for name in names)
        texts = {**_without(row.values, names), current_name: text}
        state.scheduled[row.schedule_id] = replace(row, values=texts, interrupts=interrupts)


def _without(by_name: Mapping[str, Content], names: Collection[str]) -> dict[str, Content]:
    return {name: content for name, content in by_name.items() if name not in names}


def _first(texts: Iterable[str | None]) -> str | None:
    return next((text for text in texts if text is not None), None)

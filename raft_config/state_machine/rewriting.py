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
            return off_text(
                *(inner_text and text_for(name, inner_text) for inner_text in inner_texts(text))
            )
        return command.texts.get(text_key(name, text), text)

    found = State()
    for name, value in state.values.items():
        if name not in command.removed:
            found.values[name] = Value(text_for(name, value.text), value.index)
    for schedule_id, planned in state.scheduled.items():
        # A request is approved as a whole, so it keeps removed names, and becomes out of date.
        kept = _without(planned.values, () if planned.is_request else command.removed)
        if kept or not planned.values:
            texts = {name: text and text_for(name, text) for name, text in kept.items()}
            interrupts = _without(planned.interrupts, command.removed)
            found.scheduled[schedule_id] = replace(planned, values=texts, interrupts=interrupts)
    for name, former in sorted(command.renamed.items()):
        _merge_names(found, (name, *former))
    return found


def _merge_names(state: State, names: Sequence[str]) -> None:
    """Merge a renamed setting into `names[0]`. As in a read, the first name with a value wins."""
    stored = [name for name in names if name in state.values]
    # A temporary value may hide a value under a former name, which is restored when it ends.
    lasting = _first(state.lasting_text(name) for name in stored)
    values = [state.values.pop(name) for name in stored]
    if values:
        state.values[names[0]] = values[0]
    for planned in list(state.scheduled.values()):
        if not planned.values.keys().isdisjoint(names):
            is_end = bool(values) and planned.end_of == values[0].index
            known = next(name for name in names if name in planned.values)
            interrupts = _without(planned.interrupts, names)
            # With overlapping values, the end may restore a temporary value, not the permanent one.
            if known in planned.interrupts:
                interrupts[names[0]] = planned.interrupts[known]
                is_end = is_end and not planned.interrupts[known]
            text = lasting if is_end else _first(map(planned.values.get, names))
            texts = {**_without(planned.values, names), names[0]: text}
            merged = replace(planned, values=texts, interrupts=interrupts)
            state.scheduled[planned.schedule_id] = merged


def _without(by_name: Mapping[str, Content], names: Collection[str]) -> dict[str, Content]:
    return {name: content for name, content in by_name.items() if name not in names}


def _first(texts: Iterable[str | None]) -> str | None:
    return next((text for text in texts if text is not None), None)

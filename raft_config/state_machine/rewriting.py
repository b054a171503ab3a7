"""Maintenance: a setting is stored differently afterwards, but means the same.

A value keeps the index of the entry that set it. So a temporary value still ends, and a form that
was opened before can still be saved. What is scheduled is rewritten together with the values. The
history stays as it was.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from .commands import Rewrite
from .state import Scheduled, State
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
        # A request is approved as a whole, so it keeps removed names. They make it out of date.
        kept = _without(planned, () if planned.is_request else command.removed)
        if kept or not planned.values:
            texts = {name: text and text_for(name, text) for name, text in kept.items()}
            found.scheduled[schedule_id] = replace(planned, values=texts)
    for name, former in sorted(command.renamed.items()):
        _merge_names(found, (name, *former))
    return found


def _merge_names(state: State, names: Sequence[str]) -> None:
    """Merge a renamed setting into `names[0]`. As in a read, the first name with a value wins."""
    stored = [name for name in names if name in state.values]
    # A temporary value may hide that of a former name, which would come back at its end.
    lasting = _first(state.lasting_text(name) for name in stored)
    values = [state.values.pop(name) for name in stored]
    if values:
        state.values[names[0]] = values[0]
    for planned in list(state.scheduled.values()):
        if not planned.values.keys().isdisjoint(names):
            is_end = bool(values) and planned.end_of == values[0].index
            text = lasting if is_end else _first(map(planned.values.get, names))
            texts = {**_without(planned, names), names[0]: text}
            state.scheduled[planned.schedule_id] = replace(planned, values=texts)


def _without(planned: Scheduled, names: Collection[str]) -> Mapping[str, str | None]:
    return {name: text for name, text in planned.values.items() if name not in names}


def _first(texts: Iterable[str | None]) -> str | None:
    return next((text for text in texts if text is not None), None)

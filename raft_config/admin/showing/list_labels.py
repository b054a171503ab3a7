"""Calls the members of a named list by its label: “On for Beta testers”."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, NamedTuple

from ...live.segment_uses import is_visible
from ...schema import label_of, present_name, setting_of
from ...schema.conditions import Condition
from ...schema.conditions.operators import NEGATIONS
from ...schema.conditions.phrases import audience
from ...schema.showing.wording import isolated

_MARK: Final = "\0"
"""It encloses a list's name until the sentence is split. No value or rule can contain it."""


class Piece(NamedTuple):
    """A part of a sentence. With a `name`, it is the label of that list, and a link to it."""

    text: str
    name: str = ""


def labelled_audience(
    reader: Any, condition: Condition, write: Callable[[str], str] = label_of
) -> str:
    """Like `audience`. A list that is missing, or hidden from the reader, keeps its rule's text.

    So does "not listed in": in "except for all but A or B", nobody could tell what B gets.
    """
    clause, *others = condition.clauses
    if others or not clause.segment or clause.operator in NEGATIONS:
        return audience(condition)
    name = present_name(clause.segment)
    setting = setting_of(name)
    if setting is None or not setting.segment or not is_visible(name, reader):
        return audience(condition)
    return write(name)


def marked_audience(reader: Any, condition: Condition) -> str:
    """Like `labelled_audience`, for a sentence that is then passed to `pieces_of`."""
    return labelled_audience(reader, condition, write=lambda name: f"{_MARK}{name}{_MARK}")


def pieces_of(sentence: str) -> list[Piece]:
    pieces = []
    for place, text in enumerate(sentence.split(_MARK)):
        is_name = place % 2 == 1
        pieces.append(Piece(isolated(label_of(text)), text) if is_name else Piece(text))
    return pieces

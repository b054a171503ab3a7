"""Dataclasses as JSON and back, by nothing but their type hints."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Annotated

import pytest

from raft_config.core.encoding import Decoder, dump_json


class Colour(Enum):
    RED = "red"


def not_empty(value):
    if not value:
        raise ValueError("it is empty")


@dataclass(frozen=True)
class Part:
    name: Annotated[str, not_empty]
    weight: float = 0.5


@dataclass(frozen=True)
class Whole:
    parts: tuple[Part, ...]
    spare: Part | None = None
    data: bytes = b""
    colour: Colour = Colour.RED
    tags: frozenset[str] = frozenset()
    counts: Mapping[str, int] = field(default_factory=dict)
    is_new: bool = field(default=False, metadata={"key": "fresh"})
    derived: int = field(default=0, init=False)


WHOLE = Whole((Part("ü"),), None, b"\0\xff", Colour.RED, frozenset("cab"), {"x": 1}, is_new=True)
TEXT = (
    '{"parts":[{"name":"\\u00fc","weight":0.5}],"spare":null,"data":"AP8=","colour":"red",'
    '"tags":["a","b","c"],"counts":{"x":1},"fresh":true}'
)


def test_value_has_one_text_and_comes_back_from_it():
    assert dump_json(WHOLE) == TEXT
    assert Decoder().decode(Whole, json.loads(TEXT)) == WHOLE


def test_only_a_field_with_a_default_may_be_missing():
    found = Decoder().decode(Whole, {"parts": [], "spare": {"name": "a"}})
    assert found == Whole((), Part("a"))
    with pytest.raises(ValueError, match="name"):
        Decoder().decode(Whole, {"parts": [{"weight": 1}]})


def test_unknown_field_is_refused_unless_it_is_to_be_ignored():
    found = {"parts": [{"name": "a", "later": 1}]}
    with pytest.raises(ValueError, match="later"):
        Decoder().decode(Whole, found)
    assert Decoder(ignores_unknown=True).decode(Whole, found) == Whole((Part("a"),))


@pytest.mark.parametrize(
    ("change", "says"),
    [
        ({"parts": {}}, "a list"),
        ({"parts": [[]]}, "an object"),
        ({"spare": {"name": ""}}, "it is empty"),
        ({"spare": {"name": "a", "weight": True}}, "a number"),
        ({"data": "AP8"}, "padding"),
        ({"colour": "RED"}, "Colour"),
        ({"tags": "abc"}, "a list"),
        ({"counts": {"x": True}}, "an integer"),
        ({"fresh": 1}, "true or false"),
    ],
    ids=str,
)
def test_nothing_is_converted(change, says):
    with pytest.raises(ValueError, match=says):
        Decoder().decode(Whole, json.loads(TEXT) | change)


def test_check_of_a_type_holds_at_every_depth():
    with pytest.raises(ValueError, match="it is empty"):
        Decoder({str: not_empty}).decode(Whole, {"parts": [], "counts": {"": 1}})


@pytest.mark.parametrize("hint", [int | str, tuple[int, str]], ids=str)
def test_type_that_is_not_supported_is_refused_before_anything_is_read(hint):
    with pytest.raises(TypeError, match="cannot be read"):
        Decoder().decode(hint, 1)

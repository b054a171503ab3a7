"""A list of ids or names is checked as a whole, with the same result as item by item."""

import json
import random
import sys
from enum import IntEnum

import pytest
from django.core.exceptions import ValidationError
from django.utils.translation import gettext_lazy

from raft_config.forms.wrapped_fields import JSONTextField
from raft_config.schema import SchemaError, Setting, display, strict_json
from raft_config.schema.conditions.segments import NamedList
from raft_config.schema.lists.item_types import Items
from raft_config.schema.lists.list_text import ListText


class Size(IntEnum):
    SMALL = 1
    LARGE = 7


SETTINGS = [
    Setting([], type=list[int]),
    Setting([], type=list[str]),
    Setting(None, type=list[str] | None),
    Setting([], type=list[float]),
    Setting([], type=list["email"]),  # noqa: F821 - the name of a kind
    Setting([], type=list[Size]),
    Setting([1]),
    Setting(["a"]),
    Setting([]),
]
IDS = [0, 1, 7, 7, 42, 10**17]
NAMES = ["ada", "Ada", "bob@example.org", "7", "007", "a.b+c-d", "Zoë", "true", "1.5", "٣"]
ODD = [
    *(-3, 10**18, 2**63 - 1, 2**63, -(2**63), True, 1.0, None, [1], {"a": 1}, Size.LARGE),
    *("", " ", "null", "(empty)", "a, b", "a;b", '"a"', "[1]", "a\nb", "a\rb", " a", "a\t"),
    *("\0", "\ud83d", "\ude00", "\ufeffa", "1,000", "10.0.0.0/8", "::1", gettext_lazy("on")),
]


def random_list(chance):
    items = chance.choices(chance.choice([IDS, NAMES, IDS + NAMES]), k=chance.randrange(5))
    for _ in range(chance.choice([0, 0, 1, 2])):
        items.insert(chance.randint(0, len(items)), chance.choice(ODD))
    return items


def outcome(action):
    try:
        return ascii(action())
    except (SchemaError, ValidationError) as error:
        return f"refused: {error!a}"


def outcomes(seed):
    """What each reader and writer makes of one list."""
    chance = random.Random(seed)
    setting = chance.choice(SETTINGS)
    items = random_list(chance)
    stored = json.dumps({"type": "json", "value": items}, default=str)
    typed = chance.choice(["\n", "\r\n", "\r", "\n\n"]).join(map(str, items))

    def shown_input():
        field = setting.formfield(initial=setting.decode(stored))
        return JSONTextField(field, setting).initial

    def matches():
        lookup = NamedList(setting.decode(stored)).lookup_for("org")
        return [lookup.include(value) for value in (7, "7", "ADA", 1.5, "10.1.1.1", "0::1")]

    return [
        outcome(lambda: setting.decode(stored)),
        outcome(lambda: setting.clean_with_text(items)),
        outcome(lambda: setting.parse(typed)),
        outcome(lambda: display(setting, setting.decode(stored))),
        outcome(shown_input),
        outcome(matches),
    ]


@pytest.fixture
def visit_each_item(monkeypatch):
    def switch_off_shortcuts():
        is_flat = strict_json.is_flat
        for name, module in list(sys.modules.items()):
            if name.startswith("raft_config.") and vars(module).get("is_flat") is is_flat:
                monkeypatch.setattr(module, "is_flat", lambda _items: False)
        monkeypatch.setattr(strict_json, "_items_to_check", lambda items: items)
        monkeypatch.setattr(Items, "are_plain", lambda *_arguments: False)
        monkeypatch.setattr(ListText, "_are_written_plainly", lambda *_arguments: False)

    return switch_off_shortcuts


def test_values_and_errors_are_those_of_a_visit_of_each_item(visit_each_item):
    seeds = range(1000)
    as_a_whole = [outcomes(seed) for seed in seeds]
    visit_each_item()
    for seed in seeds:
        assert outcomes(seed) == as_a_whole[seed], seed
    refusals = sum(decoded.startswith("refused") for decoded, *_others in as_a_whole)
    assert min(refusals, len(seeds) - refusals) > len(seeds) / 4  # both kinds of list were tried


def test_decoded_list_is_not_shared_with_the_next_reader():
    setting = SETTINGS[0]
    items = [1, 2]
    cleaned, text = setting.clean_with_text(items)
    cleaned.append(3)
    setting.decode(text).append(4)
    assert items == setting.decode(text) == [1, 2]

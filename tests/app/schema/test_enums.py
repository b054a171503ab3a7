"""An Enum gives a setting its members and its choices, however it is declared."""

import enum

import pytest
from django import forms
from django.db.models import TextChoices

from raft_config.schema import SchemaError, Setting
from raft_config.schema.value_types.enums import label_of_member


class Mode(enum.Enum):
    SAFE = "safe"
    FAST = "fast"


class Size(TextChoices):
    SMALL = "s", "Small"


class Access(enum.Flag):
    READ = 1
    WRITE = 2


def choice_field():
    return forms.ChoiceField(choices=[("safe", "Careful")])


@pytest.mark.parametrize(
    ("setting", "text", "value"),
    [
        (Setting(None, type=Mode | None), "fast", Mode.FAST),
        (Setting(None, type="choice", choices=Mode), "fast", Mode.FAST),
        (Setting(None, type="choice", choices=Size), "s", Size.SMALL),
        (Setting([], choices=Mode), '["fast"]', [Mode.FAST]),
        (Setting([], choices=Size), '["s"]', ["s"]),
        (Setting(Mode.SAFE, type=choice_field), "safe", Mode.SAFE),
        (Setting(Mode.SAFE, type=forms.CharField), "other", "other"),
        (Setting(Access.READ), "3", Access.READ | Access.WRITE),
    ],
)
def test_value_is_a_member_where_the_declaration_asks_for_one(setting, text, value):
    assert repr(setting.parse(text)) == repr(value)


def test_choices_have_the_values_of_the_members_also_in_groups():
    grouped = [("Slow", [(Mode.SAFE, "Careful")]), (Mode.FAST, "Quick")]
    plain = [("Slow", [("safe", "Careful")]), ("fast", "Quick")]
    assert Setting(Mode.SAFE, choices=grouped).offered_choices == plain
    assert Setting(Mode.SAFE, choices=lambda: grouped).offered_choices() == plain
    assert Setting(Mode.SAFE, type=choice_field).offered_choices is None


def test_enum_whose_values_are_lists_is_refused():
    with pytest.raises(SchemaError, match="must all have one simple type"):
        _ = Setting(enum.Enum("Pair", {"ONE": (1, 2)}).ONE).kind


def test_empty_combination_of_flags_is_called_by_its_number():
    assert label_of_member(Access(0)) == "0"


def test_empty_list_of_members_has_a_type():
    assert not Setting([], type=list[Mode]).lacks_item_type
    assert Setting([]).lacks_item_type

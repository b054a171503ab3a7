"""A value survives a change of its type, and an item is read from each text that we print."""

import datetime as dt
import json
from decimal import Decimal
from enum import Enum
from uuid import UUID

import pytest
from django import forms
from django.core.exceptions import ValidationError
from django.core.validators import MaxValueValidator

from raft_config import Conditional, config, exchange, history, rollouts
from raft_config.forms.inputs import field_of
from raft_config.schema import Setting, display
from raft_config.schema.lists.item_types import SIMPLE_KINDS
from raft_config.schema.lists.list_text import ListText
from raft_config.schema.stored_format import typed_text
from raft_config.schema.value_types.kinds import ITEM_KINDS
from tests.app.cli.conftest import run

DAY = dt.date(2030, 1, 31)
ID = UUID("123e4567-e89b-12d3-a456-426614174000")
Size = Enum("Size", {"SMALL": "small", "LARGE": "large"})


@pytest.fixture
def declare(set_raft_config, tmp_path, transactional_db):
    def declare_fee(setting):
        set_raft_config(SETTINGS={"FEE": setting}, VERSION_FILE=str(tmp_path / "version"))

    return declare_fee


def read_as(new_type, old):
    """What a setting, a list and a dict of the new type read; "default" if they cannot."""
    old_type = type(old)
    changes = [
        (Setting(None, type=old_type), old, new_type),
        (Setting([], type=list[old_type]), [old], list[new_type]),
        (Setting({}, type=dict[str, old_type]), {"a": old}, dict[str, new_type]),
    ]
    return [
        Setting("default", type=declared).decode_or_default(setting.encode(value))
        for setting, value, declared in changes
    ]


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (4.9, Decimal("4.9")),
        (1.085, Decimal("1.085")),
        (Decimal("1.085"), 1.085),
        (Decimal("20.000"), 20),
        (20.0, 20),
        ("30", 30),
        ("4.90", Decimal("4.90")),
        ("0,5", 0.5),
        ("off", False),
        (1, True),
        (30, "30"),
        (1.085, "1.085"),
        (DAY, "2030-01-31"),
        (ID, str(ID)),
        ("2030-01-31", DAY),
        ("08:30", dt.time(8, 30)),
        (str(ID).upper(), ID),
    ],
)
def test_value_with_one_meaning_survives_a_change_of_its_type(old, new):
    assert repr(read_as(type(new), old)) == repr([new, [new], {"a": new}])


@pytest.mark.parametrize(
    ("old", "new_type"),
    [
        (4.9, int),
        ("1.000", int),
        ("1,500", Decimal),
        ("nan", float),
        ("thirty", int),
        ("", int),
        (2, bool),
        (True, int),
        (True, str),
        (30, dt.timedelta),
        ("03/04/2030", dt.date),
        (DAY, dt.datetime),
        (1, Size),
    ],
)
def test_any_other_value_gives_the_default(old, new_type):
    assert read_as(new_type, old) == ["default"] * 3


@pytest.mark.parametrize(
    ("old", "setting"),
    [
        (1, Setting("small", choices=[("small", "Small")])),
        (20.0, Setting(Decimal("0.2"), validators=[MaxValueValidator(1)])),
        (20.0, Setting(Decimal("0.2"), validators=[lambda share: 1 / (share - 20)])),
        (8000, Setting("10.0.0.1", type=forms.GenericIPAddressField)),
        ("1.500", Setting(Decimal(1))),
    ],
)
def test_converted_value_must_be_valid_as_input(old, setting):
    assert not setting.can_decode(Setting(old).encode(old))


def test_choice_survives_when_its_field_begins_to_coerce():
    setting = Setting(1, type=lambda: forms.TypedChoiceField(choices={1: "a", 2: "b"}, coerce=int))
    assert setting.decode(Setting("").encode("2")) == 2


def test_empty_text_becomes_none_only_where_that_is_a_value():
    empty = Setting("").encode("")
    assert Setting(1, type=int | None).decode(empty) is None
    assert not Setting({}, type="json").can_decode(empty)


def test_type_of_a_later_release_is_not_converted():
    assert not Setting(1).can_decode(typed_text("cents", "30"))


def test_rules_and_the_history_survive_too(declare):
    declare(Setting(None, type=float))
    config.FEE = Conditional(4.9, {"user is ann": 0.5, "user is ben": None})
    backup = run("export").out
    declare(Setting(None, type=Decimal))
    fees = [Decimal("4.9"), Decimal("0.5"), None]
    assert [config.context(user=user).FEE for user in ("cat", "ann", "ben")] == fees
    config.reset("FEE")
    exchange.plan_import(exchange.read_settings(backup.encode())).propose()
    assert [config.context(user=user).FEE for user in ("cat", "ann", "ben")] == fees
    assert '"decimal"' in history.changes()[0].new


@pytest.mark.parametrize(("end", "fee"), [(rollouts.next_step, "5.9"), (rollouts.take_back, "4.9")])
def test_rollout_can_end_under_the_new_type(declare, end, fee):
    declare(Setting(1.0))
    config.FEE = 4.9
    rollouts.start("FEE", 5.9, [("10 %", "1d")])
    declare(Setting(Decimal(1)))
    end("FEE")
    assert Decimal(fee) == config.FEE


ITEMS = {
    "bool": False,
    "int": 1085,
    "float": 1.085,
    "str": "1.085",
    "email": "ada@example.com",
    "url": "https://example.com/a,b",
    "colour": "#0080ff",
    "date": DAY,
    "datetime": dt.datetime(2030, 1, 31, 8, 30, 0, 5, tzinfo=dt.timezone.utc),
    "decimal": Decimal("1.085"),
    "time": dt.time(8, 30),
    "timedelta": dt.timedelta(milliseconds=1085),
    "uuid": ID,
}


def printed_forms(kind, item):
    single = Setting(None, type=kind)
    items = Setting([], type=f"list[{kind}]")
    forms = [single.write(item), display(single, item), items.to_json([item])[0]]
    if single.kind.stored != "text":  # a text is quoted on a line of a list
        forms.append(ListText(items.items).write_one(item))
    if kind != "timedelta":  # its number has no unit
        forms.append(single.to_json(item))
    return forms


@pytest.mark.parametrize("kind", SIMPLE_KINDS)
def test_item_is_read_from_each_printed_form_whether_it_is_sent_or_stored(kind):
    item = ITEMS[kind]
    containers = [
        (Setting([], type=f"list[{kind}]"), lambda item: [item]),
        (Setting({}, type=f"dict[str, {kind}]"), lambda item: {"a": item}),
    ]
    if kind in ITEM_KINDS:
        containers.append((Setting({"a": item}), lambda item: {"a": item}))
        containers.append((Setting([{"a": [item]}]), lambda item: [{"a": [item]}]))
    for printed in printed_forms(kind, item):
        for setting, around in containers:
            assert setting.clean_json(around(printed)) == around(item)
            stored = setting.decode(typed_text("json", around(printed)))
            assert stored == setting.clean(stored) == around(item)
            assert setting.parse(setting.write(stored)) == around(item)
        assert kind not in ITEM_KINDS or Setting([item]).clean_json([printed]) == [item]


def test_string_that_1_3_stored_is_imported_as_a_decimal(declare):
    declare(Setting({}))
    config.FEE = {"usd": "1.085"}
    backup = run("export").out
    config.reset("FEE")
    declare(Setting({"usd": Decimal(1)}))
    exchange.plan_import(exchange.read_settings(backup.encode())).propose()
    assert {"usd": Decimal("1.085")} == config.FEE


def test_number_that_a_person_types_into_a_dict_may_still_have_two_meanings():
    with pytest.raises(ValidationError, match="two meanings"):
        Setting({"hall": Decimal(1)}).parse('{"hall": "1.500"}')


@pytest.mark.parametrize(
    ("kind", "text", "problem"),
    [
        ("decimal", "1e999999", "fewer than 1000 digits"),
        ("timedelta", "999999999 days", "must be between"),
        ("datetime", "0001-01-01 00:00+01:00", "not a valid datetime"),
    ],
)
def test_item_that_cannot_be_stored_is_refused_with_the_reason(kind, text, problem):
    items = Setting([], type=f"list[{kind}]")
    values = Setting({}, type=f"dict[str, {kind}]")
    for enter in (
        lambda: field_of("A", items, [], "A", {"A": text}).clean(text),
        lambda: items.parse(text),
        lambda: items.clean_json([text]),
        lambda: values.parse(json.dumps({"a": text})),
    ):
        with pytest.raises(ValidationError, match=problem):
            enter()

"""The values within a dict keep their types."""

from __future__ import annotations

import html
import json
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from typing import Any

import pytest
from django.core.exceptions import ValidationError

from raft_config import config, exchange, history
from raft_config.exceptions import SchemaError
from raft_config.schema import Setting, display
from tests.app.cli.conftest import run
from tests.support.html_forms import read_form

PRICES = {"stalls": Decimal("45.00")}
INFERRED = Setting(PRICES)
DECLARED = Setting({}, type=dict[str, Decimal])
UNCHECKED = Setting(PRICES, type=dict[str, Any])
EDITOR = "/admin/raft_config/storedvalue/"
both = pytest.mark.parametrize("setting", [INFERRED, DECLARED])


class Mode(Enum):
    SAFE = "safe"


@both
def test_strings_and_numbers_become_exact_decimals(setting):
    prices = setting.parse('{"stalls": "49.90", "balcony": 31.10, "box": 80}')
    expected = {"stalls": Decimal("49.90"), "balcony": Decimal("31.10"), "box": Decimal(80)}
    assert repr(prices) == repr(expected)
    assert setting.clean_json(setting.to_json(prices)) == expected


@both
@pytest.mark.parametrize("text", ['"free"', "true", "[1]", '"1,500"', '"NaN"', '""'])
def test_other_value_is_refused_with_its_key(setting, text):
    typed = f'{{"box": {text}}}'
    with pytest.raises(ValidationError, match="box: "):
        setting.parse(typed)
    with pytest.raises(ValidationError, match="box: "):
        setting.clean_json(json.loads(typed))


def test_error_about_a_secret_names_no_key():
    with pytest.raises(ValidationError) as caught:
        Setting(PRICES, secret=True).parse('{"box": "free"}')
    assert "box" not in str(caught.value)


@both
def test_stored_form_is_that_of_any_dict(setting):
    assert setting.encode(PRICES) == UNCHECKED.encode(PRICES)


@both
def test_value_that_was_stored_without_its_type_is_read_with_it(setting):
    text = UNCHECKED.encode({"stalls": "49.90", "balcony": 31.1})
    assert setting.decode(text) == {"stalls": Decimal("49.90"), "balcony": Decimal("31.1")}


def test_stored_value_that_does_not_fit_stays_unless_the_type_is_declared():
    stored = {"stalls": "free", "box": None, "gallery": {"from": date(2030, 1, 1)}}
    assert INFERRED.decode(UNCHECKED.encode(stored)) == stored
    assert not DECLARED.can_decode(UNCHECKED.encode(stored))


def test_mixed_default_checks_only_its_typed_keys():
    setting = Setting({"fee": Decimal(1), "until": date(2030, 1, 1), "label": "x"})
    value = setting.parse('{"fee": 2.50, "until": "2031-02-03", "label": "7", "new": 1.5}')
    assert value == {"fee": Decimal("2.50"), "until": date(2031, 2, 3), "label": "7", "new": 1.5}


def test_types_are_found_at_any_depth():
    plans = Setting([{"name": "Basic", "fees": [Decimal(9)]}])
    value = plans.parse('[{"name": "17", "fees": [19.90, "5"]}]')
    assert repr(value) == repr([{"name": "17", "fees": [Decimal("19.90"), Decimal(5)]}])
    with pytest.raises(ValidationError, match="1 > fees > 2: Enter a number"):
        plans.parse('[{"fees": [1, "free"]}]')


@pytest.mark.parametrize(
    "value",
    [
        *(Decimal("1.500"), date(2030, 1, 31), timedelta(hours=36), "7", 7, Mode.SAFE),
        datetime(2030, 1, 31, tzinfo=timezone.utc),
    ],
)
def test_what_is_written_or_shown_is_read_back(value):
    setting = Setting({}, type=dict[str, type(value)])
    for text in (setting.write({"a": value}), display(setting, {"a": value})):
        assert "__type__" not in text
        assert repr(setting.parse(text)) == repr({"a": value})


def test_type_may_be_named():
    with pytest.raises(ValidationError, match="sales: Enter a valid email"):
        Setting({}, type="dict[str, email]").clean({"sales": "nobody"})


def test_type_that_cannot_be_checked_is_refused():
    with pytest.raises(SchemaError, match=r"dict\[str, Any\]"):
        _ = Setting({}, type=dict[str, list[int]]).kind


@pytest.fixture
def declare(set_raft_config, tmp_path, transactional_db):
    def declare_prices(setting):
        settings = {"PRICES": setting, "LIMIT": Setting(1)}
        set_raft_config(SETTINGS=settings, VERSION_FILE=str(tmp_path / "version"))

    return declare_prices


@both
def test_every_interface_stores_decimals(declare, admin_client, setting):
    declare(setting)
    typed = '{"stalls": "49.90", "balcony": 31.10}'
    form = read_form(admin_client.get(EDITOR).content.decode())
    body = {"value": json.loads(typed)}
    file = b"PRICES: {stalls: '49.90', balcony: 31.10}"
    for store in (
        lambda: admin_client.post(EDITOR, form | {"value-PRICES": typed}),
        lambda: admin_client.put("/api/settings/PRICES/", body, "application/json"),
        lambda: run("set", f"PRICES={typed}"),
        lambda: config.set("PRICES", json.loads(typed)),
        lambda: exchange.plan_import(exchange.read_settings(file)).propose(),
    ):
        store()
        assert history.changes()[0].new.count('"decimal"') == 2
        assert {"stalls": Decimal("49.90"), "balcony": Decimal("31.10")} == config.PRICES
        config.reset("PRICES")


def test_stored_value_that_does_not_fit_does_not_block_a_save_of_its_page(declare, admin_client):
    declare(UNCHECKED)
    config.PRICES = {"stalls": Decimal("49.90"), "box": "free"}
    declare(INFERRED)
    page = admin_client.get(EDITOR).content.decode()
    assert '"stalls": "49.90"' in html.unescape(page)
    admin_client.post(EDITOR, read_form(page) | {"value-LIMIT": "2"})
    assert [change.name for change in history.changes()] == ["LIMIT", "PRICES"]


@pytest.mark.parametrize(
    "other_plan",
    [{"fee": None}, {"fee": 0}, {}, {"fee": Decimal(1), "setup": Decimal(5)}],
    ids=["none", "zero", "missing", "further key"],
)
def test_key_has_its_type_although_the_plans_of_the_default_differ(other_plan):
    plans = [{"name": "Other", **other_plan}, {"name": "Pro", "fee": Decimal(9)}]
    typed = '{"name": "17", "fee": "49.90"}'
    expected = {"name": "17", "fee": Decimal("49.90")}
    assert Setting(plans).parse(f"[{typed}]") == [expected]
    by_name = Setting({plan["name"]: plan for plan in plans})
    assert by_name.parse(f'{{"new": {typed}}}') == {"new": expected}


@pytest.mark.parametrize("nothing", [0, None])
def test_new_key_has_the_type_of_the_others_although_one_is_empty(nothing):
    setting = Setting({"other": nothing, "pro": Decimal(9)})
    value = setting.parse('{"other": 3, "team": "49.90"}')
    assert repr(value) == repr({"other": 3, "team": Decimal("49.90")})


def test_number_beside_a_decimal_in_a_pair_stays_an_int():
    tiers = Setting([[0, Decimal(9)]])
    assert repr(tiers.parse("[[10, 8]]")) == "[[10, 8]]"


@pytest.mark.parametrize("other", ["none", {"a": 1}, 7])
def test_value_in_the_place_of_a_list_is_not_taken_apart(other):
    setting = Setting({"fees": [Decimal(1)]})
    assert setting.clean_json({"fees": other}) == {"fees": other}


def test_only_a_nullable_dict_may_be_left_empty():
    assert Setting(None, type=dict[str, Decimal]).parse("") is None
    with pytest.raises(ValidationError):
        INFERRED.parse("null")

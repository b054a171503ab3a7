"""The history gives programs Python values, and no secret."""

from decimal import Decimal

import pytest
from django.core.files.base import ContentFile

from raft_config import Conditional, Setting, config, history, rollouts
from raft_config.schema import MASK
from raft_config.schema.showing.masking import revealing_unknown


@pytest.fixture(autouse=True)
def deploy(set_raft_config, tmp_path, transactional_db):
    def deploy(**declared):
        set_raft_config(
            SETTINGS=declared,
            VERSION_FILE=str(tmp_path / "version"),
            ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
        )

    return deploy


def values():
    return [(change.old_value, change.new_value) for change in reversed(history.changes())]


def test_values_have_their_type_even_after_a_rename(deploy):
    deploy(FEE=Setting(Decimal("1.1")))
    config.FEE = Decimal("2.2")
    config.reset("FEE")
    deploy(COST=Setting(Decimal("1.1"), renamed_from=["FEE"]))
    assert values() == [(Decimal("1.1"), Decimal("2.2")), (Decimal("2.2"), Decimal("1.1"))]
    reset = history.latest(["COST"])["COST"]
    assert (reset.was_set, reset.is_set) == (True, False)


def test_rollout_and_switch_off_show_what_visitors_got(deploy):
    deploy(BETA=Setting(default=False))
    rollouts.start("BETA", value=True, steps=[("staff", "1h")])
    config.switch_off("BETA")
    for_staff = Conditional(value=False, when={"staff": True})
    assert values() == [(False, for_staff), (for_staff, False)]
    change = history.latest()["BETA"]
    assert (change.was_switched_off, change.is_switched_off, change.is_set) == (False, True, True)


def test_file_can_be_read(deploy):
    deploy(TERMS=Setting(None, type="file"))
    config.TERMS = ContentFile(b"Be nice", name="terms.txt")
    assert history.latest()["TERMS"].new_value.read() == b"Be nice"


def test_secret_stays_masked_whatever_is_declared_later(deploy):
    deploy(KEY=Setting("default", secret=True))
    config.KEY = "hidden"
    assert values() == [(MASK, MASK)]
    deploy(KEY=Setting(""))
    assert values() == [("", MASK)]
    deploy()
    assert values() == [(MASK, MASK)]


def test_value_of_another_type_is_masked_for_every_caller(deploy):
    deploy(FEE=Setting(""))
    config.FEE = "high"
    deploy(FEE=Setting(0))
    with revealing_unknown(is_allowed=True):  # as in a receiver that the admin calls
        assert values() == [(0, MASK)]


def test_default_is_a_copy(deploy):
    deploy(TAGS=Setting(["a"]))
    history.decode("TAGS", None).append("b")
    assert history.decode("TAGS", None) == ["a"]


def test_value_of_a_rule_that_cannot_be_read_is_masked(deploy):
    deploy(FEE=Setting(0))
    stored = '{"if":[["a rule from the future!","high"]],"type":"int","value":10}'
    decoded = history.decode("FEE", stored)
    assert decoded.value == 10
    assert [value for _condition, value in decoded.cases] == [MASK]

"""A scheduled base value follows the rules through other features, and `config.at` predicts it."""

import os

import pytest
from django.contrib.auth.models import User
from django.core.exceptions import ValidationError

from raft_config import Conditional, Setting, approvals, config, rollouts
from raft_config.background import compared_attributes, renames
from tests.app.approvals.conftest import filed

from .conftest import CLINICS, at, by_clinic, prices


def prices_at(step):
    return tuple(config.at(at(step)).context(clinic=clinic).PRICE for clinic in CLINICS)


def test_setting_that_is_renamed(update_raft_config, wait):
    config.PRICE = by_clinic(60, north=80)
    config.set("PRICE", 70, apply_at=at(2))
    update_raft_config(SETTINGS={"FEE": Setting(60, renamed_from="PRICE")})
    config.set_rule("FEE", "clinic is north", 85)
    predicted = [config.at(at(3)).context(clinic=clinic).FEE for clinic in CLINICS]
    wait(3)
    assert [config.context(clinic=clinic).FEE for clinic in CLINICS] == predicted == [85, 70, 70]


def test_user_who_is_renamed(wait, monkeypatch):
    monkeypatch.setattr(renames, "WAIT_SECONDS", 60)
    monkeypatch.setattr(compared_attributes, "LOAD_SECONDS", 60)
    user = User.objects.create(username="bob")
    config.PRICE = Conditional(60, {"user is bob": 50})
    config.set("PRICE", 70, apply_at=at(2))
    user.username = "robert"
    user.save()
    renames._executor(os.getpid()).shutdown()
    renames._executor.cache_clear()
    wait(3)
    assert [config.context(user=name).PRICE for name in ("robert", "bob")] == [50, 70]


def test_rollout_is_ended_without_leaving_its_share_behind(wait):
    config.PRICE = by_clinic(60, north=80)
    config.set("PRICE", 70, apply_at=at(2))
    rollouts.start("PRICE", 65, [("clinic is south", "1d")])
    config.set_rule("PRICE", "clinic is north", 85)
    assert prices() == (85, 65, 60)
    predicted = prices_at(3)
    wait(3)
    assert prices() == predicted == (85, 70, 70)


def test_rule_that_is_edited_while_the_value_waits_for_approval(update_raft_config, wait):
    for name in ("ada", "bob"):
        User.objects.create(username=name, is_staff=True, is_superuser=True)
    config.PRICE = by_clinic(60, north=80)
    update_raft_config(SETTINGS={"PRICE": Setting(60, approval=True)})
    approvals.approve(filed(config.set, "PRICE", 70, apply_at=at(2)), user="bob")
    number = filed(config.set_rule, "PRICE", "clinic is north", 85)
    assert prices_at(3) == (80, 70, 70)
    approvals.approve(number, user="bob")
    predicted = prices_at(3)
    wait(3)
    assert prices() == predicted == (85, 70, 70)


def test_clean_checks_the_rule_beside_the_scheduled_values(update_raft_config, wait):
    def clean(values):
        if values["PRICE"] > values["CAP"]:
            raise ValidationError("The price is above the cap.")

    update_raft_config(SETTINGS={"PRICE": Setting(60), "CAP": Setting(100)}, CLEAN=clean)
    config.PRICE = by_clinic(60, north=80)
    config.update({"PRICE": 70, "CAP": 90}, apply_at=at(2))
    with pytest.raises(ValidationError, match="above the cap"):
        config.set_rule("PRICE", "clinic is north", 95)
    config.set_rule("PRICE", "clinic is north", 85)
    predicted = prices_at(3)
    wait(3)
    assert prices() == predicted == (85, 70, 70)

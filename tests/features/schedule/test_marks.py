"""Which rules a scheduled value gets, in cases that the model of `layers.py` does not have."""

from raft_config import config, history

from .conftest import PAGE, at, by_clinic, when


def last_value():
    return history.timeline("PRICE").spans[-1].state.given


def test_base_value_after_a_scheduled_reset_gets_no_rule_that_is_added_meanwhile():
    config.PRICE = 65
    config.reset("PRICE", apply_at=at(2))
    config.set("PRICE", 70, apply_at=at(4))
    config.PRICE = by_clinic(65, north=80)
    assert last_value() == 70


def test_end_for_a_new_base_value_brings_back_only_the_base_value(editor):
    config.PRICE = by_clinic(60, north=80)
    config.PRICE = 50
    editor.send(PAGE, **when(end=4))
    config.set_rule("PRICE", "clinic is north", 85)
    assert last_value() == by_clinic(60, north=85)


def test_end_for_a_new_rule_brings_back_the_earlier_rule(editor):
    config.PRICE = by_clinic(60, north=80)
    config.PRICE = by_clinic(60, north=40)
    editor.send(PAGE, **when(end=4))
    assert last_value() == by_clinic(60, north=80)

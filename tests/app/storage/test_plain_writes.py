"""A leader lets plain values overwrite each other, but never a rule that their writers missed."""

import pytest

from raft_config.core.events import Propose
from raft_config.state_machine import (
    BOOKMARKS,
    Bookmark,
    Command,
    FireSchedule,
    MachineCommand,
    encode_command,
)
from raft_config.storage import transaction
from raft_config.storage.plain_writes import without_needless_expectations

from .helpers import leader, put
from .test_statements import acknowledged, taken_by

pytestmark = pytest.mark.django_db(transaction=True)

WITH_RULE = '{"if":[["staff",1]],"type":"int","value":1}'


def plain(number):
    return f'{{"type":"int","value":{number}}}'


def overwrite(number):
    """What a process sends that has seen no value of X yet."""
    return put("X", plain(number), expected={"X": 0}, expects_plain=True)


def propose(storage, *commands):
    taken_by(storage, Propose(commands), likely_durable=True)


def commit(storage):
    taken_by(storage, acknowledged(storage.load().last_log_index))


def applied_first(storage, earlier, command):
    propose(storage, *earlier)
    commit(storage)
    propose(storage, command)


def still_in_flight(storage, earlier, command):
    propose(storage, *earlier)
    propose(storage, command)


def in_the_same_group(storage, earlier, command):
    propose(storage, *earlier, command)


ORDERS = [applied_first, still_in_flight, in_the_same_group]
HARMLESS = {
    "plain values": [overwrite(1), overwrite(2)],
    "a rule of another setting": [overwrite(1), put("Y", WITH_RULE)],
    "a notification": [overwrite(1), encode_command(Bookmark("b", f"{BOOKMARKS}x", "1", 0))],
}
WITH_RULES = {
    "a rule": [put("X", WITH_RULE)],
    "a rule that a conflict leaves": [put("X", WITH_RULE), put("X", plain(1), expected={"X": 0})],
    "a switch-off": [encode_command(Command("off", switch={"X": True}))],
    "a scheduled rule": [put("X", WITH_RULE, apply_at=5.0), encode_command(FireSchedule.of(2, 6))],
}


@pytest.mark.parametrize("order", ORDERS)
@pytest.mark.parametrize("earlier", HARMLESS)
def test_plain_value_is_stored_at_its_first_attempt(order, earlier):
    storage = leader()
    order(storage, HARMLESS[earlier], overwrite(9))
    commit(storage)
    assert storage.values()["X"].text == plain(9)


@pytest.mark.parametrize("order", ORDERS)
@pytest.mark.parametrize("earlier", WITH_RULES)
def test_plain_value_conflicts_with_what_it_would_drop(order, earlier):
    storage = leader()
    order(storage, WITH_RULES[earlier], overwrite(9))
    commit(storage)
    assert storage.answer(f"X={plain(9)}").conflicts == ("X",)


@pytest.mark.parametrize(("index_of_y", "conflicts"), [(0, ("Y",)), (3, ())])
def test_plain_value_still_expects_what_a_check_has_read(index_of_y, conflicts):
    storage = leader()
    checked = put("X", plain(9), expected={"X": 0, "Y": index_of_y}, expects_plain=True)
    propose(storage, overwrite(1), put("Y", plain(2)), checked)
    commit(storage)
    assert storage.answer(f"X={plain(9)}").conflicts == conflicts


def test_rule_later_in_the_same_group_holds_up_only_the_values_after_it():
    storage = leader()
    propose(storage, overwrite(1), overwrite(2), put("X", WITH_RULE), overwrite(3))
    commit(storage)
    conflicts = [storage.answer(f"X={plain(number)}").conflicts for number in (1, 2, 3)]
    assert conflicts == [(), (), ("X",)]


def test_rule_behind_entries_that_are_too_large_to_load_is_kept(monkeypatch):
    monkeypatch.setattr(transaction, "APPLIED_AT_ONCE_BYTES", 1)
    storage = leader()
    still_in_flight(storage, [overwrite(1), put("X", WITH_RULE)], overwrite(9))
    commit(storage)
    assert storage.values()["X"].text == WITH_RULE


@pytest.mark.parametrize(
    ("earlier", "is_kept"),
    [
        (b'{"kind":"of a later release"}', True),
        (encode_command(MachineCommand("m", "orders", "1")), False),
    ],
)
def test_expectation_stays_only_after_a_command_that_may_change_settings(earlier, is_kept):
    commands = (overwrite(9),)
    admitted = without_needless_expectations(commands, lambda _names: {}, lambda: [earlier])
    assert (admitted == commands) is is_kept

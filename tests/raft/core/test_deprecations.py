"""A deprecated name keeps working. Its warning names the new one, and the line to change."""

import re
from contextlib import contextmanager

import pytest

from raft_config import Setting, exchange
from raft_config.core import corridor, effects, events, pipeline
from raft_config.state_machine import Note, Scheduled


@contextmanager
def advised_to_use(new_name):
    with pytest.warns(DeprecationWarning, match=f"{re.escape(new_name)} instead") as caught:
        yield
    files = [warning.filename for warning in caught if warning.category is DeprecationWarning]
    assert files == [__file__]


@pytest.mark.parametrize(
    ("old_module", "old", "new_module", "new"),
    [
        (corridor, "perform", pipeline, "perform"),
        (corridor, "Storage", pipeline, "Storage"),
        (effects, "News", effects, "Notification"),
        (events, "HearCommit", events, "ApplyCommit"),
        (exchange, "ImportPlan", exchange, "ChangePlan"),
    ],
)
def test_old_name_is_the_same_object(old_module, old, new_module, new):
    with advised_to_use(f"{new_module.__name__}.{new}"):
        assert getattr(old_module, old) is getattr(new_module, new)
    assert {old, new} <= set(old_module.__all__)  # for `import *`
    assert not hasattr(old_module, "nothing")


def test_old_attribute_has_the_same_value():
    with advised_to_use("Scheduled.end_of"):
        assert Scheduled(3, 1.0, {}, Note(), end_of=2).guard == 2


def test_old_argument_is_still_used(set_raft_config, tmp_path, transactional_db):
    set_raft_config(
        SETTINGS={"LIMIT": Setting(1)},
        VERSION_FILE=str(tmp_path / "version"),
    )
    totals = set()
    with advised_to_use("on_progress=..."):
        exchange.plan_import({"LIMIT": 2}, heard=lambda _done, total: totals.add(total))
    assert totals == {1}

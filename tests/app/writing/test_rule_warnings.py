"""A list without a declared type is saved with a warning about items of another type."""

import pytest

from raft_config import Conditional, Setting
from raft_config.writing.planning.plan import ChangePlan

WARNING = 'IDS: the default has items of type int, but these are not: ["17"].'


@pytest.mark.django_db(transaction=True)
@pytest.mark.parametrize(
    ("value", "warnings"),
    [
        ([2, "17"], [WARNING]),
        (Conditional([2], {"staff": ["17"]}), [WARNING]),
        ([2, 2.5], []),
        (None, []),
    ],
)
def test_only_items_of_another_type_are_named(set_raft_config, tmp_path, value, warnings):
    declared = {"IDS": Setting([1])}
    set_raft_config(SETTINGS=declared, VERSION_FILE=tmp_path / "version")
    consequences = ChangePlan({"IDS": value}).effects().consequences
    assert [one.text for one in consequences if one.is_warning] == warnings

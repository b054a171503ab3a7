"""Only an export replaces the rules of a setting, because no other file can hold them."""

import pytest

from raft_config import Conditional, Setting, config, exchange, history, rollouts
from raft_config.exchange.file_formats import read_settings

ADA = {"user is ada": 1}
FILES = {
    "shop.env": "FEE={}\n",
    "shop.csv": "name,value\nFEE,{}\n",
    "shop.json": '{{"FEE": {}}}',
    "shop.yaml": "FEE: {}\n",
}


@pytest.fixture(autouse=True)
def _site(set_raft_config, transactional_db):
    set_raft_config(SETTINGS={"FEE": Setting(5)})


def plan_for(name, value):
    return exchange.plan_import(read_settings(FILES[name].format(value).encode(), name))


def stored():
    state = history.timeline("FEE").spans[0].state
    return state.value, dict(state.cases)


@pytest.mark.parametrize("name", FILES)
def test_file_without_rules_changes_only_the_base_value(name):
    config.FEE = Conditional(6, ADA)
    assert plan_for(name, 6).unchanged == ("FEE",)
    plan_for(name, 7).propose()
    assert stored() == (7, ADA)


def test_file_that_repeats_the_base_value_does_not_end_a_rollout():
    rollouts.start("FEE", 8, [("10 %", "1d")])
    assert plan_for("shop.env", 5).is_empty


def test_export_replaces_the_rules():
    config.FEE = 6
    exported = exchange.export()
    config.FEE = Conditional(6, ADA)
    exchange.plan_import(exported).propose()
    assert stored() == (6, {})

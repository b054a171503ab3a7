"""A rule that makes no difference to anybody is saved with a warning, in every interface."""

from itertools import product
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raft_config import Conditional, Setting, config, rollouts
from raft_config.schema.conditions.redundancy import redundant_rules
from raft_config.writing.planning.plan import ChangePlan
from tests.app.cli.conftest import run

WARNING = "FLAG: the rule for staff makes no difference, because it is on for everybody else too."


@pytest.fixture
def site(set_raft_config, tmp_path, transactional_db):
    set_raft_config(
        SETTINGS={"FLAG": Setting(default=False)},
        VERSION_FILE=str(tmp_path / "version"),
    )


@pytest.mark.parametrize(
    ("base", "rules", "redundant"),
    [
        (1, {"staff": 1}, ["staff"]),
        (1, {"staff": True}, []),
        (0, {"staff": 1, "10 %": 0}, ["10 %"]),
        (0, {"staff": 0, "10 %": 1}, []),  # it keeps staff out of the share
        (0, {"10 %": 0, "20 %": 1}, []),  # it decides who is in the second share
        (0, {"user is ada": 0, "user is bob": 1}, ["user is ada"]),
        (0, {"group is a": 0, "group is b": 1}, []),  # a user may be in both
        (0, {"staff": 1, "authenticated": 1}, ["staff"]),
        (0, {"staff": 1, "group is a": 2, "authenticated": 1}, []),
        (0, {"staff": 1, "50 %": 1}, []),
        (0, {"staff": 1, "100 % of plan": 1}, []),  # a visitor may have no plan
        (0, {"not authenticated": 0, "staff": 1}, ["not authenticated"]),
        (0, {"language is de-ch": 1, "language is de": 1}, ["language is de-ch"]),
        (0, {"language is fr-ch": 1, "language is de": 1}, []),
        (0, {"user is ada": 1, "user is not ada": 1}, []),
        (0, {"plan is pro": 1, "plan starts with p": 1}, ["plan is pro"]),
        (0, {"ip is 10.0.0.0/8": 1, "ip starts with 10.0": 1}, []),
        (0, {"age at least 30 days": 1, "age at least 2": 1}, []),  # perhaps 2 years
    ],
)
def test_rule_is_redundant_only_if_nobody_would_miss_it(base, rules, redundant):
    assert list(map(str, redundant_rules(Conditional(base, rules)))) == redundant


CONDITIONS = ("staff", "not staff", "authenticated", "user is ada", "user is bob", "30 %", "100 %")
CONDITIONS += ("group is a", "staff and 40 %", "user is not ada", "50 % of group")
VISITORS = [
    SimpleNamespace(
        visitor_id=str(number or ""),
        attribute={"user": user, "authenticated": bool(user), "staff": staff, "group": groups}.get,
    )
    for user, staff, groups, number in product(
        ("ada", "bob", None), (False, True), ([], ["a"], ["b"]), range(8)
    )
    if user or not staff
]


@given(st.dictionaries(st.sampled_from(CONDITIONS), st.integers(0, 2), max_size=5))
def test_removing_the_redundant_rules_changes_the_value_of_no_visitor(rules):
    whole = Conditional(0, rules)
    redundant = set(map(str, redundant_rules(whole)))
    rest = Conditional(0, {text: value for text, value in rules.items() if text not in redundant})
    for visitor in VISITORS:
        assert whole.case_for(visitor, "salt")[1] == rest.case_for(visitor, "salt")[1]


@pytest.mark.usefixtures("site")
def test_python_and_the_command_line_warn(caplog):
    config.set("FLAG", Conditional(value=True, when={"staff": True}))
    assert WARNING in caplog.messages
    config.reset("FLAG")
    assert WARNING in run("set", "FLAG", "on", "--when", "staff", "on").lines[-1]


@pytest.mark.usefixtures("site")
def test_new_base_value_that_makes_a_kept_rule_redundant_gives_only_that_warning():
    config.set("FLAG", Conditional(value=False, when={"staff": True}))
    assert ChangePlan({"FLAG": True}).effects().as_data()["consequences"] == [
        {"kind": "redundant_rule", "name": "FLAG", "text": WARNING, "is_warning": True}
    ]


@pytest.mark.usefixtures("site")
def test_steps_of_a_rollout_give_no_warning(caplog):
    rollouts.start("FLAG", value=True, steps=[("staff", "1h"), ("authenticated", "1h")])
    rollouts.next_step("FLAG")
    assert "no difference" not in caplog.text

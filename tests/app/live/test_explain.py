"""`config.explain` and `list --user` give the value that code reads, and its reason."""

from contextlib import nullcontext
from dataclasses import replace
from unittest import mock

import pytest
from asgiref.sync import async_to_sync
from django.contrib.auth.models import User

from raft_config import Conditional, Setting, config
from raft_config.live.cache import latest
from raft_config.live.visitor.visiting import for_everybody
from raft_config.schema import MASK
from raft_config.testing import override_config

from ..cli.conftest import run


@pytest.fixture(autouse=True)
def ada(set_raft_config, tmp_path, transactional_db):
    set_raft_config(
        SETTINGS={"FEE": Setting(5), "TAGS": Setting(["a"]), "KEY": Setting("x", secret=True)},
        VERSION_FILE=str(tmp_path / "version"),
        ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
    )
    config.FEE = Conditional(6, {"language is de": 1, "staff": 0})
    return User.objects.create(username="ada", is_staff=True)


def test_visitor_is_a_user_a_request_or_attributes(ada, rf):
    explanation = config.explain("FEE", user=ada)
    assert (explanation.value, str(explanation)) == (0, "condition “staff”")
    assert [verdict.decides for verdict in explanation.verdicts] == [False, True]
    request = rf.get("/")
    request.user = ada
    assert async_to_sync(config.aexplain)("FEE", request) == explanation
    assert config.explain("FEE", language="de").value == 1
    assert not config.explain("FEE", user="ada").is_certain
    with pytest.raises(KeyError, match="no setting FEES"):
        config.explain("FEES")


@pytest.mark.parametrize("condition", ["staff", "language is en", "100 %", "node is node"])
def test_without_arguments_it_agrees_with_a_read_at_the_same_place(ada, condition):
    config.FEE = Conditional(6, {condition: 0})
    overrides = [{}, {"FEE": 9}, {"FEE": Conditional(8, {condition: 7})}]
    for values in overrides:
        for place in (nullcontext(), config.context(), config.context(user=ada), for_everybody()):
            with override_config(**values), place:
                assert config.explain("FEE").value == config.FEE


def test_reason_says_why_the_rules_do_not_apply(ada):
    assert config.explain("FEE").reason == "there is no visitor, so no condition holds"
    with override_config(FEE=9):
        assert config.explain("FEE", user=ada).reason == "overridden by a test"
    config.switch_off("FEE")
    assert config.explain("FEE", user=ada).reason == "switched off for everybody"


def test_reason_says_if_the_default_is_only_a_stand_in():
    not_loaded = replace(latest(), is_complete=False)
    with mock.patch("raft_config.live.pins.in_force", return_value=not_loaded):
        assert "cannot be loaded from the database" in config.explain("TAGS").reason


def test_earlier_failure_does_not_spoil_an_explanation(ada):
    with config.context(user=ada):
        with mock.patch.object(Conditional, "case_for", side_effect=RuntimeError):
            assert "cannot be evaluated" in config.explain("FEE").reason
        assert config.explain("FEE").condition == "staff"


def test_value_is_a_copy_and_a_secret_is_masked():
    config.explain("TAGS").value.append("b")
    assert (config.TAGS, config.explain("KEY").value) == (["a"], MASK)


def test_list_shows_all_values_of_one_visitor():
    assert run("list", "--user", "ada").lines == [
        "FEE = 0  (condition “staff”)",
        'TAGS = ["a"]  (the default)',
        f"KEY = {MASK}  (the default)",
    ]
    assert run("list", "--user", "ada", "--json").json[-1]["value"] == MASK
    (row,) = run("list", "--with", "language=de", "--changed", "--json").json
    assert (row["value"], row["condition"], row["is_certain"]) == (1, "language is de", True)
    assert "There is no user bob" in run("list", "--user", "bob").error


@pytest.mark.parametrize("salt", ["", "spring"])
def test_overridden_share_is_explained_with_the_salt_that_a_read_uses(salt):
    users = [f"user{number}" for number in range(30)]
    with override_config(FEE=Conditional(6, {"50 %": 0}, salt)):
        explained = [config.explain("FEE", user=user).value for user in users]
        assert explained == [config.context(user=user).FEE for user in users]
    assert set(explained) == {0, 6}


def test_json_has_null_where_no_condition_decides():
    rows = run("list", "--user", "ada", "--json").json
    conditions = {row["name"]: row["condition"] for row in rows}
    assert conditions == {"FEE": "staff", "TAGS": None, "KEY": None}

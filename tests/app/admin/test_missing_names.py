"""Rules that name a group, a user or an attribute that is gone."""

from django.apps import apps
from django.contrib.auth.models import Group, User

from raft_config import Conditional, config
from raft_config.writing.checking.missing_names import missing_names
from tests.app.cli.conftest import run

from .conftest import EDIT, LIST


def test_renamed_group_needs_attention_and_is_a_finding(editor):
    Group.objects.create(name="Earlybirds")
    config.LIMIT = Conditional(10, {"group is Earlybirds": 20})
    assert "Needs attention" not in editor.text(LIST)
    Group.objects.update(name="Beta testers")
    sentence = "Its rules name groups that do not exist on this site: “Earlybirds”."
    assert "Needs attention" in editor.text(LIST)
    assert sentence in editor.text(LIST)
    assert editor.text(f"{EDIT}?name=LIMIT").count("“Earlybirds”") == 1
    found = run("--json", command="raft_doctor").json["findings"]
    texts = [finding["text"] for finding in found if finding["code"] == "missing-names"]
    assert texts == [f"LIMIT may not reach the visitors that it is meant for. {sentence}"]


def test_each_setting_gets_its_own_missing_names_and_users_are_not_revealed():
    ada = User.objects.create(username="ada")
    values = {
        "A": Conditional(0, {"user is one of ada, ADA": 1, "5 % of plan": 2}),
        "B": Conditional(0, {"user is not a, b, c, d, e, f": 1}),
        "C": Conditional(0, {"user starts with x and 5 %": 1, "language is de": 1}),
        "D": Conditional(0, {"of a later release": 1}),
    }
    plan = "Its rules name attributes that visitors do not have: “plan”."
    assert missing_names(values) == {
        "A": ["Its rules name users who do not exist on this site: “ADA”.", plan],
        "B": ["Its rules name users who do not exist on this site: “a”, “b”, “c”, “d”, “e”, …."],
    }
    assert missing_names(values, ada) == {"A": [plan]}


def test_users_groups_and_attributes_of_one_name_are_told_apart(update_raft_config, admin_user):
    update_raft_config(CONTEXT=lambda _request: {"plan": None})
    Group.objects.create(name="sales")
    values = {"A": Conditional(0, {"user is sales": 1, "group is sales": 2, "plan is sales": 3})}
    assert missing_names(values, admin_user) == {
        "A": ["Its rules name users who do not exist on this site: “sales”."]
    }


def test_nothing_is_looked_up_for_rules_without_names(django_assert_num_queries):
    with django_assert_num_queries(0):
        assert missing_names({"A": Conditional(0, {"staff": 1, "language is de": 2})}) == {}


def test_nothing_is_missing_on_a_site_that_has_no_users_of_its_own(monkeypatch):
    monkeypatch.setattr(apps, "is_installed", lambda name: name != "django.contrib.auth")
    assert missing_names({"A": Conditional(0, {"user is ada": 1, "group is sales": 2})}) == {}

"""Conditions in a project that does not have `django.contrib.auth`."""

import sys

import pytest

from raft_config import Conditional, Setting, config
from raft_config.live.explanation import described_visitor
from raft_config.writing.checking.advice import warnings_about


@pytest.fixture(autouse=True)
def _project(transactional_db, settings, set_raft_config, tmp_path):
    set_raft_config(
        SETTINGS={"BETA": Setting(default=False)},
        CONTEXT=lambda request: {"country": request.headers.get("Country")},
        VERSION_FILE=str(tmp_path / "version"),
    )
    installed = settings.INSTALLED_APPS
    settings.INSTALLED_APPS = ["raft_config"]
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, "django.contrib.auth.models", None)  # importing it fails
        yield
    settings.INSTALLED_APPS = installed  # before the database is flushed


@pytest.mark.parametrize("condition", ["100%", "user is ada", "country is CH"])
def test_condition_is_saved_and_holds(condition):
    value = Conditional(value=False, when={condition: True})
    config.BETA = value
    assert config.context(user="ada", country="CH").BETA is True
    assert warnings_about(value) == []


def test_attribute_of_users_without_a_model_is_accepted(update_raft_config):
    update_raft_config(USER_CONTEXT=lambda user: {"plan": user.plan})
    config.BETA = Conditional(value=False, when={"plan is gold": True})
    assert config.context(plan="gold").BETA is True


def test_visitor_is_described_by_a_name_alone():
    assert described_visitor("ada", []).attribute("user") == "ada"

"""A setting that CONTEXT reads has the value that the same visitor gets anywhere else."""

from unittest import mock

import pytest
from django.contrib.auth.models import User
from django.http import HttpResponse
from django.test import RequestFactory

from raft_config import Conditional, Setting, config
from raft_config.conf.problem_log import OngoingProblems
from raft_config.flags import flag_is_active
from raft_config.live.visitor import visitors
from raft_config.middleware import settings_for_visitor
from raft_config.testing import override_config

ADA = User(username="ada")
READS = {
    "attribute": lambda _request: config.A,
    "function": lambda _request: lambda: config.A,
    "flag_is_active": lambda request: flag_is_active(request, "A"),
    "context": lambda request: config.context(request).A,
}


@pytest.fixture
def site(set_raft_config, tmp_path, monkeypatch):
    monkeypatch.setattr(visitors, "_logged", OngoingProblems())
    declared = {name: Setting(default=False) for name in "ABCDEF"}
    keys = {"SETTINGS": declared, "VERSION_FILE": str(tmp_path / "version")}
    return lambda **more: set_raft_config(keys, **more)


def on_for(**conditions):
    flags = {name: Conditional(False, {text: True}) for name, text in conditions.items()}
    return override_config(**flags)


def read(names, user=ADA):
    """The values of these flags in one request."""
    values = []

    def view(_request):
        values.extend(config[name] for name in names)
        return HttpResponse()

    request = RequestFactory().get("/")
    request.user = user
    settings_for_visitor(view)(request)
    return values


@pytest.mark.parametrize("way", READS)
@pytest.mark.parametrize("condition", ["user is ada", "country is CH"])
def test_flag_follows_its_rules_whichever_is_read_first(site, caplog, way, condition):
    site(CONTEXT=lambda request: {"country": "CH", "has_a": READS[way](request)})
    with on_for(A=condition, B="has_a"):
        assert read("AB") == read("BA") == [True, True]
    assert caplog.messages == []


def test_new_visitor_has_one_place_in_a_share_and_context_is_called_once(site):
    context = mock.Mock(side_effect=lambda _request: {"has_a": config.A})
    site(CONTEXT=context)
    with on_for(A="50 %", B="has_a"):
        context.reset_mock()
        pairs = {tuple(read("BA", user=None)) for _ in range(40)}
    assert (pairs, context.call_count) == ({(True, True), (False, False)}, 40)


def test_task_has_its_user_and_its_given_attributes(site):
    site(USER_CONTEXT=lambda _user: {"country": None, "plan": "pro", "has_a": config.A})
    with on_for(A="user is ada and country is CH and plan is pro", B="has_a"):
        assert config.context(user=ADA, country="CH").B


def test_chain_of_functions_has_up_to_five_flags(site, caplog):
    functions = {f"has_{name}": lambda name=name: config[name] for name in "ABCDE"}
    site(CONTEXT=lambda _request: functions)
    with on_for(A="user is ada", B="has_a", C="has_b", D="has_c", E="has_d", F="has_e"):
        assert (read("E"), caplog.messages) == ([True], [])
        assert read("F") == [False]
    assert "The rules of A cannot be applied" in caplog.text


def test_circle_gives_the_base_value_and_one_warning(site, caplog):
    site(CONTEXT=lambda _request: {"has_a": lambda: config.A})
    with on_for(A="has_a"):
        assert read("A") == read("A") == [False]
    assert len(caplog.messages) == 1


def test_long_chain_without_functions_is_logged_with_its_remedy(site, caplog):
    site(CONTEXT=lambda _request: {"has_a": config.A, "has_b": config.B, "has_c": config.C})
    with on_for(A="user is ada", B="has_a", C="has_b", D="has_c"):
        read("D")
    (warning,) = caplog.messages
    assert "lambda: config.C" in warning


def test_flag_that_needs_no_context_is_right_in_each_call_so_the_project_may_cache_it(site):
    seen = set()

    def context(request):
        seen.add(flag_is_active(request, "A"))
        return {"country": "CH", "has_b": config.B}

    site(CONTEXT=context)
    with on_for(A="user is ada", B="country is CH", C="has_b"):
        seen.clear()
        assert (read("C"), seen) == ([True], {True})

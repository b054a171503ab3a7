"""A visitor who cannot be looked up gets an error. One who lacks something skips its rules."""

from decimal import InvalidOperation

import pytest
import requests
from django.contrib.auth.models import AnonymousUser, Group, User
from django.core.signing import SignatureExpired
from django.db import OperationalError, connection
from django.http import HttpResponse
from django.template import engines
from django.test import RequestFactory

from raft_config import Conditional, Setting, compat, config
from raft_config.exceptions import UnavailableError
from raft_config.middleware import settings_for_visitor
from raft_config.process.threads import own_work
from raft_config.testing import override_config

EVE = User(pk=1, username="eve", is_staff=True)


class NotInGeoDatabaseError(RuntimeError):
    """Like that of geoip2."""


def raising(error):
    def fail(*_arguments):
        raise error

    return fail


@pytest.fixture(autouse=True)
def _site(set_raft_config, tmp_path):
    set_raft_config(SETTINGS={"PRICE": Setting(10)}, VERSION_FILE=str(tmp_path / "version"))


def price(rules):
    return override_config(PRICE=Conditional(10, rules))


def page(text="{{ config.PRICE }}", user=EVE, **headers):
    """The page's text, or its status if that is an error."""
    template = engines["django"].from_string(text)
    request = RequestFactory().get("/", headers=headers)
    request.user = user
    view = settings_for_visitor(lambda _request: HttpResponse(template.render({"config": config})))
    response = view(request)
    return response.text if response.status_code == 200 else response.status_code


# -- an outage


@pytest.mark.parametrize("is_in_test", [False, True])
def test_failed_query_for_the_groups_is_an_error_except_for_a_guest(db, monkeypatch, is_in_test):
    def time_out(execute, sql, *arguments):
        if "auth_group" in sql:
            raise OperationalError("canceling statement due to statement timeout")
        return execute(sql, *arguments)

    monkeypatch.setattr(compat, "notices_tests", is_in_test)
    reader = config.context(user=EVE)
    with price({"group is not Blocked": 7}):
        with connection.execute_wrapper(time_out):
            assert [page(), page("{% if config.PRICE == 7 %}{% endif %}")] == [503, 503]
            assert page(user=AnonymousUser()) == "7"
            with pytest.raises(UnavailableError, match="looking up the visitor") as raised:
                _ = reader.PRICE
        assert reader.PRICE == 7
    assert isinstance(raised.value.__cause__, OperationalError)


@pytest.mark.parametrize(
    "error", [NotInGeoDatabaseError(), requests.JSONDecodeError("Bad gateway", "", 0)]
)
@pytest.mark.parametrize("is_lazy", [False, True])
def test_any_other_error_of_context_is_an_outage_too(update_raft_config, error, is_lazy):
    fail = raising(error)
    update_raft_config(CONTEXT=(lambda _request: {"plan": fail}) if is_lazy else fail)
    with price({"plan is pro": 7}):
        assert page() == 503
    with price({"staff": 5, "plan is pro": 7}):
        assert page() == "5"


def test_code_that_repairs_the_site_gets_the_base_value(update_raft_config):
    update_raft_config(CONTEXT=raising(OperationalError()))
    with price({"plan is not free": 7}), own_work():
        assert page() == "10"


def test_project_test_without_a_database_gets_the_base_value(update_raft_config, monkeypatch):
    monkeypatch.setattr(compat, "notices_tests", True)
    update_raft_config(CONTEXT=lambda _request: {"plan": Group.objects.first()})
    with price({"plan is pro": 7}):
        assert page() == "10"


# -- something is missing


@pytest.mark.parametrize(
    "error",
    [
        AttributeError,
        KeyError,
        TypeError,
        Group.DoesNotExist,
        SignatureExpired,
        StopIteration,
        InvalidOperation,
    ],
)
def test_missing_profile_skips_only_its_rules_after_one_call(update_raft_config, caplog, error):
    calls = []

    def context(request):
        calls.append(request)
        raise error

    update_raft_config(CONTEXT=context)
    with price({"plan is not free": 1, "not paid": 2, "100 % of org": 3, "staff": 4}):
        assert page() == "4"
    assert len(calls) == 1
    assert [record.exc_info[0] for record in caplog.records] == [error]


@pytest.mark.parametrize(
    "functions",
    [
        {"CONTEXT": lambda request: {"plan": lambda: request.user.profile, "name": "eve"}},
        {"CONTEXT": raising(KeyError), "USER_CONTEXT": lambda _user: {"name": "eve"}},
        {"CONTEXT": lambda _request: {"name": "eve"}, "USER_CONTEXT": raising(KeyError)},
    ],
)
def test_attributes_of_another_function_still_count(update_raft_config, functions):
    update_raft_config(**functions)
    with price({"plan is not free": 1, "name is eve": 7}):
        assert page() == "7"


def test_request_for_a_refused_host_has_no_site():
    with price({"site is not shop.example": 1, "staff": 7}):
        assert page(Host="other.example") == "7"


# -- the first rule


@pytest.mark.parametrize("is_lazy", [False, True])
def test_first_rule_that_fails_for_an_example_guest_is_stored_with_a_warning(
    transactional_db, update_raft_config, caplog, is_lazy
):
    fail = raising(NotInGeoDatabaseError())
    update_raft_config(CONTEXT=(lambda _request: {"country": fail}) if is_lazy else fail)
    config.PRICE = Conditional(10, {"staff": 5})
    config.PRICE = Conditional(11, {"staff": 5, "country is CH": 7})
    assert config.base_value("PRICE") == 11
    assert "CONTEXT raises NotInGeoDatabaseError for an example guest" in caplog.text


def test_context_that_needs_a_middleware_to_activate_its_tenant_may_get_a_rule(
    transactional_db, update_raft_config
):
    update_raft_config(CONTEXT=raising(RuntimeError("no shop is active")))
    config.PRICE = Conditional(11, {"shop is tea": 7})
    assert config.base_value("PRICE") == 11


def test_rule_that_exists_can_still_be_edited(transactional_db, update_raft_config):
    update_raft_config(CONTEXT=lambda request: {"country": request.user.profile.country})
    config.PRICE = Conditional(10, {"country is CH": 7})
    update_raft_config(CONTEXT=raising(NotInGeoDatabaseError()))
    config.PRICE = Conditional(11, {"country is DE": 7})
    assert config.base_value("PRICE") == 11

"""A visitor who cannot be looked up gets an error. One who lacks something skips its rules."""

import json
from decimal import InvalidOperation

import pytest
import requests
from asgiref.sync import async_to_sync
from django.contrib.auth.models import AnonymousUser, Group, User
from django.core.exceptions import PermissionDenied, ValidationError
from django.core.signing import SignatureExpired
from django.db import OperationalError, connection, transaction
from django.http import HttpResponse
from django.template import engines
from django.test import RequestFactory
from django.utils.functional import SimpleLazyObject
from rest_framework.exceptions import AuthenticationFailed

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


# -- an exclusion

EXCLUDING = {"country is CU": 10, "language is en": 7}


def country_and_plan(request):
    return {"country": "CU", "plan": request.user.profile.plan}


def test_exclusion_that_cannot_be_checked_lets_nobody_in(update_raft_config, caplog):
    update_raft_config(CONTEXT=country_and_plan)
    with price(EXCLUDING):
        assert page(user=AnonymousUser()) == "10"
        assert len(caplog.records) == 1
        assert [page(), page("{% if config.PRICE == 7 %}{% endif %}")] == [503, 503]


def test_task_async_code_and_explain_do_not_skip_an_exclusion_either(update_raft_config):
    async def task():
        return config.context(user=EVE).PRICE

    update_raft_config(USER_CONTEXT=lambda user: {"country": user.profile.country})
    with price(EXCLUDING):
        for read in (async_to_sync(task), lambda: config.context(user=EVE).PRICE):
            with pytest.raises(UnavailableError, match="may exclude this user") as raised:
                read()
            assert isinstance(raised.value.__cause__, AttributeError)
        assert config.explain("PRICE", user=EVE).value == 10
        assert config.context(user=EVE, country="CH").PRICE == 7


@pytest.mark.parametrize(
    "rules",
    [
        {"country is CU and plan is free": 10, "staff": 7},
        {"country is CU and staff": 10, "plan is pro": 5, "staff": 7},
        {"50 % of country": 10, "staff": 7},
    ],
)
def test_exclusion_may_have_several_clauses_or_a_share(update_raft_config, rules):
    update_raft_config(CONTEXT=country_and_plan)
    with price(rules):
        assert page() == 503


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ({"staff": 7, "country is CU": 10, "authenticated": 5}, "7"),
        ({"country is CU": 10, "superuser": 7}, "10"),
        ({"country is CU": 10, "plan is pro": 7}, "10"),
        ({"country is CU": 10, "user is eve": 10, "staff": 7}, "10"),
        ({"country is CU and not staff": 10, "staff": 7}, "7"),
        ({"country is CU": 12, "staff": 7}, "7"),
        ({"superuser": 10, "plan is pro": 5, "staff": 7}, "7"),
    ],
)
def test_exclusion_that_cannot_change_the_value_stops_no_page(update_raft_config, rules, expected):
    update_raft_config(CONTEXT=country_and_plan)
    with price(rules):
        assert page() == expected


@pytest.mark.parametrize("plan", [None, raising(AttributeError), raising(Group.DoesNotExist)])
@pytest.mark.parametrize(
    ("exclusion", "expected"),
    [
        ("plan is free", "7"),
        ("100 % of plan", "7"),
        ("plan is not pro and superuser", "7"),
        ("plan is not pro", "10"),
        ("not plan", "10"),
        ("plan has no value", "10"),
    ],
)
def test_exclusion_treats_a_lambda_without_a_profile_like_none(
    update_raft_config, plan, exclusion, expected
):
    update_raft_config(CONTEXT=lambda _request: {"plan": plan})
    with price({exclusion: 10, "staff": 7}):
        assert page() == expected


def test_error_page_of_a_service_does_not_say_that_the_user_has_none(update_raft_config):
    calls = []

    def in_arrears():
        calls.append(1)
        return json.loads("<html>502 Bad Gateway</html>")

    update_raft_config(CONTEXT=lambda _request: {"in_arrears": in_arrears})
    with price({"in_arrears": 10, "staff": 7}):
        assert page() == 503
    assert len(calls) == 1


# -- a request that the site refuses


@pytest.mark.parametrize("refusal", [AuthenticationFailed, PermissionDenied])
def test_visitor_whose_token_is_refused_is_a_guest(update_raft_config, refusal):
    async def view(_request):
        return HttpResponse(config.PRICE)

    update_raft_config(CONTEXT=lambda request: {"plan": request.user.last_name})
    request = RequestFactory().get("/")
    request.user = SimpleLazyObject(raising(refusal))
    with price({"user is eve": 1, "group is vip": 2, "plan is pro": 3, "not authenticated": 7}):
        assert page(user=request.user) == "7"
        assert async_to_sync(settings_for_visitor(view))(request).text == "7"
    with pytest.raises(refusal):  # for the view
        _ = request.user.pk


def test_user_who_cannot_be_loaded_is_not_a_guest():
    with price({"not authenticated": 7}):
        assert page(user=SimpleLazyObject(raising(OperationalError))) == 503


@pytest.mark.parametrize("rule", ["group is vip", "orders is 1", "user is ada"])
def test_visitor_is_looked_up_before_a_rollback_which_still_happens(db, update_raft_config, rule):
    update_raft_config(USER_CONTEXT=lambda user: {"orders": user.groups.count()})
    User.objects.create(username="ada").groups.create(name="vip")
    ada = User.objects.only("pk").get()
    with price({rule: 7}), transaction.atomic():
        Group.objects.create(name="rolled back")
        transaction.set_rollback(True)  # as DRF does for each 4xx
        assert page(user=ada) == "7"
    assert Group.objects.count() == 1


def test_other_misuse_of_a_transaction_is_an_outage_and_rolls_nothing_back(db, update_raft_config):
    update_raft_config(CONTEXT=raising(transaction.TransactionManagementError))
    with price({"plan is pro": 7}), transaction.atomic():
        Group.objects.create(name="kept")
        assert page() == 503
    assert Group.objects.count() == 1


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


@pytest.mark.parametrize("name", ["site", "group", "node"])
@pytest.mark.parametrize("key", ["CONTEXT", "USER_CONTEXT"])
def test_first_rule_on_a_built_in_name_that_the_project_uses_is_refused(
    transactional_db, update_raft_config, key, name
):
    update_raft_config({key: lambda _subject: {name: None}})
    with pytest.raises(ValidationError, match=f"{name} uses the built-in attribute.+rename"):
        config.PRICE = Conditional(11, {f"{name} is north": 7})
    assert config.base_value("PRICE") == 10


def test_other_rules_are_stored_although_the_project_uses_built_in_names(
    transactional_db, update_raft_config
):
    config.PRICE = Conditional(10, {"group is vip": 7})
    update_raft_config(CONTEXT=lambda _request: dict.fromkeys(["group", "site", "user", "staff"]))
    config.PRICE = 11
    config.PRICE = Conditional(12, {"group is beta": 7, "user is ada": 6, "staff": 5})
    assert page() == "5"
    config.revert(config.set("PRICE", Conditional(10)))
    assert page() == "5"

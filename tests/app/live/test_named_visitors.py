"""`config.context(user=...)` gives the value of that user's pages, or says what it lacks."""

import pytest
from asgiref.sync import async_to_sync
from django.contrib.auth.models import AnonymousUser, User
from django.http import HttpResponse
from django.template import engines
from django.test import RequestFactory
from django.utils import translation
from openfeature.evaluation_context import EvaluationContext

from raft_config import Conditional, Setting, compat, config
from raft_config.exceptions import UnavailableError
from raft_config.middleware import settings_for_visitor
from raft_config.openfeature import RaftConfigProvider
from raft_config.testing import override_config

ADA = User(username="ada", last_name="wholesale", is_staff=True)
BOB = User(username="bob", last_name="free")


def context(request):
    return {"plan": getattr(request.user, "last_name", None), "clinic": request.GET.get("clinic")}


@pytest.fixture(autouse=True)
def _site(set_raft_config, tmp_path):
    declared = {"PRICE": Setting(10), "CAN_PAY": Setting(True)}
    set_raft_config(SETTINGS=declared, CONTEXT=context, VERSION_FILE=str(tmp_path / "version"))


def price(rules):
    return override_config(PRICE=Conditional(10, rules))


def respond(view, user=ADA):
    request = RequestFactory().get("/?clinic=north")
    request.user = user
    return settings_for_visitor(lambda request: HttpResponse(str(view(request))))(request)


def own_price(request):
    return config.context(user=request.user).PRICE


# -- the attribute is needed


@pytest.mark.parametrize("is_in_test", [False, True])
@pytest.mark.parametrize(
    ("rules", "known", "missing"),
    [
        ({"plan is not free": 7}, {"user": BOB}, "plan"),
        ({"plan is wholesale": 7}, {"user": "ada"}, "plan"),
        ({"clinic is north": 7}, {"clinc": "north"}, "clinic"),
        ({"clinic is north": 7}, {"user": None}, "clinic"),
        ({"50 % of clinic": 7}, {"user": ADA}, "clinic"),
        ({"plan is not free": 10, "staff": 7}, {"user": ADA}, "plan"),
        ({"plan is not free": 10, "clinic is north": 7}, {"user": ADA}, "clinic"),
        ({"plan is pro and 99.9 %": 10, "99.9 %": 10, "staff": 7}, {"user": ADA}, "plan"),
    ],
)
def test_read_names_the_attribute_that_it_needs(monkeypatch, rules, known, missing, is_in_test):
    monkeypatch.setattr(compat, "notices_tests", is_in_test)
    reader = config.context(**known)
    for _read in range(2):
        with price(rules), pytest.raises(UnavailableError, match=f"{missing}=…, or the request"):
            _ = reader.PRICE


def test_share_is_needed_if_it_may_move_the_user_into_a_later_one():
    names = (f"user{number}" for number in range(999))
    with price({"10 %": 1, "10.1 %": 2}):
        name = next(name for name in names if config.context(user=name).PRICE == 2)
    with price({"plan is pro and 10 %": 10, "10 %": 7}), pytest.raises(UnavailableError):
        _ = config.context(user=name).PRICE


def test_async_code_and_templates_get_the_error_too():
    async def task():
        return config.context(user=BOB).PRICE

    template = engines["django"].from_string("{{ prices.PRICE }}")
    with price({"plan is not free": 7}):
        with pytest.raises(UnavailableError, match="USER_CONTEXT"):
            async_to_sync(task)()
        with pytest.raises(UnavailableError):
            template.render({"prices": config.context(user=BOB)})


@pytest.mark.parametrize("other", [BOB, User(username="ada", last_name="wholesale")])
def test_another_user_object_does_not_get_the_attributes_of_the_request(other):
    """An eager task loads its user again, and must not work only until a worker runs it."""

    def view(_request):
        with pytest.raises(UnavailableError):
            _ = config.context(user=other).PRICE

    with price({"plan is wholesale": 7}):
        respond(view)


def test_prerequisite_that_needs_an_attribute_raises_too(update_raft_config):
    update_raft_config(USER_CONTEXT=lambda _user: {"can_pay": lambda: config.CAN_PAY})
    can_pay = Conditional(True, {"clinic is north": False})
    with price({"can_pay": 7}), override_config(CAN_PAY=can_pay):
        assert config.context(user=ADA, clinic="south").PRICE == 7
        with pytest.raises(UnavailableError, match=r"CAN_PAY.*clinic=…"):
            _ = config.context(user=ADA).PRICE


def test_user_without_a_profile_still_needs_the_attributes_of_context(update_raft_config):
    update_raft_config(USER_CONTEXT=lambda user: {"tier": user.profile.tier})
    with price({"tier is not gold": 7}):
        assert config.context(user=ADA).PRICE == 10
    with price({"clinic is north": 7}), pytest.raises(UnavailableError, match="clinic=…"):
        _ = config.context(user=ADA).PRICE


def test_user_who_is_only_named_lacks_the_attributes_of_user_context(update_raft_config):
    update_raft_config(CONTEXT=None, USER_CONTEXT=lambda user: {"plan": user.last_name})
    with price({"plan is not free": 7}), pytest.raises(UnavailableError, match="plan=…"):
        _ = config.context(user="bob").PRICE


# -- WITHOUT_REQUEST


@pytest.mark.parametrize(("clinic", "expected"), [(None, 5), ("north", 7), (lambda: "north", 7)])
def test_task_has_the_attributes_that_stand_in_for_context(update_raft_config, clinic, expected):
    async def task():
        return config.context(user=ADA).PRICE

    update_raft_config(WITHOUT_REQUEST={"Clinic": clinic})
    with price({"clinic is north": 7, "clinic is not south": 5}):
        assert expected == config.context(user=ADA).PRICE
        assert config.context(user="ada").all()["PRICE"] == expected
        assert async_to_sync(task)() == expected
        assert config.explain("PRICE", user=ADA).value == expected
        assert RaftConfigProvider().resolve_integer_details("PRICE", 0).value == expected
        assert config.context(user=ADA, clinic="south").PRICE == 10
        assert config.PRICE == 10  # there is no visitor


def test_attribute_that_is_not_listed_is_still_needed(update_raft_config):
    update_raft_config(WITHOUT_REQUEST={"clinic": None})
    with price({"clinic is north": 5, "plan is not free": 7}):
        with pytest.raises(UnavailableError, match=r"Pass plan=…, or.+WITHOUT_REQUEST") as raised:
            _ = config.context(user=BOB).PRICE
        assert "None" not in str(raised.value)  # pasted, it would give bob the wrong price


def test_request_never_gets_the_attributes_that_stand_in(update_raft_config):
    def view(request):
        evaluated = RaftConfigProvider().resolve_integer_details("PRICE", 0)
        return config.PRICE, own_price(request), config.context(request).PRICE, evaluated.value

    update_raft_config(WITHOUT_REQUEST={"clinic": "south", "batch": True})
    with price({"batch": 1, "clinic is north": 7}):
        assert respond(view).text == "(7, 7, 7, 7)"


def test_user_context_replaces_an_attribute_that_stands_in(update_raft_config):
    update_raft_config(
        USER_CONTEXT=lambda user: {"plan": user.last_name}, WITHOUT_REQUEST={"plan": None}
    )
    with price({"plan is not free": 7}):
        assert config.context(user=BOB).PRICE == 10
        with pytest.raises(UnavailableError, match="plan=…"):
            _ = config.context(user="bob").PRICE


def test_prerequisite_has_the_attributes_that_stand_in(update_raft_config):
    update_raft_config(
        USER_CONTEXT=lambda _user: {"can_pay": config.CAN_PAY}, WITHOUT_REQUEST={"clinic": "north"}
    )
    can_pay = Conditional(False, {"clinic is north": True})
    with price({"can_pay": 7}), override_config(CAN_PAY=can_pay):
        assert config.context(user=ADA).PRICE == 7


# -- no visitor


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ({"language is de": 7}, [7, 7, 10]),
        ({"language is not de": 7}, [10, 10, 7]),
        ({"staff": 5, "plan is not free": 6, "language is de": 7}, [7, 7, 10]),
        ({"language is de-ch": 10, "language is de": 7}, [7, 10, 10]),
        ({"language is de and not staff": 7}, [10, 10, 10]),
        ({"language is de and 99 %": 7}, [10, 10, 10]),
        ({"not staff": 10, "language is de": 7}, [10, 10, 10]),
        ({"clinic is north": 10, "language is de": 7}, [10, 10, 10]),
    ],
)
def test_plain_read_follows_the_language_unless_it_takes_a_visitor_to_tell(rules, expected):
    def read_in(language):
        with translation.override(language):
            assert config.explain("PRICE").value == config.PRICE
            assert config.base_value("PRICE") == 10
            return config.PRICE

    with price(rules):
        assert [read_in(language) for language in ("de", "de-ch", "fr")] == expected


def test_plain_read_has_the_sites_language_where_translations_are_off(settings):
    settings.LANGUAGE_CODE = "en"
    with price({"language is not en": 7}), translation.override(None):
        assert config.PRICE == config.explain("PRICE").value == 10


# -- the user of the request


def test_user_of_the_request_has_its_attributes_and_its_site():
    with price({"plan is wholesale and clinic is north and site is testserver": 7}):
        assert [respond(own_price, user).text for user in (ADA, BOB)] == ["7", "10"]


def test_given_attribute_wins_over_that_of_the_request():
    def view(request):
        return config.context(user=request.user, clinic="south").PRICE

    with price({"plan is wholesale and clinic is south": 7}):
        assert respond(view).text == "7"


def test_guest_who_is_given_as_the_user_is_in_no_share():
    with price({"99.99 %": 7}):
        response = respond(own_price, AnonymousUser())
    assert (response.text, response.cookies) == ("10", {})


# -- programs that only look like a mistake


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ({"staff": 7, "plan is pro": 5}, 7),
        ({"plan is pro and not staff": 5}, 10),
        ({"not staff and plan is not free": 5}, 10),
        ({"plan is pro": 7, "staff": 7}, 7),
        ({"plan is not free": 10}, 10),
        ({"plan is pro and 0.01 %": 5}, 10),
        ({"site is shop.example": 5, "language is de": 5, "99.99 %": 7}, 7),
    ],
)
def test_attribute_that_cannot_change_the_value_is_not_needed(rules, expected):
    with price(rules):
        assert expected == config.context(user=ADA).PRICE


def test_none_says_that_the_visitor_has_no_such_attribute():
    with price({"plan is not free": 7}):
        assert config.context(user=ADA, plan=None).PRICE == 7


def test_read_that_names_nobody_gets_the_base_value():
    with price({"clinic is north": 7}):
        assert (config.PRICE, config.context().PRICE) == (10, 10)


def test_user_who_is_only_named_is_no_staff():
    with price({"staff": 7, "group is Gold": 5}):
        assert config.context(user="ada").PRICE == 10


@pytest.mark.parametrize("guest", [None, AnonymousUser()])
def test_guest_has_no_attributes_of_user_context_as_on_a_page(update_raft_config, guest):
    update_raft_config(USER_CONTEXT=lambda user: {"tier": user.last_name})
    with price({"tier is gold": 7}):
        assert config.context(user=guest).PRICE == 10


def test_guest_can_be_read_for_again_after_an_outage_of_context(update_raft_config):
    outages = [ConnectionError()]

    def fails_once(request):
        if outages:
            raise outages.pop()
        return context(request)

    update_raft_config(CONTEXT=fails_once, USER_CONTEXT=lambda user: {"tier": user.last_name})
    with price({"tier is gold": 7}):
        with pytest.raises(UnavailableError):
            _ = config.context(user=None).PRICE
        assert config.context(user=None).PRICE == 10


def test_attribute_that_no_function_has_is_not_needed(update_raft_config):
    update_raft_config(CONTEXT=None)
    with price({"plan is pro": 7}):
        assert config.context(user="ada").PRICE == config.context(user=ADA).PRICE == 10


def test_explain_and_openfeature_keep_their_own_answers():
    with price({"plan is wholesale": 7}):
        assert not config.explain("PRICE", user=ADA).is_certain
        with config.context(user=ADA):
            found = RaftConfigProvider().resolve_integer_details("PRICE", 0, EvaluationContext("7"))
    assert (found.value, found.error_code) == (10, None)


@pytest.mark.parametrize("key", ["CONTEXT", "USER_CONTEXT"])
def test_function_may_read_a_setting_for_its_own_user(update_raft_config, key):
    calls = []

    def attributes(subject):
        calls.append(subject)
        user = getattr(subject, "user", subject)
        return {"tier": "gold", "can_pay": config.context(user=user).CAN_PAY}

    update_raft_config(**{key: attributes})
    can_pay = Conditional(False, {"tier is gold": True})
    with price({"can_pay": 7}), override_config(CAN_PAY=can_pay):
        assert respond(lambda _request: config.PRICE).text == "7"
    assert len(calls) == 2

"""Flags in views and templates, and the lists of those who have one."""

import datetime as dt
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from enum import Enum
from types import SimpleNamespace

import pytest
from asgiref.sync import async_to_sync, iscoroutinefunction
from django.contrib.auth.models import AnonymousUser, User
from django.core.exceptions import ValidationError
from django.db import connections
from django.http import Http404, HttpResponse
from django.template import Context, Engine, Template, TemplateSyntaxError
from django.template.context import make_context
from django.test import RequestFactory
from django.urls import include, path
from django.utils import timezone
from django.utils.decorators import method_decorator
from django.utils.functional import SimpleLazyObject
from django.views import View
from rest_framework.authentication import BaseAuthentication
from rest_framework.request import Request
from rest_framework.views import APIView
from rest_framework.viewsets import ViewSet

from raft_config import Conditional, Setting, config, history
from raft_config.exceptions import ConfigurationError, InvalidCommandError, SchemaError
from raft_config.flags import (
    FlagRequiredMixin,
    add_to_flag,
    flag_is_active,
    flag_required,
    remove_from_flag,
    switch_is_active,
)
from raft_config.live.cache import latest
from raft_config.middleware import settings_for_visitor
from raft_config.testing import override_config, override_flag, override_switch
from raft_config.writing.planning.plan import ChangePlan

from ...support.single_node import store

STAFF = User(username="ada", is_staff=True)
urlpatterns = [
    path("old/<int:pk>/", HttpResponse, name="old"),
    path("home/", HttpResponse, name="home"),
]


@pytest.fixture(autouse=True)
def _declared(settings, set_raft_config, tmp_path):
    settings.ROOT_URLCONF = __name__
    set_raft_config(
        SETTINGS={
            "NEW_CHECKOUT": Setting(default=False, renamed_from="PAY"),
            "SIZE": Setting(1),
        },
        CONTEXT=lambda request: {"customer": getattr(request, "customer", None)},
        VERSION_FILE=str(tmp_path / "version"),
    )


@pytest.fixture
def for_staff(_declared):
    with override_config(NEW_CHECKOUT=Conditional(value=False, when={"staff": True})):
        yield


def request_of(user=None, **headers):
    request = RequestFactory().get("/", headers=headers)
    request.user = user or AnonymousUser()
    return request


def outcome(view, request, **kwargs):
    """The status, or where it redirects to."""
    try:
        if iscoroutinefunction(view):  # as Django decides it
            response = async_to_sync(_awaited)(view, request, **kwargs)
        else:
            response = view(request, **kwargs)
    except Http404:
        return 404
    return response.get("Location", response.status_code)


async def _awaited(view, request, **kwargs):
    return await view(request, **kwargs)


# -- views


def page(_request, **_kwargs):
    return HttpResponse()


async def async_page(_request, **_kwargs):
    return HttpResponse()


class Page(View):
    def get(self, _request, **_kwargs):
        return HttpResponse()


class AsyncPage(View):
    async def get(self, _request, **_kwargs):
        return HttpResponse()


class ByToken(BaseAuthentication):
    def authenticate(self, request):
        return (STAFF, None) if "Token" in request.headers else None


class Api(APIView):
    authentication_classes = (ByToken,)
    get = Page.get


class Things(ViewSet):
    authentication_classes = (ByToken,)
    list = Page.get


def guarded_views(view_class, target, *actions):
    decorator = flag_required("new-checkout", target)
    options = {"flag_required": "NEW_CHECKOUT", "flag_redirect_to": target}
    handler = "list" if actions else "get"
    classes = [
        type("Mixed", (FlagRequiredMixin, view_class), options),
        method_decorator(decorator, "dispatch")(type("Whole", (view_class,), {})),
        type("Method", (view_class,), {handler: decorator(getattr(view_class, handler))}),
    ]
    return [decorator(view_class.as_view(*actions)), *(made.as_view(*actions) for made in classes)]


TARGETS = [(None, 404), ("old", "/old/7/"), ("home", "/home/"), ("/else/", "/else/")]


@pytest.mark.usefixtures("for_staff")
@pytest.mark.parametrize(("target", "refusal"), TARGETS)
def test_each_kind_of_view_is_only_for_those_who_have_the_flag(target, refusal):
    functions = map(flag_required("new-checkout", target), (page, async_page))
    for view in (*functions, *guarded_views(Page, target), *guarded_views(AsyncPage, target)):
        assert [outcome(view, request_of(user), pk=7) for user in (None, STAFF)] == [refusal, 200]


@pytest.mark.usefixtures("for_staff")
@pytest.mark.parametrize(("target", "refusal"), TARGETS[:2])
def test_view_of_drf_reads_the_flag_after_its_authentication(target, refusal):
    for view in (*guarded_views(Api, target), *guarded_views(Things, target, {"get": "list"})):
        served = settings_for_visitor(lambda request, view=view: view(request, pk=7))
        assert [outcome(served, request_of(**sent)) for sent in ({}, {"Token": "a"})] == [
            refusal,
            200,
        ]
        assert outcome(view, request_of(Token="a"), pk=7) == 200


@pytest.mark.usefixtures("for_staff")
def test_flag_is_checked_even_if_the_view_of_drf_is_never_reached():
    def cached(request):
        return page(Request(request))

    cached.cls = Api
    view = flag_required("NEW_CHECKOUT")(cached)
    assert [outcome(view, request_of(user)) for user in (None, STAFF)] == [404, 200]


@pytest.mark.usefixtures("for_staff")
def test_flag_is_that_of_the_given_request_or_else_of_the_current_visitor():
    with config.context(user=STAFF):
        assert flag_is_active(None, "new-checkout") is True
        assert flag_is_active(None, "pay") is True  # its former name
        assert flag_is_active(request_of(), "new-checkout") is False
        assert flag_is_active(request_of(), "!new-checkout") is True


def test_mistakes_say_what_to_do():
    with pytest.raises(ConfigurationError, match=r"add \"NEW_CHEKOUT\".*mean 'NEW_CHECKOUT'"):
        flag_required("new-chekout")(page)(request_of())
    for arguments in ((STAFF, "SIZE"), ("SIZE", request_of()), (None, None)):
        with pytest.raises(TypeError, match="Write flag_is_active"):
            flag_is_active(*arguments)
    with pytest.raises(TypeError, match="use two decorators"):
        flag_required("SIZE", "NEW_CHECKOUT")(page)(request_of())
    with pytest.raises(TypeError, match="Name the flag"):
        flag_required(page)
    with pytest.raises(TypeError, match="inherit from FlagRequiredMixin"):
        flag_required("NEW_CHECKOUT")(Page)
    for patterns in (include([]), []):
        with pytest.raises(TypeError, match="Decorate each of their views"):
            flag_required("NEW_CHECKOUT")(patterns)
    with pytest.raises(TypeError, match="List FlagRequiredMixin first"):
        type("Last", (Page, FlagRequiredMixin), {})
    with pytest.raises(ConfigurationError, match=r"Unnamed\.flag_required is missing"):
        type("Unnamed", (FlagRequiredMixin, Page), {}).as_view()(request_of())


@override_switch("pay", active=True)
def test_override_finds_a_renamed_flag_that_a_fixture_declares():
    assert switch_is_active("new-checkout") is True


def test_mistakes_with_the_functions_of_waffle_say_what_to_do():
    with pytest.raises(TypeError, match="Name the switch"):
        switch_is_active(request_of())
    with pytest.raises(TypeError, match="Conditional"):
        override_flag("new-checkout", active=None)
    with pytest.raises(ConfigurationError, match="not declared"), override_flag("gone", True):
        pass


class Plan(Enum):
    FREE = "free"

    def __bool__(self):
        return self is not Plan.FREE


class Stage(Enum):
    OFF = "off"
    BETA = "beta"


@pytest.mark.parametrize(
    ("setting", "is_on"),
    [
        (Setting("off"), False),
        (Setting("False"), False),
        (Setting(""), False),
        (Setting("Hello"), True),
        (Setting(0), False),
        (Setting("", choices=[("", "No banner"), ("winter", "Winter")]), False),
        (Setting("winter", choices=[("", "No banner"), ("winter", "Winter")]), True),
        (Setting("off", choices=[("off", "Off"), ("beta", "Beta")]), False),
        (Setting(Stage.OFF), False),
        (Setting(Stage.BETA), True),
        (Setting(Enum("Season", {"NONE": ""}).NONE), False),
        (Setting(Enum("Level", {"NONE": 0}).NONE), False),
        (Setting(Enum("Level", {"HIGH": 2}).HIGH), True),
        (Setting(Plan.FREE), False),
        (Setting(True, choices=[(True, "Open"), (False, "Closed")]), True),
        (Setting(["a"], choices=[("a", "A")]), True),
    ],
)
def test_other_setting_is_on_unless_it_is_empty_or_says_off(update_raft_config, setting, is_on):
    update_raft_config(SETTINGS={"BANNER": setting})
    assert flag_is_active(None, "banner") is is_on


# -- templates

TAG = '{% flag "new-checkout" %}on{% else %}off{% endflag %}'


def render(text, request=None, **context):
    return Template("{% load raft_config %}" + text).render(make_context(context, request))


@pytest.mark.usefixtures("for_staff")
def test_tag_has_the_visitor_without_a_context_processor():
    assert (render(TAG), render(TAG, request_of(STAFF))) == ("off", "on")
    inner = Template("{% load raft_config %}" + TAG)
    assert render("{% include inner only %}", request_of(STAFF), inner=inner) == "on"
    assert inner.render(Context({"request": request_of(STAFF)})) == "on"
    with config.context(user=STAFF):
        assert inner.render(Context({"request": "for a refund"})) == "on"
        assert render("{% include inner only %}", request_of(), inner=inner) == "on"
        assert render('{% setting "new-checkout" as on %}{{ on }}') == "True"


def test_tag_takes_a_name_in_each_way_that_waffle_does():
    with override_config(NEW_CHECKOUT=True):
        text = "{% flag name %}a{% endflag %}{% flag new_checkout %}b{% endflag %}"
        text += '{% flag "!NEW_CHECKOUT" %}c{% endflag %}'
        assert render(text, name="new-checkout") == "ab"


def test_blocks_within_the_tag_can_be_overridden():
    base = '{% load raft_config %}{% flag "SIZE" %}{% block a %}a{% endblock %}{% endflag %}'
    child = '{% extends "base" %}{% block a %}{{ block.super }}b{% endblock %}'
    engine = Engine(
        loaders=[("django.template.loaders.locmem.Loader", {"base": base})],
        libraries={"raft_config": "raft_config.templatetags.raft_config"},
    )
    assert engine.from_string(child).render(Context()) == "ab"


def test_undeclared_name_in_a_template_is_not_silently_off(caplog):
    with pytest.raises(ConfigurationError, match='"gone" is not declared'):
        render('{% flag "gone" %}{% endflag %}')
    with pytest.raises(TemplateSyntaxError, match="Name one flag"):
        render("{% flag %}{% endflag %}")
    assert render('{% setting "LOST" %}{% setting "LOST" %}{% setting "OPTIONAL" 1 %}') == "1"
    assert caplog.messages == ["A template reads the setting LOST, which is not declared."]
    assert render("{% setting SIZE %}") == ""
    assert "Quote it" in caplog.messages[1]


# -- lists


def rules():
    return latest().conditions_of("NEW_CHECKOUT").cases


@pytest.mark.usefixtures("transactional_db")
def test_tenants_are_added_and_removed_and_other_rules_stay(caplog):
    others = [("staff", False), ("customer is 8 and superuser", True), ("10 %", True)]
    config.NEW_CHECKOUT = Conditional(False, [("customer is 7", False), *others])
    assert add_to_flag("new-checkout", "customer", 7, "Deli, Inc", user="eve", comment="Paid")
    warning = "NEW_CHECKOUT stays off for a listed customer if its earlier rule “staff” holds."
    assert [text for text in caplog.messages if "stays off" in text] == [warning]
    assert add_to_flag("new-checkout", "Customer", 8, 7)
    assert rules() == (*others[:2], ('customer is one of 7, "Deli, Inc", 8', True), others[2])
    assert history.changes()[1].note.comment == "Paid"
    assert not add_to_flag("new-checkout", "customer", "deli, inc")
    assert not remove_from_flag("new-checkout", "customer", 9)
    assert remove_from_flag("new-checkout", "customer", "DELI, INC", 8)
    assert rules()[2] == ("customer is one of 7", True)
    assert remove_from_flag("new-checkout", "customer", 7)
    assert rules() == tuple(others)


@pytest.mark.usefixtures("transactional_db")
def test_edit_at_the_same_moment_is_kept(monkeypatch):
    make = ChangePlan.make

    def make_late(*arguments):
        monkeypatch.setattr(ChangePlan, "make", make)
        add_to_flag("NEW_CHECKOUT", "user", "ADA")
        return make(*arguments)

    monkeypatch.setattr(ChangePlan, "make", make_late)
    add_to_flag("NEW_CHECKOUT", "user", "ada")
    assert rules() == (("user is one of ADA, ada", True),)


@pytest.mark.slow
@pytest.mark.usefixtures("transactional_db")
def test_tenants_that_threads_add_at_once_all_get_the_flag():
    def add(customer):
        with closing(connections["default"]):
            add_to_flag("NEW_CHECKOUT", "customer", customer)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(add, range(12)))
    have = [config.context(customer=customer).NEW_CHECKOUT for customer in range(13)]
    assert have == [True] * 12 + [False]


@pytest.mark.usefixtures("transactional_db")
def test_list_of_a_flag_that_is_switched_off_applies_after_resuming():
    config.switch_off("NEW_CHECKOUT")
    add_to_flag("NEW_CHECKOUT", "customer", 7)
    assert config.context(customer=7).NEW_CHECKOUT is False
    config.resume("NEW_CHECKOUT")
    assert config.context(customer=7).NEW_CHECKOUT is True


@pytest.mark.usefixtures("transactional_db")
def test_list_is_not_edited_where_that_would_change_something_else():
    with pytest.raises(InvalidCommandError, match="SIZE is not a flag"):
        add_to_flag("SIZE", "customer", 7)
    for wrong in (STAFF, None, "", [7], range(3), iter([7]), User.objects.values_list("pk")):
        with pytest.raises(TypeError, match="such as an id"):
            add_to_flag("NEW_CHECKOUT", "customer", wrong)
    for arguments in ((2,), ("customer",)):
        with pytest.raises(TypeError, match="Give an attribute and its values"):
            add_to_flag("NEW_CHECKOUT", *arguments)
    with pytest.raises(ValidationError, match="no attribute custmer"):
        remove_from_flag("NEW_CHECKOUT", "custmer", 7)
    config.set("NEW_CHECKOUT", value=True, expires_at=timezone.now() + dt.timedelta(days=1))
    with pytest.raises(InvalidCommandError, match="temporary value"):
        add_to_flag("NEW_CHECKOUT", "customer", 7)


def test_user_who_is_not_saved_yet_is_in_no_group():
    with override_config(SIZE=Conditional(1, {"group is Beta": 2, "staff": 3})):
        assert config.context(user=STAFF).SIZE == 3


def test_lazy_tenant_is_not_looked_up_again():
    request, found = request_of(), iter([7, 8])
    request.customer = SimpleLazyObject(lambda: next(found))
    assert request.customer == 7
    with override_config(NEW_CHECKOUT=Conditional(False, {"customer is 7": True})):
        assert flag_is_active(request, "NEW_CHECKOUT")


@pytest.mark.usefixtures("transactional_db")
def test_adding_a_tenant_does_not_give_the_flag_to_those_who_are_excluded():
    config.NEW_CHECKOUT = Conditional(False, {"customer is one of 7, 8": False})
    add_to_flag("NEW_CHECKOUT", "customer", 7)
    assert [config.context(customer=id_).NEW_CHECKOUT for id_ in (7, 8)] == [True, False]


@pytest.mark.usefixtures("transactional_db")
def test_only_lists_of_that_attribute_are_edited():
    others = ("user is 7", True), ("customer starts with 7", True), ("customer is 9", True)
    config.NEW_CHECKOUT = Conditional(False, others)
    assert not remove_from_flag("NEW_CHECKOUT", "customer", 7)
    assert not add_to_flag("NEW_CHECKOUT", "customer", 9)
    assert rules() == others
    with pytest.raises(TypeError, match="Give an attribute and its values"):
        add_to_flag("NEW_CHECKOUT", "customer is", 7)


@pytest.mark.usefixtures("transactional_db")
def test_only_an_exception_before_the_list_is_logged(caplog):
    before = [("customer is 1", False), ("superuser", True), ("staff", False)]
    config.NEW_CHECKOUT = Conditional(
        False, [*before, ("customer is 2", True), ("user is x", False)]
    )
    add_to_flag("NEW_CHECKOUT", "customer", 7)
    assert [text for text in caplog.messages if "stays off" in text] == [
        "NEW_CHECKOUT stays off for a listed customer if its earlier rule “staff” holds."
    ]


@pytest.mark.usefixtures("node")
def test_flag_that_cannot_be_read_is_not_overwritten_by_a_list():
    store(PAY='{"type":"text","value":"maybe"}')
    with pytest.raises(SchemaError):
        add_to_flag("NEW_CHECKOUT", "customer", 7)


def test_name_is_taken_as_it_is_declared_or_as_the_import_from_waffle_spells_it(
    update_raft_config, caplog
):
    declared = {"beta": Setting(True), "BETA": Setting(False), "FLAG_2FA": Setting(True)}
    update_raft_config(SETTINGS=declared)
    assert flag_is_active(None, "beta")
    assert flag_is_active(None, "2fa")
    assert Template('{% load raft_config %}{% setting "2fa" %}').render(Context()) == "True"
    assert [text for text in caplog.messages if "not declared" in text] == []


@pytest.mark.usefixtures("for_staff")
def test_request_needs_either_its_headers_or_its_user():
    assert flag_is_active(SimpleNamespace(user=STAFF), "NEW_CHECKOUT")
    assert config.context(SimpleNamespace(user=STAFF)).NEW_CHECKOUT
    assert not flag_is_active(RequestFactory().get("/"), "NEW_CHECKOUT")
    assert not config.context(RequestFactory().get("/")).NEW_CHECKOUT


@pytest.mark.usefixtures("for_staff")
def test_other_request_has_its_own_visitor_while_one_is_answered():
    def view(_request):
        other = request_of(STAFF)
        assert flag_is_active(other, "NEW_CHECKOUT")
        assert config.context(other).NEW_CHECKOUT
        return HttpResponse(str(config.NEW_CHECKOUT))

    assert settings_for_visitor(view)(request_of()).content == b"False"


def test_share_of_a_visitor_without_a_cookie_is_the_same_in_each_way_of_asking():
    def view(request):
        asked = [flag_is_active(request, "NEW_CHECKOUT"), config.context(request).NEW_CHECKOUT]
        assert asked == [config.NEW_CHECKOUT] * 2
        return HttpResponse()

    with override_config(NEW_CHECKOUT=Conditional(False, {"50 %": True})):
        for _ in range(30):
            settings_for_visitor(view)(request_of())


@pytest.mark.usefixtures("for_staff")
def test_view_does_not_run_for_a_visitor_without_the_flag():
    called = []

    class Api(APIView):
        authentication_classes, permission_classes = (), ()

        @flag_required("NEW_CHECKOUT")
        def get(self, _request):
            called.append("api")

    plain = flag_required("NEW_CHECKOUT")(called.append)
    assert (outcome(plain, request_of()), outcome(Api.as_view(), request_of())) == (404, 404)
    assert called == []


@pytest.mark.usefixtures("for_staff")
def test_answer_that_a_cache_gives_in_front_of_drf_needs_the_flag_too():
    def cached(_request):
        return HttpResponse()

    cached.cls = APIView
    view = flag_required("NEW_CHECKOUT")(cached)
    assert (outcome(view, request_of()), outcome(view, request_of(STAFF))) == (404, 200)


@pytest.mark.usefixtures("transactional_db")
def test_dispatch_of_drf_does_not_run_while_the_flag_is_switched_off():
    calls = []

    class Billed(Api):
        def dispatch(self, request):
            calls.append(request)
            return super().dispatch(request)

    view = flag_required("NEW_CHECKOUT")(Billed.as_view())
    config.NEW_CHECKOUT = Conditional(False, {"staff": True})
    config.switch_off("NEW_CHECKOUT")
    assert (outcome(view, request_of(Token="a")), calls) == (404, [])
    config.resume("NEW_CHECKOUT")
    assert outcome(view, request_of(Token="a")) == 200


def test_flagged_view_runs_the_context_function_of_the_project_once(update_raft_config):
    requests = []

    def context(request):
        requests.append(request)
        return {"customer": "deli"}

    update_raft_config(CONTEXT=context)
    request = request_of()
    with override_config(NEW_CHECKOUT=Conditional(value=False, when={"customer is deli": True})):
        assert outcome(flag_required("NEW_CHECKOUT")(page), request) == 200
    assert requests.count(request) == 1

"""What a read gives does not depend on what the request has read before."""

from contextvars import ContextVar, copy_context
from types import SimpleNamespace

import pytest
from asgiref.local import Local
from asgiref.sync import async_to_sync, sync_to_async
from django.contrib.auth.models import AnonymousUser, Permission, User
from django.contrib.contenttypes.models import ContentType
from django.contrib.sessions.backends.signed_cookies import SessionStore
from django.http import HttpRequest, HttpResponse
from django.test import RequestFactory
from django.utils.functional import SimpleLazyObject
from rest_framework.decorators import api_view

from raft_config import Conditional, Setting, config
from raft_config.live.flags import FlagVisitor, evaluate
from raft_config.live.visitor.change_detection import MAX_ITEMS, DeepFingerprint, Fingerprint
from raft_config.live.visitor.visitors import current_visitor
from raft_config.middleware import settings_for_visitor
from raft_config.testing import override_config

NAMES = [f"FLAG_{number}" for number in range(10)]
local = Local()
tenant = ContextVar("tenant", default=None)


@pytest.fixture
def serve(set_raft_config):
    """A function that returns what a view returns, on a site with these attributes."""

    def respond(view, context, *, rule="tenant is deli", around=lambda view: view, key="CONTEXT"):
        set_raft_config(
            {
                "SETTINGS": dict.fromkeys(NAMES, Setting(default=False)),
                key: context,
            }
        )
        request, found = RequestFactory().get("/"), []
        request.user = SimpleLazyObject(lambda: User(username="ada"))
        request.session, request.state, request.roles = SessionStore(), SimpleNamespace(), []
        request.right = Permission(content_type=ContentType())

        def answer(request):
            found.append(view(request))
            return HttpResponse()

        with override_config(**dict.fromkeys(NAMES, Conditional(value=False, when={rule: True}))):
            copy_context().run(settings_for_visitor(around(answer)), request)
        return found[0]

    return respond


def reads_around(assign):
    def view(request):
        before = config.FLAG_0
        assign(request)
        return before, config.FLAG_0, config.FLAG_1

    return view


PLACES = {
    "request": vars,
    "META": lambda request: request.META,
    "session": lambda request: request.session,
    "an object": lambda request: vars(request.state),
    "a related object": lambda request: vars(request.right.content_type),
}


@pytest.mark.parametrize("place", PLACES.values(), ids=PLACES)
def test_attribute_counts_wherever_it_was_set(serve, place):
    view = reads_around(lambda request: place(request).update({"tenant": "deli"}))
    found = serve(view, lambda request: {"tenant": place(request).get("tenant")})
    assert found == (False, True, True)


def test_so_does_one_in_a_list_a_context_variable_or_the_user(serve):
    def set_on_user(request):
        request.user.last_name, request.user.is_staff = "deli", True

    found = [
        serve(
            reads_around(lambda _: set_tenant(local)),
            lambda _: {"tenant": getattr(local, "tenant", None)},
        ),
        serve(reads_around(lambda r: r.roles.append("deli")), lambda r: {"tenant": [*r.roles]}),
        serve(reads_around(lambda _: tenant.set("deli")), lambda _: {"tenant": tenant.get()}),
        serve(
            reads_around(set_on_user), lambda user: {"tenant": user.last_name}, key="USER_CONTEXT"
        ),
        serve(reads_around(set_on_user), lambda _: {}, rule="staff"),
    ]
    assert found == [(False, True, True)] * 5


def set_tenant(request):
    request.tenant = "deli"


def test_read_that_came_too_early_for_the_function_is_not_remembered(serve):
    for context in (lambda r: {"tenant": r.tenant}, lambda r: {"tenant": lambda: r.tenant}):
        assert serve(reads_around(set_tenant), context) == (False, True, True)


def test_attribute_on_the_request_of_drf_counts(serve):
    def context(request):
        assert isinstance(request, HttpRequest)
        return {"tenant": getattr(request, "tenant", None)}

    assert serve(reads_around(set_tenant), context, around=api_view()) == (False, True, True)


def test_drf_does_not_hide_the_version_that_a_middleware_has_found(serve):
    def around(view):
        return lambda request: setattr(request, "version", "deli") or api_view()(view)(request)

    assert serve(lambda _: config.FLAG_0, lambda r: {"tenant": r.version}, around=around) is True


def test_openfeature_sees_the_change_too(serve):
    def view(request):
        def read():
            return evaluate(config, "FLAG_0", FlagVisitor("", {}, current_visitor.get())).value

        return read(), set_tenant(request), read()

    assert serve(view, lambda r: {"tenant": getattr(r, "tenant", None)}) == (False, None, True)


async def read_between_awaits():
    return [await sync_to_async(config.get)(name) and config[name] for name in NAMES]


@pytest.mark.parametrize(
    "view",
    [
        lambda _request: [config[name] for name in NAMES],
        lambda _request: [config.get_many(name)[name] for name in NAMES],
        lambda request: [config.context(request)[name] for name in NAMES],
    ],
    ids=["plain", "pinned", "for the request"],
)
@pytest.mark.parametrize("around", [lambda view: view, api_view()], ids=["Django", "DRF"])
def test_ten_flags_call_the_function_once(serve, view, around):
    calls = []

    def context(request):
        calls.append(request.headers.get("Host"))  # which the request then keeps
        return {"tenant": lambda: calls.append("slow") or "deli"}

    assert serve(view, context, around=around) == [True] * 10
    assert calls == [None, "slow"]


def test_awaiting_between_the_reads_does_not_call_it_each_time(serve):
    calls = []
    found = serve(
        lambda _: async_to_sync(read_between_awaits)(),
        lambda r: calls.append(r) or {"tenant": "deli"},
    )
    assert found == [True] * 10
    assert len(calls) == 1


def test_anonymous_visitor_has_one_place_in_a_share_however_it_is_read(serve):
    def view(request):
        request.user = AnonymousUser()
        return {config.FLAG_0, *(config.context(request).FLAG_0 for _ in range(30))}

    assert len(serve(view, lambda _: {}, rule="50 %")) == 1


def test_looking_for_changes_evaluates_nothing_and_skips_large_data():
    request = SimpleNamespace(lazy=SimpleLazyObject(pytest.fail), rows=[0] * (MAX_ITEMS + 1))
    fingerprint = DeepFingerprint(None, request)
    request.rows.append(1)
    assert not fingerprint.has_changed()
    request.lazy = SimpleLazyObject(pytest.fail)
    assert fingerprint.has_changed()


def test_attribute_that_another_thread_adds_during_a_check_is_a_change(monkeypatch):
    user = User(username="ada")
    fingerprint = Fingerprint(user)

    def interrupted_comparison(first, second):
        user.plan = "gold"
        return first is not second

    monkeypatch.setattr("raft_config.live.visitor.change_detection.is_not", interrupted_comparison)
    assert fingerprint.has_changed()

"""An async view gets the same values as a sync one, on the same connection."""

import asyncio
import threading
import time
from contextlib import ExitStack, suppress
from contextvars import ContextVar, copy_context
from types import SimpleNamespace

import pytest
from asgiref.local import Local
from asgiref.sync import ThreadSensitiveContext, async_to_sync, sync_to_async
from django.contrib.auth.backends import ModelBackend
from django.contrib.auth.middleware import AuthenticationMiddleware, get_user
from django.contrib.auth.models import AnonymousUser, Group, User
from django.contrib.sessions.backends.db import SessionStore
from django.db import connections
from django.http import HttpResponse
from django.utils.functional import SimpleLazyObject

from raft_config import Conditional, Setting, compat, config
from raft_config.conf.problem_log import OngoingProblems
from raft_config.exceptions import UnavailableError
from raft_config.live.visitor import hand_over
from raft_config.middleware import settings_for_visitor
from raft_config.testing import override_config

PATIENCE_SECONDS = 30


@pytest.fixture(autouse=True)
def _allow_for_slow_machine(monkeypatch):
    monkeypatch.delenv("DJANGO_ALLOW_ASYNC_UNSAFE", raising=False)
    monkeypatch.setattr(hand_over, "BUSY_SECONDS", PATIENCE_SECONDS)
    monkeypatch.setattr(hand_over, "LOOKUP_SECONDS", PATIENCE_SECONDS)


@pytest.fixture
def give_flag(set_raft_config):
    """A function that gives BETA to the visitors for whom a condition holds."""
    with ExitStack() as stack:

        def give(condition, **options):
            set_raft_config({"SETTINGS": {"BETA": Setting(default=False)}, **options})
            value = Conditional(value=False, when={condition: True})
            stack.enter_context(override_config(BETA=value))

        yield give


@pytest.fixture
def ada(db):
    """A member of the group beta. Only the test's own connection sees her."""
    user = User.objects.create(username="ada", is_staff=True)
    user.groups.create(name="beta")
    return user


def under_wsgi(application, request):
    async_to_sync(application)(request)


def under_asgi(application, request):
    async def handle():
        async with ThreadSensitiveContext():
            await application(request)

    asyncio.run(handle())


async def read(_request):
    return config.BETA


async def read_or_none(request):
    with suppress(UnavailableError):
        return await read(request)


@pytest.fixture
def serve(rf, client):
    """A function that returns what an async view returns."""

    def respond(view=read, *, user=None, server=under_wsgi):
        request = rf.get("/")
        request.session = SessionStore()
        if user:
            client.force_login(user)
            request.session = client.session
        AuthenticationMiddleware(view).process_request(request)
        results = []

        async def answer(request):
            results.append(await view(request))
            return HttpResponse()

        # In a copy, or later tests would find the context variables that this view has set.
        copy_context().run(server, settings_for_visitor(answer), request)
        return results[0]

    return respond


# -- the request's connection


@pytest.mark.parametrize("condition", ["user is ada", "group is beta"])
def test_view_sees_the_user_in_the_transaction_of_a_test(give_flag, serve, ada, condition):
    give_flag(condition)
    assert serve(user=ada) is True
    assert serve() is False


def test_groups_of_an_anonymous_visitor_need_no_other_thread(give_flag, serve, monkeypatch, caplog):
    give_flag("group is beta")
    monkeypatch.delattr(hand_over, "_submit")
    assert (serve(), caplog.text) == (False, "")


def test_sync_code_looks_up_the_visitor_by_itself(give_flag, ada, monkeypatch):
    give_flag("group is beta")
    monkeypatch.delattr(hand_over, "_submit")
    assert config.context(user=ada).BETA is True


def test_view_sees_a_variable_that_context_sets_while_the_loop_waits(give_flag, serve, monkeypatch):
    zone = ContextVar("zone", default="UTC")
    is_waiting = threading.Event()

    def wait(event, seconds):
        is_waiting.set()
        event.wait(seconds)

    def context(_request):
        is_waiting.wait(PATIENCE_SECONDS)
        zone.set("Europe/Zurich")
        return {"country": "CH"}

    async def view(_request):
        return config.BETA, zone.get()

    give_flag("country is CH", CONTEXT=context)
    monkeypatch.setattr(hand_over, "wait", wait)
    assert serve(view) == (True, "Europe/Zurich")


def test_async_test_sees_its_own_data_without_a_request(give_flag, ada, monkeypatch):
    give_flag("group is beta")
    monkeypatch.setattr(compat, "notices_tests", True)
    with config.context(user=ada):
        assert async_to_sync(read)(None) is True


def test_deferred_field_of_the_user_is_loaded(give_flag, serve, ada):
    async def view(request):
        request.user = await User.objects.only("username").aget()
        return config.BETA

    give_flag("staff")
    assert serve(view) is True


def plan_or_free():
    with suppress(Exception):
        return Group.objects.get().name
    return "free"


@pytest.mark.parametrize("key", ["CONTEXT", "USER_CONTEXT"])
@pytest.mark.parametrize(
    "plan",
    [plan_or_free, lambda: plan_or_free, lambda: SimpleLazyObject(plan_or_free)],
    ids=["value", "function", "lazy object"],
)
def test_attribute_that_catches_errors_gets_its_query(give_flag, serve, ada, key, plan):
    give_flag("plan is beta", **{key: lambda _: {"plan": plan()}})
    assert serve(user=ada) is True


def test_lazy_user_that_catches_errors_gets_its_query(give_flag, serve, ada):
    def user_of_token():
        with suppress(Exception):
            return User.objects.get()
        return AnonymousUser()

    async def view(request):
        await request.auser()
        request.user = SimpleLazyObject(user_of_token)
        return config.BETA

    give_flag("staff")
    assert serve(view) is True


# -- the awaited user


@pytest.mark.parametrize("name", ["ada", ""])
def test_awaited_or_anonymous_user_needs_no_thread(give_flag, serve, ada, monkeypatch, name):
    async def view(request):
        if name:
            await request.auser()
        return config.BETA, request.user.username

    give_flag("user is not bob")
    monkeypatch.delattr(hand_over, "_submit")
    assert serve(view, user=ada if name else None) == (True, name)


def test_user_that_is_loaded_already_is_not_replaced_by_the_awaited_one(give_flag, serve, ada):
    async def view(request):
        user = await sync_to_async(get_user)(request)
        await request.auser()
        return config.BETA, get_user(request) is user

    give_flag("staff")
    assert serve(view, user=ada) == (True, True)


class DemotingBackend(ModelBackend):
    def get_user(self, user_id):
        user = super().get_user(user_id)
        user.is_staff = False
        return user


def test_backend_with_its_own_get_user_still_loads_the_user(give_flag, serve, ada, settings):
    async def view(request):
        await request.auser()
        return config.BETA, request.user.is_staff

    settings.AUTHENTICATION_BACKENDS = [f"{__name__}.DemotingBackend"]
    give_flag("staff")
    assert serve(view, user=ada) == (False, False)


# -- which thread


@pytest.fixture
def threads(give_flag):
    """The thread of each call of CONTEXT."""
    found = []

    def context(_request):
        found.append(threading.current_thread())
        return {"paid": True}

    give_flag("paid", CONTEXT=context)
    return found


@pytest.mark.parametrize("server", [under_wsgi, under_asgi])
def test_context_runs_once_in_the_thread_of_the_request(serve, threads, server):
    async def view(_request):
        assert config.BETA
        thread = await sync_to_async(threading.current_thread)()
        assert config.BETA
        return thread

    assert [serve(view, server=server)] == threads


@pytest.mark.parametrize("server", [under_wsgi, under_asgi])
def test_read_does_not_wait_for_a_busy_thread(serve, threads, server, monkeypatch):
    async def view(request):
        has_read = threading.Event()
        slow_call = asyncio.create_task(sync_to_async(has_read.wait)(PATIENCE_SECONDS))
        await asyncio.sleep(0)
        monkeypatch.setattr(hand_over, "BUSY_SECONDS", 0.001)
        assert config.BETA
        monkeypatch.setattr(hand_over, "BUSY_SECONDS", 2 * PATIENCE_SECONDS)
        request.step = 2  # CONTEXT is called again, and the thread is known to be busy
        assert config.BETA
        has_read.set()
        assert await slow_call
        thread = await sync_to_async(threading.current_thread)()
        request.step = 3
        assert config.BETA
        return thread.name

    own_name = serve(view, server=server)
    assert [thread.name for thread in threads] == ["raft-query", "raft-query", own_name]


@pytest.mark.parametrize("reason", ["has_pool", "busy thread"])
def test_extra_connection_gets_the_tenant_of_django_tenants(give_flag, serve, monkeypatch, reason):
    """`tests/system/e2e/test_tenants.py` has the real package."""

    async def view(request):
        request.tenant = "bakery"
        return config.BETA

    def set_tenant(self, tenant):
        self.tenant = tenant

    monkeypatch.setattr(type(connections["default"]), "set_tenant", set_tenant, raising=False)
    if reason == "has_pool":
        monkeypatch.setattr(hand_over, "has_pool", lambda _entry: True)
    else:
        monkeypatch.setattr(hand_over, "has_own_sync_thread", lambda: False)
    give_flag("shop is bakery", CONTEXT=lambda _: {"shop": connections["default"].tenant})
    assert serve(view, server=under_asgi) is True


def test_read_in_a_test_waits_for_the_only_thread_that_sees_its_data(serve, threads, monkeypatch):
    monkeypatch.setattr(hand_over, "connection_belongs_to_test", lambda: True)
    monkeypatch.setattr(hand_over, "waits_longer", lambda: True)
    monkeypatch.setattr(hand_over, "BUSY_SECONDS", 0)

    async def view(_request):
        slow_call = asyncio.create_task(sync_to_async(time.sleep)(0.1))
        await asyncio.sleep(0)
        assert config.BETA
        await slow_call

    serve(view)
    assert threads == [threading.current_thread()]


def test_own_loop_of_a_sync_view_leaves_no_connection_in_a_shared_thread(rf, threads):
    view = settings_for_visitor(lambda request: HttpResponse(asyncio.run(read(request))))
    assert view(rf.get("/")).content == b"True"
    assert [thread.name for thread in threads] == ["raft-query"]


@pytest.mark.parametrize("server", [under_wsgi, under_asgi])
def test_own_loop_in_the_thread_of_the_request_gets_its_value(serve, threads, server, monkeypatch):
    monkeypatch.setattr(hand_over, "BUSY_SECONDS", 0.001)
    view = sync_to_async(lambda request: asyncio.run(read(request)))
    assert serve(view, server=server) is True


def test_task_that_outlives_its_request_does_not_revive_its_thread(rf, threads):
    tasks = []

    async def view(request):
        tasks.append(asyncio.create_task(read(request)))
        return HttpResponse()

    async def handle():
        async with ThreadSensitiveContext():
            await settings_for_visitor(view)(rf.get("/"))
        return await tasks[0]

    assert asyncio.run(handle()) is True
    assert [thread.name for thread in threads] == ["raft-query"]


def test_project_that_allows_queries_in_the_loop_keeps_them_there(serve, threads, monkeypatch):
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    assert serve(server=under_asgi) is True
    assert threads == [threading.current_thread()]


def test_hanging_lookups_get_the_full_time_once_in_a_request(give_flag, serve, monkeypatch, caplog):
    has_read = threading.Event()

    async def view(request):
        first = await read_or_none(request)
        request.step = 2
        second = await read_or_none(request)
        has_read.set()
        return first, second

    monkeypatch.setattr(hand_over, "BUSY_SECONDS", 0.01)
    monkeypatch.setattr(hand_over, "LOOKUP_SECONDS", 0.02)
    monkeypatch.setattr(hand_over, "AFTER_TIMEOUT_SECONDS", 0.001)
    give_flag("paid", CONTEXT=lambda _: {"paid": has_read.wait(PATIENCE_SECONDS)})
    assert serve(view) == (None, None)
    assert "more than 0.02 s" in caplog.text
    assert "more than 0.001 s" in caplog.text


def test_awaited_read_lets_the_loop_run(give_flag, serve):
    loop_has_run = threading.Event()

    async def view(_request):
        asyncio.get_running_loop().call_soon(loop_has_run.set)
        return await config.aread("BETA")

    give_flag("paid", CONTEXT=lambda _: {"paid": loop_has_run.wait(PATIENCE_SECONDS)})
    assert serve(view) is True


# -- functions that use the event loop

local = threading.local()
current = Local()
tenant = ContextVar("tenant", default="")


async def fetch_plan():
    return await sync_to_async(str)("pro")


@pytest.mark.parametrize("server", [under_wsgi, under_asgi])
@pytest.mark.parametrize(
    "plan",
    [
        lambda: asyncio.current_task().get_name(),
        lambda: local.plan,
        lambda: async_to_sync(fetch_plan)(),  # noqa: PLW0108 - an older asgiref keeps its first loop
    ],
    ids=["current task", "threading.local", "async_to_sync"],
)
def test_context_may_use_the_event_loop(give_flag, serve, server, plan):
    async def view(_request):
        asyncio.current_task().set_name("pro")
        local.plan = "pro"
        value = config.BETA
        del local.plan
        return value, await fetch_plan()

    give_flag("plan is pro", CONTEXT=lambda _: {"plan": plan()})
    assert serve(view, server=server) == (True, "pro")


@pytest.mark.parametrize(("error", "value"), [(AttributeError, False), (RuntimeError, None)])
def test_context_that_fails_for_another_reason_is_not_called_again(give_flag, serve, error, value):
    calls = []

    def context(request):
        calls.append(request.path)
        raise error

    give_flag("paid", CONTEXT=context)
    assert (serve(read_or_none), calls) == (value, ["/"])


def test_view_sees_the_context_variables_that_context_has_set(give_flag, serve):
    def context(_request):
        tenant.set("bakery")
        current.plan = "pro"
        return {"paid": True}

    async def view(_request):
        return config.BETA, tenant.get(), current.plan

    give_flag("paid", CONTEXT=context)
    assert serve(view, server=under_asgi) == (True, "bakery", "pro")


# -- a later asgiref


OWNERS = {
    "executors": "AsyncToSync",
    "thread_sensitive_context": "SyncToAsync",
    "threadlocal": "SyncToAsync",
    "_restore_context": "asgiref_sync",
}


@pytest.fixture
def missing_name(request, monkeypatch):
    """Asgiref itself still needs the name, so it is hidden only from us."""
    owner = OWNERS[request.param]
    names = dict(vars(getattr(compat, owner)))
    del names[request.param]
    monkeypatch.setattr(compat, owner, SimpleNamespace(**names))
    monkeypatch.setattr(hand_over, "_logged", OngoingProblems())
    return request.param


@pytest.mark.parametrize("server", [under_wsgi, under_asgi])
@pytest.mark.parametrize("missing_name", OWNERS, indirect=True)
def test_lookup_works_without_an_undocumented_name_of_asgiref(
    give_flag, serve, caplog, server, missing_name
):
    def context(_request):
        tenant.set(current.shop)
        current.plan = async_to_sync(fetch_plan)()
        return {"plan": current.plan, "country": lambda: "CH"}

    async def view(_request):
        current.shop = "bakery"
        found = config.BETA, tenant.get(), current.shop, await fetch_plan()
        if missing_name == "_restore_context":
            assert "may not see what CONTEXT has stored in a Local" in caplog.text
        else:
            assert current.plan == "pro"
        return found

    give_flag("plan is pro and country is CH", CONTEXT=context)
    assert serve(view, server=server) == (True, "bakery", "bakery", "pro")
    assert [f"has no {missing_name}," in message for message in caplog.messages] == [True]


@pytest.mark.parametrize("missing_name", ["threadlocal", "_restore_context"], indirect=True)
def test_lookup_keeps_the_requests_connection_as_long_as_its_thread_is_known(
    give_flag, serve, ada, missing_name
):
    give_flag("group is beta")
    assert serve(user=ada) is True

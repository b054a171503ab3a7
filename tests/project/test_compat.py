"""Undocumented names of other libraries do what `compat` expects, and stand only there."""

import ast
import gc
import importlib
import inspect
import signal
import socket
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar, copy_context
from pathlib import Path
from types import SimpleNamespace

import django
import pytest
import requests
from asgiref.local import Local
from asgiref.sync import async_to_sync
from celery.apps import worker as celery_worker
from django.contrib.auth.middleware import AuthenticationMiddleware, get_user
from django.contrib.auth.models import AnonymousUser, Group, User
from django.contrib.sessions.backends.base import SessionBase
from django.core.mail import EmailMessage
from django.db import close_old_connections, connection
from django.db.models import Count
from django.db.utils import ConnectionHandler
from django.http import HttpResponse
from django.middleware.cache import FetchFromCacheMiddleware as Fetch
from django.middleware.cache import UpdateCacheMiddleware as Update
from django.utils.functional import SimpleLazyObject
from django.views.decorators.cache import cache_page
from rest_framework.request import Request

from raft_config import compat
from raft_config.schema import offline
from raft_config.signals import config_changed

from ..support.peers import PATIENCE_SECONDS

DOCUMENTED = {"_meta", "_default_manager", "_base_manager", "_replace", "_asdict", "_fields"}
WITHOUT_UNDERSCORE = {"close_at", "savepoint_ids", "needs_rollback", "receivers", "get_compiler"}
WITHOUT_UNDERSCORE |= {"errors_occurred"}


def test_module_is_known_to_be_imported_only_while_it_runs(tmp_path, monkeypatch):
    source = "from raft_config import compat\nWAS = compat.is_being_imported(__name__)"
    (tmp_path / "being_imported.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    assert importlib.import_module("being_imported").WAS
    assert not compat.is_being_imported("being_imported")


def test_kept_connection_outlives_its_age(transactional_db, monkeypatch):
    monkeypatch.setitem(connection.settings_dict, "CONN_MAX_AGE", 0)
    connection.close()
    connection.ensure_connection()
    before = connection.connection
    compat.keep_connection("default")
    close_old_connections()
    assert connection.connection is before


def test_postgresql_has_a_pool_to_close():
    pytest.importorskip("psycopg")
    assert callable(
        importlib.import_module("django.db.backends.postgresql.base").DatabaseWrapper.close_pool
    )


@pytest.mark.skipif(connection.vendor != "mysql", reason="needs tests/mysql.sh")
def test_mariadb_is_told_from_mysql(db):
    assert compat.is_mariadb(connection) is ("MariaDB" in connection.mysql_server_info)


def test_signal_needs_no_lock_until_a_receiver_is_connected(monkeypatch):
    sent = type(config_changed)()
    with monkeypatch.context() as patch:
        patch.delattr(sent, "lock")
        assert not sent.has_listeners()
    sent.connect(lambda **_: None, weak=False, dispatch_uid="receiver")
    assert sent.has_listeners()
    sent.disconnect(dispatch_uid="receiver")
    assert not sent.has_listeners()


def test_refusing_queries_restores_the_connections_and_loads_no_backend(monkeypatch):
    databases = {"unused": {"ENGINE": "not.installed"}, "default": {}}
    handler = ConnectionHandler(databases)
    monkeypatch.setattr(offline, "connections", handler)
    before = handler["default"]
    with offline.refusing_queries():
        with offline.refusing_queries():
            pass
        with pytest.raises(offline.QueryRefusedError):
            handler["unused"].cursor()
    assert handler.all(initialized_only=True) == [before]
    assert handler["default"] is before


@pytest.mark.parametrize(
    ("count", "hides_errors", "is_accepted"), [(0, False, True), (0, True, False), (1, True, True)]
)
def test_mail_that_is_not_counted_is_lost_only_if_errors_are_hidden(
    monkeypatch, settings, count, hides_errors, is_accepted
):
    def send_messages(backend, _messages):
        backend.fail_silently = hides_errors
        return count

    backend = "django.core.mail.backends.locmem.EmailBackend"
    if django.VERSION >= (6, 1):
        settings.MAILERS = {"default": {"BACKEND": backend}}
    monkeypatch.setattr(f"{backend}.send_messages", send_messages)
    mail = EmailMessage(to=["team@example.com"])
    assert compat.send_noting_refusals(mail, 1) == (is_accepted, {})


def test_request_of_django_is_found_in_that_of_the_rest_framework(rf):
    request = rf.get("/")
    assert compat.django_request(Request(request)) is request


def test_request_of_the_rest_framework_is_authenticated_once(rf):
    request, calls = rf.get("/"), []

    class Once:
        def authenticate(self, api_request):
            calls.append(compat.authenticate(api_request))
            return "ada", "token"

    api_request = Request(request, authenticators=[Once()])
    compat.authenticate(api_request)
    compat.authenticate(api_request)
    assert (request.user, request.auth, len(calls)) == ("ada", "token", 1)


def test_form_that_is_given_up_is_not_parsed(rf):
    compat.give_up_form(request := rf.post("/", {"name": "value"}))
    assert (dict(request.FILES), dict(request.POST)) == ({}, {})


def test_uvicorn_is_known_to_stop():
    uvicorn = pytest.importorskip("uvicorn")
    server = uvicorn.Server(uvicorn.Config("none", log_config=None))
    with server.capture_signals():
        assert not compat.is_uvicorn_stopping()
        signal.getsignal(signal.SIGTERM).__self__.should_exit = True
        assert (compat.is_uvicorn_stopping(), server.should_exit) == (True, True)


def test_response_of_urllib3_has_its_socket():
    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor(1) as pool:
        address = server.getsockname()
        asked = pool.submit(requests.get, f"http://127.0.0.1:{address[1]}", stream=True, timeout=60)
        with server.accept()[0] as accepted:
            accepted.sendall(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n")
            with asked.result() as response:
                assert compat.socket_of(response.raw).getpeername() == address


def test_user_of_a_request_is_known_by_each_of_its_objects(rf):
    request = rf.get("/")
    request.session = SessionBase()
    AuthenticationMiddleware(print).process_request(request)
    users = [request.user, get_user(request), async_to_sync(request.auser)()]
    assert all(compat.is_user_of(request, user) for user in users)
    assert not compat.is_user_of(request, AnonymousUser())


def test_cache_middleware_is_wrapped_and_needs_only_get_and_set_of_another_cache(rf, monkeypatch):
    monkeypatch.setattr(Fetch, "process_request", inspect.unwrap(Fetch.process_request))
    monkeypatch.setattr(Update, "process_response", inspect.unwrap(Update.process_response))
    entries = {}
    other = SimpleNamespace(get=entries.get, set=lambda key, value, _: entries.update({key: value}))

    def with_other_cache(method, middleware, *arguments):
        return method(compat.MiddlewareWithCache(middleware, other), *arguments)

    assert compat.wrap_cache_middleware(with_other_cache, with_other_cache)
    view = cache_page(60)(lambda _request: HttpResponse())
    assert view(rf.get("/")) is view(rf.get("/"))
    assert len(entries) == 2


def foreign_names(path):
    """Private attributes that the module uses, but does not define."""
    nodes = list(ast.walk(ast.parse(path.read_text())))
    own = {node.name for node in nodes if isinstance(node, ast.FunctionDef)} | DOCUMENTED
    for node in nodes:
        if isinstance(node, ast.Attribute) and node.attr not in own:
            is_private = node.attr.startswith("_") and not node.attr.startswith("__")
            is_ours = getattr(node.value, "id", "") in ("self", "cls")
            if not is_ours and (is_private or node.attr in WITHOUT_UNDERSCORE):
                yield f"{path.name}: {node.attr}"


@pytest.mark.long
def test_no_other_module_uses_such_a_name():
    own = Path(compat.__file__)
    others = (path for path in own.parent.rglob("*.py") if path != own)
    assert [name for path in others for name in foreign_names(path)] == []


def test_test_environment_of_django_is_noticed(monkeypatch):
    monkeypatch.setattr(compat, "notices_tests", True)
    assert compat.is_under_test()
    monkeypatch.delattr("django.test.utils._TestState.saved_data")
    assert not compat.is_under_test()


def test_installed_asgiref_has_the_names_that_make_a_lookup_fast():
    assert compat.missing_asgiref_names() == []


def test_lazy_object_is_evaluated_only_on_request():
    lazy = SimpleLazyObject(lambda: "tenant")
    assert compat.lazy_target(lazy, evaluates=False) is None
    assert compat.lazy_target(lazy, evaluates=True) == "tenant"


def test_no_request_is_one_of_drf_while_that_is_not_imported(monkeypatch):
    monkeypatch.delitem(sys.modules, "rest_framework.request", raising=False)
    assert not compat.is_api_request(object())


def test_another_context_is_adopted_with_its_locals():
    local = Local()
    context = copy_context()
    context.run(setattr, local, "plan", "pro")
    assert not hasattr(local, "plan")

    compat.adopt_context(context)

    assert local.plan == "pro"


def test_context_variable_is_adopted_without_the_help_of_asgiref(monkeypatch):
    monkeypatch.setattr(compat, "asgiref_sync", object())
    zone = ContextVar("zone", default="UTC")
    context = copy_context()
    context.run(zone.set, "Europe/Zurich")

    compat.adopt_context(context)

    assert zone.get() == "Europe/Zurich"


def test_celery_worker_ignores_that_it_cannot_print(monkeypatch):
    attempts = []

    def say_into_closed_pipe(text):
        attempts.append(text)
        raise BrokenPipeError

    monkeypatch.setattr(celery_worker, "safe_say", say_into_closed_pipe)
    compat.let_celery_stop_without_output()
    celery_worker.safe_say("worker: Warm shutdown")
    assert attempts == ["worker: Warm shutdown"]

    monkeypatch.delattr(celery_worker, "safe_say")
    compat.let_celery_stop_without_output()
    assert not hasattr(celery_worker, "safe_say")


def test_rows_are_the_same_only_with_the_same_table_and_filter():
    users = User.objects.all()
    assert compat.has_same_rows(users, users.annotate(count=Count("groups")).order_by("email"))
    assert compat.has_same_rows(users.filter(is_active=True), users.filter(is_active=True))
    staff = users.filter(is_staff=True)
    for other in (staff, users.none(), users.intersection(staff), Group.objects.all()):
        assert not compat.has_same_rows(users, other)
        assert not compat.has_same_rows(other, users)


@pytest.mark.parametrize("is_enabled", [True, False])
def test_collector_is_paused_only_while_the_frames_are_read(monkeypatch, is_enabled):
    states = []
    current_frames = sys._current_frames
    monkeypatch.setattr(compat, "_COLLECTOR_CAN_DEADLOCK", True)
    monkeypatch.setattr(
        sys, "_current_frames", lambda: states.append(gc.isenabled()) or current_frames()
    )
    set_enabled = {True: gc.enable, False: gc.disable}
    restore = set_enabled[gc.isenabled()]
    set_enabled[is_enabled]()
    try:
        assert compat.main_frame()
        assert not compat.is_importing(threading.current_thread())
        assert gc.isenabled() is is_enabled
    finally:
        restore()
    assert states == [False, False]


COLLECTING_WHILE_FRAMES_ARE_READ = """
import gc, threading
from raft_config import compat

def read_frames(read):
    return read()  # a new call, whose frame object Python 3.11 has yet to allocate

for threshold in range(1, 30):
    for read in (compat.main_frame, lambda: compat.is_importing(threading.main_thread())):
        gc.collect()
        gc.set_threshold(threshold)
        garbage = [threading.local()]
        garbage.append(garbage)
        del garbage
        read_frames(read)
"""


@pytest.mark.slow
def test_collection_of_a_thread_local_does_not_freeze_the_process():
    command = [sys.executable, "-c", COLLECTING_WHILE_FRAMES_ARE_READ]
    ended = subprocess.run(command, timeout=PATIENCE_SECONDS, check=False)  # noqa: S603 - our own
    assert ended.returncode == 0

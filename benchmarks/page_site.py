"""The site that `benchmarks.page` measures, with the libraries that its settings install.

Run as a program, it stores the values. Then, for each line of its input, it serves some requests,
and prints what one of them has cost.
"""

# ruff: noqa: PLC0415 - models need Django to be set up, and each site has only some of the apps

from __future__ import annotations

import asyncio
import io
import sys
import time
from typing import Any

import django
from asgiref.sync import sync_to_async
from django.apps import apps
from django.core.handlers.asgi import ASGIHandler
from django.core.handlers.wsgi import WSGIHandler
from django.core.management import call_command
from django.db import connection as site_connection
from django.db.backends.signals import connection_created
from django.http import HttpRequest, HttpResponse
from django.urls import path

VALUES = {f"NAME_{number}": f"value {number}" for number in range(30)}
FLAGS = {
    "FOR_STAFF": "staff",
    "FOR_MEMBERS": "authenticated",
    "FOR_GROUP": "group is beta",
    "FOR_USER": "user is ada",
    "FOR_SHARE": "10 %",
}
EXPECTED_FLAGS = {
    "anonymous": [False, False, False, False, False],
    "logged-in": [False, True, True, True, False],
}
SHARE_COOKIES = f"raft_config_visitor={'7' * 32}; dwf_FOR_SHARE=False"
"""The visitor has been here before, and is not in the share."""


class Constants:
    """Django alone."""

    def store(self, user: Any) -> None:
        pass

    def read(self, request: HttpRequest) -> list[object]:
        visitor = "logged-in" if "sessionid" in request.COOKIES else "anonymous"
        return [*VALUES.values(), *EXPECTED_FLAGS[visitor]]

    async def aread(self, request: HttpRequest) -> list[object]:
        return self.read(request)


class RaftConfig(Constants):
    """Plain reads, in an async view too."""

    def store(self, _user: Any) -> None:
        from raft_config import Conditional, config

        self.config = config
        config.update(VALUES)
        for name, condition in FLAGS.items():
            config.set(name, Conditional(value=False, when={condition: True}))

    def read(self, _request: HttpRequest) -> list[object]:
        return [getattr(self.config, name) for name in (*VALUES, *FLAGS)]


class ConstanceAndWaffle(Constants):
    """waffle has no async interface, so an async view makes all reads in one `sync_to_async`."""

    def store(self, user: Any) -> None:
        from constance import config
        from waffle import flag_is_active
        from waffle.models import Flag

        self.config = config
        self.flag_is_active = flag_is_active
        for name, value in VALUES.items():
            setattr(config, name, value)
        Flag.objects.create(name="FOR_STAFF", staff=True)
        Flag.objects.create(name="FOR_MEMBERS", authenticated=True)
        Flag.objects.create(name="FOR_GROUP").groups.set(user.groups.all())
        Flag.objects.create(name="FOR_USER").users.add(user)
        Flag.objects.create(name="FOR_SHARE", percent=10)

    def read(self, request: HttpRequest) -> list[object]:
        values = [getattr(self.config, name) for name in VALUES]
        return values + [bool(self.flag_is_active(request, name)) for name in FLAGS]

    async def aread(self, request: HttpRequest) -> list[object]:
        return await sync_to_async(self.read)(request)


def installed_library() -> Constants:
    if apps.is_installed("raft_config"):
        return RaftConfig()
    if apps.is_installed("waffle"):
        return ConstanceAndWaffle()
    return Constants()


def sync_page(request: HttpRequest, library: Constants) -> HttpResponse:
    return HttpResponse(f"{request.user} {library.read(request)}")


async def async_page(request: HttpRequest, library: Constants) -> HttpResponse:
    return HttpResponse(f"{await request.auser()} {await library.aread(request)}")


urlpatterns: list[Any] = []


def get_with_wsgi(application: WSGIHandler, cookie: str) -> bytes:
    request = {
        "REQUEST_METHOD": "GET",
        "PATH_INFO": "/sync",
        "HTTP_HOST": "localhost",
        "HTTP_COOKIE": cookie,
        "wsgi.url_scheme": "http",
        "wsgi.input": io.BytesIO(),
    }
    start_response: Any = lambda _status, _headers: None  # noqa: E731
    response: Any = application(request, start_response)
    response.close()
    return bytes(response.content)


async def get_with_asgi(application: ASGIHandler, cookie: str) -> bytes:
    headers = [(b"host", b"localhost"), (b"cookie", cookie.encode())]
    scope = {"type": "http", "method": "GET", "path": "/async", "headers": headers}
    incoming: asyncio.Queue[Any] = asyncio.Queue()
    outgoing: asyncio.Queue[Any] = asyncio.Queue()
    incoming.put_nowait({"type": "http.request"})
    await application(scope, incoming.get, outgoing.put)
    _headers = outgoing.get_nowait()
    return bytes(outgoing.get_nowait()["body"])


def set_up() -> dict[str, str]:
    """Create the database and the pages. Return each visitor's cookies."""
    django.setup()
    from django.contrib.auth.models import User
    from django.test import Client

    call_command("migrate", verbosity=0)
    user = User.objects.create(username="ada")
    user.groups.create(name="beta")
    library = installed_library()
    library.store(user)
    urlpatterns.append(path("sync", sync_page, {"library": library}))
    urlpatterns.append(path("async", async_page, {"library": library}))
    client = Client()
    client.force_login(user)
    session = client.cookies["sessionid"].value
    return {"anonymous": SHARE_COOKIES, "logged-in": f"{SHARE_COOKIES}; sessionid={session}"}


def keep_connection(*, is_kept: bool) -> None:
    """Django reads `CONN_MAX_AGE` when it connects."""
    max_age = None if is_kept else 0
    if site_connection.settings_dict["CONN_MAX_AGE"] != max_age:
        site_connection.settings_dict["CONN_MAX_AGE"] = max_age
        site_connection.close()


def main() -> None:
    """Answer each line "VIEW VISITOR COUNT" with the seconds and connections per request."""
    cookies = set_up()
    wsgi = WSGIHandler()
    asgi = ASGIHandler()
    loop = asyncio.new_event_loop()
    opened: list[object] = []

    def note_connection(connection: Any, **_: object) -> None:
        opened.append(connection.alias)

    def get(view: str, visitor: str) -> bytes:
        if view == "async":
            return loop.run_until_complete(get_with_asgi(asgi, cookies[visitor]))
        return get_with_wsgi(wsgi, cookies[visitor])

    connection_created.connect(note_connection)
    for line in sys.stdin:
        view, visitor, count = line.split()
        keep_connection(is_kept=view == "kept")
        opened.clear()
        begun_at = time.process_time()
        pages = [get(view, visitor) for _ in range(int(count))]
        seconds = time.process_time() - begun_at
        expected = str([*VALUES.values(), *EXPECTED_FLAGS[visitor]]).encode()
        for page in pages:
            assert page.endswith(expected), page
        print(seconds / len(pages), len(opened) / len(pages), flush=True)


if __name__ == "__main__":
    main()

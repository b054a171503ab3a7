"""Middleware for the project's MIDDLEWARE, for sync and async views.

raft_config.middleware.read_your_writes   first, because it may wait until this node has caught up
raft_config.middleware.pinned_settings    from here on, the request sees one version

The app itself adds `settings_for_visitor`, which settings with conditions need.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from typing import Any, Final, cast

from asgiref.sync import sync_to_async
from django.core.signing import BadSignature
from django.db import Error as DatabaseFailure
from django.http import HttpRequest, HttpResponseBase
from django.utils.cache import patch_vary_headers
from django.utils.decorators import sync_and_async_middleware

from .exceptions import RaftConfigError
from .live import wait_until_applied
from .live.cache import latest
from .live.pins import pinned_when_read, written
from .live.visitors import VISITOR_COOKIE, Visitor, visiting

INDEX_HEADER: Final = "X-Raft-Config-Index"
INDEX_COOKIE: Final = "raft_config_index"

VISITOR_SECONDS: Final = 365 * 24 * 3600

REMEMBERED_SECONDS: Final = 60
"""How long a browser remembers its last change."""

MAX_WAIT_SECONDS: Final = 2.0
"""After this, the page is shown with what this node has."""


Finish = Callable[[Any], HttpResponseBase]
Middleware = Callable[[Callable[[HttpRequest], Any]], Callable[[HttpRequest], Any]]


def _within(
    around: Callable[[HttpRequest], AbstractContextManager[Finish]],
    before: Callable[[HttpRequest], None] | None = None,
) -> Middleware:
    """Middleware that runs each request in a context, which also finishes the response.

    `before` may ask the database.
    """

    @sync_and_async_middleware
    def middleware(get_response: Callable[[HttpRequest], Any]) -> Callable[[HttpRequest], Any]:
        if inspect.iscoroutinefunction(get_response):

            async def respond_async(request: HttpRequest) -> HttpResponseBase:
                if before is not None:
                    await sync_to_async(before)(request)
                with around(request) as finish:
                    return finish(await get_response(request))

            return respond_async

        def respond(request: HttpRequest) -> HttpResponseBase:
            if before is not None:
                before(request)
            with around(request) as finish:
                return finish(get_response(request))

        return respond

    return cast("Middleware", middleware)


@_within
@contextmanager
def pinned_settings(_request: HttpRequest) -> Iterator[Finish]:
    """Let a whole request see one version of all settings, the one that its first read finds."""
    with pinned_when_read():
        yield lambda response: response


@_within
@contextmanager
def settings_for_visitor(request: HttpRequest) -> Iterator[Finish]:
    """Let settings with conditions have the value for the visitor who sent the request."""
    visitor = Visitor(request)
    with visiting(visitor):
        yield lambda response: _with_visitor_cookie(visitor, request, response)


def _with_visitor_cookie(visitor: Visitor, request: HttpRequest, response: Any) -> HttpResponseBase:
    """If a percentage rollout used the visitor's id, vary on Cookie, and store a new id in one."""
    if visitor.was_identified:
        patch_vary_headers(response, ["Cookie"])
    if visitor.new_id:
        response.set_cookie(
            VISITOR_COOKIE,
            visitor.new_id,
            max_age=VISITOR_SECONDS,
            secure=request.is_secure(),
            httponly=True,
            samesite="Lax",
        )
    found: HttpResponseBase = response
    return found


def _catch_up(request: HttpRequest) -> None:
    try:
        # It is signed, because a forged index would make every page wait.
        text = request.get_signed_cookie(INDEX_COOKIE, "", max_age=REMEMBERED_SECONDS)
        index = int(text or 0)
    except (BadSignature, ValueError):
        return
    # If this node cannot catch up, the page is shown with what it has.
    with suppress(RaftConfigError, DatabaseFailure, TimeoutError):
        if index and index > latest().version:
            wait_until_applied(index, MAX_WAIT_SECONDS)


def _with_index(request: HttpRequest, response: Any) -> HttpResponseBase:
    index = written.get()
    if index:
        response[INDEX_HEADER] = str(index)
        response.set_signed_cookie(
            INDEX_COOKIE,
            str(index),
            max_age=REMEMBERED_SECONDS,
            secure=request.is_secure(),
            httponly=True,
            samesite="Lax",
        )
    found: HttpResponseBase = response
    return found


@contextmanager
def _noting_changes(request: HttpRequest) -> Iterator[Finish]:
    token = written.set(0)
    try:
        yield lambda response: _with_index(request, response)
    finally:
        written.reset(token)


read_your_writes: Final = _within(_noting_changes, before=_catch_up)
"""Shows people their own changes, even when another node answers next.

The response to a change has its index, in a header and in a signed cookie. A node that receives the
cookie waits until it has applied that index.
"""

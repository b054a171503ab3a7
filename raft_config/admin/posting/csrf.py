"""Distinguishes a form with an outdated CSRF token from a cross-site request.

Logging in from another tab rotates the token. Django would answer with an error page, and the input
would be lost. `PageAdmin.serve` offers to resubmit the form instead.

Only a view decorated with `@accepts_continuation` receives the resubmitted form without the current
token. Any other view needs a second "Continue", so a view that ignores `_edit` is still safe.
"""

from __future__ import annotations

from collections.abc import Callable
from copy import copy
from typing import Final, TypeVar

from django.conf import settings  # noqa: TID251 - one of Django's own
from django.http import HttpRequest, HttpResponse, HttpResponseBase, QueryDict
from django.middleware.csrf import CSRF_SESSION_KEY, CsrfViewMiddleware, get_token
from django.utils.crypto import constant_time_compare, get_random_string
from django.utils.encoding import escape_uri_path

COOKIE: Final = "raft_config_continue"

Page = TypeVar("Page", bound=Callable[..., HttpResponseBase])


def accepts_continuation(page: Page) -> Page:
    """Mark a page that changes nothing unless `is_confirmation` is true."""
    page.accepts_continuation = True  # type: ignore[attr-defined]
    return page


class Continuation:
    """Makes the "Continue" button work on the first click, although the token was rotated.

    The button's form repeats the value of a cookie, like the CSRF token, but a login does not
    rotate this cookie. Such a request only redisplays the form (`_edit`); saving requires the new
    token.
    """

    def __init__(self, request: HttpRequest) -> None:
        self.request = request
        # Keep the key of an earlier page, which may still be open in another tab.
        self.key = request.COOKIES.get(COOKIE) or get_random_string(32)

    def may_reach(self, page: Callable[..., HttpResponseBase]) -> bool:
        """Whether the request comes from "Continue", and `page` will only redisplay its form."""
        posted = self.request.POST
        is_sent = "_edit" in posted and constant_time_compare(posted.get("_resumed", ""), self.key)
        return is_sent and getattr(page, "accepts_continuation", False)

    def set_cookie(self, response: HttpResponse) -> None:
        response.set_cookie(
            COOKIE,
            self.key,
            path=escape_uri_path(self.request.path),
            secure=self.request.is_secure(),
            httponly=True,
            samesite="Lax",
        )


def is_confirmation(request: HttpRequest) -> bool:
    """Whether a form was submitted to be acted on. With `_edit`, it is only redisplayed."""
    return request.method == "POST" and "_edit" not in request.POST


def renew_token(request: HttpRequest) -> None:
    """Put the current token into the posted form."""
    posted = request.POST.copy()
    posted["csrfmiddlewaretoken"] = get_token(request)
    request.POST = posted  # type: ignore[assignment]  # Django's own property takes it


def csrf_refusal(request: HttpRequest) -> HttpResponse | None:
    """Django's response to a request that fails the CSRF check, or None if it passes."""
    check = CsrfViewMiddleware(_no_view)
    check.process_request(request)
    return check.process_view(request, _no_view, (), {})


def lacks_only_token(request: HttpRequest) -> bool:
    """Whether a rejected form would pass with the current token, so its origin is this site."""
    token = get_token(request)
    secret = request.META["CSRF_COOKIE"]
    renewed = copy(request)
    # Django looks for the secret in a cookie or, with CSRF_USE_SESSIONS, in the session.
    renewed.COOKIES = {**request.COOKIES, settings.CSRF_COOKIE_NAME: secret}
    renewed.session = {CSRF_SESSION_KEY: secret}  # type: ignore[assignment]  # it is only read
    renewed.POST = QueryDict(f"csrfmiddlewaretoken={token}")
    return bool(request.POST) and csrf_refusal(renewed) is None


def _no_view(_request: HttpRequest) -> HttpResponse:
    raise NotImplementedError

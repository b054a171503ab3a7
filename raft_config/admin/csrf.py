"""Tells a form with an outdated CSRF token from one that another site has sent.

A login in another tab changes the token. Django would answer with an error page, and a long text
would be lost. `PageAdmin.serve` offers to send such a form again instead; no page ever sees it.
"""

from __future__ import annotations

from copy import copy

from django.conf import settings  # noqa: TID251 - one of Django's own
from django.http import HttpRequest, HttpResponse, QueryDict
from django.middleware.csrf import CsrfViewMiddleware, get_token


def csrf_refusal(request: HttpRequest) -> HttpResponse | None:
    """Django's answer to a request that fails its check; None if it passes."""
    check = CsrfViewMiddleware(_no_view)
    check.process_request(request)
    return check.process_view(request, _no_view, (), {})


def lacks_only_token(request: HttpRequest) -> bool:
    """Whether a refused form would pass with today's token: its origin is this site."""
    token, renewed = get_token(request), copy(request)
    renewed.COOKIES = {**request.COOKIES, settings.CSRF_COOKIE_NAME: request.META["CSRF_COOKIE"]}
    renewed.POST = QueryDict(f"csrfmiddlewaretoken={token}")
    return bool(request.POST) and csrf_refusal(renewed) is None


def _no_view(_request: HttpRequest) -> HttpResponse:
    raise NotImplementedError

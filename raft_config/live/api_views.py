"""Denies access to a Django REST framework (DRF) view to visitors who do not have its flag.

DRF authenticates the user only inside the view, in `initial()`, and a project may determine its
tenant there. So the flag is checked right after `initial()`, where permissions are. If something
responds before `initial()` has run, the flag is checked before that response is returned:

    decorators and dispatch --> initial() --> check --> handler
    a cache responds --> check --> response

A refusal passes through `dispatch` as a response, like that of a permission. A 404 is then replaced
by Django's own, because DRF's error page would reveal the view's name, docstring and form.

A rejected token still gets its 401, but without that page: the token's owner may have the flag, and
clients renew a token only after a 401.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import partial
from typing import Any, Final, NoReturn

from django.core.exceptions import PermissionDenied
from django.http import Http404, HttpRequest, HttpResponseBase, JsonResponse
from rest_framework.exceptions import APIException, AuthenticationFailed, NotAuthenticated, NotFound
from rest_framework.response import Response
from rest_framework.utils.encoders import JSONEncoder

from ..compat import authenticate
from .api_requests import on_api_request

logger = logging.getLogger("raft_config")

_IS_REFUSED: Final = "_raft_config_is_refused"


def refuse_within_api(view: Any, respond: Callable[[], HttpResponseBase]) -> NoReturn:
    """Abort a running DRF view, which then calls `respond` in place of its exception handler.

    If several flags refuse, the first one decides.
    """
    if not hasattr(view, _IS_REFUSED):
        setattr(view, _IS_REFUSED, True)
        view.handle_exception = lambda _error: respond()
    view.headers = {}  # "Allow" would list the view's methods
    raise Http404


def _ask_for_new_token(view: Any, error: Exception) -> HttpResponseBase | None:
    """Return the view's 401 as plain JSON if the credentials were rejected, otherwise None."""
    # django-oauth-toolkit does not raise for an expired token, but leaves the visitor anonymous.
    was_ignored = isinstance(error, NotAuthenticated) and _has_ignored_token(view.request)
    if not (was_ignored or isinstance(error, AuthenticationFailed)):
        return None
    challenge = view.get_authenticate_header(view.request)
    if not challenge:  # without a challenge, DRF responds with 403
        return None
    response: HttpResponseBase = view.handle_exception(error)
    if isinstance(response, Response):  # DRF might render it as a page
        response = _as_plain_json(response)
    response["WWW-Authenticate"] = challenge
    response["Cache-Control"] = "private"
    return response


def _as_plain_json(response: Response) -> JsonResponse:
    headers = {name: value for name, value in response.items() if name.lower() != "content-type"}
    plain = JsonResponse(
        response.data, encoder=JSONEncoder, status=response.status_code, headers=headers, safe=False
    )
    plain.cookies = response.cookies
    plain.data = response.data  # type: ignore[attr-defined]  # a project's `dispatch` may read it
    return plain


def _has_ignored_token(api_request: Any) -> bool:
    """Whether the request has credentials that no authentication class has accepted."""
    return "Authorization" in api_request.headers and not api_request.successful_authenticator


@dataclass
class ApiCall:
    """One call of a DRF view, before DRF has seen the request."""

    function: Any
    """The callable: the result of `as_view()`, or `dispatch`. It may be wrapped in decorators."""
    instance: Any
    """The view instance if `function` is its `dispatch`; None for the result of `as_view()`."""
    request: HttpRequest
    args: Sequence[Any]
    kwargs: Mapping[str, Any]
    has_flag: Callable[[Any], bool]
    redirect: Callable[[], HttpResponseBase | None]
    """Returns the response for a visitor without the flag, or None for a 404."""
    is_checked: bool = False
    is_admitted: bool = False
    needs_django_404: bool = False

    @property
    def view_class(self) -> Any:
        return self.function.cls if self.instance is None else type(self.instance)

    def checking_after_initial(self) -> AbstractContextManager[None]:
        """Within the block, the view checks the flag after its `initial()`, even if that raises."""

        def add_check(api_request: Any) -> None:
            # It may be another view, to which `dispatch` passes the request; or none, if a
            # decorator makes a DRF request of its own.
            view = api_request.parser_context.get("view")
            if hasattr(view, "initial") and not self.is_admitted:
                view.initial = partial(self._initial_and_check, view, view.initial)

        return on_api_request(self.request, add_check)

    def check_response(self, response: Any) -> Any:
        """Return what the visitor gets in place of the view's response. Raises Http404."""
        if not self.is_checked:
            response = self._check_late(response)
        if self.needs_django_404:
            raise Http404
        return response

    def _check_late(self, response: Any) -> Any:
        """Return a response that has bypassed `initial()`, or a refusal."""
        if self.has_flag(self.request):
            return response
        # The visitor may still have the flag by a token or a tenant, which only `initial()` finds.
        view = self._view_ready_for_initial()
        try:
            self._initial_and_check(view, view.initial, view.request, *self.args, **self.kwargs)
        except Exception as error:  # noqa: BLE001 - like DRF's `dispatch`
            if hasattr(view, _IS_REFUSED):
                return view.handle_exception(error)
            if not self.is_admitted:  # the check itself has failed
                self._log_if_unexpected(error)
                return self._refusal()
        return response

    def _view_ready_for_initial(self) -> Any:
        """Set up the view as `as_view()` and `dispatch` would have."""
        view = self.instance
        if view is None:
            view = self.view_class(**getattr(self.function, "initkwargs", {}))
            view.action_map = getattr(self.function, "actions", {})
            view.setup(self.request, *self.args, **self.kwargs)
        view.headers = {}
        view.check_throttles = lambda _request: None  # DRF does not count a cached response
        view.request = view.initialize_request(self.request, *self.args, **self.kwargs)
        return view

    def _initial_and_check(
        self, view: Any, initial: Any, request: Any, /, *args: Any, **kwargs: Any
    ) -> None:
        self.is_checked = True
        try:
            try:
                initial(request, *args, **kwargs)
            finally:
                # The view may authenticate lazily, or may have failed before it authenticated.
                authenticate(request)
        except Exception as error:
            # Only a visitor with the flag may see the error: a 403 or 429 page describes the view.
            self.is_admitted = self.has_flag(request)
            if self.is_admitted:
                raise
            self._log_if_unexpected(error)
            challenge = _ask_for_new_token(view, error)
            refuse_within_api(view, lambda: challenge or self._refusal())
        self.is_admitted = self.has_flag(request)
        if not self.is_admitted:
            refuse_within_api(view, self._refusal)

    def _refusal(self) -> HttpResponseBase:
        if redirect := self.redirect():
            return redirect
        self.needs_django_404 = True
        return Response({"detail": NotFound().detail}, status=NotFound.status_code)

    def _log_if_unexpected(self, error: Exception) -> None:
        if not isinstance(error, APIException | Http404 | PermissionDenied):
            logger.error(
                "%s is behind a flag, and failed while it identified the visitor, who was refused.",
                self.view_class.__qualname__,
                exc_info=error,
            )

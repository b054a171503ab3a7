"""Denies access to a Django REST framework (DRF) view to visitors who do not have its flag.

DRF authenticates the user only inside the view, in `initial()`, and a project may determine its
tenant there. So the flag is checked right after `initial()`. If other code runs before that and
could return a response, the flag is also checked early, before the view is called:

    flag --> DRF's dispatch --> initial() --> check --> handler
    flag --> check --> a cache, or another dispatch --> ... initial() --> check --> handler

The early check authenticates with a stand-in for the view. The real view reuses the result, so that
a password is hashed only once and a one-time token is used only once.

A refusal propagates out of DRF as an exception, because DRF's own error page would reveal the
view's name, docstring and form. A rejected token still gets its 401, but without that page: the
token's owner may have the flag, and clients renew a token only after a 401.
"""

from __future__ import annotations

import copy
import inspect
import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Final, NoReturn

from django.core.exceptions import PermissionDenied
from django.http import Http404, HttpRequest, HttpResponseBase, JsonResponse
from rest_framework.exceptions import APIException, AuthenticationFailed, NotAuthenticated
from rest_framework.response import Response
from rest_framework.utils.encoders import JSONEncoder

from ..compat import authenticate, take_over_api_request
from ..conf import get_config
from .api_requests import notice_api_requests, on_api_request, wrapping_api_requests

logger = logging.getLogger("raft_config")

_IS_STAND_IN: Final = "_raft_config_is_stand_in"
_HARMLESS_WRAPPERS: Final = ("django.views.decorators.csrf", "raft_config.")
"""DRF's `csrf_exempt`, and another flag."""
_MODULES_OF_AS_VIEW: Final = frozenset({"django.views.generic.base", "rest_framework.viewsets"})


def refuse_within_api(view: Any, response: HttpResponseBase | None) -> NoReturn:
    """Abort a running DRF view with `response`, or with Django's own 404 if that is None.

    If several flags refuse, the first one decides.
    """

    def handle_exception(error: Exception) -> HttpResponseBase:
        if response is None:
            raise error
        return response

    vars(view).setdefault("handle_exception", handle_exception)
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

    @property
    def view_class(self) -> Any:
        return self.function.cls if self.instance is None else type(self.instance)

    def leads_straight_to_initial(self) -> bool:
        """Whether only Django's and DRF's own code runs before `initial()`."""
        first = inspect.unwrap(
            self.function,
            stop=lambda wrapper: not _module_name(wrapper).startswith(_HARMLESS_WRAPPERS),
        )
        if self.instance is None:
            if _module_name(first) not in _MODULES_OF_AS_VIEW:
                return False
            first = self.view_class.dispatch
        steps = (first, self.view_class.initialize_request, self.view_class.get_parser_context)
        return all(_module_name(step).startswith("rest_framework.") for step in steps)

    def check_early(self) -> HttpResponseBase | None:
        """Check the flag without calling the view. Returns and raises like `flags._Check.run`."""
        if self.has_flag(self.request):
            return None
        response = None
        try:
            if self._has_flag_in_stand_in():
                return None
        except Exception as error:  # noqa: BLE001 - the visitor gets the refusal, not an error page
            self._log_if_unexpected(error)
            if api_request := self._early_request():
                response = _ask_for_new_token(api_request.parser_context["view"], error)
        response = response or self.redirect()
        if response is None:
            raise Http404
        return response

    def _has_flag_in_stand_in(self) -> bool:
        attributes = vars(self.request)
        before = {name: value for name, value in attributes.items() if name in {"user", "auth"}}
        try:
            return self._check_with_stand_in()
        finally:
            # A decorator in between, such as login_required, must not see DRF's user.
            attributes.pop("user", None)
            attributes.pop("auth", None)
            attributes.update(before)

    def _check_with_stand_in(self) -> bool:
        api_request = self._early_request() or self._make_early_request()
        api_request.user = api_request.user  # authenticates, and sets the Django request's user
        if self.has_flag(api_request):
            return True
        if get_config().context is None and not _has_ignored_token(api_request):
            return False
        # CONTEXT may need something that the project sets in `initial()`, such as a tenant. And the
        # permissions decide whether an ignored token gets a 401.
        stand_in = api_request.parser_context["view"]
        stand_in.check_throttles = lambda _request: None  # the real view counts the request
        stand_in.initial(api_request, *self.args, **self.kwargs)
        return self.has_flag(api_request)

    def _early_request(self) -> Any:
        """Return the stand-in's DRF request, which all flags of the view share, or None."""
        for api_request in wrapping_api_requests(self.request):
            view = api_request.parser_context.get("view")
            if isinstance(view, self.view_class) and hasattr(view, _IS_STAND_IN):
                return api_request
        return None

    def _make_early_request(self) -> Any:
        notice_api_requests()
        if self.instance is None:
            stand_in = self.view_class(**getattr(self.function, "initkwargs", {}))
            stand_in.action_map = getattr(self.function, "actions", {})
        else:
            stand_in = copy.copy(self.instance)
        setattr(stand_in, _IS_STAND_IN, True)
        stand_in.args = self.args
        stand_in.kwargs = self.kwargs
        stand_in.headers = {}
        stand_in.request = self.request
        stand_in.request = stand_in.initialize_request(self.request, *self.args, **self.kwargs)
        return stand_in.request

    def check_after_initial(self) -> None:
        """Make the view check the flag with the DRF request, even if its `initial()` raises."""

        def on_request(api_request: Any) -> bool:
            view = api_request.parser_context.get("view")
            if not isinstance(view, self.view_class) or hasattr(view, _IS_STAND_IN):
                return False  # a decorator created this DRF request for its own use
            if early_request := self._early_request():
                take_over_api_request(api_request, early_request)
            view.initial = partial(self._initial_and_check, view, view.initial)
            return True

        on_api_request(self.request, on_request)

    def _initial_and_check(
        self, view: Any, initial: Any, request: Any, /, *args: Any, **kwargs: Any
    ) -> None:
        try:
            try:
                initial(request, *args, **kwargs)
            finally:
                # The view may authenticate lazily, or may have failed before it authenticated.
                authenticate(request)
        except Exception as error:
            # Only a visitor with the flag may see the error: a 403 or 429 page describes the view.
            if self.has_flag(request):
                raise
            self._log_if_unexpected(error)
            refuse_within_api(view, _ask_for_new_token(view, error) or self.redirect())
        if not self.has_flag(request):
            refuse_within_api(view, self.redirect())

    def _log_if_unexpected(self, error: Exception) -> None:
        if not isinstance(error, APIException | Http404 | PermissionDenied):
            logger.error(
                "%s is behind a flag, and failed while it identified the visitor, who was refused.",
                self.view_class.__qualname__,
                exc_info=error,
            )


def _module_name(function: Any) -> str:
    """Return the name of the module that contains the function's code.

    `__module__` is unreliable, because `functools.wraps` copies it from the wrapped function.
    """
    if isinstance(function, partial):  # from `method_decorator`
        function = function.func
    return str(getattr(function, "__globals__", {}).get("__name__", ""))

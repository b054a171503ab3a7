"""Denies access to a Django REST framework (DRF) view to visitors who do not have its flag.

DRF authenticates the user only inside the view, in `initial()`, and a project may determine its
tenant there or in `dispatch`. So the moment of the check depends on the flag and on the view:

    nobody has the flag                     first; only DRF's own `initial()` runs, for the 401
    `dispatch` does not lead to initial()   first, with the `initial()` of a stand-in for the view
    otherwise                               right after `initial()`, where permissions are

In the last case something may respond before `initial()` has run, as a cache does. The flag is then
checked with a stand-in, before that response is returned.

A view that is checked first is never checked again, so it matters whose flag counts:

1. Django's user, if they are logged in and have the flag.
2. Otherwise a logged-in user whom DRF finds, as by a token.
3. Otherwise Django's user. DRF may call them anonymous, which must not get them past a rule.

If anonymous visitors have the flag, the stand-in only authenticates, and does not run `initial()`.

A refusal passes through `dispatch` as a response, like that of a permission. A 404 is then replaced
by Django's own, because DRF's error page would reveal the view's name, docstring and form.

A rejected token still gets its 401, but without that page: the token's owner may have the flag, and
clients renew a token only after a 401.
"""

from __future__ import annotations

import copy
import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final, NoReturn

from django.core.exceptions import PermissionDenied, RequestDataTooBig
from django.db import connections, transaction
from django.http import Http404, HttpRequest, HttpResponseBase, JsonResponse, RawPostDataException
from rest_framework.exceptions import APIException, AuthenticationFailed, NotAuthenticated, NotFound
from rest_framework.permissions import SAFE_METHODS
from rest_framework.response import Response
from rest_framework.status import is_success
from rest_framework.utils.encoders import JSONEncoder
from rest_framework.views import APIView

from ..compat import authenticate
from ..conf.problem_log import OngoingProblems
from .api_dispatch import leads_to_initial
from .api_hooks import on_api_request

logger = logging.getLogger("raft_config")

_IS_REFUSED: Final = "_raft_config_is_refused"

_REFUSALS: Final = (APIException, Http404, PermissionDenied)
"""The errors with which a view turns a client away. Any other error is a bug."""

_logged: Final = OngoingProblems()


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


def _is_logged_in(user: Any) -> bool:
    return bool(getattr(user, "is_authenticated", False))


@contextmanager
def _keeping_user_and_body(request: HttpRequest) -> Iterator[None]:
    """Undo what DRF's authentication does to a request that the real view has yet to see."""
    if request.content_type != "multipart/form-data":  # DRF passes a parsed form on to Django
        with suppress(RawPostDataException, RequestDataTooBig):
            _ = request.body  # from now on, it can be read again
    attributes = vars(request)
    before = {name: value for name, value in attributes.items() if name in {"user", "auth"}}
    try:
        yield
    finally:
        attributes.pop("user", None)
        attributes.pop("auth", None)
        attributes.update(before)


@contextmanager
def _savepoints() -> Iterator[None]:
    """Keep a query that fails in the block from breaking the transactions of ATOMIC_REQUESTS."""
    with ExitStack() as stack:
        for connection in connections.all(initialized_only=True):
            if connection.in_atomic_block:
                stack.enter_context(transaction.atomic(connection.alias))
        yield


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
    nobody_has_flag: bool = False
    is_checked: bool = False
    is_admitted: bool = False
    needs_django_404: bool = False

    @property
    def view_class(self) -> Any:
        return self.function.cls if self.instance is None else type(self.instance)

    def refuse_everybody(self) -> HttpResponseBase | None:
        """Return the refusal without calling the view. Raises Http404."""
        closed = replace(self, has_flag=lambda _request: False, nobody_has_flag=True)
        return closed.check_with_stand_in()

    def check_first_if_needed(self, *, has_rules: bool) -> HttpResponseBase | None:
        """Return the refusal, or None if the view may be called. Raises Http404."""
        if leads_to_initial(self.view_class):
            return None
        self.is_checked = True
        django_user = getattr(self.request, "user", None)
        django_user_has_flag = self.has_flag(self.request)
        if django_user_has_flag and (not has_rules or _is_logged_in(django_user)):
            return None

        def has_flag(api_request: Any) -> bool:
            # By now, DRF has replaced the user of Django's request with the one that it has found.
            if not _is_logged_in(getattr(self.request, "user", None)):
                api_request.user = django_user
            return self.has_flag(api_request)

        # Use copies, so that the real call is checked again if it reaches `initial()` after all.
        trial = replace(self, instance=copy.copy(self.instance), has_flag=has_flag)
        with _keeping_user_and_body(self.request):
            if django_user_has_flag:
                return trial.check_authenticated_user()
            return trial.check_with_stand_in()

    def check_authenticated_user(self) -> HttpResponseBase | None:
        """Refuse an anonymous request that has the flag, if DRF finds a user who does not.

        The project's `initial()` does not run: it may activate a tenant, which nothing would
        deactivate. Raises Http404.
        """
        try:
            with _savepoints():
                api_request = self._view_ready_for_initial().request
                user = api_request.user
        except Exception as error:  # noqa: BLE001 - the view answers bad credentials by itself
            self._log_failed_authentication(error)
            return None
        if not _is_logged_in(user) or self.has_flag(api_request):
            return None
        if redirect := self.redirect():
            return redirect
        raise Http404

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
        if self.needs_django_404:
            raise Http404
        if self.is_checked or self.has_flag(self.request):
            return response
        # The visitor may still have the flag by a token or a tenant, which only `initial()` finds.
        try:
            return self.check_with_stand_in() or response
        finally:
            if not self.is_admitted:
                self._log_if_work_was_done(response)

    def check_with_stand_in(self) -> HttpResponseBase | None:
        """Run `initial()` without `dispatch`. Return the refusal, if any. Raises Http404."""
        view: Any = None
        refusal = None
        try:
            view = self._view_ready_for_initial()
            self._initial_and_check(view, view.initial, view.request, *self.args, **self.kwargs)
        except Exception as error:  # noqa: BLE001 - like DRF's `dispatch`
            if hasattr(view, _IS_REFUSED):
                refusal = view.handle_exception(error)
                view.response = refusal  # a `dispatch` around the flag may read it
            elif not self.is_admitted:  # the check itself has failed
                self._log_if_unexpected(error)
                refusal = self._refusal()
        if self.needs_django_404:
            raise Http404
        return refusal

    def _view_ready_for_initial(self) -> Any:
        """Set up the view as `as_view()` and `dispatch` would have."""
        view = self.instance
        if view is None:
            view = self.view_class(**getattr(self.function, "initkwargs", {}))
            view.action_map = getattr(self.function, "actions", {})
            view.setup(self.request, *self.args, **self.kwargs)
        view.headers = {}
        view.check_throttles = lambda _request: None  # only a call of the real view counts
        if self.nobody_has_flag:
            # The project's `initial()` may activate a tenant, which nothing would deactivate.
            view.initial = partial(APIView.initial, view)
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

    def _log_if_work_was_done(self, response: Any) -> None:
        if self.request.method not in SAFE_METHODS and is_success(response.status_code):
            logger.warning(
                "%s handled a %s request before its flag was checked, and the visitor was then "
                "refused. Move that work from dispatch() or a decorator into the handler.",
                self.view_class.__qualname__,
                self.request.method,
            )

    def _log_if_unexpected(self, error: Exception) -> None:
        if self.nobody_has_flag:  # a permission may fail only because `dispatch` has not run
            return
        if not isinstance(error, _REFUSALS):
            logger.error(
                "%s is behind a flag, and failed while it identified the visitor, who was refused.",
                self.view_class.__qualname__,
                exc_info=error,
            )

    def _log_failed_authentication(self, error: Exception) -> None:
        view_name = f"{self.view_class.__module__}.{self.view_class.__qualname__}"
        if not isinstance(error, _REFUSALS) and _logged.begins(view_name, type(error)):
            logger.error(
                "%s is behind a flag, and its authentication failed before dispatch(), so the "
                "visitor got the flag of an anonymous one. If authentication needs a tenant, set "
                "that in a middleware.",
                view_name,
                exc_info=error,
            )

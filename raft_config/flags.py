"""Flags in code: views that need one, and the lists of tenants or users who have one.

A flag is a setting that is true or false. Here it may also be spelled as in django-waffle:
"new-checkout" is NEW_CHECKOUT. A name that is not declared raises ConfigurationError.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial, wraps
from typing import Any, TypeVar, cast

from asgiref.sync import iscoroutinefunction, sync_to_async
from django.http import Http404, HttpRequest, HttpResponseBase, HttpResponseRedirect
from django.shortcuts import resolve_url
from django.urls import NoReverseMatch, reverse
from django.views import View

from .compat import is_api_request
from .conf import close_match
from .exceptions import ConfigurationError
from .live import config
from .live.api_requests import on_api_request
from .live.visitors import Visitor, served_visitor, visiting
from .schema import declared, present_names

__all__ = [
    "FlagRequiredMixin",
    "add_to_flag",
    "flag_is_active",
    "flag_required",
    "remove_from_flag",
]

ViewFunction = TypeVar("ViewFunction", bound=Callable[..., Any])


def setting_name(flag: str) -> str:
    """The setting for a flag: `new-checkout` is NEW_CHECKOUT, unless it is declared as it is."""
    found = flag if flag in declared() else re.sub(r"\W", "_", flag).upper()
    found = found if found[:1].isalpha() else f"FLAG_{found}"
    return present_names().get(found, found)


def _declared_name(flag: str) -> str:
    name = setting_name(flag)
    if name not in declared():
        problem = f'is not declared: add "{name}": Setting(False) to RAFT_CONFIG["SETTINGS"].'
        hint = close_match(name, declared())
        raise ConfigurationError(f'The flag "{flag}"', f"{problem} {hint}".rstrip())
    return name


def flag_is_active(request: HttpRequest | None, flag: str) -> bool:
    """Whether the flag is on for the visitor of this request; with "!NAME", whether it is off.

    For None or the request that is being answered, this is `config.NAME`.
    """
    is_request = request is None or hasattr(request, "META") or hasattr(request, "user")
    if not (is_request and isinstance(flag, str)):
        raise TypeError(
            'Write flag_is_active(request, "NAME"), or config.context(user=user).NAME for a user.'
        )
    name = _declared_name(flag.removeprefix("!"))
    served = served_visitor()
    if request is None or (served and served.has_sent(request)):
        is_on = config[name]
    else:
        with visiting(Visitor(request)):
            is_on = config[name]
    return bool(is_on) is not flag.startswith("!")


def add_to_flag(
    flag: str, attribute: str, *values: Any, user: object = "", comment: str = ""
) -> bool:
    """Add values to the rule "ATTRIBUTE is one of ...: on"; return whether one was new.

        add_to_flag("NEW_CHECKOUT", "customer", customer.pk)
        add_to_flag("NEW_CHECKOUT", "user", "ada")  # by username; `user=` is the author

    A new rule goes before the first share, or else last. An earlier rule that turns the flag off
    still wins, which is logged. An edit that somebody makes at the same time is kept. It raises
    like `config.set`, and InvalidCommandError during a roll-out or a temporary value.
    """
    return _edit_list(flag, attribute, values, adds=True, user=user, comment=comment)


def remove_from_flag(
    flag: str, attribute: str, *values: Any, user: object = "", comment: str = ""
) -> bool:
    """The opposite of `add_to_flag`. Another rule may still give the flag to these visitors."""
    return _edit_list(flag, attribute, values, adds=False, user=user, comment=comment)


def _edit_list(flag: str, attribute: str, values: Sequence[Any], **options: Any) -> bool:
    from .writing.flag_lists import edit_list  # noqa: PLC0415 - most processes only read

    return edit_list(_declared_name(flag), attribute, values, **options)


def flag_required(flag: str, redirect_to: Any = None) -> Callable[[ViewFunction], ViewFunction]:
    """A decorator for a sync, async or DRF view. Visitors who do not have the flag get a 404.

    With `redirect_to`, a URL or the name of one, they are redirected instead. That URL gets the
    arguments of the view if it takes them. With "!NAME", the flag must be off. In a view of DRF,
    the flag is read after authentication and permissions.
    """
    if not isinstance(flag, str):
        raise TypeError(f'Name the flag, as in @flag_required("NEW_CHECKOUT"), not {flag!r}.')

    def decorate(view: ViewFunction) -> ViewFunction:
        if isinstance(view, type):
            raise TypeError(f"{view.__name__} is a class: let it inherit from FlagRequiredMixin.")
        owner = _instance_of(view)
        is_api = hasattr(getattr(view, "cls", owner), "initialize_request")

        def check_of(args: Sequence[Any], kwargs: Mapping[str, Any]) -> _Check:
            request, *rest = args[1:] if isinstance(args[0], View) else args
            is_deferred = is_api and not is_api_request(request)
            return _Check(flag, redirect_to, request, rest, kwargs, is_deferred)

        def respond(*args: Any, **kwargs: Any) -> Any:
            check = check_of(args, kwargs)
            return check.before() or check.after(view(*args, **kwargs))

        async def respond_async(*args: Any, **kwargs: Any) -> Any:
            check = check_of(args, kwargs)
            if refusal := await sync_to_async(check.before)():  # finding the user is a query
                return refusal
            return check.after(await view(*args, **kwargs))

        is_async = iscoroutinefunction(view) or getattr(owner, "view_is_async", False)
        return cast("ViewFunction", wraps(view)(respond_async if is_async else respond))

    return decorate


class FlagRequiredMixin:
    """`flag_required` for a class-based view. List it before the view's class.

    Set `flag_required` to the name of the flag. For a redirect, set `flag_redirect_to` too.
    """

    flag_required: str = ""
    """The name of the flag."""
    flag_redirect_to: Any = None
    """Where visitors without the flag are sent; by default they get a 404."""

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> Any:
        if not self.flag_required:
            place = f"{type(self).__name__}.flag_required"
            raise ConfigurationError(place, "is missing. Set it to the name of a flag.")
        decorate = flag_required(self.flag_required, self.flag_redirect_to)
        return decorate(cast("View", super()).dispatch)(request, *args, **kwargs)

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        order = cls.__mro__
        if View in order[: order.index(FlagRequiredMixin)]:  # its `dispatch` would never be called
            raise TypeError(f"List FlagRequiredMixin first in the base classes of {cls.__name__}.")


@dataclass
class _Check:
    """Checks the flag for one request."""

    flag: str
    redirect_to: Any
    request: HttpRequest
    args: Sequence[Any]
    kwargs: Mapping[str, Any]
    is_deferred: bool
    """True while it waits for DRF, which finds the user only within the view."""

    def before(self) -> HttpResponseBase | None:
        """The redirect, or None if the view may be called. Raises Http404."""
        if not self.is_deferred:
            return self._refusal()
        on_api_request(self.request, self._check_after_initial)
        return None

    def after(self, response: Any) -> Any:
        """The view's response, unless something in front of DRF, such as a cache, has given it."""
        return (self.is_deferred and self._refusal()) or response

    def _check_after_initial(self, api_request: Any) -> None:
        view = api_request.parser_context.get("view")
        if view is None:  # a decorator has made this request for itself
            return
        self.is_deferred, initial = False, view.initial

        def initial_and_check(request: Any, *args: Any, **kwargs: Any) -> None:
            initial(request, *args, **kwargs)
            self.request, method = request, request.method.lower()
            if (redirect := self._refusal()) and method in view.http_method_names:
                setattr(view, method, lambda *_args, **_kwargs: redirect)

        view.initial = initial_and_check

    def _refusal(self) -> HttpResponseBase | None:
        if isinstance(self.redirect_to, str) and self.redirect_to in declared():
            raise TypeError(f"{self.redirect_to} is not a URL. For two flags, use two decorators.")
        if flag_is_active(self.request, self.flag):
            return None
        if not self.redirect_to:
            raise Http404
        with suppress(NoReverseMatch):
            url = reverse(self.redirect_to, args=self.args, kwargs=dict(self.kwargs))
            return HttpResponseRedirect(url)
        return HttpResponseRedirect(resolve_url(self.redirect_to))


def _instance_of(view: Callable[..., Any]) -> object:
    """The class-based view of which this is a method, also within `method_decorator`; or None."""
    method = inspect.unwrap(
        view, stop=lambda found: isinstance(found, partial) or inspect.ismethod(found)
    )
    return getattr(getattr(method, "func", method), "__self__", None)

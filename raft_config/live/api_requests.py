"""Finds the requests that Django REST framework has wrapped around one of Django.

A view of DRF puts its tenant on `self.request`, and DRF authenticates only within the view. Neither
can be seen from Django's request, and DRF has no hook for it. So `notice_api_requests` extends the
constructor of DRF's `Request`; it is called only if a project has a CONTEXT, or a view of DRF
behind a flag.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache, wraps
from typing import Any, Final

from django.utils.functional import SimpleLazyObject

_WRAPPERS: Final = "_raft_config_api_requests"
_LISTENERS: Final = "_raft_config_api_listeners"


@cache
def notice_api_requests() -> None:
    """From now on, each request of Django knows those of DRF that wrap it."""
    from rest_framework.request import Request  # noqa: PLC0415 - only for projects that need it

    construct = Request.__init__

    @wraps(construct)
    def construct_and_note(self: Any, request: Any, *args: Any, **options: Any) -> None:
        construct(self, request, *args, **options)
        vars(request)[_WRAPPERS] = (*api_requests_of(request), self)
        listeners = vars(request).get(_LISTENERS, [])
        for listener in list(listeners):
            if listener(self):
                listeners.remove(listener)

    Request.__init__ = construct_and_note  # type: ignore[method-assign]


def api_requests_of(request: Any) -> Sequence[Any]:
    """The requests of DRF around this one, oldest first."""
    return getattr(request, "__dict__", {}).get(_WRAPPERS, ())  # type: ignore[no-any-return]


def on_api_request(request: Any, listener: Callable[[Any], bool]) -> None:
    """Call `listener` with each new request of DRF that wraps this one, until it returns True."""
    notice_api_requests()
    vars(request).setdefault(_LISTENERS, []).append(listener)


def with_api_attributes(request: Any) -> Any:
    """Django's request, with the attributes that were put on those of DRF around it.

    It is not DRF's request itself, because asking that for its user would authenticate too early.
    """
    wrappers = api_requests_of(request)
    if not wrappers:
        return request
    merged = SimpleLazyObject(lambda: request)
    for wrapper in wrappers:
        vars(merged).update(vars(wrapper))
    if "version" in vars(request):  # DRF always sets its own, and would hide that of the project
        vars(merged).pop("version", None)
    return merged

"""Tracks the Django REST framework (DRF) requests that wrap a Django request.

A DRF view may set its tenant on `self.request`, and DRF authenticates only inside the view. Neither
is visible from the Django request, and DRF has no hook for this. So `notice_api_requests` patches
the constructor of DRF's `Request`. It is called only if the project has a CONTEXT, or a DRF view
behind a flag.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache, wraps
from typing import Any, Final

from django.utils.functional import SimpleLazyObject

_WRAPPERS: Final = "_raft_config_api_requests"
_LISTENERS: Final = "_raft_config_api_listeners"


@cache
def notice_api_requests() -> None:
    """Patch DRF's `Request` so that each instance registers on the Django request it wraps."""
    from rest_framework.request import Request  # noqa: PLC0415 - only for projects that need it

    construct = Request.__init__

    @wraps(construct)
    def construct_and_register(self: Any, request: Any, *args: Any, **options: Any) -> None:
        construct(self, request, *args, **options)
        vars(request)[_WRAPPERS] = (*wrapping_api_requests(request), self)
        for listener in vars(request).get(_LISTENERS, ()):
            listener(self)

    Request.__init__ = construct_and_register  # type: ignore[method-assign]


def wrapping_api_requests(request: Any) -> Sequence[Any]:
    """Return the DRF requests that wrap this Django request, oldest first."""
    return getattr(request, "__dict__", {}).get(_WRAPPERS, ())  # type: ignore[no-any-return]


@contextmanager
def on_api_request(request: Any, listener: Callable[[Any], None]) -> Iterator[None]:
    """Within the block, call `listener` with each new DRF request that wraps `request`."""
    notice_api_requests()
    listeners = vars(request).setdefault(_LISTENERS, [])
    listeners.append(listener)
    try:
        yield
    finally:
        listeners.remove(listener)


def with_api_attributes(request: Any) -> Any:
    """Return the Django request, extended with the attributes of the DRF requests that wrap it.

    DRF's own request is not returned, because accessing its `user` would authenticate too early.
    """
    wrappers = wrapping_api_requests(request)
    if not wrappers:
        return request
    merged = SimpleLazyObject(lambda: request)
    for wrapper in wrappers:
        vars(merged).update(vars(wrapper))
    # DRF always sets its own `version`, which would hide the project's.
    if "version" in vars(request):
        vars(merged).pop("version", None)
    return merged

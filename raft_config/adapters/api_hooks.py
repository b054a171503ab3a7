"""Notices each request of Django REST framework (DRF), which has no hook for that.

It is used only if the project has a CONTEXT, or a DRF view behind a flag.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache, wraps
from typing import Any, Final

from ..live.visitor.attributes import API_REQUESTS, wrapping_api_requests

_LISTENERS: Final = "_raft_config_api_listeners"


@cache
def notice_api_requests() -> None:
    """Patch DRF's `Request` so that each instance registers on the Django request it wraps."""
    from rest_framework.request import Request  # noqa: PLC0415 - only for projects that need it

    construct = Request.__init__

    @wraps(construct)
    def construct_and_register(self: Any, request: Any, *args: Any, **options: Any) -> None:
        construct(self, request, *args, **options)
        vars(request)[API_REQUESTS] = (*wrapping_api_requests(request), self)
        for listener in vars(request).get(_LISTENERS, ()):
            listener(self)

    Request.__init__ = construct_and_register  # type: ignore[method-assign]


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

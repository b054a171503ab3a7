"""Finds the Django REST framework (DRF) requests that wrap a Django request.

A DRF view may set its tenant on `self.request`, and DRF authenticates only inside the view. Neither
is visible from the Django request, so `adapters.api_hooks` notes each DRF request there.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from django.utils.functional import SimpleLazyObject

WRAPPERS: Final = "_raft_config_api_requests"


def wrapping_api_requests(request: Any) -> Sequence[Any]:
    """Return the DRF requests that wrap this Django request, oldest first."""
    return getattr(request, "__dict__", {}).get(WRAPPERS, ())  # type: ignore[no-any-return]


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

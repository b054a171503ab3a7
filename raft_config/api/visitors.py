"""The base class of views that need no login, and return the values for the calling visitor."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from typing import Any, ClassVar, Final

from rest_framework.exceptions import PermissionDenied
from rest_framework.permissions import AllowAny
from rest_framework.request import Request

from ..compat import django_request
from .base import SettingsView

BROWSER_SCHEMES: Final = frozenset({"basic", "digest", "negotiate", "ntlm"})
"""Authorization schemes that a browser sends automatically, such as for a proxy's password."""

UNKNOWN_TOKEN: Final = 'Bearer error="invalid_token"'  # noqa: S105 - the header of RFC 6750 §3


class VisitorView(SettingsView):
    """The project's authentication says who the visitor is, as in its own views."""

    ignored_errors: ClassVar[tuple[type[Exception], ...]] = (PermissionDenied,)
    """Authentication errors that do not fail the request.

    The visitor is then the session's user, but without that user's permissions.

    DRF raises PermissionDenied for a missing CSRF token.
    """

    def get_permissions(self) -> list[Any]:
        """Skip the project's permission classes: anybody may read public settings."""
        return [AllowAny()]

    def visitor_context(self) -> AbstractContextManager[object]:
        return nullcontext()

    def perform_authentication(self, request: Request) -> None:
        original = django_request(request)  # Django REST framework replaces its user
        session_user: Any = getattr(original, "user", None)
        try:
            super().perform_authentication(request)
        except self.ignored_errors:
            request.authenticators = ()
        if request.successful_authenticator is None:
            original.user = session_user


def is_token_ignored(request: Request) -> bool:
    """Whether the caller sent a token or an API key that did not authenticate anybody."""
    scheme, _space, _rest = request.headers.get("Authorization", "").lower().partition(" ")
    if scheme in {"", *BROWSER_SCHEMES} and not request.headers.get("X-API-Key"):
        return False
    user = getattr(django_request(request), "user", None)  # a middleware may have checked it
    return not (request.successful_authenticator or getattr(user, "is_authenticated", False))

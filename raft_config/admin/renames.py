"""Warns an editor who renames or deletes a user or a group that rules or named lists still name.

`background.renames` calls this, and says when the rules follow a rename.

The settings are searched after the commit, so a failure cannot break the editor's transaction, and
a change that is rolled back gets no warning.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Final
from urllib.parse import urlencode

from django.contrib import messages
from django.db import transaction
from django.urls import NoReverseMatch, reverse
from django.utils.functional import lazy
from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _

from .. import permissions
from ..schema import label_of
from ..writing.checking.missing_names import names_by_setting, quoted_names

_LOST: Final = "_raft_config_lost_names"
"""The attribute of the request that collects names, so that a bulk action gets one warning."""


def warn_after_commit(
    request: Any, kind: str, name: str, using: str, is_followed: Callable[[], bool] | None
) -> None:
    """`kind` is "user" or "group". `is_followed` is None unless the rules are about to follow."""
    by_kind: dict[str, _LostNames] = vars(request).setdefault(_LOST, {})
    lost = by_kind.setdefault(kind, _LostNames(request, kind))
    if is_followed is None:
        lost.pending.add(name)  # at once, so that a bulk action searches the settings only once

    def check() -> None:
        if is_followed is not None:
            lost.pending.add(name)
            if is_followed():
                lost.followed.add(name)
        lost.check_pending()

    transaction.on_commit(check, using, robust=True)


class _LostNames:
    """The users, or the groups, whose names one request has changed or deleted.

    An action may commit each row by itself. So a warning is added once, with a lazy text that also
    has the names of the later commits.
    """

    def __init__(self, request: Any, kind: str) -> None:
        self.pending: set[str] = set()
        self.followed: set[str] = set()
        self._request = request
        self._kind = kind
        self._affected: dict[str, None] = {}
        """The settings that still have one of the names, in order."""
        self._still_named: set[str] = set()
        self._unchecked: set[str] = set()

    def check_pending(self) -> None:
        lost_names = self.pending
        if not lost_names:
            return
        self.pending = set()
        had_affected = bool(self._affected)
        had_unchecked = bool(self._unchecked)
        viewable = permissions.viewable(self._request.user)
        for setting, names in names_by_setting(self._kind).items():
            if setting not in viewable or viewable[setting].is_secret:
                # Do not compare: the warning would reveal who is in that setting.
                self._unchecked |= lost_names - self.followed
            elif names & lost_names:
                self._affected[setting] = None
                self._still_named |= names & lost_names

        if self._affected and not had_affected:
            messages.warning(self._request, lazy(self._affected_warning, SafeString)())
        if self._unchecked and not had_unchecked:
            messages.warning(self._request, lazy(self._unchecked_warning, str)())

    def _affected_warning(self) -> SafeString:
        text = _("Live settings still name %s. Check these settings and their scheduled changes:")
        text %= quoted_names(sorted(self._still_named))
        return format_html("{} {}", text, _links(self._request, self._affected))

    def _unchecked_warning(self) -> str:
        text = _(
            "Live settings that you may not view could still name %s. Ask one of their editors to "
            "check."
        )
        return text % quoted_names(sorted(self._unchecked))


def _links(request: Any, settings: Iterable[str]) -> str:
    site = request.resolver_match.namespace
    try:
        url = reverse(f"{site}:raft_config_storedvalue_edit")
    except NoReverseMatch:  # this admin site does not have our pages
        return ", ".join(label_of(name) for name in settings)
    links = [(url, urlencode({"name": name}), label_of(name)) for name in settings]
    return format_html_join(", ", '<a href="{}?{}">{}</a>', links)

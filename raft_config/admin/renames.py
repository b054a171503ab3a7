"""Warns an editor who renames or deletes a user or a group that a rule or a named list names.

Rules do not follow a rename. That would bypass approval, and a customer could keep a flag by taking
a listed name for a moment.

The settings are searched after the commit, so a failure cannot break the editor's transaction, and
a change that is rolled back gets no warning.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final
from urllib.parse import urlencode

from django.contrib import messages
from django.contrib.auth import get_user_model
from django.db import transaction
from django.urls import NoReverseMatch, reverse
from django.utils.functional import lazy
from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _

from .. import permissions
from ..schema import label_of
from ..writing.forecasting.missing_names import names_by_setting, quoted_names

_LOST: Final = "_raft_config_lost_names"
"""The attribute of the request that collects names, so that a bulk action gets one warning."""


def note_save(request: Any, instance: Any, using: str) -> None:
    """Call this before a user or a group is saved."""
    kind, field = _kind_and_field(instance)
    stored = type(instance)._base_manager.using(using).filter(pk=instance.pk)  # noqa: SLF001
    with transaction.atomic(using):  # a failed query must not break the outer transaction
        old_name = stored.values_list(field, flat=True).first()
    if old_name is not None and old_name != getattr(instance, field):
        _warn_after_commit(request, kind, str(old_name), using)


def note_deletion(request: Any, instance: Any, using: str) -> None:
    """Call this before a user or a group is deleted."""
    kind, field = _kind_and_field(instance)
    _warn_after_commit(request, kind, str(getattr(instance, field)), using)


def _kind_and_field(instance: Any) -> tuple[str, str]:
    if isinstance(instance, get_user_model()):
        return "user", instance.USERNAME_FIELD
    return "group", "name"


def _warn_after_commit(request: Any, kind: str, name: str, using: str) -> None:
    by_kind: dict[str, _LostNames] = vars(request).setdefault(_LOST, {})
    lost = by_kind.setdefault(kind, _LostNames(request, kind))
    lost.pending.add(name)
    transaction.on_commit(lost.check_pending, using, robust=True)


class _LostNames:
    """The users, or the groups, whose names one request has changed or deleted.

    An action may commit each row by itself. So a warning is added once, with a lazy text that also
    has the names of the later commits.
    """

    def __init__(self, request: Any, kind: str) -> None:
        self.pending: set[str] = set()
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
                self._unchecked |= lost_names
            elif names & lost_names:
                self._affected[setting] = None
                self._still_named |= names & lost_names

        if self._affected and not had_affected:
            messages.warning(self._request, lazy(self._affected_warning, SafeString)())
        if self._unchecked and not had_unchecked:
            messages.warning(self._request, lazy(self._unchecked_warning, str)())

    def _affected_warning(self) -> SafeString:
        text = _(
            "Live settings still name %s. Rules do not follow a rename or a deletion, so check "
            "these settings and their scheduled changes:"
        )
        text %= quoted_names(sorted(self._still_named))
        return format_html("{} {}", text, _links(self._request, self._affected))

    def _unchecked_warning(self) -> str:
        text = _(
            "Live settings that you may not view could still name %s. Ask one of their editors to "
            "check, because rules do not follow a rename or a deletion."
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

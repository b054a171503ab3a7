"""The settings: a list to search, and the editor of one setting or of one group."""

from __future__ import annotations

import json
from collections.abc import Sequence
from itertools import groupby
from typing import Final, TypeVar

from django.core.exceptions import PermissionDenied
from django.core.paginator import Page, Paginator
from django.http import HttpRequest, HttpResponseBase
from django.utils.translation import gettext as _

from ... import permissions
from ...models import StoredValue
from ...schema import groups
from ..base import PageAdmin
from ..changes import stored_values
from ..csrf import accepts_continuation
from ..forms.settings import SettingsForm
from ..problems import bad_request, not_found
from .details import MAX_CHARACTERS, details_of
from .dismissal import dismiss_take_back
from .editor import Editor, Target
from .import_export import export, import_file
from .one_setting import SettingPage
from .requests import RequestPage, list_page
from .rollout import RolloutPage, progress
from .row import Row
from .search import ListForm, searched_texts
from .summary import Summary
from .switch import SwitchPage

Item = TypeVar("Item")

PAGE_SIZE: Final = 100
"""Settings per page. Django rejects forms with over 1,000 fields, and a setting may need two."""


class SettingsPages(PageAdmin):
    """Users see only the groups that they may view or change."""

    @accepts_continuation
    def page(self, request: HttpRequest) -> HttpResponseBase:
        """The list, grouped and filtered by the query string. All its inputs are one form."""
        settings = permissions.viewable(request.user)
        if request.POST:
            return Editor(self, request, Target(_("Settings"), settings, is_list=True)).respond()
        stored = stored_values()
        in_groups = [name for names in groups().values() for name in names if name in settings]
        details = details_of({name: settings[name] for name in in_groups}, stored, request.user)
        to_approve = {filed.number for row in details.values() for filed in row.to_answer}
        filters = ListForm(details, request.GET)
        found = [Summary(details) for details in filters.find()] if filters.is_valid() else []
        pages = _paged(request, sorted(found, key=lambda summary: not summary.needs_person))
        editable = {
            summary.details.name: summary.details.setting
            for summary in pages
            if summary.is_plain
            and summary.details.can_edit
            and summary.details.length <= MAX_CHARACTERS
        }
        form = SettingsForm(editable, stored)
        rest = _("Settings without a group") if filters.has_groups else ""
        if not rest and any(summary.needs_person for summary in pages):
            rest = _("Other settings")
        # If the page has every setting in full, the browser can search without a request.
        is_complete = not (pages.has_other_pages() or filters.is_filtered) and all(
            summary.details.length <= MAX_CHARACTERS for summary in pages
        )
        return self.render(
            request,
            "list",
            _("Settings"),
            problem=None if filters.is_valid() else bad_request(_("Please correct the filter.")),
            to_approve=len(to_approve),
            filters=filters,
            form=form,
            groups=[
                (title, [Row.of(summary.details, form) for summary in members])
                for title, members in groupby(pages, key=lambda summary: _heading(summary, rest))
            ],
            changeable=permissions.changeable(request.user),
            pages=pages,
            page_numbers=pages.paginator.get_elided_page_range(pages.number),
            searched=json.dumps(searched_texts(details.values())) if is_complete else "",
            found=len(found),
            elsewhere=0 if found or not filters.is_valid() else len(filters.search()),
            total=len(settings),
        )

    @accepts_continuation
    def edit(self, request: HttpRequest) -> HttpResponseBase:
        """The editor of `?name=...`, or of `?group=...`."""
        if "name" in request.GET:
            return SettingPage(self, request).respond()
        group, settings = request.GET.get("group", ""), permissions.viewable(request.user)
        members = [(name, settings[name]) for name in groups().get(group, ()) if name in settings]
        if not members or "group" not in request.GET:
            raise not_found(_("There is no such group of settings here, or you may not see it."))
        pages = _paged(request, members)
        rest = _("Settings") if len(members) == len(settings) else _("Settings without a group")
        target = Target(group or rest, dict(pages), pages)
        return Editor(self, request, target).respond()

    @accepts_continuation
    def visitors(self, request: HttpRequest) -> HttpResponseBase:
        return SettingPage(self, request, for_visitors=True).respond()

    @accepts_continuation
    def switch_off(self, request: HttpRequest) -> HttpResponseBase:
        return SwitchPage(self, request, off=True).respond()

    @accepts_continuation
    def resume(self, request: HttpRequest) -> HttpResponseBase:
        return SwitchPage(self, request, off=False).respond()

    def dismiss(self, request: HttpRequest) -> HttpResponseBase:
        return dismiss_take_back(self, request)

    def requests(self, request: HttpRequest) -> HttpResponseBase:
        return list_page(self, request)

    @accepts_continuation
    def request(self, request: HttpRequest, number: int) -> HttpResponseBase:
        return RequestPage(self, request, number).respond()

    @accepts_continuation
    def rollout(self, request: HttpRequest) -> HttpResponseBase:
        return RolloutPage(self, request).respond()

    def progress(self, request: HttpRequest) -> HttpResponseBase:
        return progress(self, request)

    def export(self, request: HttpRequest) -> HttpResponseBase:
        return export(self, request)

    @accepts_continuation
    def import_file(self, request: HttpRequest) -> HttpResponseBase:
        return import_file(self, request)


class RequestsPages(PageAdmin):
    """The index entry for requests leads to the same list as their tab."""

    def page(self, request: HttpRequest) -> HttpResponseBase:
        if not (settings := self.entry(StoredValue)):  # it serves the page of each request
            raise PermissionDenied
        return list_page(SettingsPages(settings), request)


def _heading(summary: Summary, rest: str) -> str:
    if summary.needs_person:
        return _("Needs attention")
    return summary.details.setting.group or rest


def _paged(request: HttpRequest, rows: Sequence[Item]) -> Page[Item]:
    return Paginator(rows, PAGE_SIZE).get_page(request.GET.get("page"))

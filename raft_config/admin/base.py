"""What the pages share: read-only tables, and pages of our own in the layout of the admin.

The pages are custom views: Django's change view runs inside `atomic()`, and a change that other
nodes have to agree on cannot take part in a rollback.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple, cast
from urllib.parse import quote, urlencode

import django
from django.contrib import admin
from django.contrib.auth.decorators import login_not_required
from django.core.exceptions import PermissionDenied
from django.db.models import Model, QuerySet
from django.http import HttpRequest, HttpResponse, HttpResponseBase, QueryDict
from django.template.response import TemplateResponse
from django.urls import URLPattern, path, reverse
from django.utils import timezone
from django.utils.cache import add_never_cache_headers
from django.utils.text import capfirst
from django.utils.translation import gettext as _
from django.views.decorators.csrf import csrf_exempt
from django.views.decorators.debug import sensitive_post_parameters

from .. import permissions
from ..cluster.report.finding_types import Finding
from ..cluster.report.status import is_single_site
from ..conf import get_config
from ..health import log_quietly
from ..live import requests
from ..live.tracebacks import hides_secrets
from ..live.writing import gate
from ..models import Change, Node, ScheduledChange, StoredValue
from ..storage import exempt_from_atomic_requests
from . import problems
from .carrying import fields_of, fits, is_upload, sealed, take_uploads, unseal
from .csrf import csrf_refusal, lacks_only_token
from .index import CLUSTER_PAGE_NAME, Request
from .problems import PageError, PageProblem, lost_files
from .unanswered_saves import cluster_problem, show_notices

# Generic for the type checker alone: Django's own class is not.
if TYPE_CHECKING:
    ModelAdmin = admin.ModelAdmin[Model]
else:
    ModelAdmin = admin.ModelAdmin

View = Callable[..., HttpResponseBase]


class Tab(NamedTuple):
    """An entry of the navigation."""

    url: str
    name: str
    is_here: bool
    waiting: int = 0
    """How many requests wait for this user."""


class ReadOnlyAdmin(ModelAdmin):
    actions = None
    list_display_links: Any = None
    show_full_result_count = False

    def url(self, name: str, **captured: Any) -> str:
        """The URL of the page that was given this `name` in `route`."""
        full = f"{self.admin_site.name}:{self.opts.app_label}_{self.opts.model_name}_{name}"
        return reverse(full, kwargs=captured, current_app=self.admin_site.name)

    def entry(self, model: type[Model]) -> ReadOnlyAdmin:
        """The ModelAdmin of another model, for links to its pages."""
        return cast(ReadOnlyAdmin, self.admin_site.get_model_admin(model))

    def lookup_allowed(self, lookup: str, value: Any, request: HttpRequest | None = None) -> bool:
        """Allow none: filtering on values would let a user guess a secret, letter by letter."""
        return False

    def get_queryset(self, request: HttpRequest) -> QuerySet[Model]:
        return super().get_queryset(request).using(get_config().database)

    def has_add_permission(self, request: HttpRequest) -> bool:
        return False

    def has_change_permission(self, request: HttpRequest, obj: Model | None = None) -> bool:
        return False

    def has_delete_permission(self, request: HttpRequest, obj: Model | None = None) -> bool:
        return False


class PageAdmin(ReadOnlyAdmin):
    """An entry of the admin's index that leads to pages of ours."""

    def get_urls(self) -> list[URLPattern]:
        return [self.route("", self.page, "changelist")]

    def route(self, pattern: str, view: View, name: str) -> URLPattern:
        """A page below this entry. It only runs for users who may see something here.

        A POST that reaches the view has passed the CSRF check.
        """

        def checked(request: HttpRequest, **captured: Any) -> HttpResponseBase:
            if not self.has_view_or_change_permission(request):
                raise PermissionDenied
            request.current_app = self.admin_site.name
            try:
                return view(request, **captured)
            except PermissionDenied:
                problem = problems.FORBIDDEN
            except PageError as error:
                problem = error.problem
            page = self.render(request, "problem", _("Not possible"), problem=problem)
            return log_quietly(request, page)

        for_users = self.admin_site.admin_view(checked)

        def view_or_login(request: HttpRequest, **captured: Any) -> HttpResponseBase:
            refusal = csrf_refusal(request)
            if refusal and not lacks_only_token(request):
                return refusal
            take_uploads(request)
            is_whole = unseal(request)
            if request.POST and not self.admin_site.has_permission(request):
                return self._ask_to_send_again(request, problems.LOGGED_OUT)
            if refusal or not is_whole:
                problem = problems.NEW_LOGIN if refusal else problems.LOST_SECRET
                return self._ask_to_send_again(request, problem)
            return for_users(request, **captured)

        # What was typed may be a secret, which must not be in an error report.
        hidden = sensitive_post_parameters()(hides_secrets(view_or_login))
        checked = login_not_required(csrf_exempt(hidden))
        wrapped = exempt_from_atomic_requests(checked)
        return path(pattern, wrapped, name=f"{self.opts.app_label}_{self.opts.model_name}_{name}")

    def _ask_to_send_again(self, request: HttpRequest, problem: PageProblem) -> HttpResponse:
        """Show a page that carries the posted fields, with a button that returns to the form."""
        request.current_app = self.admin_site.name
        typed = list(sealed(fields_of(request.POST), all_values=request.user.is_anonymous))
        if not fits(typed):
            rest = [each for each in fields_of(request.POST) if not is_upload(each[1])]
            typed = list(sealed(rest, all_values=request.user.is_anonymous))
            problem = lost_files(problem)
        response = self.render(
            request,
            "send_again",
            _("Not saved yet") if self.admin_site.has_permission(request) else _("Log in again"),
            problem=problem,
            typed=typed,
            is_nav_sidebar_enabled=False,  # django-unfold's sidebar fails without a user
        )
        add_never_cache_headers(response)
        return response

    def page(self, request: HttpRequest) -> HttpResponseBase:
        raise NotImplementedError

    def render(
        self,
        request: HttpRequest,
        template: str,
        title: str,
        *,
        problem: PageProblem | None = None,
        **context: Any,
    ) -> HttpResponse:
        """Render a page in the admin's layout. A `problem` also sets the HTTP status."""
        if not request.POST:
            show_notices(request)
        query = self.list_query(request)
        frame = {
            **self.admin_site.each_context(request),
            "title": title,
            "opts": self.opts,
            "breadcrumbs": self._breadcrumbs(request),
            "tabs": self._tabs(request),
            "attention": self.attention(),
            "breadcrumbs_are_a_list": django.VERSION >= (6, 1),  # as in the admin's own pages
            "problem": problem or (problems.NOT_SAVED_YET if "_resumed" in request.POST else None),
            "is_single_site": is_single_site(),
            "time_zone": timezone.get_current_timezone_name(),
            "and_list": f"&{urlencode({'list': query})}" if query else "",
        }
        return TemplateResponse(
            request,
            f"raft_config/admin/{template}.html",
            {**frame, **context},
            status=problem.status if problem else 200,
        )

    def list_url(self, request: HttpRequest, name: str = "") -> str:
        """The list of settings as the user left it: with its filters, and at this setting's row."""
        query = self.list_query(request)
        row = f"#row-{quote(name)}" if name else ""
        return f"{self.entry(StoredValue).url('changelist')}{query and '?'}{query}{row}"

    def list_query(self, request: HttpRequest) -> str:
        """The query string of the list's filters. The other pages receive it as `?list=`."""
        is_list = request.path == self.entry(StoredValue).url("changelist")
        return (request.GET if is_list else QueryDict(request.GET.get("list"))).urlencode()

    def attention(self) -> Finding | None:
        """The problem of the cluster to show in the banner at the top of the page, if any."""
        return cluster_problem()

    def _tabs(self, request: HttpRequest) -> list[Tab]:
        names = {
            StoredValue: _("Settings"),
            Change: _("History"),
            ScheduledChange: _("Scheduled"),
            Node: capfirst(str(CLUSTER_PAGE_NAME)),
        }
        entries = [(self.entry(model), name) for model, name in names.items()]
        url = self.entry(StoredValue).url("requests")
        is_request = request.path.startswith(url)
        if self.admin_site.is_registered(Request):  # a project's own site may lack it
            url = self.entry(Request).url("changelist")
            is_request |= request.path == url
        tabs = [
            Tab(entry.url("changelist"), name, entry.model is self.model and not is_request)
            for entry, name in entries
            if entry.has_view_permission(request)
        ]
        if gate.is_in_use() and permissions.viewable(request.user):
            waiting = requests.waiting_for(request.user, requests.open_requests())
            tabs.insert(1, Tab(url, _("Requests"), is_request, len(waiting)))
        return tabs

    def _breadcrumbs(self, request: HttpRequest) -> list[tuple[str, str]]:
        """The pages above this one: address and name."""
        site, app = self.admin_site.name, self.opts.app_config
        above = [
            (reverse(f"{site}:index"), _("Home")),
            (reverse(f"{site}:app_list", args=[app.label]), str(app.verbose_name)),
            (self.url("changelist"), capfirst(str(self.opts.verbose_name_plural))),
        ]
        is_above = request.path != above[-1][0] or request.POST
        return above if is_above else above[:-1]


class SettingsPageAdmin(PageAdmin):
    """Pages about settings, for users who may see at least one."""

    def has_view_permission(self, request: HttpRequest, obj: Model | None = None) -> bool:
        return permissions.views_all(request.user) or bool(permissions.viewable(request.user))

"""Asks the project's user admin which accounts it shows to the user of a request."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from copy import copy
from dataclasses import replace
from functools import partial
from typing import Any

from django.apps import apps
from django.contrib import admin
from django.contrib.auth import get_user_model
from django.core.exceptions import PermissionDenied
from django.db import Error as DatabaseFailure
from django.http import Http404, HttpRequest

from ...compat import has_same_rows
from ...conf.site import reachable_admin_sites
from ...models import StoredValue
from ...storage.write_faults import is_outage
from ..visitor.visiting import served_visitor
from .account_lists import NO_ACCOUNTS, Accounts, all_accounts

logger = logging.getLogger("raft_config")


def shown_accounts(site: admin.AdminSite, request: HttpRequest) -> Accounts:
    """Without any user admin, the permission to view users is the only limit."""
    everybody = all_accounts()
    user_admins = _user_admins(site) or _user_admins(admin.site)
    if not user_admins:
        return everybody
    lists = {}
    for user_admin in user_admins:
        with tolerating_failure(user_admin):
            # In this order: `get_queryset` may fail for somebody who never gets to that page.
            if user_admin.has_view_permission(request):
                lists[user_admin] = user_admin.get_queryset(request)
    if not lists:
        return NO_ACCOUNTS

    def may_open(user: Any) -> bool:
        is_own = user.pk == request.user.pk
        return is_own or any(shows_page_of(user, user_admin, request) for user_admin in lists)

    (all_users,) = everybody.lists
    if any(has_same_rows(users, all_users) for users in lists.values()):
        return replace(everybody, may_open=may_open)
    own_account = all_users.filter(pk=request.user.pk)
    # The querysets are lazy, so a query that fails does so only when a page uses it.
    tolerating = partial(tolerating_failure, *lists)
    return Accounts(
        [*lists.values(), own_account], may_open=may_open, tolerating_failure=tolerating
    )


def shown_in_admin(reader: Any) -> Accounts:
    """Outside the admin: the accounts that the project's admin site would show to this user."""
    visitor = served_visitor()
    request = copy(visitor.request) if visitor and visitor.request else HttpRequest()
    request.user = reader
    sites = reachable_admin_sites(preferring=StoredValue)
    return shown_accounts(sites[0] if sites else admin.site, request)


def shows_page_of(user: Any, user_admin: Any, request: HttpRequest) -> bool:
    """Whether the user admin would open this account. These are the steps of its own view."""
    is_shown = False
    with tolerating_failure(user_admin):
        listed = user_admin.get_object(request, str(user.pk))
        if listed is not None:
            is_shown = bool(user_admin.has_view_permission(request, listed))
    return is_shown


def _user_admins(site: admin.AdminSite) -> list[Any]:
    """A project may list its users under proxy models, such as Customer and Employee."""
    models = [model for model in apps.get_models() if issubclass(model, get_user_model())]
    return [site.get_model_admin(model) for model in models if site.is_registered(model)]


@contextmanager
def tolerating_failure(*user_admins: Any) -> Iterator[None]:
    """The project's code may rely on its own URLs, and must not take our pages down.

    Our pages are exempt from ATOMIC_REQUESTS, so a failed query spoils no transaction.
    """
    try:
        yield
    except (Http404, PermissionDenied):  # it refuses this user on purpose
        return
    except Exception as error:
        if isinstance(error, DatabaseFailure) and is_outage(error):  # the page reports it
            raise
        names = " or ".join(map(str, user_admins))
        logger.exception("%s fails for this user, so its users are not looked up", names)

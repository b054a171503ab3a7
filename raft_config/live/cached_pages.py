"""Lets `cache_page` give a page only to visitors who have the values that it was made with.

Django's cache key knows nothing of rules. So a page that has read settings with rules is stored
with a stamp: a digest of each value. A hit reads those settings again, in the same order. The first
value that differs leads to another copy of the page, whose stamp is checked in the same way.

    Django's key   NEW=off, THEME=red    -- NEW is on -->       NEW=on, THEME=blue
                                         -- THEME is blue -->   NEW=off, THEME=blue

The order matters: a read counts the visitor for a roll-out, so a hit must not read a setting that
this visitor's page would never have reached.

The first page has Django's own key and a random id, which is part of the key of each copy. So when
it is purged or expires, none of its copies can be found any more.

`compat.wrap_cache_middleware` calls `fetch_page` and `store_page`.
"""

from __future__ import annotations

import hashlib
import logging
import secrets
import weakref
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final

from django.db import Error as DatabaseFailure
from django.http import HttpRequest, HttpResponseBase
from django.utils.cache import has_vary_header

from ..compat import MiddlewareWithCache, is_awaited_by_cache, is_user_of
from ..conf.isolation import wants_hints
from ..conf.problem_log import OngoingProblems
from ..schema import Conditional, SchemaError, declared
from ..schema.conditions.conditional import SHARE
from .attributes import USER_ATTRIBUTES, is_logged_in
from .pins import current
from .reader import Reader
from .visitors import (
    CACHING_VISITOR,
    RequestVisitor,
    Visitor,
    current_visitor,
    served_visitor,
    visiting,
)

logger = logging.getLogger("raft_config")

MAX_COPIES: Final = 64
"""Of one page, including the first. Any further copy is rendered for each request."""

_STAMP: Final = "_raft_config_stamp"
"""The page's attribute. It holds only built-in types, so that any release can unpickle the page."""

Read = tuple[str, bool]
"""A setting's name, and whether the page read it as `config.context(user=request.user).NAME`."""

_logged: Final = OngoingProblems()


@dataclass
class Search:
    """What one cache knew of the visitor before the view ran, and which copy it looked for."""

    visitor: Visitor | None = None
    user: Any = None
    required_flags: dict[str, bool] = field(default_factory=dict)
    page_id: str = ""
    differences: dict[Read, str] = field(default_factory=dict)
    """The visitor's digests that led away from the first page, in order."""
    version: int = 0
    """The version of the settings from which those digests were made."""
    had_outage: bool = False


def fetch_page(fetch: Callable[..., Any], middleware: Any, request: HttpRequest) -> Any:
    """Return the cached page that suits the visitor, or None. `fetch` is Django's own method."""
    page = fetch(middleware, request)
    if page is not None and not hasattr(page, _STAMP):
        return page
    served = served_visitor()
    if served is None:
        return page
    search = Search(current_visitor.get(), served.user, dict(served.required_flags))
    if page is not None:
        search.page_id, _digests = getattr(page, _STAMP)
        search.version = current().version
        while _add_difference(search, page, served):
            page = fetch(MiddlewareWithCache(middleware, _Copy(middleware.cache, search)), request)
    if page is None and is_awaited_by_cache(request):
        served.cache_searches[middleware] = search
        vars(served.request)[CACHING_VISITOR] = weakref.ref(served)
        if search.visitor and search.differences:
            search.visitor.forget()  # the view may set a tenant where we would not notice it
    return page


def store_page(
    store: Callable[..., Any], middleware: Any, request: HttpRequest, response: HttpResponseBase
) -> Any:
    """Store the page with a stamp, if it has read a rule. `store` is Django's own method."""
    served = served_visitor()
    if served is None or not is_awaited_by_cache(request):
        return store(middleware, request, response)
    search = served.cache_searches.get(middleware) or Search()
    digests, unchecked = _digests_of_reads(served, search)
    if not (digests or unchecked or search.differences):
        return store(middleware, request, response)
    search.page_id = search.page_id or secrets.token_hex(8)
    if digests:
        setattr(response, _STAMP, (search.page_id, digests))
    copy = _Copy(middleware.cache, search)
    response = store(MiddlewareWithCache(middleware, copy), request, response)
    if copy.is_refused:
        _log_too_many_copies(served)
    if copy.is_stored and not _has_credentials_in_key(request, response):
        for name in unchecked:
            _log_unchecked(name, served)
    return response


def _add_difference(search: Search, page: Any, served: RequestVisitor) -> bool:
    """Note the first value in which the visitor differs from the page. False if there is none."""
    _page_id, digests = getattr(page, _STAMP, ("", {}))
    for read, digest in digests.items():
        if read in search.differences:  # it is in the key of this copy
            continue
        own_digest = _read_again(read, search, served)
        if own_digest != digest:
            search.differences[read] = own_digest
            return True
    return False


def _read_again(read: Read, search: Search, served: RequestVisitor) -> str:
    """Return the digest of the value that this visitor has before the view runs."""
    name, is_for_user = read
    visitor = Visitor(user=search.user) if is_for_user else search.visitor or served
    # CONTEXT may need something that only the view sets. That must not log an error at each hit.
    with visitor.collecting_errors() as errors, visiting(visitor):
        value = Reader().get(name)
    for error in errors:
        search.had_outage |= isinstance(error, DatabaseFailure | OSError)
        _log_failed_check(name, served, error)
    return _digest_of_value(name, value)


def _digests_of_reads(served: RequestVisitor, search: Search) -> tuple[dict[Read, str], list[str]]:
    """Return the digests that a hit can check, and the names of the settings that it cannot."""
    digests: dict[Read, str] = {}
    unchecked: list[str] = []
    for (name, _is_served), (reader, conditional, value) in served.reads.copy().items():
        if name in search.required_flags and search.required_flags[name] is value:
            continue  # `flag_required` refuses any other value, also for a cached page
        is_for_user = reader.is_only_a_user and is_user_of(served.request, reader.user)
        if not (is_for_user or _is_visitor_of_cache(reader, conditional, served, search)):
            if value != conditional.value:
                unchecked.append(name)
        elif _needs_user_of_view(conditional, served, search):
            unchecked.append(name)
        else:
            read = (name, is_for_user)
            digests[read] = _digest_of_value(name, value)
            if digests[read] != search.differences.get(read, digests[read]):
                unchecked.append(name)  # the view has found a tenant
    return digests, unchecked


def _is_visitor_of_cache(
    reader: Visitor, conditional: Conditional, served: RequestVisitor, search: Search
) -> bool:
    """Whether the rules saw the visitor that a hit sees, rather than one that the view named."""
    if search.visitor is None:  # a subclass of the middleware looks for pages in its own way
        return False
    if reader is search.visitor:
        return True
    return reader.takes_from(served.request, conditional.attributes)


def _needs_user_of_view(conditional: Conditional, served: RequestVisitor, search: Search) -> bool:
    """Whether the rules need a user whom only the view has logged in, as DRF does by a token."""
    if served.user is search.user or conditional.attributes.isdisjoint({*USER_ATTRIBUTES, SHARE}):
        return False
    return is_logged_in(served.user, served.request, served.request_lookups)


class _Copy:
    """The cache as Django's middleware sees it, for the copy that `search` has led to."""

    def __init__(self, cache: Any, search: Search) -> None:
        self._cache = cache
        self._search = search
        self._id = _digest((search.page_id, search.differences))
        self.is_stored = False
        self.is_refused = False

    def get(self, key: str) -> Any:
        return self._cache.get(self._key(key))

    def set(self, key: str, value: Any, timeout: float) -> None:
        """Django calls this twice for a page that it wants stored: first for its Vary header."""
        self.is_stored = self.is_stored or self._may_store(timeout)
        if self.is_stored:
            self._cache.set(self._key(key), value, timeout)

    def _key(self, key: str) -> str:
        if not self._search.differences:
            return key
        return f"raft_config.page.{_digest((self._id, key))}"

    def _may_store(self, timeout: float) -> bool:
        search = self._search
        if not search.differences:
            return True
        if search.had_outage or search.version != current().version:
            return False  # the view may have read other values than those in the key
        # A list rather than a counter: many requests may render the same copy at once.
        key = f"raft_config.copies.{search.page_id}"
        copies = self._cache.get(key) or []
        if self._id in copies:
            return True
        self.is_refused = len(copies) + 1 >= MAX_COPIES
        if not self.is_refused:
            self._cache.set(key, [*copies, self._id], timeout)
        return not self.is_refused


def _digest_of_value(name: str, value: Any) -> str:
    try:
        # The JSON form, because a repr may differ between processes, or hide a difference.
        return _digest(declared()[name].to_json(value))
    except (KeyError, SchemaError):  # another release's setting; a default that cannot be stored
        return _digest(value)


def _digest(value: object) -> str:
    return hashlib.sha256(repr(value).encode()).hexdigest()[:32]


def _has_credentials_in_key(request: HttpRequest, response: Any) -> bool:
    """Whether Django's own key keeps this visitor's page from other users."""
    return any(
        header in request.headers and has_vary_header(response, header)
        for header in ("Authorization", "Cookie")
    )


def _log_unchecked(name: str, served: RequestVisitor) -> None:
    if wants_hints() and _logged.begins(f"{served.view_name} reads {name}"):
        logger.warning(
            "The cached page of %(view)s reads %(name)s for a user or a tenant that only the view "
            "finds, so the cache may give one visitor's value to another. That is harmless if the "
            "URL or a header in Vary decides. Otherwise, find the user or the tenant before "
            "cache_page runs, and read config.%(name)s; in DRF, put cache_page on the handler.",
            {"view": served.view_name, "name": name},
        )


def _log_failed_check(name: str, served: RequestVisitor, error: Exception) -> None:
    if wants_hints() and _logged.begins(f"{served.view_name} fails on {name}", type(error)):
        logger.warning(
            "The rules of %s cannot be evaluated before %s runs, so its cache looks for the page "
            "with the base value.",
            name,
            served.view_name,
            exc_info=error,
        )


def _log_too_many_copies(served: RequestVisitor) -> None:
    if wants_hints() and _logged.begins(f"{served.view_name} is full"):
        logger.warning(
            "A cached page of %s has %d copies, one for each combination of values that its rules "
            "give. For visitors with any other values, it is rendered each time.",
            served.view_name,
            MAX_COPIES,
        )

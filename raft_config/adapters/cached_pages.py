"""Lets `cache_page` give a page only to visitors who have the values that it was made with.

Django's cache key knows nothing of rules. So a page that has read settings with rules is stored
with a stamp: a digest of each value. A hit reads those settings again, in the same order. The first
value that differs leads to another copy of the page, whose stamp is checked in the same way.

    Django's key   NEW=off, THEME=red    -- NEW is on -->       NEW=on, THEME=blue
                                         -- THEME is blue -->   NEW=off, THEME=blue

The order matters: a read counts the visitor for a roll-out, so a hit must not read a setting that
this visitor's page would never have reached.

The first page has Django's own key and an id, which is part of the key of each copy. So when it is
purged or expires, none of its copies can be found any more.

Reads of plain values are not recorded, so any page may show a flag that is switched off later. Each
page therefore notes the settings that were off. While those differ, a hit leads to a copy too.

A copy that was rendered with a session may show a name or a message, so it has a key of its own,
which guests never look up. Visitors with a session get it only if no guest has rendered that copy.

The pages are stored, although they differ between visitors, or an editor's rule would take the
cache from a busy site. So would `Vary: Cookie`, which also misses the rules on other headers.

`cache_hooks.wrap_cache_middleware` calls `fetch_page` and `store_page`.
"""

from __future__ import annotations

import hashlib
import logging
import secrets
from collections.abc import Callable
from typing import Any, Final

from django.http import HttpRequest, HttpResponseBase
from django.middleware.cache import UpdateCacheMiddleware
from django.utils.cache import has_vary_header
from django.utils.functional import LazyObject

from .._hooks import hook
from ..compat import (
    MiddlewareWithCache,
    is_awaited_by_cache,
    is_user_of,
    lazy_target,
    undo_of_lookups,
)
from ..conf.isolation import wants_hints
from ..conf.loader import session_cookie_name
from ..conf.problem_log import OngoingProblems
from ..exceptions import UnavailableError
from ..live.detours import other_time
from ..live.pins import current
from ..live.reader import Reader
from ..live.visitor.attributes import USER_ATTRIBUTES, is_logged_in
from ..live.visitor.named_visitors import UserOfRequest
from ..live.visitor.page_memory import PageVisitor, Read, Search
from ..live.visitor.visiting import served_visitor, visiting
from ..live.visitor.visitors import RequestVisitor, current_visitor
from ..schema import Conditional, SchemaError, declared
from ..schema.conditions.conditional import SHARE
from ..schema.sameness import is_same

logger = logging.getLogger("raft_config")

_read_labelled: Callable[[str], Any] = hook("read_labelled")
"""Repeats a read of `config.at`, which is noted with its time after the setting's name."""

MAX_COPIES: Final = 64
"""Of one page, including the first. Any further copy is rendered for each request."""

_FOUND_BY_VIEW: Final = (
    "The cached page of %(view)s reads %(name)s for a user, a tenant or a language that only the "
    "view finds, so the cache may give one visitor's value to another. That is harmless if the "
    "URL, a header in Vary or the key_prefix decides the value. Otherwise, find them before "
    "cache_page runs, and read config.%(name)s; in DRF, put cache_page on the handler."
)
_FOR_USER_OF_KEY: Final = (
    "The page of %(view)s is not cached, because a rule needs the user in request.auth, whom "
    "cache_page cannot know. To cache it for each user, send the key in the header Authorization, "
    'and put vary_on_headers("Authorization") below cache_page.'
)
_FAILED_CHECK: Final = (
    "The rules of %(name)s cannot be evaluated before %(view)s runs, so its cache cannot check "
    "which copy of the page the visitor should get."
)
_TOO_MANY_COPIES: Final = (
    "A cached page of %(view)s has %(limit)d copies, for the values of %(name)s. For visitors "
    "with any other values, it is rendered each time."
)

_STAMP: Final = "_raft_config_stamp"
"""The page's attribute. It holds only built-in types, so that any release can unpickle the page."""

_OFF: Final = "_raft_config_off"
"""The page's attribute with the names of the settings that were switched off, if there were any."""

_SWITCHES: Final[Read] = ("", False)
"""Stands for those names among the differences of a search."""

_logged: Final = OngoingProblems()


def fetch_page(fetch: Callable[..., Any], middleware: Any, request: HttpRequest) -> Any:
    """Return the cached page that suits the visitor, or None. `fetch` is Django's own method."""
    if other_time() is not None:  # the cache is for the present
        return None
    page = fetch(middleware, request)
    has_stamp = hasattr(page, _STAMP)
    if not isinstance(middleware, UpdateCacheMiddleware):
        # The site-wide cache leaves a page with a stamp to the view's `cache_page`.
        return None if has_stamp else page
    if page is not None and not has_stamp and not _has_other_switches(page):
        return page
    served = served_visitor()
    if served is None:
        return page
    visitor = current_visitor.get() or served
    memory = served.page_memory
    if visitor is not served:
        memory.add_main_visitor(visitor)
    search = Search(visitor, served.user, dict(memory.required_flags), sorted(current().off))
    if page is not None:
        search.page_id = _id_of(page)
        search.edition = current().edition
        undo_lookups = undo_of_lookups(served.request or request)
        while _add_difference(search, page, served):
            page = _fetch_copy(fetch, middleware, request, search)
        if page is None:
            # CONTEXT may have evaluated a lazy tenant, which needs a user whom only the view finds.
            undo_lookups()
    if page is None and is_awaited_by_cache(request):
        memory.searches[id(middleware)] = search
        memory.share_with_threads()
        visitor.forget()  # so that the view's own reads are evaluated and recorded again
    return page


def store_page(  # noqa: PLR0911 - each return is one reason not to stamp the page
    store: Callable[..., Any], middleware: Any, request: HttpRequest, response: HttpResponseBase
) -> Any:
    """Store the page with a stamp, if it has read a rule. `store` is Django's own method."""
    if other_time() is not None:
        return response
    served = served_visitor()
    if not is_awaited_by_cache(request):
        return store(middleware, request, response)
    off = sorted(current().off)
    if off:
        setattr(response, _OFF, off)
    if served is None:
        return store(middleware, request, response)
    search = served.page_memory.searches.get(id(middleware)) or Search(off=off)
    if served.lacks_value or search.off != off:  # the latter: a switch while the view ran
        return response
    is_for_key = served.needs_user_of_key and served.user is not search.user
    if is_for_key and not _has_credentials_in_key(request, response):
        _warn_once(_FOR_USER_OF_KEY, served, "")
        return response  # a hit comes before the key is read, so everybody would get this page
    digests, unchecked = _digests_of_reads(served, search)
    if not (digests or unchecked or search.differences):
        return store(middleware, request, response)
    search.page_id = search.page_id or secrets.token_hex(8)
    if digests:
        setattr(response, _STAMP, (search.page_id, digests))
    copy = _Copy(middleware.cache, search, has_session=search.has_session)
    response = store(MiddlewareWithCache(middleware, copy), request, response)
    if copy.is_refused:
        _warn_once(_TOO_MANY_COPIES, served, ", ".join(sorted({name for name, _ in digests})))
    if copy.is_stored and not _has_credentials_in_key(request, response):
        for name, message in unchecked.items():
            _warn_once(message, served, name)
    return response


def _has_other_switches(page: Any) -> bool:
    """Whether a setting was switched off or resumed since the page was stored."""
    loaded = current()
    # A process without values keeps serving a page that may read no setting at all.
    return getattr(page, _OFF, []) != sorted(loaded.off) and not loaded.is_unknown


def _id_of(page: Any) -> str:
    """A page without a stamp has no random id. Its successor has another expiry or content."""
    page_id, _digests = getattr(page, _STAMP, ("", {}))
    return page_id or _digest((page.get("Expires"), page.content))


def _fetch_copy(
    fetch: Callable[..., Any], middleware: Any, request: HttpRequest, search: Search
) -> Any:
    """Prefer the guests' copy, because one that was rendered with a session may be another's."""
    for_guests = _Copy(middleware.cache, search, has_session=False)
    page = fetch(MiddlewareWithCache(middleware, for_guests), request)
    if page is not None:
        return page
    search.has_session = _has_session(request, search.user)
    if not search.has_session:
        return None
    for_sessions = _Copy(middleware.cache, search, has_session=True)
    return fetch(MiddlewareWithCache(middleware, for_sessions), request)


def _has_session(request: HttpRequest, user: Any) -> bool:
    """Also true if a middleware or DRF has just logged the user in, without a cookie."""
    if session_cookie_name() in request.COOKIES:
        return True
    if issubclass(type(user), LazyObject):
        user = lazy_target(user, evaluates=False)  # loading it would make the page vary by cookie
    return bool(getattr(user, "is_authenticated", False))


def _add_difference(search: Search, page: Any, served: RequestVisitor) -> bool:
    """Note the first value in which the visitor differs from the page. False if there is none."""
    if page is not None and _SWITCHES not in search.differences and _has_other_switches(page):
        search.differences[_SWITCHES] = _digest(search.off)
        return True
    _page_id, digests = getattr(page, _STAMP, ("", {}))
    for read, digest in digests.items():
        if read in search.differences:  # it is in the key of this copy
            continue
        own_digest, has_failed = _read_again(read, search, served)
        if has_failed and _has_credentials_in_key(served.request, page):
            continue  # it is this visitor's own page, which they need most during an outage
        if own_digest != digest:
            search.differences[read] = own_digest
            return True
    return False


def _read_again(read: Read, search: Search, served: RequestVisitor) -> tuple[str, bool]:
    """Return the digest of the visitor's value before the view runs, and whether that failed."""
    name, is_for_user = read
    visitor = current_visitor.get() or served
    if is_for_user:
        visitor = UserOfRequest(served.request, user=search.user)
    # CONTEXT may need something that only the view sets. That must not log an error at each hit.
    with visitor.collecting_errors() as errors, visiting(visitor):
        try:
            value = Reader().get(name) if name.isidentifier() else _read_labelled(name)
            digest = _digest_of_value(name, value)
        except UnavailableError:
            digest = ""  # no copy has it, so the view runs
            search.is_misled = True
    for error in errors:
        _warn_once(_FAILED_CHECK, served, name, error)
    return digest, bool(errors)


def _digests_of_reads(
    served: RequestVisitor, search: Search
) -> tuple[dict[Read, str], dict[str, str]]:
    """Return the digests that a hit can check, and a warning for each setting that it cannot."""
    digests: dict[Read, str] = {}
    unchecked: dict[str, str] = {}
    for (name, _for_whom), record in served.page_memory.reads.copy().items():
        reader, conditional, value = record
        if name in search.required_flags and search.required_flags[name] is value:
            continue  # `flag_required` refuses any other value, also for a cached page
        is_for_user = reader.is_only_a_user and is_user_of(served.request, reader.user)
        if not (is_for_user or _is_visitor_of_cache(reader, conditional, served, search)):
            if not is_same(value, conditional.value):
                unchecked[name] = _FOUND_BY_VIEW
        elif _needs_user_of_view(conditional, served, search):
            unchecked[name] = _FOUND_BY_VIEW
        else:
            read = (name, is_for_user)
            digests[read] = _digest_of_value(name, value)
            if digests[read] != search.differences.get(read, digests[read]):
                unchecked[name] = _FOUND_BY_VIEW
                search.is_misled |= reader.has_failed
    return digests, unchecked


def _is_visitor_of_cache(
    reader: PageVisitor, conditional: Conditional, served: RequestVisitor, search: Search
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

    def __init__(self, cache: Any, search: Search, *, has_session: bool) -> None:
        self._cache = cache
        self._search = search
        self._has_session = has_session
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
        return f"raft_config.page.{_digest((self._id, self._has_session, key))}"

    def _may_store(self, timeout: float) -> bool:
        search = self._search
        if not search.differences:
            return True
        if search.is_misled or search.edition != current().edition:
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
        return _digest(declared()[name.partition(" ")[0]].to_json(value))
    except (KeyError, SchemaError):  # another release's setting; a default that cannot be stored
        return _digest(value)


def _digest(value: object) -> str:
    return hashlib.sha256(repr(value).encode()).hexdigest()[:32]


def _has_credentials_in_key(request: Any, response: Any) -> bool:
    """Whether Django's own key keeps this visitor's page from other users."""
    return any(
        header in request.headers and has_vary_header(response, header)
        for header in ("Authorization", "Cookie")
    )


def _warn_once(
    message: str, served: RequestVisitor, name: str, error: Exception | None = None
) -> None:
    facts = {"view": served.view_name, "name": name, "limit": MAX_COPIES}
    if wants_hints() and _logged.begins(message % facts, type(error)):
        logger.warning(message, facts, exc_info=error)

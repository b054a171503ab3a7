"""What a request remembers, in case `cache_page` stores its page.

Visitors note their reads here, and `flag_required` its flags. That happens in every request,
because a read in front of the cache counts too. `cached_pages` makes the page's stamp from them.
"""

from __future__ import annotations

import weakref
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

from django.http import HttpRequest

from ...compat import is_user_of
from ...schema import Conditional

_ON_REQUEST: Final = "_raft_config_page"
"""On a request whose page will be cached: a weak reference to its memory, for other threads."""


class PageVisitor(Protocol):
    """What a cached page needs to know of a `Visitor` for whom it has read a setting."""

    has_failed: bool

    @property
    def user(self) -> Any: ...
    @property
    def is_only_a_user(self) -> bool: ...
    def takes_from(self, request: HttpRequest | None, attributes: frozenset[str]) -> bool: ...


Read = tuple[str, bool]
"""A setting's name, and whether the page read it as `config.context(user=request.user).NAME`."""

ReadKey = tuple[str, object]
"""A setting's name, and for whom it was read: see `PageMemory.note_read`."""

ReadRecord = tuple[PageVisitor, Conditional, Any]
"""The visitor, the rules and the value of a read."""


@dataclass
class Search:
    """What one cache knew of the visitor before the view ran, and which copy it looked for."""

    visitor: PageVisitor | None = None
    user: Any = None
    required_flags: dict[str, bool] = field(default_factory=dict)
    off: list[str] = field(default_factory=list)
    """The settings that were switched off."""
    page_id: str = ""
    has_session: bool = False
    """Whether guests must not get the copy that this visitor renders."""
    differences: dict[Read, str] = field(default_factory=dict)
    """The visitor's digests that led away from the first page, in order."""
    edition: object = None
    """The edition of the settings from which those digests were made."""
    is_misled: bool = False
    """Whether an error gave the view another value than the one in the copy's key."""


class PageMemory:
    """The memory of one request. `visitor` is the one who has sent it."""

    def __init__(self, request: HttpRequest | None, visitor: PageVisitor) -> None:
        self._request = request
        self._main_visitors = [visitor]
        """The visitor of the request, and that of each `config.context()` around a cache."""
        self.reads: dict[ReadKey, ReadRecord] = {}
        """The reads of settings with rules, in order. A read replaces one with the same key."""
        self.required_flags: dict[str, bool] = {}
        """The value that `flag_required` demands of each flag."""
        self.searches: dict[int, Search] = {}
        """By the id of each cache middleware that has found no page, how it has searched."""

    def note_read(
        self, visitor: PageVisitor, name: str, conditional: Conditional, value: Any
    ) -> None:
        """Keep reads apart, so that one for somebody else hides none that a hit must check."""
        if visitor in self._main_visitors:
            for_whom: object = visitor
        else:
            for_whom = self._kind_of_read(visitor, conditional, value)
        self.reads[name, for_whom] = (visitor, conditional, value)

    def _kind_of_read(self, visitor: PageVisitor, conditional: Conditional, value: Any) -> str:
        """A view may read for thousands of visitors, so only the last read of each kind is kept."""
        if visitor.is_only_a_user:
            if is_user_of(self._request, visitor.user):
                return "the request's user"
        elif visitor.takes_from(self._request, conditional.attributes):
            return "the request"
        # A rule that holds for another causes a warning, which a later read must not hide.
        if value is conditional.value:
            return "another, with the base value"
        return "another, with a rule's value"

    def add_main_visitor(self, visitor: PageVisitor) -> None:
        """Keep this visitor's reads apart from all others, including those noted so far."""
        self._main_visitors.append(visitor)
        earlier_reads = self.reads
        self.reads = {}
        for (name, _for_whom), (reader, conditional, value) in earlier_reads.items():
            self.note_read(reader, name, conditional, value)

    def share_with_threads(self) -> None:
        """Let `find` return this memory. A thread that the view starts has only the request."""
        vars(self._request)[_ON_REQUEST] = weakref.ref(self)

    @staticmethod
    def find(request: Any) -> PageMemory | None:
        """Return the memory of a request whose page will be cached, or None for any other."""
        reference = getattr(request, "__dict__", {}).get(_ON_REQUEST)
        return None if reference is None else reference()

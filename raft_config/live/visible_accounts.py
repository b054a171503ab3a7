"""Which accounts a reader may learn about. No read needs this.

That takes the permission to view users. A project's user admin may show less, such as only the
customers of one region. Our admin pages then apply the same limit, with `limited_to`. They treat a
hidden account like a name that nobody has, so that the answer does not tell the two apart.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import dataclass
from functools import cache
from typing import Any, Final

from django.db.models import QuerySet

from .. import permissions
from .attributes import user_model


@dataclass(frozen=True, slots=True)
class Accounts:
    """The accounts that one reader may look up."""

    lists: Sequence[QuerySet[Any]]
    """Those whose names the reader may see. It is empty if they may not view users."""
    is_complete: bool = False
    """Whether the lists have every account, so that a name which they lack does not exist."""
    may_open: Callable[[Any], bool] = lambda _user: True
    """Whether the reader may see more than the name of this user, such as the groups."""
    tolerating_failure: Callable[[], AbstractContextManager[None]] = nullcontext
    """Query each of `lists` within this. If a project's query fails, the block ends early."""


NO_ACCOUNTS: Final = Accounts(lists=())

_limit: Final[ContextVar[Callable[[], Accounts] | None]] = ContextVar(
    "raft_config_accounts", default=None
)


def all_accounts() -> Accounts:
    model = user_model()
    if model is None:
        return NO_ACCOUNTS
    return Accounts([model._default_manager.all()], is_complete=True)  # noqa: SLF001 - Django's API


def accounts_for(reader: Any) -> Accounts:
    """The accounts that this user may look up. For None, that is all of them."""
    if reader is None or user_model() is None:
        return all_accounts()
    if not permissions.sees_users(reader):
        return NO_ACCOUNTS
    find_accounts = _limit.get() or all_accounts
    return find_accounts()


@contextmanager
def limited_to(find_accounts: Callable[[], Accounts]) -> Iterator[None]:
    """In the block, the reader may look up only these. The function is called at most once."""
    token = _limit.set(cache(find_accounts))
    try:
        yield
    finally:
        _limit.reset(token)

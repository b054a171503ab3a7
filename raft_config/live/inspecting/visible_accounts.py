"""Which accounts a reader may learn about. No read needs this.

That takes the permission to view users. A project's user admin may show less, such as only the
customers of one region. That limit then applies to staff in every interface. A hidden account is
treated like a name that nobody has, so that the answer does not tell the two apart.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from typing import Any, Final

from django.apps import apps

from ... import permissions
from ..visitor.attributes import user_model
from .account_lists import NO_ACCOUNTS, Accounts, all_accounts

_limit: Final[ContextVar[Callable[[], Accounts] | None]] = ContextVar(
    "raft_config_accounts", default=None
)


def accounts_for(reader: Any) -> Accounts:
    """The accounts that this user may look up. For None, that is all of them."""
    if reader is None or user_model() is None:
        return all_accounts()
    if not permissions.sees_users(reader):
        return NO_ACCOUNTS
    if find_accounts := _limit.get():
        return find_accounts()
    if getattr(reader, "is_staff", False) and apps.is_installed("django.contrib.admin"):
        from .shown_accounts import shown_in_admin  # noqa: PLC0415 - it imports the admin

        return shown_in_admin(reader)
    return all_accounts()


@contextmanager
def limited_to(find_accounts: Callable[[], Accounts]) -> Iterator[None]:
    """In the block, the reader may look up only these. The function is called at most once."""
    token = _limit.set(cache(find_accounts))
    try:
        yield
    finally:
        _limit.reset(token)

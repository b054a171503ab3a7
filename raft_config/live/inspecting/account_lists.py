"""A set of accounts that a reader may look up, as lists of users."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from typing import Any, Final

from django.db.models import QuerySet

from ..visitor.attributes import user_model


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


def all_accounts() -> Accounts:
    model = user_model()
    if model is None:
        return NO_ACCOUNTS
    return Accounts([model._default_manager.all()], is_complete=True)  # noqa: SLF001 - Django's API

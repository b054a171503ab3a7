"""Exempts views that propose changes from ATOMIC_REQUESTS."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from django.db import connections, transaction

View = TypeVar("View", bound=Callable[..., Any])


def exempt_from_atomic_requests(view: View) -> View:
    """Exempt a view from ATOMIC_REQUESTS of every database: a node commits before it answers.

    This must be the outermost decorator, because Django inspects the view in the URLconf.
    """
    for alias in connections:
        view = transaction.non_atomic_requests(using=alias)(view)
    return view

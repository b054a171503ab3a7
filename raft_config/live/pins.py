"""Lets a request, a task or a block read one version of all settings.

Without a pin, two reads may see the values from before and from after a change. A pin holds one
version in a context variable. A write in that context moves the pin, so that later reads see it.
The middleware `pinned_settings` gives each request a pin.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Final

from ..storage.local.version_file import TOKEN
from .cache import in_force, latest, state
from .value_set import Loaded


class Pin:
    """One version for all reads in a context: the latest one at the first read."""

    __slots__ = ("for_visitor", "loaded", "lock")

    def __init__(self, loaded: Loaded | None = None) -> None:
        self.loaded = loaded
        # One lock per pin: a shared lock that is held during a fork would block the child forever.
        # It is reentrant, because a log handler may read a setting during the first read.
        self.lock = threading.RLock()
        self.for_visitor: Mapping[str, Any] = {} if loaded is None else loaded.for_visitor

    def get(self) -> Loaded:
        if self.loaded is None:
            with self.lock:  # several threads of one request may get here at once
                if self.loaded is None:
                    self.loaded = in_force()
                    self.for_visitor = self.loaded.for_visitor
        return self.loaded


pin: Final[ContextVar[Pin | None]] = ContextVar("raft_config_pinned", default=None)
written: Final[ContextVar[int]] = ContextVar("raft_config_written", default=0)
"""The index of the last change made in this request, task or thread; 0 for none."""


def current() -> Loaded:
    """The pinned version if there is one, otherwise the latest."""
    pinned_here = pin.get()
    if pinned_here is not None:
        return pinned_here.get()
    loaded = state.in_force
    if (
        loaded is not None
        and time.monotonic() < loaded.refresher.fresh_until
        and loaded.words[TOKEN] == loaded.token
    ):
        return loaded
    return in_force()


@contextmanager
def pinned(*, newest: bool = False, as_stored: bool = False) -> Iterator[Loaded]:
    """Let every read in the block see one version, in this thread or asynchronous task.

    If a version is already pinned, it is kept, unless `newest` is true. `as_stored` pins the newest
    version too, but without the overdue changes that reads may get ahead of the log.
    """
    outer_pin = pin.get()
    if outer_pin is not None and not (newest or as_stored):
        yield outer_pin.get()
        return
    with pinned_to(latest() if as_stored else in_force()) as loaded:
        yield loaded


@contextmanager
def pinned_to(loaded: Loaded) -> Iterator[Loaded]:
    token = pin.set(Pin(loaded))
    try:
        yield loaded
    finally:
        pin.reset(token)


def move_pin() -> None:
    """Reset the pin after a write inside `pinned`, so that later reads see the change."""
    if pin.get() is not None:
        pin.set(Pin())

"""What a `Refresher` knows of its database, and the attempt to refresh that it waits for."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final, TypeVar

Result = TypeVar("Result")


def _now() -> float:
    # Look the clock up at each call, as the refresher does: freezegun replaces it. If the two used
    # different clocks, no attempt would be recent enough, and a read would never end.
    return time.monotonic()


class Answering:
    """The last attempt succeeded, or none has been made yet."""

    error: Final = None


@dataclass(frozen=True, slots=True)
class Failing:
    """The last attempt failed quickly with an error. Reads wait for the next attempt."""

    error: Exception
    token: int | None = None
    """The token at which loading failed. Retried when the token changes, or after a second."""


@dataclass(frozen=True, slots=True)
class Silent:
    """An attempt timed out or failed slowly. Reads do not wait until an attempt ends in time."""

    error: Exception
    retried_at: float = field(default_factory=_now)


State = Answering | Failing | Silent


@dataclass(eq=False)
class Attempt:
    """One refresh: a poll if one is due, then a load if needed. Many threads may wait for it."""

    with_values: bool
    started_at: float = field(default_factory=_now)
    done: threading.Event = field(default_factory=lambda: threading.Event())  # noqa: PLW0108 - gevent may replace it
    has_polled: bool = False
    is_overtaken: bool = False
    """Whether a change was announced after the attempt began, so its poll may have missed it."""
    has_counted: bool = False

    def __post_init__(self) -> None:
        self.queried_at = self.started_at
        """When its poll was sent, which is later if it had to connect first."""

    def timed(self, query: Callable[[], Result]) -> Result:
        self.queried_at = time.monotonic()
        return query()

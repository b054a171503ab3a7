"""How long a write that lost a race waits, before it is planned again."""

from __future__ import annotations

import random
import time
from typing import Final

FIRST_PAUSE_ATTEMPTS: Final = 16
"""The first pause takes at most as long as this many attempts. The limit then doubles each time."""
MAX_PAUSE_SECONDS: Final = 2.0

# Processes that were seeded alike must not pause alike.
_random: Final = random.SystemRandom()


def back_off(attempt: int, attempt_seconds: float, at_most: float = MAX_PAUSE_SECONDS) -> None:
    """Let the others go first: each attempt that fails leaves its whole value in the log."""
    doublings = min(attempt - 1, 32)  # a float would overflow in the end
    longest = attempt_seconds * FIRST_PAUSE_ATTEMPTS * 2**doublings
    time.sleep(_random.uniform(0, min(longest, at_most, MAX_PAUSE_SECONDS)))

"""Keeps a request's visitor and pinned version out of the threads that it starts.

On free-threaded Python, a new thread inherits the context of `Thread.start`. A pool starts its
threads within the first request that needs one, and they would always read for that visitor.
"""

from __future__ import annotations

import threading
from contextvars import Context, copy_context
from functools import cache, wraps


@cache
def keep_context_from_new_threads() -> None:
    """Let a new thread inherit all context variables except ours. Python has no hook for this."""
    start = threading.Thread.start

    @wraps(start)
    def start_without_ours(self: threading.Thread) -> None:
        context = Context()
        for variable, value in copy_context().items():
            if not variable.name.startswith("raft_config"):
                context.run(variable.set, value)
        context.run(start, self)

    threading.Thread.start = start_without_ours  # type: ignore[method-assign]

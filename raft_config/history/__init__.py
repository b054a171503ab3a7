"""What was changed, by whom and when, and what is scheduled.

The history is part of the replicated state, so any node can say what a past entry changed
(`records`) and describe that in a sentence (`change_summary`). Reverting a change is a new write.
Future values are predicted by running the real state machine on a copy of the state (`forecast`).
`watcher` calls the listeners when a setting changes.
"""

from typing import TYPE_CHECKING

from .._lazy import exports

if TYPE_CHECKING:
    from .decoding import decode
    from .records import (
        changes,
        difference,
        latest,
        oldest_index,
        plans,
        restoring,
        scheduled,
        texts_at,
        undoing,
    )
    from .states import timeline

__all__ = ["changes", "decode", "difference", "latest", "plans", "scheduled", "timeline"]

# Internal: do not use these in new programs. They stay because earlier releases exported them.
__all__ += ["oldest_index", "restoring", "texts_at", "undoing"]

# Lazy, because each web process imports `watcher`, and most of them only read.
__getattr__ = exports(
    __name__,
    {
        ".decoding": ("decode",),
        ".records": (
            "changes",
            "difference",
            "latest",
            "oldest_index",
            "plans",
            "restoring",
            "scheduled",
            "texts_at",
            "undoing",
        ),
        ".states": ("timeline",),
    },
)

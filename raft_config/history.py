"""What was changed, by whom and when, for a project's own pages."""

from .live.history import (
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
from .live.states import timeline

__all__ = [
    "changes",
    "difference",
    "latest",
    "oldest_index",
    "plans",
    "restoring",
    "scheduled",
    "texts_at",
    "timeline",
    "undoing",
]

"""The cluster as a whole: reports on its state (`report`) and operations on it (`operate`)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .._lazy import exports

if TYPE_CHECKING:
    from .operate.executor import answer_here, note_event
    from .operate.leadership import prepare_to_stop, resume
    from .operate.operations import check, perform, plan
    from .operate.plans import NODE_OPERATIONS, Operation, OperationPlan
    from .report.declarations import own_declarations
    from .report.facts import Facts, describe
    from .report.survey import query_all

__all__ = [
    "NODE_OPERATIONS",
    "Facts",
    "Operation",
    "OperationPlan",
    "answer_here",
    "check",
    "describe",
    "note_event",
    "own_declarations",
    "perform",
    "plan",
    "prepare_to_stop",
    "query_all",
    "resume",
]

_MODULES = {
    ".operate.executor": ("answer_here", "note_event"),
    ".operate.leadership": ("prepare_to_stop", "resume"),
    ".operate.operations": ("check", "perform", "plan"),
    ".operate.plans": ("NODE_OPERATIONS", "Operation", "OperationPlan"),
    ".report.declarations": ("own_declarations",),
    ".report.facts": ("Facts", "describe"),
    ".report.survey": ("query_all",),
}

# Lazy, so that importing one module of the package does not load all operations and reports.
__getattr__ = exports(__name__, _MODULES)

"""Requests for the approval of a change, for a project's own code."""

from .live.requests import approve, decline, find_request, open_requests, why_outdated, withdraw
from .live.writing.gate import without_approval
from .state_machine import ChangeRequest

__all__ = [
    "ChangeRequest",
    "approve",
    "decline",
    "find_request",
    "open_requests",
    "why_outdated",
    "withdraw",
    "without_approval",
]

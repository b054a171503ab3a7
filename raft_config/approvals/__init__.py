"""Requests for the approval of a change, for a project's own code."""

from ..state_machine import ChangeRequest
from ..writing.gate import without_approval
from .requests import approve, decline, find_request, open_requests, why_outdated, withdraw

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

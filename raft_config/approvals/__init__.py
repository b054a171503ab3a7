"""Requests for the approval of a change: listing them, and approving, declining or withdrawing one.

A request is filed by `writing.gate`, which every change passes. `requests` reads and answers it,
and `requested_change` is the plan that an approval carries out.
"""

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

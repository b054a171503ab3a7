"""Requests for the approval of a change: listing them, and approving, declining or withdrawing one.

Every change passes through `writing.admitting.gate`, which files a request if one is needed.
`requests` reads and closes requests, and `requested_change` builds the plan that an approval
carries out.
"""

from ..state_machine import ChangeRequest, RequestStatus
from ..writing.admitting.gate import without_approval
from .requests import approve, decline, find_request, open_requests, why_outdated, withdraw

__all__ = [
    "ChangeRequest",
    "RequestStatus",
    "approve",
    "decline",
    "find_request",
    "open_requests",
    "why_outdated",
    "withdraw",
    "without_approval",
]

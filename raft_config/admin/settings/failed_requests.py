"""A user's own requests that were declined or have expired, which the list reminds them of."""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from ...approvals import requests
from ...history import records
from ...state_machine import ChangeRequest, RequestStatus
from ...writing.admitting.authors import is_author

LAST_EVENTS: Final = 100
REMINDER_SECONDS: Final = 7 * 24 * 60 * 60


class FailedRequest(NamedTuple):
    """A request that came to nothing, prepared for display."""

    number: int
    status: str
    comment: str
    """The reason that was given for declining it."""


def failed_requests(
    user: Any, last_changes: Mapping[str, records.Change]
) -> dict[str, FailedRequest]:
    """The user's last request for each setting, if it failed lately and nothing changed since."""
    last_events: dict[str, tuple[int, ChangeRequest]] = {}
    for index, request in requests.events(LAST_EVENTS):
        if not is_author(user, request):
            continue
        for name in request.names:
            # An older request may be closed after a newer one was filed.
            if name not in last_events or last_events[name][1].number < request.number:
                last_events[name] = (index, request)
    failed = {}
    for name, (index, request) in last_events.items():
        answer = request.answer
        if answer is None or request.status not in (RequestStatus.DECLINED, RequestStatus.EXPIRED):
            continue
        is_recent = time.time() - answer.changed_at < REMINDER_SECONDS
        is_changed_since = name in last_changes and last_changes[name].index > index
        if is_recent and not is_changed_since:
            status = requests.status_in_words(request)
            comment = answer.comment if request.status == RequestStatus.DECLINED else ""
            failed[name] = FailedRequest(request.number, status, comment)
    return failed

"""Detects duplicate requests for approval, such as from a deploy script or a second click."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from ...history import records
from ...history.states import pending
from ...live.cache import latest
from ...live.setting_state import state_in
from ...schema import SchemaError
from ...schema.encryption import decrypt, token_of
from ...state_machine import ChangeRequest, FileRequest, Note, State
from .authors import is_author
from .stale_requests import outdated_among


def find_equal_request(filing: FileRequest) -> int | None:
    """The number of an open request by the same author for the same change, unless out of date.

    Another author's request does not count: they may withdraw it, and a match could reveal a
    secret.
    """
    state = State(dict(latest().stored))
    if any(state.index_of(name) != index for name, index in filing.expected.items()):
        return None  # applying the command will report the conflict
    new = ChangeRequest(0, filing.texts, filing.encoded_command, filing.deadline, filing.note)
    command = _comparable_command(new)
    open_requests = [row for row in pending() if isinstance(row, ChangeRequest)]
    names = records.under_present_names(new.texts).keys()
    candidates = [request for request in open_requests if request.texts.keys() == names]
    equal = [
        request
        for request in candidates
        if _comparable_command(request) == command and is_author(filing.note.user, request)
    ]
    for number, reason in outdated_among(equal).items():
        if not reason:
            return number
    return None


def _comparable_command(request: ChangeRequest) -> object:
    """The requested command, in a form that is equal for all requests for the same change."""
    texts = records.under_present_names(request.texts)
    plain = {name: text and _comparable_text(name, text) for name, text in texts.items()}
    command = replace(request, texts=plain).command
    return replace(command, note=Note())


def _comparable_text(name: str, text: str) -> str:
    """The encoded value without what differs each time: a secret's encryption, a roll-out's id."""
    if token := token_of(text):
        with suppress(SchemaError):  # its key has been removed
            return decrypt(token)
    rollout = state_in(name, text).rollout
    return text.replace(rollout.id, "") if rollout else text

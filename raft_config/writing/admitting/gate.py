"""The approval gate: a change to a setting with `approval=True` becomes a request.

`delivery.submit` calls the gate, so the admin, the API and the commands do not have to. If the
change also includes other settings, the whole change becomes one request. The only way to bypass
the gate is `without_approval`, which is recorded in the history.
"""

from __future__ import annotations

import logging
import uuid
import zlib
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import replace
from typing import Any, Final

from ... import history
from ...conf import get_config
from ...exceptions import (
    ApprovalRefusedError,
    ConfigurationError,
    ConflictError,
    InvalidCommandError,
    StaleRequestError,
    noop,
)
from ...history import records
from ...live.cache import latest
from ...models import MAX_COMMENT_CHARACTERS, ScheduledChange
from ...node.node import get_node
from ...schema import declared
from ...schema.declarations import names_needing_approval
from ...state_machine import (
    NOT_PENDING,
    AnyCommand,
    CancelSchedule,
    Command,
    FileRequest,
    MachineCommand,
    Origin,
    RequestStatus,
    Rewrite,
    SkipCommand,
    encode_command,
    is_end,
    is_internal,
)
from ..building.command_builder import id_after_conflict
from .authors import account_note, find_account

logger = logging.getLogger("raft_config")

REQUEST_SECONDS: Final = 7 * 24 * 3600.0
"""How long a request stays open before it expires."""

WITHOUT_APPROVAL: Final = "Without approval: "
"""The prefix of an emergency's comment. It is not translated, so that one search finds them all."""

_LOGGED_IN: Final = (Origin.ADMIN, Origin.API)
"""The origins for which the project has already authenticated the user."""

_emergency: Final[ContextVar[str]] = ContextVar("raft_config_emergency", default="")


@contextmanager
def without_approval(reason: str) -> Iterator[None]:
    """Within the block, changes need no second person. The history says so, with the reason."""
    if not (reason and str(reason).strip()):
        raise InvalidCommandError(noop("Give the reason why this cannot wait for an approval."))
    token = _emergency.set(str(reason).strip())
    try:
        yield
    finally:
        _emergency.reset(token)


def is_in_use() -> bool:
    """Whether any setting is declared with `approval=True`."""
    return bool(names_needing_approval())


def needing_approval(names: Iterable[str]) -> list[str]:
    """The items of `names` whose setting needs an approval. Former names are recognised too."""
    return sorted(names_needing_approval().intersection(names))


def names_that_wait(changed: Iterable[str], switch: Mapping[str, bool]) -> list[str]:
    """The settings that cause this change to need an approval."""
    # An emergency stop needs no approval. That applies only to a flag or a setting with conditions:
    # switching off any other setting would just block approved scheduled changes and expiries.
    names = set(changed)
    for name, off in switch.items():
        is_emergency_stop = off and latest().has_switch(name)
        if not is_emergency_stop:
            names.add(name)
    return needing_approval(names)


def is_emergency() -> bool:
    """Whether this code runs within `without_approval`."""
    return bool(_emergency.get())


def approval_hash() -> int | None:
    """A checksum of the names that need approval, for nodes to compare; None if misconfigured."""
    with suppress(ConfigurationError):  # the checks report it
        return zlib.crc32(" ".join(needing_approval(declared())).encode())
    return None


def require_account(user: object) -> Any:
    """Return the active account on this node for `user`. Raises ApprovalRefusedError.

    A system login such as "root" is not enough: the same person could then approve their own
    request under another name.
    """
    account = find_account(user)
    if account is not None and (account is user or account.is_active):
        return account
    raise ApprovalRefusedError(
        noop(
            "A request needs a user account, and this site has no active user %(user)r. Give "
            "your user name: --user on the command line, user= in Python."
        ),
        user=str(user),
    )


def admit(command: AnyCommand, summary: str = "") -> AnyCommand:
    """Return what to send: the command, the command marked as an emergency, or a request for it.

    `summary` is put before the comment. It is generated, so it does not count as the author's
    reason.
    """
    has_reason = isinstance(command, Command | CancelSchedule) and command.note.comment.strip()
    if summary and isinstance(command, Command):
        command = with_summary(command, summary)
    if not is_in_use():
        return command
    texts = _affected_texts(command)
    switch = command.switch if isinstance(command, Command) else {}
    names = ", ".join(names_that_wait(texts, switch))
    if not names:
        return command
    if not isinstance(command, Command | CancelSchedule):
        raise _not_a_change()
    note = command.note
    if reason := _emergency.get():
        logger.warning("User %.300r changes %s without approval: %.300r", note.user, names, reason)
        comment = WITHOUT_APPROVAL + reason
        if note.comment and note.comment != reason:
            comment += f"; {note.comment}"
        return replace(command, note=replace(note, comment=comment[:MAX_COMMENT_CHARACTERS]))
    if not has_reason:
        raise InvalidCommandError(
            noop(
                "A change of %(names)s needs the approval of a second person. To request it, give "
                "your user name and the reason as a comment. In an emergency, use "
                "--without-approval on the command line, or without_approval in Python and the API."
            ),
            names=names,
        )
    if note.origin not in _LOGGED_IN or not note.user:
        require_account(note.user)
    find_filed_request(command.request_id)  # raises if this is a retry, and its request is closed
    return _request_for(command, texts)


def with_summary(command: Command, summary: str) -> Command:
    comment = f"{summary} {command.note.comment}".strip()
    return replace(command, note=replace(command.note, comment=comment))


def filing_id(request_id: str) -> str:
    """The request id of the `FileRequest` for a change.

    It differs from the change's own id, because an answer under that id means "applied".
    """
    return uuid.uuid5(uuid.NAMESPACE_OID, ascii(request_id)).hex


def find_filed_request(request_id: str) -> int | None:
    """The number of the request that an earlier attempt filed, or None.

    Raises StaleRequestError if that request is closed, because repeating the first answer would
    wrongly say that it is still open.
    """
    first = get_node().storage.answer(filing_id(request_id))
    if first is None:
        return None
    if first.conflicts:
        return find_filed_request(id_after_conflict(request_id))
    if not ScheduledChange.objects.using(get_config().database).filter(pk=first.index).exists():
        problem = noop("This change was request %(number)d, which is closed. See the history.")
        events = records.request_events(new_text__startswith=f"[{first.index},")
        if any(request.status == RequestStatus.APPROVED for _index, request in events):
            problem = noop("This change was request %(number)d, which has already been approved.")
        raise StaleRequestError(problem, number=first.index)
    return first.index


def _request_for(command: Command | CancelSchedule, texts: Mapping[str, str | None]) -> FileRequest:
    note = command.note
    expected = command.expected if isinstance(command, Command) else {}
    deadline = note.changed_at + REQUEST_SECONDS
    requested = replace(command, request_id="", note=account_note(note.user))
    if isinstance(requested, Command):
        deadline = min(deadline, requested.expires_at or deadline)
        own_records = {name: text for name, text in requested.values.items() if name not in texts}
        requested = replace(
            requested, values=own_records, reset=(), expected={}, expects_plain=False
        )
    elif kept := _kept_by(requested):
        requested = replace(requested, keeps=True)
        texts = kept
    encoded = encode_command(requested).decode()
    request = FileRequest(filing_id(command.request_id), texts, encoded, expected, deadline, note)
    limit = get_config().timing.max_command_bytes
    size = len(encode_command(request, limit))
    if size > limit:
        raise InvalidCommandError(
            noop(
                "The request is too large: it takes %(size)s bytes in the log, and an entry has "
                "room for %(limit)s (MAX_COMMAND_BYTES). Request fewer settings at once."
            ),
            size=f"{size:,}",
            limit=f"{limit:,}",
        )
    return request


def _kept_by(command: CancelSchedule) -> dict[str, str | None]:
    """The temporary values that `command` makes permanent; empty unless it cancels an end."""
    state = records.whole_state()
    end = state.scheduled.get(command.schedule_id)
    if not (end and is_end(end)):
        return {}
    kept = {name: state.temporary_text(end, name) for name in state.still_wanted(end)}
    return _only_settings(kept)


def _affected_texts(command: AnyCommand) -> Mapping[str, str | None]:
    """The encoded values that a command affects, by name. Raises for any other kind of command."""
    if isinstance(command, Command):
        texts = {**dict.fromkeys(command.reset), **command.values}
        for schedule_id in command.replaces:
            # The command must cover every setting of a scheduled change that it replaces. Otherwise
            # the other settings would lose their change without anybody approving that.
            if _scheduled_texts(schedule_id, command.request_id).keys() - texts.keys():
                raise _not_a_change()
        return _only_settings(texts)
    if isinstance(command, Rewrite):  # only a removal changes what a setting means
        return dict.fromkeys(command.removed)
    if isinstance(command, MachineCommand | SkipCommand):
        return {}
    if not isinstance(command, CancelSchedule):
        raise _not_a_change()
    return _only_settings(_scheduled_texts(command.schedule_id, command.request_id))


def _only_settings(texts: Mapping[str, str | None]) -> dict[str, str | None]:
    """Leave out the package's own records, such as the one that comes with a roll-out."""
    return {name: text for name, text in texts.items() if not is_internal(name)}


def _scheduled_texts(schedule_id: int, request_id: str) -> Mapping[str, str | None]:
    for row in history.scheduled():
        if row.schedule_id == schedule_id:
            return row.values
    # This node does not know the scheduled change. Refuse unless this is a retry: the node may be
    # behind, and the leader would cancel a change that the gate has not checked.
    if get_node().storage.answer(request_id) is None:
        raise ConflictError((NOT_PENDING,))
    return {}


def _not_a_change() -> InvalidCommandError:
    return InvalidCommandError(
        "This command could bypass an approval. Use config.update(), cancel_schedule() or the "
        "functions of raft_config.approvals."
    )

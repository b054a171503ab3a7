"""requests, approve, decline, withdraw: the changes that wait for a second person."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from functools import partial
from typing import Any

from django.utils.translation import gettext as _

from ...approvals import requests
from ...exceptions import noop
from ...state_machine import CancelSchedule, ChangeRequest, RequestStatus
from ...writing.answering.outcomes import write
from ...writing.forecasting.consequences import Effects
from ...writing.forecasting.trial import Present
from .command import Subcommand
from .diffs import difference_data, difference_lines, text_line
from .terminal import Exit, Terminal, json_option, local_time, one_line
from .write_options import author_from_options, note_options


def _requests(terminal: Terminal, _options: Namespace) -> Exit:
    open_requests = requests.open_requests()
    outdated = requests.outdated_reasons(open_requests)
    present = Present.knowing(outdated)
    data = []
    lines = []
    for request in open_requests:
        effects = requests.effects_of_request(request, present=present)
        data.append(_data(request, outdated[request.number], effects))
        lines += _lines(request, outdated[request.number], effects)
    return terminal.answer(data, lines or [_("No request is waiting.")])


def _data(request: ChangeRequest, outdated: str, effects: Effects) -> dict[str, Any]:
    command = request.command
    times: dict[str, float | None]
    if isinstance(command, CancelSchedule):
        times = {"apply_at": None, "expires_at": None}
        cancels = command.schedule_id
    else:
        times = {"apply_at": command.apply_at, "expires_at": command.expires_at}
        cancels = None
    times["deadline"] = request.deadline
    local_times = {name: local_time(at) if at else at for name, at in times.items()}
    consequences = []
    if not outdated:
        consequences = [consequence.as_data() for consequence in effects.consequences]
    return {
        "number": request.number,
        "user": request.note.user,
        "comment": request.note.comment,
        "changes": difference_data(effects.differences),
        "consequences": consequences,
        **local_times,
        "cancels": cancels,
        "outdated": outdated or None,
    }


def _lines(request: ChangeRequest, outdated: str, effects: Effects) -> list[str]:
    if outdated:
        details = difference_lines(requests.differences_when_filed(request))
        if not details:
            details = [f"{name}: {text_line(name, new)}" for name, _old, new in effects.differences]
        details.append(f"{_('Out of date:')} {outdated}")
    else:
        details = difference_lines(effects.differences)
        details += [consequence.text for consequence in effects.consequences]
    note = request.note
    title = f"{request.number}  {local_time(note.changed_at)}  {note.user}  # {note.comment}"
    return [one_line(title), *(f"    {one_line(detail)}" for detail in details)]


def _close_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("number", type=int, help=_("the number that `requests` shows first"))
    note_options(parser)


def _close(status: RequestStatus, terminal: Terminal, options: Namespace) -> Exit:
    author = author_from_options(options)
    outcome = write(
        lambda: requests.plan_answer(options.number, status, author), author, may_wait=False
    )
    closed = requests.find_request(options.number)
    lines = [one_line(requests.status_in_words(closed))] if closed else []
    lines += [one_line(consequence.text) for consequence in outcome.consequences]
    data = {"number": options.number, "status": closed.status if closed else status}
    return terminal.answer(outcome.as_data() | data, lines)


ACTIONS = (
    Subcommand(
        "requests", noop("show the changes that wait for an approval"), json_option, _requests
    ),
    Subcommand(
        "approve",
        noop("approve somebody else's request, and so make its change"),
        _close_arguments,
        partial(_close, RequestStatus.APPROVED),
    ),
    Subcommand(
        "decline",
        noop("decline somebody else's request"),
        _close_arguments,
        partial(_close, RequestStatus.DECLINED),
    ),
    Subcommand(
        "withdraw",
        noop("withdraw your own request"),
        _close_arguments,
        partial(_close, RequestStatus.WITHDRAWN),
    ),
)

"""`raft_config.replicate` and `state_of`: the project's own state machines."""

from __future__ import annotations

import json
import uuid
from typing import Any

from ..conf import did_you_mean, get_config
from ..exceptions import CommandFailedError, InvalidCommandError, noop
from ..state_machine import MachineCommand
from ..storage.machines.callbacks import wait_for_callbacks
from ..storage.machines.registry import Machine, machine_named, names_of_machines
from .config_object import CONSISTENCIES
from .sending.delivery import catch_up, submit


def replicate(
    machine: str,
    command: Any,
    *,
    request_id: str | None = None,
    timeout_seconds: float | None = None,
) -> Any:
    """Have a state machine apply a command on every node; return what `apply` returned.

    `machine` is a name in `RAFT_CONFIG["STATE_MACHINES"]`, `command` anything that JSON can hold.
    It returns once the command is applied here. Raises CommandFailedError with the text of what
    `apply` raised, and otherwise as `config.set` does. After OutcomeUnknownError, try again with
    the same `request_id`: the command takes effect once.
    """
    _require_machine(machine)
    try:
        text = json.dumps(command, allow_nan=False, ensure_ascii=False, separators=(",", ":"))
    except (TypeError, ValueError) as error:
        raise InvalidCommandError(
            noop("The command cannot be written as JSON: %(problem)s."), problem=error
        ) from error
    request_id = str(request_id or uuid.uuid4().hex)
    answer = submit(MachineCommand(request_id, machine, text), timeout_seconds)
    wait_for_callbacks(
        get_config().write_timeout_seconds if timeout_seconds is None else timeout_seconds
    )
    result: dict[str, Any] = json.loads(answer.result) if answer.result else {"returned": None}
    if "raised" in result:
        raise CommandFailedError(machine, result["raised"])
    return result["returned"]


def state_of(
    machine: str, *, consistency: str = "local", timeout_seconds: float | None = None
) -> Any:
    """An object of the state machine's class, with the state that this node has applied.

    Changing its attributes changes nothing else. With `consistency="linearizable"`, this node first
    applies every command that any node has acknowledged; that raises as `config.read` does.
    """
    registered = _require_machine(machine)
    if consistency not in CONSISTENCIES:
        raise ValueError(f"consistency is one of {CONSISTENCIES}, not {consistency!r}")
    if consistency == "linearizable":
        catch_up(timeout_seconds)
    return registered.load()


def _require_machine(name: str) -> Machine:
    known = names_of_machines()
    if name in known and (machine := machine_named(name)):
        return machine
    raise InvalidCommandError(
        noop('RAFT_CONFIG["STATE_MACHINES"] names no state machine %(name)r. %(hint)s'),
        name=name,
        hint=did_you_mean(name, tuple(known)) if known else "",
    )

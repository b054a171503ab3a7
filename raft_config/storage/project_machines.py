"""The project's own state machines, which `RAFT_CONFIG["STATE_MACHINES"]` names.

Their `apply` runs in the transaction that moves last_applied. So its changes to this database are
committed together with the entry, or not at all, and each command takes effect exactly once.

A command may fail in two ways. What `apply` raises is the answer to the command: every node undoes
its changes and goes on. But if the database or the operating system fails, or this release lacks
the state machine, only this node has the problem. It must not go on without the command, so it
stops before it.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, Protocol

from django.core.exceptions import ValidationError
from django.db import (
    InterfaceError,
    InternalError,
    OperationalError,
    ProgrammingError,
    transaction,
)
from django.utils import timezone, translation
from django.utils.module_loading import import_string

from ..conf import RaftConfig, get_config, name_of
from ..exceptions import (
    ConfigurationError,
    MissingStateMachineError,
    SnapshotError,
    StateMachineError,
    UnavailableError,
    noop,
)
from ..state_machine import MachineCommand
from . import file_contents
from .constraints import constraints_checked

MAX_RESULT_CHARACTERS = 64 * 1024
"""The limit of a result as JSON: the results of the latest 10,000 entries are kept for retries."""

DATABASE_PROBLEMS = (OperationalError, ProgrammingError, InterfaceError, InternalError)
"""These say something about the database, not about the command: a missing table, a full disk."""


class ProjectStateMachine(Protocol):
    """What a project writes. All that it keeps must be in the node's database."""

    def apply(self, index: int, command: Any) -> Any:
        """Carry out the command of the entry at `index`. It must do the same on every node."""

    def snapshot(self) -> bytes:
        """Return the whole state."""

    def restore(self, data: bytes) -> None:
        """Replace the whole state by that of a snapshot; b"" is the empty state."""


def machine_named(name: str) -> ProjectStateMachine | None:
    """The state machine; None if the project has removed it. Raises MissingStateMachineError."""
    machines = _machines(get_config())
    if name not in machines:
        raise MissingStateMachineError(name)
    return machines[name]


def require_machine(name: str) -> None:
    """Raise UnavailableError if this node, as leader, could not apply commands for it."""
    try:
        machine_named(name)
    except MissingStateMachineError as error:
        raise UnavailableError(
            noop(
                "Node %(node)s leads, but has no state machine %(machine)r yet. Nothing was "
                "stored. Deploy the release there too, then try again."
            ),
            node=get_config().node_id,
            machine=name,
        ) from error


@lru_cache(maxsize=1)
def _machines(config: RaftConfig) -> Mapping[str, ProjectStateMachine | None]:
    machines = {name: make_machine(path) for name, path in config.state_machines.items()}
    return {file_contents.MACHINE: file_contents.FileContents(), **machines}


def make_machine(path: str | None) -> ProjectStateMachine | None:
    """An object of the class that this dotted path names. Raises ConfigurationError."""
    if path is None:
        return None
    try:
        made: ProjectStateMachine = import_string(path)()
    except Exception as error:
        problem = f"names {path!r}, which cannot be instantiated: {type(error).__name__}: {error}"
        raise ConfigurationError(name_of("STATE_MACHINES"), problem) from error
    missing = [each for each in ("apply", "snapshot", "restore") if not hasattr(made, each)]
    if missing:
        problem = f"names {path!r}, which has no {' and no '.join(missing)}."
        raise ConfigurationError(name_of("STATE_MACHINES"), problem)
    return made


def snapshots_of(names: Iterable[str]) -> dict[str, bytes]:
    """The snapshots of these state machines. Raises MissingStateMachineError, SnapshotError."""
    found: dict[str, bytes] = {}
    for name in names:
        machine = machine_named(name)
        if machine is None:
            continue
        try:
            found[name] = bytes(machine.snapshot())
        except Exception as error:
            raise SnapshotError(name, f"{type(error).__name__}: {error}") from error
    return found


def restore_all(names: Iterable[str], snapshots: Mapping[str, bytes]) -> None:
    """Restore these state machines. One without a snapshot begins with the empty state.

    Raises MissingStateMachineError, SnapshotError.
    """
    for name in names:
        machine = machine_named(name)
        if machine is None:
            continue
        try:
            machine.restore(snapshots.get(name, b""))
        except DATABASE_PROBLEMS:
            raise
        except Exception as error:
            raise SnapshotError(name, f"{type(error).__name__}: {error}") from error


def apply_command(alias: str, index: int, command: MachineCommand) -> str:
    """Have a state machine apply a command; return its result as JSON, "" for None.

    Raises StateMachineError if this node cannot apply the command now.
    """
    machine = machine_named(command.machine)
    if machine is None:
        return ""
    try:
        with (
            transaction.atomic(using=alias),
            constraints_checked(alias),
            # One node applies it within the request that sent it, and must behave like the others.
            translation.override(None),
            timezone.override(None),
        ):
            returned = machine.apply(index, json.loads(command.text))
            result = "" if returned is None else json.dumps({"returned": returned})
            if len(result) > MAX_RESULT_CHARACTERS:
                raise ValueError(  # noqa: TRY301 - undoes the changes, as any other error does
                    f"apply() returned more than {MAX_RESULT_CHARACTERS} characters of JSON"
                )
    except (*DATABASE_PROBLEMS, MemoryError, OSError, ImportError) as error:
        # It may fail on this node alone. As an answer, it would let the nodes differ from here on.
        raise StateMachineError(
            noop(
                "The state machine %(machine)s cannot apply a command here: %(problem)s. Correct "
                "this (is a migration missing?); until then this node applies no further changes."
            ),
            machine=command.machine,
            problem=error,
        ) from error
    except Exception as error:
        from billiard.exceptions import SoftTimeLimitExceeded  # noqa: PLC0415 - Celery is slow to load

        if isinstance(error, SoftTimeLimitExceeded):
            raise  # This worker had to stop here; the next one applies the entry.
        messages = error.messages if isinstance(error, ValidationError) else [str(error)]
        text = "; ".join(messages) or type(error).__name__
        return json.dumps({"raised": text[:MAX_RESULT_CHARACTERS]})
    return result

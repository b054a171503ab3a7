"""The state machines by name, and where each one keeps its state."""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Iterable, Mapping
from contextlib import ExitStack
from functools import lru_cache
from typing import Any, NoReturn, Protocol

from django.db import connections
from django.utils.module_loading import import_string

from ...conf import RaftConfig, get_config, name_of
from ...exceptions import (
    ConfigurationError,
    MissingStateMachineError,
    SnapshotError,
    UnavailableError,
    noop,
)
from ...models import MachineDigest, MachineState
from ...replicated import writable
from . import file_contents
from .callbacks import callbacks_deferred
from .failures import describe_error, is_local_database_error

logger = logging.getLogger("raft_config.storage")


class ProjectStateMachine(Protocol):
    """The class that a project implements. Its state is in attributes or in the node's database."""

    def apply(self, index: int, command: Any) -> Any:
        """Carry out the command of the entry at `index`. It must do the same on every node."""

    def snapshot(self) -> bytes:
        """Return the whole state."""

    def restore(self, data: bytes) -> None:
        """Replace the whole state by that of a snapshot; b"" is the empty state."""


class Machine:
    """Wraps a state machine of the project that keeps its state in tables."""

    def __init__(self, name: str, alias: str, make: Callable[[], ProjectStateMachine]) -> None:
        self.name = name
        self.alias = alias
        self._make = make
        self._instance = make()
        self._has_warned = False

    def load(self) -> ProjectStateMachine:
        """A new object of the project's class, with the stored state. Raises SnapshotError."""
        return self._make()

    def apply(self, index: int, command: Any) -> Any:
        """Apply a command within the caller's transaction, and return the result."""
        if self._has_warned:
            return self._instance.apply(index, command)
        before = _plain_attributes(self._instance)
        returned = self._instance.apply(index, command)
        if _plain_attributes(self._instance) != before:
            self._has_warned = True
            logger.warning(
                "The state machine %s changes its attributes, but they are not stored, because its "
                "snapshot() or restore() uses the database or fails. Keep all of its state in "
                "attributes, or all of it in tables.",
                self.name,
            )
        return returned

    def snapshot(self) -> bytes:
        """Return the whole state. Errors from the project's code propagate."""
        return bytes(self._instance.snapshot())

    def restore(self, data: bytes) -> None:
        """Replace the whole state. Errors from the project's code propagate."""
        self._instance.restore(data)


class MachineInAttributes(Machine):
    """Wraps a state machine of the project that keeps its state in attributes.

    Attributes would survive a rollback, but not the end of the process. So each command gets a new
    object, restored from the snapshot that the previous command stored. No object is reused,
    because it would keep any state that the snapshot omits.
    """

    def __init__(self, name: str, alias: str, make: Callable[[], ProjectStateMachine]) -> None:
        super().__init__(name, alias, make)
        self._first_state = super().snapshot()
        # Instances may share their state through a class attribute.
        self._lock = threading.RLock()

    def load(self) -> ProjectStateMachine:
        data = self.snapshot()
        try:
            return self._restored(data)
        except Exception as error:
            raise SnapshotError(self.name, describe_error(error)) from error

    def apply(self, index: int, command: Any) -> Any:
        with self._lock:
            instance = self.load()
            returned = instance.apply(index, command)
            if not connections[self.alias].get_rollback():
                self.restore(bytes(instance.snapshot()))
            return returned

    def snapshot(self) -> bytes:
        rows = MachineState.objects.using(self.alias).filter(pk=self.name)
        data = rows.values_list("data", flat=True).first()
        return self._first_state if data is None else bytes(data)

    def restore(self, data: bytes) -> None:
        self._restored(data)  # A state that cannot be read again would stop every later command.
        MachineState(self.name, data).save(using=self.alias)

    def _restored(self, data: bytes) -> ProjectStateMachine:
        with self._lock:
            instance = self._make()
            instance.restore(data)
            return instance


def _plain_attributes(instance: object) -> str:
    plain = (int, float, str, bytes, list, tuple, dict, set)
    attributes = getattr(instance, "__dict__", {})
    return repr([value for value in attributes.values() if isinstance(value, plain)])


class _QueryError(BaseException):
    """Ends a trial at its first query. Not an Exception, which the project's code may catch."""


def keeps_attributes(instance: ProjectStateMachine) -> bool:
    """Whether `instance` can take and restore a snapshot without a database. No query is run."""

    def refuse(*_: object) -> NoReturn:
        raise _QueryError

    with ExitStack() as stack:
        for connection in connections.all():
            stack.enter_context(connection.execute_wrapper(refuse))
            if connection.in_atomic_block:  # Django would treat the refusal as a failed write.
                stack.callback(connection.set_rollback, connection.get_rollback())
        try:
            instance.restore(bytes(instance.snapshot()))
        except (_QueryError, Exception):  # noqa: BLE001 - reported when a snapshot is needed
            return False
    return True


def names_of_machines() -> list[str]:
    """The state machines that the project has now."""
    return [name for name, path in get_config().state_machines.items() if path is not None]


def machine_named(name: str) -> Machine | None:
    """The state machine; None if the project has removed it. Raises MissingStateMachineError."""
    with _machines_lock:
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


_machines_lock = threading.RLock()
"""Ensures that each machine's initial state is captured once, before any command is applied."""


@lru_cache(maxsize=1)
def _machines(config: RaftConfig) -> Mapping[str, Machine | None]:
    files = Machine(file_contents.MACHINE, config.database, file_contents.FileContents)
    machines: dict[str, Machine | None] = {
        files.name: files,
        **dict.fromkeys(config.state_machines),
    }
    for name, path in config.state_machines.items():
        if path is not None:
            kind = MachineInAttributes if keeps_attributes(make_machine(path)) else Machine
            machines[name] = kind(name, config.database, import_string(path))
    return machines


def make_machine(path: str) -> ProjectStateMachine:
    """An object of the class that this dotted path names. Raises ConfigurationError."""
    try:
        instance: ProjectStateMachine = import_string(path)()
    except Exception as error:
        problem = f"names {path!r}, which cannot be instantiated: {describe_error(error)}"
        raise ConfigurationError(name_of("STATE_MACHINES"), problem) from error
    missing = [
        method for method in ("apply", "snapshot", "restore") if not hasattr(instance, method)
    ]
    if missing:
        problem = f"names {path!r}, which has no {' and no '.join(missing)}."
        raise ConfigurationError(name_of("STATE_MACHINES"), problem)
    return instance


def snapshots_of(names: Iterable[str]) -> dict[str, bytes]:
    """The snapshots of these state machines. Raises MissingStateMachineError, SnapshotError."""
    snapshots: dict[str, bytes] = {}
    for machine in filter(None, map(machine_named, names)):
        try:
            snapshots[machine.name] = machine.snapshot()
        except Exception as error:  # noqa: PERF203 - the error names the state machine
            raise SnapshotError(machine.name, describe_error(error)) from error
    return snapshots


def restore_all(names: Iterable[str], snapshots: Mapping[str, bytes]) -> None:
    """Restore these state machines. One without a snapshot begins with the empty state.

    Raises MissingStateMachineError, SnapshotError.
    """
    alias = get_config().database
    MachineState.objects.using(alias).all().delete()
    MachineDigest.objects.using(alias).all().delete()
    for machine in filter(None, map(machine_named, names)):
        if isinstance(machine, MachineInAttributes) and machine.name not in snapshots:
            continue  # like a node that has never applied a command for this machine
        try:
            with writable(), callbacks_deferred(alias):
                machine.restore(snapshots.get(machine.name, b""))
        except Exception as error:
            if is_local_database_error(error):
                raise
            raise SnapshotError(machine.name, describe_error(error)) from error

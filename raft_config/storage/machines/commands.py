"""Applies one command of a state machine, and turns its result or error into the answer."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any, Final

from django.core.exceptions import ValidationError
from django.db import Error as DatabaseFailure
from django.db import transaction
from django.utils import timezone, translation

from ...exceptions import SnapshotError, StateMachineError, noop
from ...replicated import writable
from ...state_machine import MachineCommand
from ..queries import vendor_of
from ..vendors import Vendor
from .callbacks import callbacks_deferred
from .failures import describe_error, is_fault_of_node, is_local_database_error
from .registry import Machine, machine_named

MAX_RESULT_CHARACTERS: Final = 64 * 1024
"""The limit of a result as JSON: the results of the latest 10,000 entries are kept for retries."""

SHOWN_CHARACTERS: Final = 120


def apply_command(alias: str, index: int, command: MachineCommand, *, again: bool = False) -> str:
    """Have a state machine apply a command; return its result as JSON, "" for None.

    `again` means that the command's callbacks have already run, so they are dropped. Raises
    StateMachineError if this node cannot apply the command now.
    """
    machine = machine_named(command.machine)
    if machine is None:
        return ""
    vendor = vendor_of(alias)
    recorder = _ErrorRecorder(vendor)
    try:
        with (
            transaction.atomic(using=alias),
            vendor.constraints_checked(),
            vendor.connection.execute_wrapper(recorder),
            callbacks_deferred(alias, dropped=again),
        ):
            result = _apply_and_encode(machine, index, json.loads(command.text))
            recorder.raise_what_was_caught()
    except SnapshotError:
        raise
    except Exception as error:
        from billiard.exceptions import SoftTimeLimitExceeded  # noqa: PLC0415 - Celery is slow to load

        if isinstance(error, SoftTimeLimitExceeded):
            raise  # This worker had to stop here; the next one applies the entry.
        fault = recorder.fault
        if fault and vendor.connection.get_rollback():
            # The error aborted the whole transaction, as a deadlock does in MySQL. The next
            # transaction retries the command.
            raise fault from fault.__cause__
        if fault or is_fault_of_node(error):
            raise StateMachineError(
                noop(
                    "The state machine %(machine)s cannot apply the command %(command)s here: "
                    "%(problem)s. Correct this (is a migration missing?); until then this node "
                    "applies no further changes."
                ),
                machine=command.machine,
                command=shortened(command.text),
                problem=describe_error(fault or error),
            ) from error
        messages = error.messages if isinstance(error, ValidationError) else [str(error)]
        text = "; ".join(messages) or type(error).__name__
        return json.dumps({"raised": text[:MAX_RESULT_CHARACTERS]})
    return result


def shortened(text: str) -> str:
    """The beginning of a command, for a message."""
    return text if len(text) <= SHOWN_CHARACTERS else f"{text[:SHOWN_CHARACTERS]}…"


def _apply_and_encode(machine: Machine, index: int, command: Any) -> str:
    with (
        writable(),
        # One node may apply the command within the web request that sent it. That request's
        # language and time zone must not make its result differ from the other nodes'.
        translation.override(None),
        timezone.override(None),
    ):
        returned = machine.apply(index, command)
    result = "" if returned is None else json.dumps({"returned": returned})
    if len(result) > MAX_RESULT_CHARACTERS:
        raise ValueError(f"apply() returned more than {MAX_RESULT_CHARACTERS} characters of JSON")
    return result


class _ErrorRecorder:
    """An execute wrapper that records database errors, including those that `apply` catches."""

    def __init__(self, vendor: Vendor) -> None:
        self._vendor = vendor
        self.fault: DatabaseFailure | None = None
        """The first failure of the database itself. Other nodes would not have had it."""
        self._unhandled: DatabaseFailure | None = None
        """The error of the last statement. A rollback to a savepoint is a statement too."""

    def __call__(self, execute: Callable[..., Any], statement: str, *more: Any) -> Any:
        try:
            self._vendor.require_undoable(statement)
            result = execute(statement, *more)
        except DatabaseFailure as error:
            self._unhandled = self._unhandled or error
            if self.fault is None and is_local_database_error(error):
                self.fault = error
            raise
        self._unhandled = None
        return result

    def raise_what_was_caught(self) -> None:
        """Re-raise an error that `apply` caught, if returning a result would hide lost changes."""
        if self.fault is not None:
            raise self.fault
        vendor = self._vendor
        if self._unhandled and (vendor.errors_end_transaction or vendor.connection.get_rollback()):
            raise ValueError(
                f"{str(self._unhandled).strip()} (apply() has caught this, so the command was "
                "undone. To continue after such an error, put transaction.atomic() inside the try.)"
            )

"""Refuses a change within a transaction, except in the one that `TestCase` puts around a test.

"Why a change refuses a transaction" in docs/design/architecture.md has the reasons.
"""

from __future__ import annotations

from collections.abc import Iterable

from django.core.exceptions import SynchronousOnlyOperation
from django.db import connections
from django.db.backends.base.base import BaseDatabaseWrapper

from ...compat import is_in_own_atomic_block
from ...exceptions import InvalidCommandError, noop
from ...live.cache import state
from ...node.node import Node
from ...process.refresher import held_values
from ...state_machine import AnyCommand, CloseRequest, Command, FileRequest


def refuse_within_atomic(node: Node) -> None:
    """Raise InvalidCommandError unless this thread's change is committed, or ends with its test."""
    alias = node.config.database
    connection = connections[alias]
    if connection.in_atomic_block:
        if node.joins_test():
            return
        raise _atomic_error(alias)
    if not _has_autocommit(connection):
        raise InvalidCommandError(
            noop(
                "A setting cannot be changed while autocommit is off: a rollback could not undo "
                "it. Switch it on first: transaction.set_autocommit(True)."
            )
        )
    if alias in held_values:  # this thread would wait for the locks of the test's transaction
        raise InvalidCommandError(
            "Only the test's own thread can change a setting in a TestCase. Use "
            "TransactionTestCase or django_db(transaction=True)."
        )


def _atomic_error(alias: str) -> InvalidCommandError:
    if is_in_own_atomic_block(alias):
        return InvalidCommandError(
            noop(
                "A setting cannot be changed within transaction.atomic(): a rollback could not "
                "undo it. Change it before or after the block, or in transaction.on_commit(), as "
                "in the admin's save_model(). With ATOMIC_REQUESTS, put "
                "transaction.non_atomic_requests on the view: above @api_view, or around the "
                "result of as_view(). Instead of a data migration, write a management command."
            )
        )
    return InvalidCommandError(
        "A setting cannot be changed within transaction.atomic(), and this test's rollback could "
        "not undo the change. Use TransactionTestCase or django_db(transaction=True)."
    )


def _has_autocommit(connection: BaseDatabaseWrapper) -> bool:
    try:
        return connection.get_autocommit()
    except SynchronousOnlyOperation as error:
        advice = "In a coroutine, await config.aset(), aupdate(), areset() or aread()."
        raise SynchronousOnlyOperation(advice) from error


def refuse_hidden_change(command: AnyCommand) -> None:
    """Like `refuse_overridden`, for the settings that a command names."""
    if isinstance(command, Command):
        refuse_overridden([*command.values, *command.reset, *command.switch])
    elif isinstance(command, FileRequest):
        refuse_overridden(command.texts)
    elif isinstance(command, CloseRequest):
        refuse_overridden(command.expected)


def refuse_overridden(names: Iterable[str]) -> None:
    """Raise InvalidCommandError if the test would go on reading its own value after a change."""
    overridden = sorted(state.overlay.keys() & names)
    if overridden:
        raise InvalidCommandError(
            f"This test has assigned or overridden {', '.join(overridden)}, which would hide the "
            "change. Store the starting value with config.set() instead."
        )

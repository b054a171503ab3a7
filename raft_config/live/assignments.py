"""Limits `config.NAME = value` and `mock.patch` in a project's test to that test.

If Django flushes the database after the test, an assignment is a real change. In any other test it
adds a layer over this process's values, as `override_config` does. A setting that needs approval
always gets a layer.
"""

from __future__ import annotations

import os
import traceback
import unittest
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, Final

from django.core.exceptions import SynchronousOnlyOperation
from django.db import connections
from django.test import TestCase, TransactionTestCase

from ..compat import FORBIDDEN_IN_TEST, is_in_own_atomic_block, main_frame
from ..conf import get_config
from ..conf.isolation import is_real_database
from ..schema import declared
from .cache import Layer, state

_layers: Final[list[tuple[str, Layer, bool]]] = []
"""The active layers, oldest first, as (setting name, layer, whether a mock created it)."""
_pytest_cleanups: Final[list[Callable[[], None]]] = []
"""The cleanup callbacks that `end_test` runs."""


def patch(name: str, value: Any) -> None:
    """Replace a value until `unpatch`. Raises ValidationError."""
    # Add an empty layer first, because a mock calls `unpatch` even if the assignment failed.
    empty = _add_layer(name, {}, is_patch=True)
    _add_layer(name, {name: value}, is_patch=True)
    _remove_layer(empty)


def unpatch(name: str) -> None:
    """Undo the last `patch` of a setting, and the assignments to the setting since then."""
    for assigned_name, layer, is_patch in reversed(_layers.copy()):
        if assigned_name == name:
            _remove_layer(layer)
            if is_patch:
                return


def assign(name: str, value: Any) -> bool:
    """Replace a value until the running test ends. Return False if a real change is required."""
    alias = get_config().database
    # A change inside the project's own transaction is refused in production, so it must be refused
    # in a test too.
    if is_in_own_atomic_block(alias):
        return False
    case, add_cleanup = _running_case()
    if case is None and "PYTEST_CURRENT_TEST" not in os.environ:
        return False
    is_patched = any(assigned_name == name for assigned_name, _layer, _is_patch in _layers)
    if not (is_patched or declared()[name].approval) and _is_flushed_afterwards(alias, case):
        return False
    layer = _add_layer(name, {name: value}, is_patch=False)
    add_cleanup(partial(_remove_layer, layer))
    return True


def end_test() -> None:
    """Undo the assignments of a pytest test, which has no `addCleanup`."""
    while _pytest_cleanups:
        cleanup = _pytest_cleanups.pop()
        cleanup()


def _running_case() -> tuple[type[unittest.TestCase] | None, Callable[[Callable[[], None]], None]]:
    """Return the running unittest class (or None), and a function that registers a cleanup."""
    # Async tests and live servers use other threads, but the test runner is in the main thread.
    for frame, _line in traceback.walk_stack(main_frame()):
        if frame.f_code.co_name == "run":
            test = frame.f_locals.get("self")
            if isinstance(test, unittest.TestCase):
                return type(test), test.addCleanup
        elif frame.f_code.co_name == "setUpClass":
            case = frame.f_locals.get("cls")
            if isinstance(case, type) and issubclass(case, unittest.TestCase):
                return case, case.addClassCleanup
    return None, _pytest_cleanups.append


def _is_flushed_afterwards(alias: str, case: type[unittest.TestCase] | None) -> bool:
    if is_real_database(alias):
        return False
    if case is not None:
        commits = issubclass(case, TransactionTestCase) and not issubclass(case, TestCase)
        return commits and alias in getattr(case, "databases", ())
    with suppress(*FORBIDDEN_IN_TEST, SynchronousOnlyOperation), connections[alias].cursor():
        return not connections[alias].in_atomic_block
    return False


def _add_layer(name: str, values: Layer, *, is_patch: bool) -> Layer:
    layer = state.add_layer(values)
    _layers.append((name, layer, is_patch))
    return layer


def _remove_layer(layer: Layer) -> None:
    _layers[:] = [assignment for assignment in _layers if assignment[1] is not layer]
    state.remove_layer(layer)

"""Hints for a test that tries to change a live setting with `override_settings` or a fixture."""

from __future__ import annotations

import logging
from functools import cache

from ..compat import is_in_test_case
from ..conf.loader import given_setting_names
from ..schema.declarative import attributes, registry


def warn_if_live_setting(name: str) -> None:
    """Log a line if a live setting has this name. A warning would fail tests with `-W error`."""
    # Not `declared()`, which would call the project's functions in a test that reads no setting.
    names = given_setting_names()
    for owner in registry.classes:
        names.update(attribute.name for attribute in attributes(owner).values())
    if name in names:
        _warn_once(name)


@cache
def _warn_once(name: str) -> None:
    logging.getLogger("raft_config").warning(
        "Overriding the Django setting %(name)s does not change config.%(name)s. If the test is "
        "meant to change that, use override_config(%(name)s=...), from raft_config.testing.",
        {"name": name},
    )


def warn_if_fixture_is_ignored(alias: str) -> None:
    """A process loads the values after a commit, which a `TestCase` never makes."""
    if is_in_test_case(alias):
        _warn_of_fixture_once()


@cache
def _warn_of_fixture_once() -> None:
    logging.getLogger("raft_config").warning(
        "A TestCase ignores the live settings in its fixtures, until it changes a setting. Leave "
        "raft_config out of the fixture and call config.set() in setUpTestData, or use a "
        "TransactionTestCase."
    )

"""The fixture `override_raft_config`; pytest discovers it once the package is installed.

def test_short_page(client, override_raft_config):
    override_raft_config(MAX_ITEMS=3)

It also makes the node a cluster of one in tests, because the project's other nodes do not run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack
from typing import Any

import pytest

OTHER_NODES = frozenset({"PEERS", "JOIN", "LEARNER", "ENGINE"})
"""The keys of RAFT_CONFIG that bring others in: peers, or an etcd that a test would write to."""


@pytest.fixture
def override_raft_config() -> Iterator[Callable[..., None]]:
    """Return a function that overrides settings until the end of the test."""
    # Imported here: pytest loads its plugins before Django is set up.
    from .testing import override_config  # noqa: PLC0415

    with ExitStack() as overrides:

        def override(**values: Any) -> None:
            overrides.enter_context(override_config(**values))

        yield override


@pytest.fixture(scope="session", autouse=True)
def _raft_config_of_one_node() -> Iterator[None]:
    """In a test the other nodes do not run: with them, no change would find a leader."""
    from django.conf import settings  # noqa: PLC0415, TID251 - to put another RAFT_CONFIG there

    # Other projects of this environment have the plugin as well: without Django, or this app.
    given = getattr(settings, "RAFT_CONFIG", None) if settings.configured else None
    if not isinstance(given, Mapping) or OTHER_NODES.isdisjoint(given):
        yield
        return
    from django.test import override_settings  # noqa: PLC0415 - slow, and seldom needed

    alone = {key: value for key, value in given.items() if key not in OTHER_NODES}
    with override_settings(RAFT_CONFIG=alone):
        yield

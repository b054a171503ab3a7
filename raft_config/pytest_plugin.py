"""The fixture `override_raft_config`; pytest discovers it once the package is installed.

def test_short_page(client, override_raft_config):
    override_raft_config(MAX_ITEMS=3)

The plugin also makes the node a cluster of one, and undoes assignments to `config` after each test.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack
from typing import Any, TypeVar

import pytest

T = TypeVar("T", bound=Callable[..., Any])


class Override:
    """An override that starts at once. Used with `with` or as a decorator, it covers only that."""

    def __init__(self, values: dict[str, Any]) -> None:
        # Imported here: pytest loads its plugins before Django is set up.
        from .testing import override_config  # noqa: PLC0415

        self._override = override_config(**values)
        self._entered = ExitStack()
        self._entered.enter_context(self._override)
        self._has_ended = False

    def end(self) -> None:
        self._entered.close()
        self._has_ended = True

    def __enter__(self) -> None:
        if self._has_ended:
            self._entered.enter_context(self._override)

    def __exit__(self, *_: object) -> None:
        self.end()

    async def __aenter__(self) -> None:
        self.__enter__()

    async def __aexit__(self, *_: object) -> None:
        self.end()

    def enable(self) -> None:
        """Start the override again, if it has ended."""
        self.__enter__()

    def disable(self) -> None:
        """End the override before the test ends."""
        self.end()

    def __call__(self, decorated: T) -> T:
        self.end()
        return self._override(decorated)


@pytest.fixture
def override_raft_config() -> Iterator[Callable[..., Override]]:
    """Return a function that overrides settings until the end of the test, or of a `with` block."""
    with ExitStack() as overrides:

        def override(**values: Any) -> Override:
            new_override = Override(values)
            overrides.callback(new_override.end)
            return new_override

        yield override


@pytest.fixture(scope="session", autouse=True)
def _raft_config_of_one_node() -> Iterator[None]:
    """Make the node a cluster of one. `conf` does that itself only under pytest-django."""
    from django.conf import settings  # noqa: PLC0415, TID251 - to put another RAFT_CONFIG there

    # pytest also loads the plugin for projects that use neither Django nor this app.
    options = getattr(settings, "RAFT_CONFIG", None) if settings.configured else None
    if not isinstance(options, Mapping):
        yield
        return
    from django.test import override_settings  # noqa: PLC0415 - slow, and not always needed

    from .conf.isolation import for_tests  # noqa: PLC0415 - likewise

    with override_settings(RAFT_CONFIG=for_tests(options)):
        yield


def pytest_runtest_logfinish() -> None:
    """After a test and its fixtures have finished, undo their assignments to `config`."""
    if assignments := sys.modules.get("raft_config.live.assignments"):
        assignments.end_test()

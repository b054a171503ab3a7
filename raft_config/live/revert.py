"""Going back: what a revert or a restore would change.

Both are new writes, made of old values: a revert undoes one entry, a restore brings back everything
as it was after one. The admin, the API and the command line all show this plan first, and then
propose exactly that, as one entry. The plan has the index that last set each setting. So a change
made in the meantime is a conflict, and is not overwritten.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import Any, TypeVar

from ..schema import SchemaError, declared
from . import history
from .cache import latest

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class RevertPlan:
    """`values`, `reset` and `expected` are what `propose` takes."""

    texts: Mapping[str, str]
    """The stored text of each setting that gets an old value back."""
    values: Mapping[str, Any]
    """The same, decoded; without those in `unreadable`."""
    unreadable: Mapping[str, SchemaError]
    """Settings whose old value does not match the type that is declared now."""
    reset: tuple[str, ...]
    expected: Mapping[str, int]
    """The index that last set each setting of the plan, 0 for none."""
    undeclared: tuple[str, ...] = ()
    """Names that no setting here declares, so that the plan leaves them as they are."""
    changed_since: tuple[str, ...] = ()
    """Settings that were changed again after the entry that is reverted."""

    @property
    def from_environment(self) -> frozenset[str]:
        """Settings that an environment variable decides: this node cannot change them."""
        return frozenset(name for name in self.expected if declared()[name].is_from_environment)

    def only(self, names: Collection[str]) -> RevertPlan:
        """The part of the plan that concerns these settings."""

        def part(given: Mapping[str, T]) -> dict[str, T]:
            return {name: each for name, each in given.items() if name in names}

        return replace(
            self,
            texts=part(self.texts),
            values=part(self.values),
            unreadable=part(self.unreadable),
            reset=tuple(name for name in self.reset if name in names),
            expected=part(self.expected),
            changed_since=tuple(name for name in self.changed_since if name in names),
        )


def plan_revert(index: int) -> RevertPlan:
    """Undo what the entry at `index` changed. Raises HistoryUnavailableError."""
    plan = _plan(*history.undoing(index))
    last = history.latest(plan.expected)
    later = tuple(sorted(name for name, change in last.items() if change.index > index))
    return replace(plan, changed_since=later)


def plan_restore(index: int) -> RevertPlan:
    """Bring everything back to how it was after the entry at `index`. Raises like `plan_revert`."""
    return _plan(*history.restoring(index))


def _plan(texts: history.Texts, reset: tuple[str, ...], expected: dict[str, int]) -> RevertPlan:
    settings, loaded = declared(), latest()
    known = {name: text for name, text in texts.items() if name in settings}
    values: dict[str, Any] = {}
    unreadable: dict[str, SchemaError] = {}
    for name, text in known.items():
        try:
            values[name] = loaded.exactly(name, settings[name].decode_given(text))
        except SchemaError as error:  # noqa: PERF203 - each one is reported
            unreadable[name] = error
    return RevertPlan(
        texts=known,
        values=values,
        unreadable=unreadable,
        reset=tuple(name for name in reset if name in settings),
        expected={name: index for name, index in expected.items() if name in settings},
        undeclared=tuple(name for name in (*texts, *reset) if name not in settings),
    )

"""`config.revert` and `config.restore`. They use the same plans as the other interfaces."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from dataclasses import replace

from ..exceptions import ConflictError
from ..live.tracebacks import hides_secrets
from ..node.node import get_node
from ..state_machine import Answer, index_of
from .answering.from_python import write_from_python
from .answering.options import Options
from .answering.outcomes import Writable
from .building.command_builder import Author, changeable_setting
from .planning.plan import ChangePlan
from .planning.reverts import plan_restore
from .planning.schedule_changes import Cancellation
from .planning.undo import plan_undo
from .sending.delivery import catch_up_to_plan
from .sending.transactions import refuse_within_atomic

logger = logging.getLogger("raft_config")


def revert(change: int | Answer, options: Options, *, force: bool) -> int | None:
    index = index_of(change)
    _require_index(index)

    def make_plan() -> Writable | None:
        plan = plan_undo(index)
        if isinstance(plan, Cancellation):
            return plan
        if plan.changed_since and not force:
            raise ConflictError(
                plan.changed_since, can_be_forced=True, is_switch=not plan.overridden
            )
        return _applicable_part(plan)

    return _write(make_plan, options)


def restore(change: int | Answer, options: Options, *, names: Iterable[str] | None) -> int | None:
    index = index_of(change)
    _require_index(index)

    def make_plan() -> Writable | None:
        plan = plan_restore(index)
        if names is None:
            return _applicable_part(plan)
        selected = [names] if isinstance(names, str) else list(names)
        for name in selected:
            changeable_setting(name)
        return _applicable_part(replace(plan.only(selected), unknown=()))

    return _write(make_plan, options)


def _require_index(index: object) -> None:
    # `compare_and_set` returns a bool, and restoring False would reset every setting.
    if isinstance(index, bool) or not isinstance(index, int):
        raise TypeError(
            f"The index must be an int, not {type(index).__name__}. Pass what config.set() has "
            "returned, or the `index` of a change in the history."
        )


def _applicable_part(plan: ChangePlan) -> ChangePlan | None:
    """The part of the plan that this node can change, if there is one. The rest is logged."""
    plan = plan.limited_to(None)
    plan.require_readable()
    for name in plan.unknown:
        logger.warning("%s is skipped, because it is no longer declared.", name)
    for name in plan.from_environment:
        logger.warning("%s is skipped, because an environment variable of this node sets it.", name)
    return None if plan.is_empty else plan


@hides_secrets
def _write(make_plan: Callable[[], Writable | None], options: Options) -> int | None:
    author = Author(**options)
    refuse_within_atomic(get_node())
    catch_up_to_plan(author.request_id, author.timeout_seconds)
    answer = write_from_python(make_plan, author)
    # Not 0, which is a valid index: restoring it would reset every setting.
    return answer.index or None

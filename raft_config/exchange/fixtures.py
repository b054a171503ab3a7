"""Decides what Django's `loaddata` may store in the node's tables, and in replicated models.

A site without peers loads a whole dump of the app, which replaces all that it had, or a fixture of
values. Anything else that would change these tables is refused, and so is everything on a member of
a cluster, because the others rely on what it has stored.

`loaddata` has no signal of its own. It saves one row after another in a single transaction, so that
transaction stands for the load, and a refusal rolls back the earlier rows too.
"""

from __future__ import annotations

import logging
from dataclasses import dataclass
from functools import partial
from typing import Any, Final
from weakref import WeakKeyDictionary

from django.core.management import CommandError
from django.db import connections, transaction
from django.db.models import Model

from ..checks.base import has_tables
from ..checks.overrides import warn_if_fixture_is_ignored
from ..compat import innermost_atomic_block
from ..conf import get_config
from ..history.watcher import watcher
from ..live.cache import note_migrated
from ..models import (
    Event,
    FileContent,
    LogEntry,
    MachineState,
    Node,
    RolloutCounts,
    Sample,
    StoredValue,
)
from ..storage.rebuild import has_node_row, hash_loaded_values, is_member, make_room_for_dump
from ..storage.router import is_replicated

logger = logging.getLogger("raft_config")

_VALUES: Final = (StoredValue, FileContent, MachineState)
"""These rows do not depend on the log. The same holds for a `ReplicatedModel`."""

_REPORTS: Final = (Event, RolloutCounts, Sample)
"""What a node has observed by itself. Nothing relies on these rows."""


@dataclass
class _Load:
    """What one run of `loaddata` has stored so far."""

    is_dump: bool = False
    has_own_rows: bool = False
    """Whether it has stored a row in one of this app's tables."""
    is_accepted: bool = False
    """Whether the check has passed that this node is not a member of a cluster."""


_loads: Final[WeakKeyDictionary[object, _Load]] = WeakKeyDictionary()
"""By the `atomic` block of each load."""


def before_row(row: Model, using: str) -> None:
    """Call this before a row is saved with `raw=True`. Raises CommandError to refuse the load."""
    block = innermost_atomic_block(using)
    if isinstance(row, StoredValue):
        warn_if_fixture_is_ignored(using)
    if block is None:  # not `loaddata`, but a program that saves the rows of a serializer itself
        if isinstance(row, Node):
            _begin_dump(row, using)
        return
    load = _loads.setdefault(block, _Load())
    if isinstance(row, Node):
        _require_first(load, using)
        _begin_dump(row, using)
        _check_at_end_of_load(using)
        load.is_dump = True
    elif not (load.is_dump or isinstance(row, _REPORTS)):
        _check_row_of_fixture(load, row, using)
    if not is_replicated(type(row)):
        load.has_own_rows = True


def _reload_values(using: str) -> None:
    note_migrated(using=using)
    watcher.announce()


# -- a whole dump


def _require_first(load: _Load, using: str) -> None:
    """`dumpdata` writes the node's row first. Making room later would delete rows of this load."""
    if load.has_own_rows and not load.is_dump:
        _refuse_on_member(Node, using)
        raise _not_whole("raft_config.Node comes after other rows of raft_config")


def _begin_dump(node: Node, using: str) -> None:
    _refuse_on_member(Node, using)
    make_room_for_dump(node, using)
    transaction.on_commit(partial(_reload_values, using), using=using)


def _check_at_end_of_load(using: str) -> None:
    """`loaddata` calls `check_constraints` after its last row. `on_commit` would be too late."""
    connection = connections[using]
    block = innermost_atomic_block(using)

    def check_dump_too(table_names: list[str] | None = None) -> None:
        del connection.check_constraints
        if innermost_atomic_block(using) is block:  # otherwise the load has failed before its end
            _require_whole_dump(using)
        connection.check_constraints(table_names)

    connection.check_constraints = check_dump_too  # type: ignore[method-assign]


def _require_whole_dump(using: str) -> None:
    """Refuse the load if the node's row refers to log entries or values that were not loaded."""
    node = Node.objects.using(using).get()
    if node.last_log_index > node.base_index and not LogEntry.objects.using(using).exists():
        raise _not_whole("it has raft_config.Node without raft_config.LogEntry")
    if node.values_hash and not StoredValue.objects.using(using).exists():
        raise _not_whole("it has raft_config.Node without raft_config.StoredValue")


def _not_whole(reason: str) -> CommandError:
    return CommandError(
        f"Nothing was loaded, because this is only a part of a dump: {reason}. Load one file of "
        "`dumpdata raft_config`, or only the values, from `dumpdata raft_config.StoredValue`."
    )


# -- a fixture of values


def _check_row_of_fixture(load: _Load, row: Model, using: str) -> None:
    model = type(row)
    if is_replicated(model) and using != get_config().database:
        return
    if not load.is_accepted:
        if is_replicated(model) and not has_tables(using, Node):
            return  # a migration of the project runs before ours
        _refuse_on_member(model, using)
        load.is_accepted = True
        transaction.on_commit(partial(_publish_fixture, using), using=using)
    # Any other row refers to an entry of the log, and this site has another entry at that index.
    if not (isinstance(row, _VALUES) or is_replicated(model) or _is_stored_already(row, using)):
        raise _not_whole(f"it has {_label(model)} without raft_config.Node before it")


def _is_stored_already(row: Any, using: str) -> bool:
    columns = {field.attname: getattr(row, field.attname) for field in row._meta.fields}  # noqa: SLF001 - Django's API
    return bool(type(row).objects.using(using).filter(**columns).exists())


def _publish_fixture(using: str) -> None:
    """Make the values of a fixture reach this process and the others."""
    if has_node_row(using):
        hash_loaded_values(using)
    elif get_config().is_in_cluster:
        # It is not a member yet, and the project may load the same fixture on every node.
        logger.warning(
            "The other nodes will not get the settings in this fixture. Use `manage.py raft_config "
            "import` instead, once the cluster runs."
        )
    _reload_values(using)


# -- in a cluster


def _refuse_on_member(model: type[Model], using: str) -> None:
    if not is_member(using):
        return
    if is_replicated(model):
        raise CommandError(
            f"This node is a member of a cluster, so only it would get the rows of {_label(model)} "
            "in this fixture. Leave them out with --exclude, and send their state machine a "
            "command with raft_config.replicate()."
        )
    raise CommandError(
        "This node is a member of a cluster, so its settings cannot be loaded from a dump of "
        "the database. Run `loaddata` with --exclude raft_config, and copy the settings with "
        "`manage.py raft_config export` and `import`."
    )


def _label(model: type[Model]) -> str:
    return model._meta.label  # noqa: SLF001 - Django's API

"""Digests of the project's state machines, which nodes compare to detect differences.

A digest costs as much as a snapshot, so it is not computed for each command. A node computes its
digests on request, which lets idle nodes be compared. Under steady writes no two nodes are at the
same index, so each also computes them at every multiple of CHECKED_ENTRIES.
"""

from __future__ import annotations

import json
import logging
from dataclasses import dataclass
from typing import Any, Final, cast

from django.db import transaction
from django.utils import timezone, translation

from ...models import MachineDigest
from ...state_machine import digest_of
from ..durability import node_transaction
from ..node_row import NodeRow
from .failures import describe_error
from .registry import Machine, machine_named, names_of_machines

logger = logging.getLogger("raft_config.storage")

CHECKED_ENTRIES: Final = 1024
"""A multiple of `transaction.CHECKED_ENTRIES`, at which a batch ends."""


@dataclass(frozen=True, slots=True)
class StateDigest:
    """What a node's state machine held at an index."""

    node_id: str
    machine: str
    index: int
    digest: str


def stored_digests(alias: str, node_id: str) -> tuple[StateDigest, ...]:
    """The latest digests of this node, at most two for each state machine."""
    rows = MachineDigest.objects.using(alias).filter(machine__in=names_of_machines()).order_by("id")
    return tuple(
        StateDigest(node_id, *row) for row in rows.values_list("machine", "index", "digest")
    )


def note_applied(alias: str, index: int) -> None:
    """Store digests if `index` is a multiple of CHECKED_ENTRIES. The caller holds the lock."""
    if index % CHECKED_ENTRIES == 0 and names_of_machines():
        # A failed query must not abort the caller's transaction.
        with transaction.atomic(using=alias):
            digests = _compute_digests()
            transaction.set_rollback(True, using=alias)
        _store(alias, index, digests, kept=[])


def take_digests(alias: str) -> None:
    """Compute digests without the lock; store them unless entries were applied meanwhile."""
    if not names_of_machines():
        return
    row = NodeRow(alias)
    before = row.read_committed(("incarnation", "last_applied"))
    if before is None or not before["last_applied"]:
        return
    index = before["last_applied"]
    digests = _compute_digests()
    with node_transaction(alias):
        current = row.lock()
        if current is None or any(current[name] != before[name] for name in before):
            return
        known = set(MachineDigest.objects.using(alias).values_list("index", flat=True))
        # An idle node drops its earlier digests, which would be stale after a repair or a change of
        # format.
        checked = [] if index in known else [index - index % CHECKED_ENTRIES]
        _store(alias, index, digests, kept=checked)


def _store(alias: str, index: int, digests: dict[str, str], kept: list[int]) -> None:
    kept_indexes = list(set(kept) - {index})
    replaced = MachineDigest.objects.using(alias).exclude(index__in=kept_indexes)
    rows = {(name, index, digest) for name, digest in digests.items()}
    stored_rows = set(replaced.values_list("machine", "index", "digest"))
    if stored_rows != rows:  # idle: no write
        replaced.delete()
        MachineDigest.objects.using(alias).bulk_create(
            MachineDigest(machine=name, index=index, digest=digest)
            for name, digest in digests.items()
        )


def _compute_digests() -> dict[str, str]:
    digests = {}
    for name in names_of_machines():
        try:
            with translation.override(None), timezone.override(None):
                digests[name] = digest_of(_comparable(cast("Machine", machine_named(name))))
        except Exception as error:  # noqa: BLE001, PERF203 - the project's code; it must stop nothing
            logger.debug("The state machine %s cannot be compared: %s", name, describe_error(error))
    return digests


def _comparable(machine: Machine) -> bytes:
    """Return the machine's state in a form that does not depend on the order of its rows."""
    if fingerprint := getattr(machine.load(), "fingerprint", None):
        return bytes(fingerprint())
    data = machine.snapshot()
    try:
        return json.dumps(_unordered(json.loads(data)), sort_keys=True).encode()
    except ValueError:
        return b"\n".join(sorted(data.splitlines()))


def _unordered(value: Any, *, is_row: bool = False) -> Any:
    """Sort each list, except a list within a list: that is a row, whose column order matters."""
    if isinstance(value, dict):
        return {key: _unordered(inner) for key, inner in value.items()}
    if not isinstance(value, list):
        return value
    items = [_unordered(inner, is_row=True) for inner in value]
    if is_row:
        return items
    return sorted(items, key=lambda inner: json.dumps(inner, sort_keys=True))

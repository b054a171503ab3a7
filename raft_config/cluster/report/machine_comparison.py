"""Finds the nodes on which a project's state machine differs from the majority."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from ...storage.machines.digests import StateDigest
from . import findings
from .facts import Facts
from .finding_types import Finding


@dataclass(frozen=True, slots=True)
class DigestComparison:
    """The digests of one state machine that several nodes have taken at the same index."""

    machine: str
    """The name of the state machine; "" for the settings."""
    index: int
    groups: list[list[str]]
    """The node ids, grouped by digest, with the largest group first."""

    @property
    def has_majority(self) -> bool:
        """Whether one group is larger than every other group."""
        return len(self.groups) == 1 or len(self.groups[0]) > len(self.groups[1])

    @property
    def differing(self) -> list[str]:
        """The nodes that may be wrong."""
        groups = self.groups[1:] if self.has_majority else self.groups
        return sorted(node_id for group in groups for node_id in group)

    def finding(self) -> Finding:
        """Return the finding for a comparison that has found a difference."""
        return findings.MACHINE_DIFFERS(
            f"state machine {self.machine}",
            remedy="" if self.has_majority else findings.NO_COMMON_STATE,
            machine=self.machine,
            index=self.index,
            nodes=", ".join(self.differing),
        )


def compare_machines(
    generation: str, own: Iterable[StateDigest], others: Iterable[Facts | None]
) -> list[DigestComparison]:
    """Return one comparison per comparable state machine, preferring one that differs."""
    digests: list[StateDigest] = []
    for facts in others:
        if facts and facts.generation == generation:
            digests.extend(facts.machine_digests)
    # This node's digests come last, to override the older ones that it has announced in etcd.
    digests.extend(own)

    by_machine_and_index: dict[tuple[str, int], dict[str, str]] = {}
    for digest in digests:
        by_node = by_machine_and_index.setdefault((digest.machine, digest.index), {})
        by_node[digest.node_id] = digest.digest

    comparisons = []
    for (machine, index), by_node in by_machine_and_index.items():
        if len(by_node) > 1:
            comparisons.append(DigestComparison(machine, index, group_by_digest(by_node)))
    # The most relevant comparison of each machine comes last, and so replaces the others.
    comparisons.sort(key=_relevance)
    by_machine = {comparison.machine: comparison for comparison in comparisons}
    return list(by_machine.values())


def _relevance(comparison: DigestComparison) -> tuple[bool, int, int]:
    node_count = sum(len(group) for group in comparison.groups)
    return bool(comparison.differing), node_count, comparison.index


def group_by_digest(by_node: Mapping[str, object]) -> list[list[str]]:
    groups: dict[object, list[str]] = {}
    for node_id, digest in sorted(by_node.items()):
        groups.setdefault(digest, []).append(node_id)
    return sorted(groups.values(), key=len, reverse=True)

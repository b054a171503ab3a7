"""A leader tries to remove any member at any moment, including itself."""

from __future__ import annotations

from collections.abc import Iterator

from raft_config.core.events import Remove

from ..node import Node
from .kind import StepKind


class Removals(StepKind):
    def events(self, node: Node) -> Iterator[Remove]:
        if self.may_append(node):
            yield from map(Remove, self.bounds.node_ids)

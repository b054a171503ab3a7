"""The last node starts outside the cluster. A leader adds learners, and promotes them.

It tries that at any moment, which includes the one at which it would promote a learner by itself.
"""

from __future__ import annotations

from collections.abc import Iterator

from raft_config.core.events import AddLearner, Event, Promote

from ..node import Node
from .kind import StepKind


class Additions(StepKind):
    def events(self, node: Node) -> Iterator[Event]:
        if not self.may_append(node):
            return
        for node_id in self.bounds.node_ids:
            yield AddLearner(node_id, promote=False)
            yield Promote(node_id)

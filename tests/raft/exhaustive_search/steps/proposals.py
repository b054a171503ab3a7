"""A leader appends a command."""

from __future__ import annotations

from collections.abc import Iterator

from raft_config.core.events import Propose

from ..node import Node
from .kind import StepKind


class Proposals(StepKind):
    def events(self, node: Node) -> Iterator[Propose]:
        if self.may_append(node):
            yield next_proposal(node)


def next_proposal(leader: Node) -> Propose:
    """The core does not interpret commands, so one for each index and term is enough."""
    command = f"{leader.state.last_log_index + 1}.{leader.state.current_term}"
    if leader.lost_saves:
        command += "'"  # an older copy does not propose what its original did
    return Propose((command.encode(),))

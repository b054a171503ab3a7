"""A node that does not lead campaigns, at any moment."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from raft_config.core.effects import Effect, Send
from raft_config.core.events import Receive, Tick
from raft_config.core.messages import Envelope, PreVoteResponse, RequestPreVote

from ..node import Action, Node, RunningNode
from ..state import NODES, State, Step
from .kind import StepKind


class Elections(StepKind):
    def events(self, node: Node) -> Iterator[Action]:
        if not self._may_campaign(node) or self._waits_for_peers(node):
            return
        # A granted pre-vote would let an older copy save, and so reach the count that it has lost.
        yield PreVote() if node.lost_saves else Campaign()

    def steps(self, state: State) -> Iterator[Step]:
        """The campaigns of founders that first ask their peers, as in `Joining._may_found`."""
        if not self.bounds.founders_wait:
            return
        nodes = self.cluster.nodes_of(state)
        if any(node.state.commit_index for node in nodes):
            return
        for number, node in zip(state[NODES], nodes, strict=True):
            if self._may_campaign(node) and self._waits_for_peers(node):
                yield self.step(number, Campaign())

    def _may_campaign(self, node: Node) -> bool:
        state = node.state
        return not state.is_leader and self.bounds.may_campaign(state.node_id, state.current_term)

    def _waits_for_peers(self, node: Node) -> bool:
        return self.bounds.founders_wait and node.state.last_log_index == 0


class Campaign(Action):
    """Each pre-vote is granted. A refusal only prevents an election: safety must not need it."""

    text = "timer, and the pre-vote succeeds"

    def run(self, node: RunningNode) -> list[Effect]:
        effects = []
        for request in node.envelopes_of(node.step(Tick()), Send):
            if isinstance(request.message, RequestPreVote):
                effects += node.step(Receive(_granted(request)))
            else:  # a resting node wakes the others first, and the only voter asks nobody
                effects.append(Send(request))
        return effects


class PreVote(Action):
    text = "timer, and the peers decide on the pre-vote"

    def run(self, node: RunningNode) -> list[Effect]:
        return node.step(Tick())


def _granted(request: Envelope) -> Envelope:
    term = request.message.term
    return replace(
        request,
        sender=request.recipient,
        sender_incarnation=request.recipient_incarnation,
        recipient=request.sender,
        recipient_incarnation=request.sender_incarnation,
        message=PreVoteResponse(term, candidate_term=term, vote_granted=True),
    )

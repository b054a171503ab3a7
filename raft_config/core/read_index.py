"""Linearizable reads without writing to the log: ReadIndex (thesis §6.4).

A read must see every change that was acknowledged before it began. The danger is a leader that has
been replaced and does not know it. So the leader notes an index, then asks the others for their
term. If a majority, itself included, reports no later term, it was still the leader when the read
began: a later leader would have been elected by a majority that stored its term before voting (Raft
§5.2), and any two majorities share a node. A node that has applied through the index may answer.

The index is the *last* one in the leader's log, not commit_index. A power cut may set commit_index
back, below a write that was already acknowledged; the last index cannot go back. The last index
also covers the first entry of the leader's term, which the thesis requires to be committed.
"""

from __future__ import annotations

from collections.abc import Callable

from ..exceptions import NotLeaderError
from .fencing import is_known_database, refusal_of, require_saves
from .messages import Envelope, Message, RequestTerm, RequestTermResponse
from .state import Leader, NodeState
from .step_context import StepContext, envelope_from


class ReadRound:
    """One round of requests. It answers the reads that arrived before it began."""

    def __init__(self, state: NodeState, read_id: str) -> None:
        """`state` is the currently stored state. `read_id` must be unique to this round.

        Raises NotLeaderError.
        """
        if not isinstance(state.role, Leader):
            raise NotLeaderError(state.leader_id, state.current_term)
        self.state = state
        self._progress = state.role.progress
        self.read_id = read_id
        self.index = state.last_log_index
        """Once the round is confirmed, a node that has applied this index may answer the reads."""
        self.is_deposed = False
        """Another node is in a later term, so this round can never be confirmed."""
        self.known_saves = 0
        """The highest count of our durable saves that a peer knows: see `require_known_saves`."""
        self._confirmed_by = {state.node_id}
        self._asked = set[str]()

    @property
    def is_confirmed(self) -> bool:
        """Whether a majority confirms that this node still led when the round began."""
        return self.state.configuration.is_majority(self._confirmed_by)

    def requests(self) -> list[Envelope]:
        """The next requests to send. Call it again if they are not answered in time.

        The first call addresses only as many voters as a majority needs, preferring the most
        recently active ones. The second call addresses the other voters. Later calls address all
        that have not answered.
        """
        configuration = self.state.configuration
        silent = configuration.voters - self._confirmed_by
        not_asked = silent - self._asked
        recipients = sorted(not_asked or silent, key=self._most_recent_first)
        if not self._asked:
            confirmed = configuration.voters - silent
            recipients = recipients[: configuration.majority - len(confirmed)]
        self._asked.update(recipients)
        message = RequestTerm(self.state.current_term, self.read_id)
        return [
            envelope_from(self.state, peer, configuration.by_id[peer].incarnation, message)
            for peer in recipients
        ]

    def _most_recent_first(self, node_id: str) -> tuple[float, str]:
        progress = self._progress.get(node_id)
        contact_at = progress.contact_at if progress else 0.0
        return -contact_at, node_id

    def handle_response(self, envelope: Envelope) -> None:
        """Count a response. It may be repeated, for another round, or from an unknown database."""
        if refusal_of(self.state, envelope) or not is_known_database(self.state, envelope):
            return
        known = envelope.saves.get(self.state.incarnation, 0)
        self.known_saves = max(self.known_saves, known)
        if envelope.message.term > self.state.current_term:
            self.is_deposed = True
        elif self._is_answer(envelope.message):
            self._confirmed_by.add(envelope.sender)

    def _is_answer(self, message: Message) -> bool:
        """Only an answer to this round proves the sender's term after the reads began."""
        return isinstance(message, RequestTermResponse) and message.read_id == self.read_id

    def require_known_saves(self, load: Callable[[], NodeState]) -> None:
        """Raise RolledBackError if our database is an older copy, which may lack some writes.

        A peer may know of saves that we have made since the round began. So the count is compared
        with that of the current state, which `load` returns.
        """
        if self.known_saves > self.state.durable_saves:
            require_saves(load(), self.state.incarnation, self.known_saves)


def handle_request_term(context: StepContext, _sender: str, message: RequestTerm) -> None:
    """Answer with our term; ignore the sender's."""
    context.reply(RequestTermResponse(context.state.current_term, message.read_id))

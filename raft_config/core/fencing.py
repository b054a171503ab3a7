"""Keep out databases that may have forgotten votes or entries.

Raft is only safe if a node remembers what it has promised. After its database was wiped or replaced
a node has the same id, but not the same memory. There are two ways to notice that.

Each database has an *incarnation*, a random id that is written into the configuration when the node
first answers. A database with another incarnation is not counted, and does not count the others,
until it is removed and added again.

An older copy of a database has the same incarnation: a backup that was restored, or a standby that
lagged when it was promoted. So each database also counts its *durable saves*, those that a promise
may rest on. Each message names the count of every member, as far as its sender knows. A node that
reads a count above its own has an older copy. It stops before it can vote or acknowledge anything.
The count in a message is at most what was saved when it was sent. So a message that is late,
duplicated or out of order never stops a healthy node.
"""

from __future__ import annotations

from ..exceptions import RolledBackError
from .messages import Envelope, Rejection
from .state import UNKNOWN_VERSION, Leader, NodeState
from .step_context import StepContext

MAX_TERM_JUMP = 1 << 32
"""Each election adds one to the term, so no node can fall this far behind."""


def refusal_of(state: NodeState, envelope: Envelope) -> Rejection | None:
    """Why nothing in this message may be used; None if it may."""
    configuration = state.configuration
    # A node that is joining takes over the generation of the cluster that adds it.
    if not configuration.is_unknown and envelope.generation != configuration.generation:
        return Rejection.OTHER_GENERATION
    if envelope.recipient_incarnation not in ("", state.incarnation):
        return Rejection.WRONG_INCARNATION
    # After one message with the highest term that can be stored, no node could campaign again.
    # A node that waits to be added has term 0, and must be able to follow its cluster.
    if configuration.members and envelope.message.term > state.current_term + MAX_TERM_JUMP:
        return Rejection.TERM_TOO_FAR
    return None


def is_known_database(state: NodeState, envelope: Envelope) -> bool:
    """Whether the sender has the database that the members know, and the same one all this term."""
    member = state.configuration.by_id.get(envelope.sender)
    if member is not None and member.incarnation not in ("", envelope.sender_incarnation):
        return False
    role = state.role
    progress = role.progress.get(envelope.sender) if isinstance(role, Leader) else None
    if progress is None or progress.version == UNKNOWN_VERSION:
        return True
    return progress.incarnation == envelope.sender_incarnation


def require_saves(state: NodeState, incarnation: str, known: int) -> None:
    """Raise RolledBackError if this incarnation has made more durable saves than the state says."""
    if state.incarnation == incarnation and state.durable_saves < known:
        raise RolledBackError(state.node_id, state.durable_saves, known)


def is_outdated(state: NodeState, envelope: Envelope) -> bool:
    """Whether the sender has made more durable saves than this message says.

    Then the message is late, or comes from an older copy of the sender's database.
    """
    saves = envelope.saves.get(envelope.sender_incarnation)
    return saves is not None and saves < state.peer_saves.get(envelope.sender_incarnation, 0)


def learn_saves(context: StepContext, envelope: Envelope) -> None:
    """Remember the highest count of each other member's durable saves."""
    state = context.state
    known = {}
    for member in state.configuration.members:
        incarnation = member.incarnation
        count = max(state.peer_saves.get(incarnation, 0), envelope.saves.get(incarnation, 0))
        if count and incarnation != state.incarnation:
            known[incarnation] = count
    if known != state.peer_saves:
        context.update(peer_saves=known)

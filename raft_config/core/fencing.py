"""Keep out databases that may have forgotten votes or entries.

Raft is only safe if a node remembers what it has promised. After its database was wiped or
replaced, a node has the same id, but not the same data. There are two ways to detect that.

Each database has an *incarnation*, a random id that is written into the configuration when the node
first answers. A database with another incarnation is ignored by the other nodes, and ignores them,
until it is removed and added again.

An older copy of a database has the same incarnation: a backup that was restored, or a standby that
lagged when it was promoted. So each database also counts its *durable saves*, the saves that other
nodes may rely on. Each message carries the count of every member, as far as its sender knows. A
node that receives a count for itself that is higher than its own has an older copy. It stops before
it can vote or acknowledge anything. The count in a message never exceeds what had been saved when
it was sent, so a message that is late, duplicated or out of order never stops a healthy node.
"""

from __future__ import annotations

from ..exceptions import RolledBackError
from .messages import Envelope, Rejection
from .state import UNKNOWN_VERSION, Leader, NodeState
from .step_context import StepContext

MAX_TERM_JUMP = 1 << 32
"""Each election adds one to the term, so no node can fall this far behind."""


def refusal_of(state: NodeState, envelope: Envelope) -> Rejection | None:
    """Return the reason to reject the whole message, or None to accept it."""
    configuration = state.configuration
    # A node that is joining takes over the generation of the cluster that adds it.
    if not configuration.is_unknown and envelope.generation != configuration.generation:
        return Rejection.OTHER_GENERATION
    if envelope.recipient_incarnation not in ("", state.incarnation):
        return Rejection.WRONG_INCARNATION
    # A single message with the highest storable term would keep every node from campaigning again.
    # A node that waits to be added is exempt: it has term 0, and must be able to follow its
    # cluster.
    if configuration.members and envelope.message.term > state.current_term + MAX_TERM_JUMP:
        return Rejection.TERM_TOO_FAR
    return None


def is_known_database(state: NodeState, envelope: Envelope) -> bool:
    """Whether the sender's incarnation matches the configuration and its answers in this term."""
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

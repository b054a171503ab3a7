"""Log lines and signals about a node: its role, the leader, the members, refused messages.

A condition is logged once when it begins and once when it ends, never per heartbeat or write.
"""

from __future__ import annotations

import logging
from collections.abc import Collection, Mapping, Sequence

from .. import signals
from ..conf.problem_log import OngoingProblems
from ..core.configuration import Configuration
from ..core.effects import (
    Effect,
    LeaderChanged,
    MembershipChanged,
    PeerRejected,
    Removed,
    RoleChanged,
)
from ..core.events import Event, Receive
from ..core.messages import Rejection
from ..core.state import NodeState

logger = logging.getLogger("raft_config")

REJECTED: Mapping[Rejection, str] = {
    Rejection.WRONG_INCARNATION: "has a database that the members do not know. Remove it, then "
    "let it join again (raft_members remove, raft_recover --join)",
    Rejection.OTHER_GENERATION: "belongs to another cluster, or to this one from before or after a "
    "restore or a recovery. Let the node that was left behind join again (raft_recover --join)",
    Rejection.TERM_TOO_FAR: "and this node have terms that no election explains: somebody who "
    "knows the secret has sent false messages. Change SECRETS. Then remove the node that the "
    "leader does not hear from, and let it join again (raft_members remove, raft_recover --join)",
}


def announce(sender: type, node_id: str, effect: Effect, *, is_single: bool = False) -> None:
    """Log an effect and send its signal; `sender` is the class of the node.

    A single site always elects itself, so its election is logged only at the DEBUG level.
    """
    usual_level = logging.DEBUG if is_single else logging.INFO
    if isinstance(effect, RoleChanged):
        level = usual_level if effect.role in ("leader", "follower") else logging.DEBUG
        facts = {"node": node_id, "term": effect.term}
        logger.log(
            level, "Node %s became %s in term %d", node_id, effect.role, effect.term, extra=facts
        )
        signals.role_changed.send_robust(sender, role=effect.role, term=effect.term)
    elif isinstance(effect, LeaderChanged):
        leader = effect.leader_id or "nobody"
        facts = {"node": node_id, "term": effect.term}
        level = logging.DEBUG if leader == node_id else usual_level  # it has just become leader
        logger.log(level, "Node %s sees %s lead term %d", node_id, leader, effect.term, extra=facts)
        signals.leader_changed.send_robust(sender, leader_id=effect.leader_id, term=effect.term)
    elif isinstance(effect, MembershipChanged):
        signals.membership_changed.send_robust(sender, configuration=effect.configuration)


class MemberLog:
    """Logs who the members are, which peer is refused, and that this node was removed."""

    def __init__(self) -> None:
        self._refused = OngoingProblems()
        self._is_removed = False

    def note(
        self,
        before: NodeState,
        events: Sequence[Event],
        effects: Collection[Effect],
        after: NodeState,
    ) -> None:
        """Log what these events have changed, unless it is logged already."""
        members = after.configuration.by_id
        # Log nothing if only a member's URL has changed, or its incarnation has become known.
        if after.configuration is not before.configuration:
            names = names_in(after.configuration)
            if names != names_in(before.configuration):
                facts = {"node": after.node_id}
                logger.info(
                    "Node %s: the members are %s", after.node_id, names or "none", extra=facts
                )
        refused = {
            effect.node_id: effect.reason for effect in effects if isinstance(effect, PeerRejected)
        }
        for node_id, reason in refused.items():
            if self._refused.begins(node_id, reason):
                logger.warning("Node %s %s", node_id, REJECTED[reason])
        for node_id in {*self._refused} - refused.keys():
            has_sent = any(
                isinstance(event, Receive) and event.envelope.sender == node_id for event in events
            )
            if node_id not in members:
                self._refused.ends(node_id)
            elif has_sent and self._refused.ends(node_id):
                logger.info("Node %s takes part again", node_id)
        for effect in effects:
            if isinstance(effect, MembershipChanged):
                self._is_removed = False
            elif isinstance(effect, Removed) and not self._is_removed:
                self._is_removed = True
                logger.warning("This node was removed from the cluster, says node %s", effect.by)


def names_in(configuration: Configuration) -> str:
    members = configuration.members
    return ", ".join(member.node_id + ("" if member.voter else " (learner)") for member in members)

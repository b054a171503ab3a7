"""Pure functions that describe an operation's effect on the quorum, or why it is refused.

`QuorumView` holds what is known about the members; `PLANS` maps the name of an operation to the
function that plans it. `executor` builds the view and performs the operation.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace

from django.utils.translation import gettext as _
from django.utils.translation import ngettext

from ...core.configuration import Configuration, Member
from .operation_texts import RESULT, OperationTexts


@dataclass(frozen=True, slots=True)
class Operation:
    """An operator's request; `name` is a key of `PLANS`."""

    name: str
    node_id: str = ""
    """The target node. If it is "", `transfer` chooses one."""
    address: str = ""
    promote: bool = True
    """For `add`: whether the new node gets a vote as soon as it has caught up."""
    user: str = ""
    """The operator's name, for the journal of the node that does it."""


@dataclass(frozen=True, slots=True)
class QuorumView:
    """What the node responsible for an operation knows about the members."""

    configuration: Configuration
    leader_id: str | None
    last_log_index: int = 0
    up: frozenset[str] = frozenset()
    """Members that answered recently, this node included."""
    match_index: Mapping[str, int] = field(default_factory=dict)
    """The last entry that each member is known to store."""
    ineligible: frozenset[str] = frozenset()
    """Members that may not lead: drained, or not answering at their own URL."""
    max_lag: int = 0
    """A member that is more entries behind than this has not caught up."""
    problem: str = ""
    """Why the new URL of an operation cannot be used; "" if it can."""

    def lag(self, node_id: str) -> int:
        return self.last_log_index - self.match_index.get(node_id, 0)

    def after(self, configuration: Configuration) -> QuorumView:
        return replace(self, configuration=configuration)

    @property
    def up_voters(self) -> frozenset[str]:
        return self.configuration.voters & self.up

    @property
    def spare(self) -> int:
        """How many more voters may fail before changes stop; below 0 they have stopped."""
        return len(self.up_voters) - self.configuration.majority


@dataclass(frozen=True, slots=True)
class OperationPlan:
    """What an operation will do, or why it is refused.

    If `may_force` is true, it is safe to override the refusal.
    """

    text: str
    refusal: str = ""
    may_force: bool = False
    is_done: bool = False
    """There is nothing left to do."""
    index: int = 0
    """After the operation was performed: the index of its log entry, or 0 if it has none."""


Rule = Callable[[QuorumView, Operation, OperationTexts], OperationPlan]


def make_plan(
    view: QuorumView, operation: Operation, texts: OperationTexts = RESULT
) -> OperationPlan:
    rule = PLANS[operation.name]
    if operation.name == "remove" and operation.node_id in view.configuration.removed:
        # The reply to the first attempt may have been lost, especially if the leader removed
        # itself. A retry must not look like a failure.
        done = _("Node %(node)s is already removed.") % {"node": operation.node_id}
        return OperationPlan(done, is_done=True)
    if operation.name in MEMBER_OPERATIONS and operation.node_id not in view.configuration.by_id:
        return OperationPlan("", _no_member(view, operation.node_id))
    return rule(view, operation, texts)


def _no_member(view: QuorumView, node_id: str) -> str:
    known = ", ".join(view.configuration.by_id) or "-"
    text = _("There is no member %(node)s. The members are %(known)s.")
    return text % {"node": node_id, "known": known}


def quorum_text(view: QuorumView, after: QuorumView | None = None) -> str:
    """How many voters there are and how many are needed, now and after a change."""
    now = _voters_in_words(view)
    if after is None or after.configuration.voters == view.configuration.voters:
        up = len(view.up_voters)
        text = ngettext(
            "The quorum stays the same: %(now)s, %(up)d is up.",
            "The quorum stays the same: %(now)s, %(up)d are up.",
            up,
        )
        return text % {"now": now, "up": up}
    up = len(after.up_voters)
    text = ngettext(
        "Now: %(now)s. Afterwards: %(after)s, %(up)d is up.",
        "Now: %(now)s. Afterwards: %(after)s, %(up)d are up.",
        up,
    )
    return text % {"now": now, "after": _voters_in_words(after), "up": up} + _quorum_warning(after)


def _voters_in_words(view: QuorumView) -> str:
    voters = len(view.configuration.voters)
    text = ngettext(
        "%(voters)d voter, %(needed)d needed", "%(voters)d voters, %(needed)d needed", voters
    )
    return text % {"voters": voters, "needed": view.configuration.majority}


def _quorum_warning(after: QuorumView) -> str:
    voters = len(after.configuration.voters)
    if after.spare == 0 and voters > 1:
        return " " + _("If one more voter fails then, no change can be made.")
    if after.spare > 0 and voters % 2 == 0:
        text = _(
            "With %(voters)d voters the cluster survives the loss of %(spare)d, the same as with "
            "%(fewer)d."
        )
        spare = voters - after.configuration.majority
        return " " + text % {"voters": voters, "spare": spare, "fewer": voters - 1}
    return ""


def _unless_quorum_is_lost(text: str, view: QuorumView, after: QuorumView) -> OperationPlan:
    """Return an `OperationPlan`, with a refusal if the operation would lose the quorum."""
    if after.spare >= 0:
        return OperationPlan(text)
    refusal = _(
        "%(text)s That is too few: no change could be made any more. Start more nodes first."
    )
    return OperationPlan(text, refusal % {"text": quorum_text(view, after)})


# -- each operation


def _add(view: QuorumView, operation: Operation, texts: OperationTexts) -> OperationPlan:
    known = view.configuration.by_id.get(operation.node_id)
    names = {"node": operation.node_id, "url": operation.address}
    if known is not None and known.address == operation.address:
        return OperationPlan(_("Node %(node)s is already a member.") % names, is_done=True)
    if known is not None:
        refusal = _(
            "Node %(node)s is already a member, at another URL. If it has moved, use "
            "`raft_members set-url`."
        )
        return OperationPlan("", refusal % names)
    refusal = _why_url_is_taken(view, operation) or view.problem
    member = Member(operation.node_id, operation.address, voter=operation.promote)
    after = view.after(view.configuration.with_member(member))
    if operation.promote:
        after = replace(after, up=view.up | {operation.node_id})
        text = _(texts.add_voter)
    else:
        text = _(texts.add_learner)
    return OperationPlan(f"{text % names} {quorum_text(view, after)}", refusal)


def _promote(view: QuorumView, operation: Operation, texts: OperationTexts) -> OperationPlan:
    node_id = operation.node_id
    member = view.configuration.by_id[node_id]
    if member.voter:
        return OperationPlan(
            _("Node %(node)s already has a vote.") % {"node": node_id}, is_done=True
        )
    after = view.after(view.configuration.with_member(replace(member, voter=True)))
    text = _(texts.promote) % {"node": node_id}
    text = f"{text} {quorum_text(view, after)}"
    refusal = _why_not_ready(view, node_id)
    if not refusal:
        return _unless_quorum_is_lost(text, view, after)
    # A member cannot help to commit until it has caught up, so the others must form a quorum.
    without = replace(after, up=after.up - {node_id})
    return OperationPlan(text, refusal, may_force=without.spare >= 0)


def _why_not_ready(view: QuorumView, node_id: str) -> str:
    """Return why the member is not ready to vote or lead; "" if it is ready."""
    facts = {"node": node_id, "lag": view.lag(node_id)}
    if node_id not in view.up:
        return _("Node %(node)s does not answer. Start it first.") % facts
    if view.lag(node_id) > view.max_lag:
        text = _("Node %(node)s is %(lag)d entries behind. Wait until it has caught up.")
        return text % facts
    return ""


def _remove(view: QuorumView, operation: Operation, texts: OperationTexts) -> OperationPlan:
    node_id = operation.node_id
    if view.configuration.is_only_voter(node_id):
        refusal = _("Node %(node)s is the last voter. Without it there is no cluster.")
        return OperationPlan("", refusal % {"node": node_id})
    after = view.after(view.configuration.without_member(node_id))
    text = _(texts.remove) % {"node": node_id}
    if node_id == view.leader_id:
        # The last voter may always lead, so its drain ends by itself.
        lacks_successor = not view.up_voters - view.ineligible - {node_id}
        if lacks_successor and len(after.configuration.voters) > 1 and after.spare >= 0:
            refusal = _("Node %(node)s is the only one that can lead now.")
            return OperationPlan("", refusal % {"node": node_id})
        text += " " + _(texts.replace_leader)
    return _unless_quorum_is_lost(f"{text} {quorum_text(view, after)}", view, after)


def _set_url(view: QuorumView, operation: Operation, texts: OperationTexts) -> OperationPlan:
    member = view.configuration.by_id[operation.node_id]
    names = {"node": member.node_id, "url": operation.address, "old": member.address}
    if member.address == operation.address:
        return OperationPlan(_("Node %(node)s is already at %(url)s.") % names, is_done=True)
    text = _(texts.set_url) % names
    text = f"{text} {quorum_text(view)}"
    if refusal := _why_url_is_taken(view, operation):
        return OperationPlan(text, refusal)
    # If the node does not answer at the new URL, the others must form a quorum without it.
    without = replace(view, up=view.up - {member.node_id})
    return OperationPlan(text, view.problem, may_force=bool(view.problem) and without.spare >= 0)


def _why_url_is_taken(view: QuorumView, operation: Operation) -> str:
    """Return a refusal if another member has this URL; otherwise "".

    One node with two ids would count twice in a majority.
    """
    for member in view.configuration.members:
        is_other = member.node_id != operation.node_id
        if is_other and member.address.lower() == operation.address.lower():
            refusal = _("%(url)s is the URL of node %(node)s. Each node needs its own.")
            return refusal % {"url": operation.address, "node": member.node_id}
    return ""


def transfer_target(view: QuorumView, leader_id: str | None) -> str:
    """Return the eligible voter with the most complete log; "" if there is none."""
    eligible = view.up_voters - view.ineligible - {leader_id}
    candidates = [node_id for node_id in eligible if view.lag(node_id) <= view.max_lag]
    if not candidates:
        return ""
    return max(candidates, key=lambda node_id: (view.match_index.get(node_id, 0), node_id))


def _transfer(view: QuorumView, operation: Operation, texts: OperationTexts) -> OperationPlan:
    target = operation.node_id or transfer_target(view, view.leader_id)
    facts = {"node": target, "leader": view.leader_id}
    if not target:
        refusal = _("No other voter can take over now, so node %(leader)s remains the leader.")
        return OperationPlan("", refusal % facts)
    text = _(texts.transfer) % facts
    text = f"{text} {quorum_text(view)}"
    if target == view.leader_id:
        return OperationPlan(_("Node %(node)s is already the leader.") % facts, is_done=True)
    return OperationPlan(text, _why_not_lead(view, target))


def _why_not_lead(view: QuorumView, node_id: str) -> str:
    facts = {"node": node_id}
    member = view.configuration.by_id.get(node_id)
    if member is None:
        return _no_member(view, node_id)
    if not member.voter:
        return _("Node %(node)s has no vote, so it cannot lead. Promote it first.") % facts
    if node_id in view.up & view.ineligible:
        return _("Node %(node)s is drained, or does not answer at its own URL.") % facts
    return _why_not_ready(view, node_id)


def _drain(view: QuorumView, operation: Operation, texts: OperationTexts) -> OperationPlan:
    node_id = operation.node_id
    others = view.up_voters - view.ineligible - {node_id}
    facts = {"node": node_id, "others": ", ".join(sorted(others))}
    text = _(texts.drain) % facts
    if node_id == view.leader_id:
        text += " " + _(texts.replace_leader)
    if others:
        remaining = _("Nodes that can lead: %(others)s.") % facts
        return OperationPlan(f"{text} {remaining} {quorum_text(view)}")
    refusal = _("Node %(node)s is the only one that can lead now.")
    is_follower = view.leader_id not in (None, node_id)
    return OperationPlan(text, refusal % facts, may_force=is_follower)


def _undrain(view: QuorumView, operation: Operation, texts: OperationTexts) -> OperationPlan:
    text = _(texts.undrain) % {"node": operation.node_id}
    return OperationPlan(f"{text} {quorum_text(view)}")


def _snapshot(view: QuorumView, operation: Operation, texts: OperationTexts) -> OperationPlan:
    text = _(texts.snapshot)
    return OperationPlan(f"{text % {'node': operation.node_id}} {quorum_text(view)}")


PLANS: Mapping[str, Rule] = {
    "add": _add,
    "promote": _promote,
    "remove": _remove,
    "set_url": _set_url,
    "transfer": _transfer,
    "drain": _drain,
    "undrain": _undrain,
    "snapshot": _snapshot,
}
MEMBER_OPERATIONS = frozenset({"promote", "remove", "set_url", "drain", "undrain", "snapshot"})
NODE_OPERATIONS = frozenset({"drain", "undrain", "snapshot"})
"""The operations that run on the node they name. All others run on the leader."""

"""Resets a node: restore a backup, recover from a lost majority, detach a copy, or rejoin.

Each gives this node a new incarnation; the first three also start a new generation of the cluster.
Nodes of different generations accept nothing from each other, not even a higher term
(`core.fencing`). So nodes of the old cluster can come back without doing harm.
"""

from __future__ import annotations

import json
import logging
import time
import uuid
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from django.utils.translation import gettext as _
from django.utils.translation import override

from ...conf import ETCD
from ...conf.peers import follows_etcd
from ...core.configuration import REMEMBERED_REMOVALS, Configuration, Member
from ...core.log import Entry
from ...core.state import NodeState, node_with_snapshot
from ...exceptions import MembershipError, NotLeaderError, PeerRejectedError, UnavailableError, noop
from ...history.comments import DETACHED, RESTORED
from ...history.watcher import watcher
from ...models import MAX_COMMENT_CHARACTERS, MAX_NAME_CHARACTERS
from ...node.copies import Standing
from ...node.node import Node
from ...process.refresher import refresher_of
from ...state_machine import (
    AUDIT_NAME,
    BOOKMARKS,
    MUTED,
    MUTED_AS_COPY,
    MUTED_UNLESS_MOVED,
    Command,
    Note,
    encode_command,
)
from ...storage.rebuild import (
    ProgressListener,
    begin_as_survivor,
    begin_from_backup,
    ignore_progress,
)
from ..report.facts import Facts, survivors
from ..report.survey import query_all, query_facts
from .backup import Backup
from .join import ask_to_be_added, forget_all, require_same_id

logger = logging.getLogger("raft_config")


# -- from a backup


def is_empty(node: Node) -> bool:
    """Whether this node has no log."""
    state = node.storage.load()
    return state is None or state.last_log_index == 0


def restore_backup(node: Node, backup: Backup, *, user: str = "") -> NodeState:
    """Make this node a new cluster of one with the content of the backup."""
    _refuse_with_etcd(node)
    state = _new_cluster_state(node, backup.index + 1, backup.term + 1, removed=())
    comment = RESTORED % {"node": backup.node_id, "index": backup.index}
    facts = {"event": "restored", "cluster": backup.cluster_id, "index": backup.index}
    entries = _audit_entries(node, state, facts, comment, user)
    muted = _mark_after_restore(node)
    watcher.listen()  # before the change, so that this process's listeners are notified too
    begin_from_backup(node.config.database, state, backup.data, entries, muted=muted)
    _announce(node, state, comment, user)
    watcher.announce()
    return state


def _mark_after_restore(node: Node) -> str:
    """Return the value of the MUTED record after a restore; "" if it is not muted.

    A database that was sending notifications keeps sending them. Any other is muted, unless the
    site's settings show that it is the same site in a new place.
    """
    if not node.config.notify:
        return ""
    from ...notify.muting import is_muted  # noqa: PLC0415 - only with targets

    sends = node.storage.values(BOOKMARKS + target.name for target in node.config.notify)
    if sends and not is_muted(node):
        return ""
    mark = node.storage.values([MUTED]).get(MUTED)  # a detached copy stays muted
    return mark.text if mark else MUTED_UNLESS_MOVED


# -- from a survivor


@dataclass(frozen=True, slots=True)
class Recovery:
    """What is left of a cluster, as one survivor sees it."""

    own: Facts
    survivors: Mapping[str, Facts]
    """The members that answer with their own database, this node included."""
    silent: Mapping[str, str]
    """The other members, and what is wrong with each."""
    refusal: str = ""
    """Why recovery is refused, at least on this node; "" if it is allowed."""

    @property
    def words(self) -> str:
        """The confirmation that the operator must type. It names the nodes left out."""
        others = sorted({*self.survivors, *self.silent} - {self.own.node_id})
        return " ".join([self.own.node_id, "without", *others])

    @property
    def loss(self) -> str:
        """What is kept, and what may be lost."""
        own = self.own
        facts = {"node": own.node_id, "index": own.last_log_index}
        text = _("The new cluster has what node %(node)s stores, through index %(index)d.") % facts
        if self.silent:
            lost = _("Later changes are lost, if %s had any.")
            text += " " + lost % ", ".join(self.silent)
        if own.last_log_index > own.commit_index:
            unconfirmed = _(
                "Entries %(first)d to %(last)d were never confirmed to their senders. They take "
                "effect too."
            )
            first, last = own.commit_index + 1, own.last_log_index
            text += " " + unconfirmed % {"first": first, "last": last}
        return text


def plan_recovery(node: Node) -> Recovery:
    """Find the surviving members, and decide whether to recover on this node."""
    _refuse_with_etcd(node)
    configuration = node.state.configuration
    answers = query_all(node)
    answered = [answer.facts for answer in answers.values() if answer.facts]
    remaining = survivors(configuration, answered)
    by_id = {facts.node_id: facts for facts in remaining}
    if node.node_id not in by_id:
        raise MembershipError(
            noop(
                "Node %(node)s is not a member of a cluster. Run `raft_recover --join` with the "
                "URL of one."
            ),
            node=node.node_id,
        )
    wrong_database = _("does not have the database that the members expect")
    silent = {}
    for peer, answer in answers.items():
        if peer not in by_id:
            silent[peer] = answer.problem or wrong_database
    own = by_id[node.node_id]
    refusal = _why_not_recover(configuration, own, remaining) or _why_join_instead(own, answered)
    return Recovery(own=own, survivors=by_id, silent=silent, refusal=refusal)


def _why_join_instead(own: Facts, answered: Sequence[Facts]) -> str:
    """Return a refusal if this node is blank and another cluster has settings; else "".

    A cluster recovered from a blank node would serve the defaults.
    """
    others = [facts for facts in answered if facts.generation != own.generation]
    with_settings = [facts for facts in others if facts.has_cluster and not facts.is_blank]
    names = ", ".join(facts.node_id for facts in with_settings)
    if not (names and own.is_blank):
        return ""
    text = _(
        "This node has no settings, but another cluster has (%s). Join that one: `raft_doctor` "
        "shows the command."
    )
    return text % names


def _why_not_recover(configuration: Configuration, own: Facts, remaining: Sequence[Facts]) -> str:
    """Return why recovery is refused here, or "". `remaining` has the most complete log first."""
    sound = {facts.node_id for facts in remaining if not facts.is_rolled_back}
    voters = sound & configuration.voters
    best = remaining[0]
    if configuration.is_majority(voters):
        return _(
            "The quorum is not lost: %(up)d of %(voters)d voters answer. If none of them leads, "
            "run `raft_doctor`: it says why."
        ) % {"up": len(voters), "voters": len(configuration.voters)}
    if best.log > own.log:
        return _(
            "Node %(node)s has the more complete log, through index %(index)d. Run this on node "
            "%(node)s. To abandon that node instead, stop it first."
        ) % {"node": best.node_id, "index": best.last_log_index}
    if own.halted_by and not own.is_rolled_back:
        return _(
            "This node cannot apply its log to the end: %s. If `raft_verify` finds no damage, "
            "upgrade it first. Otherwise stop it, and recover on another node or restore a backup."
        ) % own.halted_by.rstrip(".")
    return ""


def recover(
    node: Node, *, user: str = "", on_progress: ProgressListener = ignore_progress
) -> NodeState:
    """Make this node a new cluster of one; the other survivors can then join it.

    Raises MembershipError if `plan_recovery` refuses.
    """
    recovery = plan_recovery(node)
    if recovery.refusal:
        raise MembershipError(noop("Refused: %(reason)s"), reason=recovery.refusal)
    with override(None):  # comments in the log are always in English
        comment = f"Recovered on node {recovery.words}. {recovery.loss}"
    state = _continue_alone(node, "recovered", comment, user, on_progress)
    _announce(node, state, f"Recovered: {recovery.words}", user)
    return state


def _continue_alone(
    node: Node, event: str, comment: str, user: str, on_progress: ProgressListener
) -> NodeState:
    """Start a new cluster of one from all entries in this node's log."""
    node_id = node.node_id
    muted = ""
    if event == "detached":
        muted = MUTED_AS_COPY
    elif node.copies.is_copy() and not node.storage.values([MUTED]):
        muted = MUTED_UNLESS_MOVED

    def make_state(before: NodeState) -> tuple[NodeState, Sequence[Entry]]:
        removed = [peer for peer in before.configuration.by_id if peer not in (node_id, ETCD)]
        index, term = before.last_log_index + 1, before.current_term + 1
        state = _new_cluster_state(node, index, term, removed=removed)
        facts = {"event": event, "without": removed, "index": before.last_log_index}
        return state, _audit_entries(node, state, facts, comment, user)

    return begin_as_survivor(node.config.database, make_state, on_progress, muted=muted)


# -- from a copy


def plan_detaching(node: Node) -> Standing:
    """Return whether the database is known to be a copy, as a `Standing`.

    Raises MembershipError if it must not be detached.
    """
    if node.config.engine == ETCD:
        raise MembershipError(
            noop(
                "Remove ENGINE and ETCD from RAFT_CONFIG first: they lead to the etcd of the "
                "original. Afterwards, `raft_config move` can take this site to an etcd of its own."
            )
        )
    standing = node.copies.standing()
    state = node.state
    # With etcd, only the database's location can identify a copy. So trust an operator who has
    # removed ENGINE.
    if standing is Standing.ORIGINAL and not (state.is_alone or follows_etcd(state.configuration)):
        raise MembershipError(
            noop(
                "Nothing shows that this database is a copy, so its cluster may need it. If it is "
                "a clone of a whole disk that cannot reach the original, run `raft_recover` "
                "without --detach."
            )
        )
    return standing


def detach(
    node: Node, *, user: str = "", on_progress: ProgressListener = ignore_progress
) -> NodeState:
    """Make a copy a cluster of one, with its values and history. The original is unaffected."""
    plan_detaching(node)
    comment = DETACHED % {"node": node.state.node_id}
    state = _continue_alone(node, "detached", comment, user, on_progress)
    _announce(node, state, comment, user)
    return state


def confirm_move(node: Node, *, user: str = "") -> None:
    """Let a database that was moved act as its node again. Raises MembershipError for a copy."""
    is_confirmed = node.copies.confirm_move()
    if not is_confirmed:
        raise MembershipError(
            noop("Node %(node)s is still running with another database. Stop it there first."),
            node=node.state.node_id,
        )
    node.journal.note("operator", detail="The database was moved here.", user=user)


# -- by joining again


def plan_joining(node: Node, url: str) -> Facts:
    """Return the facts of the member at `url`, if this node may be wiped and join there.

    Raises MembershipError, PeerError.
    """
    require_same_id(node.node_id, node.config.node_id)
    if node.config.engine == ETCD:
        raise PeerRejectedError(
            noop("%(url)s cannot be joined: with etcd, a node needs ETCD alone."), url=url
        )
    if not node.config.url:
        raise MembershipError(
            noop("Set RAFT_CONFIG['URL'] to the URL at which the members reach this node.")
        )
    member = query_facts(node, node.transport.identify(url), url)
    if member.is_newcomer:
        raise MembershipError(
            noop("Node %(node)s at %(url)s is not a member of a cluster itself."),
            node=member.node_id,
            url=url,
        )
    generation = node.state.configuration.generation
    if member.generation == generation:  # a copy must not take the place of its original
        node.copies.require_original()
    is_waiting = not node.state.configuration.members
    is_member = node.node_id in member.members and member.generation == generation
    # This node left that cluster by a restore or a recovery. The leader would refuse it too, but
    # only after this node had wiped its settings.
    has_left = not is_empty(node) and member.knows_another_database_of(
        node.node_id, node.state.incarnation
    )
    if (is_member or has_left) and not is_waiting:
        raise MembershipError(
            noop(
                "Node %(node)s is a member of that cluster, which may need what it stores. Remove "
                "it first: on node %(other)s, run `raft_members remove %(node)s`. (A new node "
                "that `raft_status` shows as up has joined by itself: then do nothing.)"
            ),
            node=node.node_id,
            other=member.node_id,
        )
    return member


def join_again(node: Node, url: str) -> int:
    """Wipe this node, and join the cluster of the member at `url`.

    It is safe to repeat this until it succeeds. Raises MembershipError, PeerError, ProposalError.
    """
    state = node.state
    member = plan_joining(node, url)
    # The driver may be joining at the same time, and members accept only the incarnation whose
    # request came first. So a node that was already waiting to join is not wiped again.
    waits_for = None if state.configuration.members else state.configuration.generation
    if waits_for not in ("", member.generation):
        is_wiped = False
        if not state.last_log_index:
            is_wiped = forget_all(node, member.generation, unused=state)
        if not is_wiped or node.state.configuration.generation != member.generation:
            forget_all(node, member.generation)
    seconds = 2 * node.config.write_timeout_seconds
    deadline = node.monotonic() + seconds
    # If this node led until it was removed, the others are still electing a leader. If another
    # node has just joined, the leader refuses until that change of the members is committed.
    while node.monotonic() < deadline:
        with suppress(NotLeaderError, UnavailableError):
            return ask_to_be_added(node, member.node_id, url, seconds)
        time.sleep(node.config.timing.heartbeat_interval_seconds)
    return ask_to_be_added(node, member.node_id, url, seconds)


# -- common steps


def _refuse_with_etcd(node: Node) -> None:
    if node.config.engine == ETCD:
        raise MembershipError(
            noop(
                "This node follows etcd, so restore etcd instead: `etcdctl snapshot restore`, or "
                "`raft_config move --to etcd`, which copies what a node has to an empty etcd. To "
                "use a backup of raft_config, restore it with ENGINE 'raft' first, then move it."
            )
        )


def _new_cluster_state(node: Node, index: int, term: int, *, removed: Sequence[str]) -> NodeState:
    """The state of a new cluster of one, whose log begins after `index`."""
    incarnation = uuid.uuid4().hex
    configuration = Configuration(
        members=(Member(node.node_id, node.config.url, incarnation=incarnation),),
        index=index,
        removed=tuple(removed)[-REMEMBERED_REMOVALS:],
        generation=uuid.uuid4().hex,
    )
    return node_with_snapshot(
        node.node_id, configuration, incarnation=incarnation, index=index, term=term
    )


def _audit_entries(
    node: Node, state: NodeState, facts: Mapping[str, object], comment: str, user: str
) -> list[Entry]:
    """Two entries that set and reset AUDIT_NAME, leaving a record in the history but no value."""
    note = Note(
        changed_at=time.time(),
        user=user[:MAX_NAME_CHARACTERS],
        origin="cli",
        node=node.node_id,
        comment=comment[:MAX_COMMENT_CHARACTERS],
    )
    text = json.dumps({**facts, "generation": state.configuration.generation})
    commands = [
        Command(uuid.uuid4().hex, values={AUDIT_NAME: text}, note=note),
        Command(uuid.uuid4().hex, reset=(AUDIT_NAME,), note=note),
    ]
    return [
        Entry(index, state.current_term, encode_command(command))
        for index, command in enumerate(commands, state.last_log_index + 1)
    ]


def _announce(node: Node, state: NodeState, text: str, user: str) -> None:
    facts = {"node": node.node_id, "generation": state.configuration.generation}
    if node.config.may_have_peers:
        logger.critical("Node %s is now a new cluster of one. %s", node.node_id, text, extra=facts)
    else:
        logger.warning("%s", text, extra=facts)
    refresher_of(node.config).publish(state.last_applied, state.incarnation)
    node.journal.note("anew", term=state.current_term, detail=text, user=user)
    node.tick()  # the node elects itself

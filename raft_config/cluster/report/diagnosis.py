"""Decides which findings are true, for the cluster page, raft_status and raft_doctor alike.

    Observation (the answers of all members)  --+
    Probes (only raft_doctor takes the time)  --+-->  diagnose  -->  findings, a summary first

`findings` has their messages; `observation` and `doctor` collect the facts.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Final

from django.utils.timezone import get_current_timezone
from django.utils.translation import gettext as _

from ...conf import ETCD, get_config
from ...conf.translation import localized_message
from ...exceptions import PeerRejectedError, RaftConfigError
from ...health import OVERDUE_SECONDS
from ...node.copies import Standing
from ...rollouts.guard import GuardOutcome
from . import findings
from .driver_check import Queue, check_driver
from .facts import Facts
from .finding_types import Finding, Level
from .machine_comparison import compare_machines
from .observation import MemberOverview, Observation
from .survey import PeerAnswer
from .wrong_databases import (
    how_to_recover,
    how_to_rejoin,
    older_copy,
    other_cluster,
    other_clusters,
    wrong_database,
)

SKEW_SECONDS = 1.0
"""A smaller difference between clocks is harmless: only ages and schedules depend on them."""

WORST_FIRST = (Level.ERROR, Level.WARNING, Level.UNKNOWN, Level.OK)


@dataclass(frozen=True, slots=True)
class ReverseProbe:
    """Whether a peer reaches this node."""

    address: str
    """The URL that the peer uses for this node."""
    problem: str | None
    """Why it cannot reach this node; "" if it can, None if it did not say."""


@dataclass(frozen=True, slots=True)
class Probes:
    """What only raft_doctor finds out; the defaults mean that the probe did not run."""

    queue: Queue | None = None
    own_url: RaftConfigError | None = None
    """Why this node's own URL does not answer."""
    is_own_url_known: bool = False
    reverse_probes: Mapping[str, ReverseProbe] = field(default_factory=dict)
    join: Facts | RaftConfigError | None = None
    """The member at RAFT_CONFIG['JOIN'] or one in PEERS, or why it or etcd does not answer."""
    stuck: tuple[str, ...] = ()
    """The members that are up, but whose logs stay behind."""


_OF_ROLLOUTS: Final = {
    GuardOutcome.FAILS: findings.ROLLOUT_NOT_TAKEN_BACK,
    GuardOutcome.HELD: findings.ROLLOUT_SEEMS_HARMFUL,
    GuardOutcome.DOUBTS: findings.ROLLOUT_SEEMS_HARMFUL,
}


def diagnose(observed: Observation, probes: Probes | None = None) -> list[Finding]:
    """The first finding says whether settings can be changed; then come the others, worst first."""
    probes = probes or Probes()
    if observed.may_be_a_copy:
        return [_copy(observed)]
    if observed.own.is_rolled_back:
        # Everything else is a consequence of that, or has to wait for it.
        return [older_copy(observed, observed.own)]
    if observed.is_between_engines and not observed.own.write_fault:
        return _during_move(observed, probes)
    for seen in observed.others:
        if seen.facts and _was_removed_by(seen.facts, observed.own):
            names = {
                "leader": seen.node_id,
                "node": observed.own.node_id,
                "url": seen.member.address,
            }
            return [findings.REMOVED("node", **names)]
    if found := _before_founding(observed, probes):
        return found
    found = [*_this_node(observed, probes), *_clocks(observed), *_outsiders(observed)]
    found += _differences(observed)
    for seen in observed.nodes:
        found += _member(observed, seen, probes)
    if observed.is_out_of_contact:
        found.append(findings.MAY_BE_BEHIND("node", since=local_time(observed.here.contact_at)))
    found.sort(key=lambda finding: WORST_FIRST.index(finding.level))
    summary = _summary(observed, probes)
    if observed.is_alone and summary.level is Level.OK:
        # "This site runs alone" would hide that visitors of the other nodes get other values.
        split = [finding for finding in found if finding.code == findings.OTHER_CLUSTER.code]
        if split:
            summary = found.pop(found.index(split[0]))
    return [summary, *found]


def _before_founding(observed: Observation, probes: Probes) -> list[Finding]:
    """Why an empty node neither founds a cluster nor has joined one: see `operate.join`.

    Nothing after its first election, if all peers are empty too, or if one is in its own cluster.
    """
    own = observed.own
    peers = [peer for peer in observed.peers if peer[0] in observed.config.peers]
    founded = [answer.facts for *_, answer in peers if answer.facts and answer.facts.has_cluster]
    if own.term or own.write_fault or not observed.voters:
        return []
    if any(facts.generation == own.generation for facts in founded):
        return []
    unknown = [peer for peer in peers if peer[2].facts is None]
    in_use = {facts.generation: facts for facts in founded if facts.is_in_use}
    if len(in_use) > 1:
        clusters = [other_cluster(observed, *peer) for peer in other_clusters(observed)]
        summary = replace(clusters[0], remedy=_(findings.OTHER_CLUSTER.remedy), stops_changes=True)
    elif in_use or (founded and not unknown):
        member = next(iter(in_use.values()), founded[0])
        summary = _not_a_member(observed, replace(probes, join=member))
    elif unknown:
        summary = findings.WAITS_FOR_PEERS("node", nodes=", ".join(peer[0] for peer in unknown))
    else:
        return []
    found = [_no_answer(observed, *peer) for peer in unknown]
    found += [*_own_url(observed, probes), *_condition(observed, own, probes)]
    return [summary, *sorted(found, key=lambda finding: WORST_FIRST.index(finding.level))]


def _outsiders(observed: Observation) -> Iterator[Finding]:
    """The nodes in PEERS that are not members, and will not join by themselves."""
    if not observed.voters:
        return  # this node is still joining
    for node_id, url, facts in other_clusters(observed):
        if node_id in observed.outsiders:
            yield other_cluster(observed, node_id, url, facts)
    for node_id, answer in observed.outsiders.items():
        if answer.refuses and node_id not in observed.configuration.removed:
            yield _no_answer(observed, node_id, observed.config.peers[node_id], answer)


def _differences(observed: Observation) -> Iterator[Finding]:
    own, others = observed.own, (member.facts for member in observed.others)
    machines = compare_machines(own.generation, own.machine_digests, others)
    yield from (comparison.finding() for comparison in machines if comparison.differing)
    named = {node_id for comparison in machines for node_id in comparison.differing}
    differing = [member.node_id for member in observed.nodes if member.disagrees]
    if not named.issuperset(differing):
        yield findings.DISAGREEMENT("values", nodes=", ".join(differing))


def local_time(at: float | None) -> str:
    if at is None:
        return _("an unknown time")
    return f"{datetime.fromtimestamp(at, get_current_timezone()):%Y-%m-%d %H:%M:%S %Z}"


def _copy(observed: Observation) -> Finding:
    own = observed.configuration.by_id.get(observed.own.node_id)
    names = {"node": observed.own.node_id, "url": own.address if own else observed.config.url}
    if observed.here.standing == Standing.COPY.value:
        return findings.COPY("node", **names)
    remedy = findings.COPY_OR_MOVED_WITH_ETCD if ETCD in observed.configuration.voters else ""
    return findings.MAY_BE_A_COPY("node", remedy=remedy, **names)


def _during_move(observed: Observation, probes: Probes) -> list[Finding]:
    """During a move between engines the nodes disagree anyway, so report only silent ones."""
    silent = [member for member in observed.others if member.facts is None]
    found = [finding for member in silent for finding in _member(observed, member, probes)]
    return [findings.MOVE_UNFINISHED("node", node=observed.own.node_id), *found]


def _was_removed_by(leader: Facts, own: Facts) -> bool:
    """Whether the leader has removed this node, rather than being a copy from before it joined.

    Such a copy does not list this node either, and joining it again would lose data.
    """
    is_older = leader.is_rolled_back or leader.last_log_index < own.commit_index
    return leader.has_removed(own.node_id, own.generation) and not is_older


# -- whether settings can be changed


def _summary(observed: Observation, probes: Probes) -> Finding:
    if observed.own.write_fault:
        return _write_fault(observed.own, "node")
    if not observed.voters:
        return _not_a_member(observed, probes)
    if halted := _all_halted(observed):
        names = {
            "node": ", ".join(facts.node_id for facts in halted),
            "reason": halted[0].halted_by,
        }
        return findings.ALL_HALTED("node", index=halted[0].last_applied + 1, **names)
    if ETCD in observed.configuration.voters:
        etcd = next(member for member in observed.nodes if member.node_id == ETCD)
        is_up = observed.leader_id is not None and etcd.is_up
        kind = findings.ETCD_ANSWERS if is_up else findings.ETCD_DOWN
        return kind("leader", problem=etcd.problem)
    quorum = _quorum(observed)
    # A move needs a quorum, and a node that is behind may have missed that it was cancelled.
    is_current = observed.leader and observed.leader.last_applied <= observed.own.last_applied
    if observed.here.is_sealed and is_current and not quorum.stops_changes:
        return findings.MOVE_UNFINISHED("node", node=observed.own.node_id)
    return quorum


def _all_halted(observed: Observation) -> list[Facts]:
    """The nodes that have halted for the same reason, if no healthy one is left to lead."""
    if ETCD in observed.configuration.voters:
        return [observed.own] if observed.own.halted_by else []
    up = [member.facts for member in observed.voters if member.is_up and member.facts]
    halted, majority = [facts for facts in up if facts.halted_by], observed.configuration.majority
    # Halted nodes still vote, but not for a node that has missed the entry at which they stopped.
    can_lead = any(
        facts.node_id == observed.leader_id
        or sum(other.log <= facts.log for other in up) >= majority
        for facts in up
        if not facts.halted_by
    )
    if len(up) < majority or not halted or can_lead:
        return []
    furthest = max(halted, key=lambda facts: facts.last_applied)
    return [facts for facts in halted if facts.halted_by == furthest.halted_by]


def _quorum(observed: Observation) -> Finding:
    if observed.is_leader_slow:
        return findings.LEADER_SLOW("leader", leader=observed.leader_id)
    up, voters, spare = observed.up_voters, len(observed.voters), observed.spare_voters
    if spare < 0 and (refusing := [member.node_id for member in observed.voters if member.refuses]):
        return findings.REFUSED_BY_MEMBERS("leader", nodes=", ".join(refusing))
    if spare < 0 and (moving := [member for member in observed.others if member.follows_etcd]):
        return findings.MOVE_UNFINISHED("leader", node=moving[0].node_id)
    if spare < 0:
        remedy, places = how_to_recover(observed)
        if observed.configuration.is_majority(observed.sound_voters):
            remedy = findings.NOTHING_LOST
        return findings.NO_QUORUM("leader", remedy=remedy, up=up, voters=voters, **places)
    kind = findings.QUORUM if spare else findings.NO_SPARE_VOTER
    if observed.leader_id is None and not observed.is_unused:
        kind = findings.NO_LEADER
    elif observed.is_alone:
        kind = findings.SINGLE_NODE
    return kind("leader", up=up, voters=voters, spare=spare)


def _not_a_member(observed: Observation, probes: Probes) -> Finding:
    if observed.config.engine == ETCD:
        if isinstance(probes.join, RaftConfigError):
            return findings.ETCD_DOWN("leader", problem=localized_message(probes.join))
        return findings.NOT_A_MEMBER("node", url=ETCD)
    peers = [
        url for node_id, url in observed.config.peers.items() if node_id != observed.own.node_id
    ]
    url = observed.config.join or ", ".join(peers)
    names = {"node": observed.own.node_id, "url": url}
    if not url:
        return findings.NOT_A_MEMBER("node", remedy=findings.NOTHING_TO_JOIN)
    if isinstance(probes.join, RaftConfigError):
        remedy = "" if observed.config.join else findings.NODE_REFUSES.remedy
        problem = localized_message(probes.join)
        return findings.JOIN_FAILS("node", remedy=remedy, problem=problem, **names)
    database = observed.own.node_id, observed.own.incarnation
    if probes.join is None or not probes.join.knows_another_database_of(*database):
        return findings.NOT_A_MEMBER("node", **names)
    member_id = probes.join.node_id
    remedy = "" if probes.join.leader_id else findings.LEADER_FIRST
    return findings.NAME_IN_USE("node", remedy=remedy, other=member_id, survivor=member_id, **names)


# -- this node


def _this_node(observed: Observation, probes: Probes) -> Iterator[Finding]:
    here = observed.here
    yield from _own_url(observed, probes)  # first, because it is the cause of others
    if observed.leader_id and observed.leader_id != ETCD:
        term = observed.leader.term if observed.leader else here.term
        yield findings.LEADER("leader", leader=observed.leader_id, term=term)
        if here.leader_id is None and not observed.is_alone:
            yield _silent_leader(observed)
    if not observed.nodes:  # not a member yet: its driver asks the cluster to add it
        yield from _condition(observed, observed.own, probes)
    yield from _schedule(observed)
    for progress in observed.rollouts:
        kind = _OF_ROLLOUTS.get(progress.verdict.outcome, findings.ROLLOUT_WAITS)
        if problem := progress.waiting_for:
            yield kind("roll-out", name=progress.name, node=here.node_id, problem=problem)


def _own_url(observed: Observation, probes: Probes) -> Iterator[Finding]:
    if probes.own_url is not None:
        remedy = findings.OTHER_SETTINGS if isinstance(probes.own_url, PeerRejectedError) else ""
        problem = localized_message(probes.own_url)
        yield findings.OWN_URL_FAILS("own URL", remedy=remedy, problem=problem)
    elif probes.is_own_url_known:
        kind = findings.OWN_URL if observed.config.url else findings.NO_URL_NEEDED
        yield kind("own URL", url=observed.config.url)


def _silent_leader(observed: Observation) -> Finding:
    """Why this node does not hear from the leader: a new database here, or else the network."""
    own, leader = observed.own, observed.leader
    if leader and leader.knows_another_database_of(own.node_id, own.incarnation):
        remedy, places = how_to_rejoin(observed, own.node_id)
        return findings.DATABASE_REPLACED("node", remedy=remedy, **places)
    return findings.LEADER_NOT_HEARD("leader", leader=observed.leader_id)


def _schedule(observed: Observation) -> Iterator[Finding]:
    """Scheduled changes need a driver, or the web processes of a single node."""
    here = observed.here
    is_web_driven = observed.is_alone and observed.config.is_single_and_web_driven
    if here.next_change_in_seconds is None:
        return
    overdue = -here.next_change_in_seconds
    if overdue > (OVERDUE_SECONDS if here.is_driven or is_web_driven else 0):
        # A driver that has just died still counts as running.
        is_ticking = here.is_driven and (here.driver_age_seconds or 0.0) < OVERDUE_SECONDS
        remedy = "" if is_ticking or observed.own.write_fault else findings.OVERDUE_WITHOUT_DRIVER
        if remedy and is_web_driven:
            remedy = findings.OVERDUE_WITHOUT_SITE
        node_id = here.node_id
        yield findings.CHANGE_OVERDUE("schedule", remedy=remedy, node=node_id, seconds=overdue)
    elif observed.is_alone and not (here.is_driven or is_web_driven):
        yield findings.SCHEDULE_NEEDS_DRIVER("schedule")


def _clocks(observed: Observation) -> Iterator[Finding]:
    """The clocks that are wrong. If this node differs from all others, it is this node's."""
    others = [
        member for member in observed.others if member.facts is not None and member.node_id != ETCD
    ]
    offsets = [member.offset_seconds or 0.0 for member in others]
    if len(offsets) > 1 and (min(offsets) > SKEW_SECONDS or max(offsets) < -SKEW_SECONDS):
        yield _clock(observed, observed.own.node_id, -sum(offsets) / len(offsets), 0.0)
        return
    for member, offset in zip(others, offsets, strict=True):
        yield _clock(observed, member.node_id, offset, member.uncertain_seconds)


def _clock(observed: Observation, node_id: str, offset: float, uncertain: float) -> Finding:
    kind = findings.CLOCK_AHEAD if offset > 0 else findings.CLOCK_BEHIND
    if abs(offset) - uncertain <= SKEW_SECONDS:
        kind = findings.SAME_TIME
    most = observed.config.max_clock_skew_seconds
    return kind(f"node {node_id}", node=node_id, seconds=abs(offset), most=most)


# -- one member


def _member(observed: Observation, seen: MemberOverview, probes: Probes) -> Iterator[Finding]:
    if seen.node_id == ETCD:
        return  # the summary is about it, and raft_doctor queries each endpoint
    subject = observed.subject_of(seen.node_id)
    names = {"node": seen.node_id, "url": seen.member.address}
    facts = seen.facts
    if facts is None:
        yield _no_answer(observed, seen.node_id, seen.member.address, seen)
        return
    if not seen.member.is_self:
        if (fault := wrong_database(observed, seen, facts)) is not None:
            yield fault
            return
        yield findings.NODE_ANSWERS(subject, **names)
        yield from _comparison(observed.own, facts, subject)
        if seen.node_id in probes.reverse_probes:
            yield _reverse_probe_finding(seen.node_id, subject, probes.reverse_probes[seen.node_id])
    if not seen.is_up and observed.leader_id and not facts.write_fault:
        yield findings.NODE_NOT_HEARD(subject, leader=observed.leader_id, **names)
    if seen.node_id in probes.stuck:
        yield findings.NODE_STUCK(subject, leader=observed.leader_id, **names)
    yield from _condition(observed, facts, probes)


def _no_answer(observed: Observation, node_id: str, url: str, answer: PeerAnswer) -> Finding:
    kind = findings.NODE_SILENT if answer.is_silent else findings.NODE_UNREACHABLE
    kind = findings.NODE_REFUSES if answer.refuses else kind
    lacks_leader = observed.spare_voters < 0 or not observed.own.last_log_index
    remedy = findings.START_IT if kind is findings.NODE_UNREACHABLE and lacks_leader else ""
    return kind(f"node {node_id}", remedy=remedy, problem=answer.problem, node=node_id, url=url)


def _condition(observed: Observation, facts: Facts, probes: Probes) -> Iterator[Finding]:
    """The problems that a node reports about itself."""
    is_self = facts.node_id == observed.own.node_id
    subject, node_id = observed.subject_of(facts.node_id), facts.node_id
    if facts.write_fault and not is_self:  # the summary is about this node's
        yield _write_fault(facts, subject)
    is_in_summary = not observed.own.write_fault and facts in _all_halted(observed)
    if facts.halted_by and not is_in_summary:
        yield findings.HALTED(subject, node=node_id, reason=facts.halted_by)
    if facts.lacks_key:
        yield findings.KEY_MISSING(subject, node=node_id)
    if facts.drained:
        yield findings.DRAINED(subject, node=node_id)
    if not (facts.may_lead or facts.halted_by) and not (is_self and probes.own_url):
        yield findings.NOT_AT_OWN_URL(subject, node=node_id)
    if facts.write_fault:
        return  # a driver that waits for the database looks as if it had stopped
    if observed.is_alone:
        yield findings.NO_DRIVER_NEEDED("driver")
    elif is_self:
        yield from check_driver(observed.here, probes.queue)
    elif not facts.is_driven:
        yield findings.NOT_DRIVEN(subject, node=node_id)
    elif facts.is_late:
        yield findings.DRIVER_LATE(subject, node=node_id, late=facts.late_ms)


def _write_fault(facts: Facts, subject: str) -> Finding:
    kind = findings.DATABASE_FAULTS.get(facts.write_fault, findings.DATABASE_AWAY)
    migrate = findings.migrate_command(get_config())
    return kind(subject, node=facts.node_id, problem="", migrate=migrate)


def _comparison(own: Facts, facts: Facts, subject: str) -> Iterator[Finding]:
    """What has to be the same on all nodes, except during a deploy."""
    names = {"node": facts.node_id, "theirs": facts.release, "ours": own.release}
    is_same = facts.signs_with == own.signs_with and set(facts.verifies) == set(own.verifies)
    yield (findings.SAME_SECRETS if is_same else findings.OTHER_SECRETS)(subject, **names)
    if facts.key_ids not in (None, own.key_ids):
        yield findings.OTHER_KEYS(subject, **names)
    if len({facts.approval_hash, own.approval_hash} - {None}) > 1:
        yield findings.OTHER_APPROVALS(subject, **names)
    is_same = (facts.release, facts.version) == (own.release, own.version)
    if facts.version != own.version:  # two builds may have the same number
        names["theirs"] = with_protocol(facts.release, facts.version)
        names["ours"] = with_protocol(own.release, own.version)
    yield (findings.SAME_RELEASE if is_same else findings.OTHER_RELEASE)(subject, **names)


def with_protocol(release: str, version: int) -> str:
    return _("%(release)s (protocol %(version)d)") % {"release": release, "version": version}


def _reverse_probe_finding(node_id: str, subject: str, found: ReverseProbe) -> Finding:
    names = {"node": node_id, "url": found.address, "problem": found.problem or ""}
    if found.problem is None:
        return findings.WAY_BACK_UNKNOWN(subject, **names)
    return (findings.NO_WAY_BACK if found.problem else findings.WAY_BACK)(subject, **names)

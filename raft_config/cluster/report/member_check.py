"""The findings about one member: whether it answers, what it reports, and how it differs."""

from __future__ import annotations

from collections.abc import Iterator

from django.utils.translation import gettext as _

from ...conf import ETCD
from . import findings
from .availability_check import all_halted, write_fault
from .driver_check import check_driver
from .facts import Facts
from .finding_types import Finding
from .observation import MemberOverview, Observation
from .probes import Probes, ReverseProbe
from .survey import PeerAnswer
from .wrong_databases import (
    wrong_database,
)


def check_member(observed: Observation, seen: MemberOverview, probes: Probes) -> Iterator[Finding]:
    if seen.node_id == ETCD:
        return  # the summary covers etcd, and raft_doctor queries each endpoint
    subject = observed.subject_of(seen.node_id)
    names = {"node": seen.node_id, "url": seen.member.address}
    facts = seen.facts
    if facts is None:
        yield no_answer(observed, seen.node_id, seen.member.address, seen)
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
    if seen.node_id in observed.lagging:
        yield findings.NODE_STUCK(subject, leader=observed.leader_id, **names)
    yield from check_condition(observed, facts, probes)


def no_answer(observed: Observation, node_id: str, url: str, answer: PeerAnswer) -> Finding:
    kind = findings.NODE_SILENT if answer.is_silent else findings.NODE_UNREACHABLE
    kind = findings.NODE_REFUSES if answer.refuses else kind
    lacks_leader = observed.spare_voters < 0 or not observed.own.last_log_index
    remedy = findings.START_IT if kind is findings.NODE_UNREACHABLE and lacks_leader else ""
    remedy = findings.SAME_NODE_ID if answer.other_node else remedy
    return kind(f"node {node_id}", remedy=remedy, problem=answer.problem, node=node_id, url=url)


def check_condition(observed: Observation, facts: Facts, probes: Probes) -> Iterator[Finding]:
    """The problems that a node reports about itself."""
    is_self = facts.node_id == observed.own.node_id
    subject, node_id = observed.subject_of(facts.node_id), facts.node_id
    if facts.write_fault and not is_self:  # this node's own fault is in the summary
        yield write_fault(facts, subject)
    is_in_summary = not observed.own.write_fault and facts in all_halted(observed)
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


def _comparison(own: Facts, facts: Facts, subject: str) -> Iterator[Finding]:
    """Compare the configuration that must match on all nodes, except during a deployment."""
    names = {"node": facts.node_id, "theirs": facts.release, "ours": own.release}
    is_same = facts.signs_with == own.signs_with and set(facts.verifies) == set(own.verifies)
    yield (findings.SAME_SECRETS if is_same else findings.OTHER_SECRETS)(subject, **names)
    if facts.key_ids not in (None, own.key_ids):
        yield findings.OTHER_KEYS(subject, **names)
    if len({facts.approval_hash, own.approval_hash} - {None}) > 1:
        yield findings.OTHER_APPROVALS(subject, **names)
    is_same = (facts.release, facts.version) == (own.release, own.version)
    if facts.version != own.version:  # two builds may have the same release number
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

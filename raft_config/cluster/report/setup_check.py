"""Detects mistakes in a cluster's setup. They cause other findings, so they are reported first."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from ...storage.former_database import LeftBehind
from . import findings
from .facts import Facts, left_behind_by
from .finding_types import Finding
from .member_check import no_answer
from .observation import Observation

_CONSEQUENCES: Final = {
    findings.SINGLE_NODE.code,
    findings.WAITS_FOR_PEERS.code,
    findings.NOT_A_MEMBER.code,
    findings.OTHER_CLUSTER.code,
}
"""The findings that would be misleading until the setup mistake is corrected."""


def with_mistake_first(observed: Observation, results: list[Finding]) -> list[Finding]:
    """Replace the summary in `results` with the first setup mistake, if there is one."""
    answered = {node_id: answer.facts for node_id, _, answer in observed.peers if answer.facts}
    mistakes = (
        *_other_node_ids(observed, answered),
        *_same_node_ids(observed),
        *_left_out_of_peers(observed, answered),
        *_values_left_behind(observed, answered),
    )
    if not mistakes:
        return results
    mistake = mistakes[0]
    if mistake.code == findings.OTHER_NODE_ID.code and mistake.subject == "node":
        # other findings would confuse this node with the owner of its database
        return [mistake]
    summary = replace(mistake, stops_changes=results[0].stops_changes)
    independent = [finding for finding in results if finding.code not in _CONSEQUENCES]
    others = [finding for finding in independent if finding != mistake]
    return [summary, *others]


def _other_node_ids(observed: Observation, answered: dict[str, Facts]) -> Iterator[Finding]:
    if not observed.config.has_peers:  # a single node keeps running under its original id
        return
    nodes = {observed.config.node_id: observed.own, **answered}
    for node_id, facts in nodes.items():
        if facts.node_id != node_id:
            owner = nodes.get(facts.node_id, observed.same_id_peer)
            is_second_copy = owner and owner.node_id == facts.node_id and not owner.is_blank
            remedy = ""
            if facts.is_blank and facts.members == (facts.node_id,):
                remedy = findings.DRIVER_RENAMES_IT
            elif is_second_copy or not facts.last_log_index:
                remedy = findings.NEEDS_OWN_DATABASE
            subject = "node" if facts is observed.own else f"node {node_id}"
            yield findings.OTHER_NODE_ID(subject, remedy=remedy, node=node_id, stored=facts.node_id)


def _same_node_ids(observed: Observation) -> Iterator[Finding]:
    for node_id, url, answer in observed.peers:
        is_joining = node_id in observed.outsiders or not observed.own.last_log_index
        if answer.other_node and is_joining:
            yield no_answer(observed, node_id, url, answer)


def _left_out_of_peers(observed: Observation, answered: dict[str, Facts]) -> Iterator[Finding]:
    own = observed.own
    for node_id, facts in answered.items():
        is_elsewhere = facts.members and own.node_id not in facts.members
        is_left_out = facts.peers and own.node_id not in facts.peers
        if is_elsewhere and is_left_out and facts.is_blank and facts.generation != own.generation:
            yield findings.LEFT_OUT_OF_PEERS(f"node {node_id}", node=node_id, missing=own.node_id)
    for node_id in observed.strangers:
        yield findings.LEFT_OUT_OF_PEERS("node", node=own.node_id, missing=node_id)


def _values_left_behind(observed: Observation, answered: dict[str, Facts]) -> Iterator[Finding]:
    silent = ", ".join(node_id for node_id, _, answer in observed.peers if not answer.facts)
    for facts in left_behind_by([observed.own, *answered.values()]):
        subject = observed.finding_subject(facts.node_id)
        if facts.left_behind == LeftBehind.SETTINGS:
            remedy = findings.UNLESS_PEERS_HAVE_THEM if silent else ""
            yield findings.VALUES_LEFT_BEHIND(
                subject, remedy=remedy, node=facts.node_id, nodes=silent
            )
        else:
            yield findings.FORMER_DATABASE_AWAY(subject, node=facts.node_id)

"""Waiting for a finding with a certain remedy, and for the end of all findings."""

from __future__ import annotations

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .operator import COMMAND, Operator

PATIENCE_SECONDS = 120


class PatientOperator(Operator):
    """Ignores `driver-late`: each restart causes it for half a minute, and a busy machine too."""

    def wrong(self, node_id: str) -> list[dict[str, str]]:
        return [finding for finding in super().wrong(node_id) if finding["code"] != "driver-late"]


def summary(nodes: Cluster, node_id: str) -> dict[str, str]:
    """The first finding, which says whether settings can be changed."""
    return nodes.agents[node_id].ask(doctor=True)["findings"][0]


def await_remedy(nodes: Cluster, node_id: str, code: str, words: str = "") -> str:
    """The remedy of the finding, once this node has it with these words in it."""
    operator = Operator(nodes)

    def remedy() -> str | None:
        found = [
            finding["remedy"] for finding in operator.wrong(node_id) if finding["code"] == code
        ]
        return next((remedy for remedy in found if words in remedy), None)

    try:
        return wait_for(remedy, PATIENCE_SECONDS)
    except TimeoutError:
        pytest.fail(f"No {code} with {words!r}: {operator.wrong(node_id)}")


def run_commands(nodes: Cluster, remedy: str) -> None:
    """Type each command of the remedy on the node that it names."""
    commands = COMMAND.findall(remedy)
    assert commands, remedy
    operator = Operator(nodes)
    for node_id, words in commands:
        operator.type(node_id, words)
        assert f"{words} -> 0 " in operator.did[-1], operator.did[-1]


def await_health(nodes: Cluster, value: str) -> None:
    """Wait until no node has a finding, and all have this value."""
    operator = PatientOperator(nodes)
    try:
        wait_for(operator.is_healthy, PATIENCE_SECONDS)
    except TimeoutError:
        pytest.fail(str({node_id: operator.wrong(node_id) for node_id in nodes.agents}))
    wait_for(lambda: {agent.ask()["value"] for agent in nodes.agents.values()} == {value})


def await_voters(nodes: Cluster, count: int) -> None:
    """Wait until the nodes that join have their votes."""
    wait_for(
        lambda: f"{count} of {count} voters up" in summary(nodes, "a")["text"], PATIENCE_SECONDS
    )
    wait_for(nodes.are_level)

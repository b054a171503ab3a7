"""What an operator does on real nodes: read findings and logs, type commands, edit settings."""

from __future__ import annotations

import re
from contextlib import suppress
from pathlib import Path

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import IS_POSTGRES, Cluster

REAL_NODES = [
    pytest.mark.e2e,
    pytest.mark.long,
    pytest.mark.skipif(IS_POSTGRES, reason="it copies and deletes files"),
]
SETTINGS = "tests.system.remedies.settings"

COMMAND = re.compile(r"[Oo]n node (\w+): `manage\.py ([^`]+)`")
OTHER_NODE = re.compile(r"[Rr]un `raft_doctor` on node (\w+)")
MOST_STEPS = 12


class Operator:
    """Reads the worst finding of a node, and does what its remedy says."""

    def __init__(self, nodes: Cluster) -> None:
        self.nodes = nodes
        self.did: list[str] = []

    def repair(self, first: str) -> None:
        """Follow the findings, from this node on, until every node is healthy."""
        node_id = first
        for _ in range(MOST_STEPS):
            try:
                found = wait_for(lambda node_id=node_id: self.is_healthy() or self.advice(node_id))
            except TimeoutError:
                left = [str(self.wrong(node_id)) for node_id in self.nodes.agents]
                pytest.fail("No finding says what to do:\n" + "\n".join([*self.did, *left]))
            if found is True:
                return
            node_id, finding = found
            self.did.append(f"{node_id}: {finding['code']}: {finding['text']} {finding['remedy']}")
            if other := OTHER_NODE.search(finding["remedy"]):
                node_id = other[1]
                continue
            for where, words in COMMAND.findall(finding["remedy"]):
                self.type(where, words)
        pytest.fail("It does not end:\n" + "\n".join(self.did))

    def is_healthy(self) -> bool:
        return not any(map(self.wrong, self.nodes.agents))

    def wrong(self, node_id: str) -> list[dict[str, str]]:
        found = self.nodes.agents[node_id].ask(doctor=True)["findings"]
        # W036: the demo does not add the nodes that have JOIN to the others' PEERS.
        return [
            finding
            for finding in found
            if finding["level"] != "ok" and "W036" not in finding["code"]
        ]

    def advice(self, first: str) -> tuple[str, dict[str, str]] | None:
        """The worst finding that says what to type or where to look, if need be of another node."""
        for node_id in sorted(self.nodes.agents, key=lambda node_id: node_id != first):
            for finding in self.wrong(node_id):
                if COMMAND.search(finding["remedy"]) or OTHER_NODE.search(finding["remedy"]):
                    return node_id, finding
        return None

    def type(self, node_id: str, command: str) -> None:
        """Answer what the command asks for, as one who reads it would."""
        words = command.split()
        said = self.nodes.manage(node_id, *words)
        if asked := re.search(r'--confirm "([^"]+)"|(--yes)', said.stderr):
            answer = ["--confirm", asked[1]] if asked[1] else ["--yes"]
            said = self.nodes.manage(node_id, *words, *answer)
        self.did.append(f"  {node_id}$ {command} -> {said.returncode} {said.stdout}{said.stderr}")


def await_finding(nodes: Cluster, node_id: str, code: str) -> dict[str, str]:
    """The finding, once this node has it."""
    operator = Operator(nodes)
    return wait_for(
        lambda: next(
            (finding for finding in operator.wrong(node_id) if finding["code"] == code), None
        )
    )


def refusal(nodes: Cluster, node_id: str, *words: str) -> str:
    """What a command prints that must fail, on one line."""
    ended = nodes.manage(node_id, *words)
    assert ended.returncode != 0, (words, ended.stdout)
    assert "Traceback" not in ended.stderr, ended.stderr
    return " ".join((ended.stdout + ended.stderr).split())


def edit_settings(nodes: Cluster, node_id: str, source: str) -> None:
    """Replace the last lines of a node's settings. Running processes need `nodes.deploy`."""
    (nodes.cluster.node(node_id).folder / "local_settings.py").write_text(source)


def file_of(nodes: Cluster, node_id: str) -> Path:
    return nodes.cluster.node(node_id).folder / "db.sqlite3"


def stop(nodes: Cluster, *node_ids: str) -> None:
    for node_id in node_ids:
        nodes.forget(node_id)


def start(nodes: Cluster, *node_ids: str) -> None:
    for node_id in node_ids:
        nodes.come_back(node_id)


def check(nodes: Cluster, operator: Operator, value: str) -> None:
    wait_for(nodes.are_level)
    assert {agent.ask()["value"] for agent in nodes.agents.values()} == {value}, operator.did


def change(nodes: Cluster, node_id: str, value: str) -> None:
    """Set SHOP_NAME, also during an election."""
    wait_for(lambda: "error" not in nodes.agents[node_id].ask(set=value))


def await_log(nodes: Cluster, node_id: str, text: str) -> None:
    with suppress(TimeoutError):
        wait_for(lambda: text in nodes.events(node_id))
    assert text in nodes.events(node_id), nodes.events(node_id)


def await_value(nodes: Cluster, value: str) -> None:
    wait_for(lambda: {agent.ask().get("value") for agent in nodes.agents.values()} == {value})

"""Many clients change one setting through all nodes, beside visitors. No change is tried twice."""

from __future__ import annotations

from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from tests.system.faults import verdict
from tests.system.faults.clients import Acknowledged, Clients
from tests.system.faults.registers import REGISTERS
from tests.system.faults.visitors import Visitors

from .services import Services

CHANGES = 150
NAME = REGISTERS[0]
ANSWER_SECONDS = 300
"""Longer than any queue of requests, so that the node decides each outcome."""


@dataclass(frozen=True)
class Load:
    """What came of the changes."""

    statuses: Counter[int]
    pages_served: int
    pages_unanswered: int
    violations: list[str]


def make_changes(services: Services, *, writers: int) -> Load:
    urls = {node_id: services.site_url(node_id) for node_id in services.node_ids}
    clients = Clients(urls, [NAME])
    visitors = Visitors(urls)

    def change(number: int) -> int:
        node_id = services.node_ids[number % len(urls)]
        url = f"{urls[node_id]}api/settings/{NAME}/"
        value = f"change {number:03}"
        with clients.session() as session:
            response = session.put(url, json={"value": value}, timeout=ANSWER_SECONDS)
        if response.ok:
            clients.acknowledged.append(Acknowledged(NAME, value, response.json()["index"]))
        return response.status_code

    with visitors.at_work(), ThreadPoolExecutor(writers) as pool:
        statuses = Counter(pool.map(change, range(CHANGES)))
    services.wait_until_healthy()
    # `unequal` comes first, because it waits until each node has applied the last change.
    violations = [*verdict.unequal(services), *verdict.violations(services, clients)]
    violations += visitors.wrong
    return Load(statuses, len(visitors.visits), len(visitors.unanswered), violations)

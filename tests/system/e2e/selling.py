"""Commands for the demo's own state machine, the stock of its goods, and what became of them."""

from __future__ import annotations

from benchmarks.nodes import wait_for

from .databases import rows
from .growing import Cluster

BREAD = "Rye bread"
AT_FIRST = 12
"""How many there are of each article before the first sale."""

SALES = """
    select "index", request_id, result from raft_config_answeredrequest
    where result <> '' order by "index"
"""

Sales = list[tuple[int, str, str]]


def sale(article: str = BREAD, count: int = 1, **more: object) -> dict[str, object]:
    """What an agent is asked to sell some; `more` is for `replicate`."""
    arguments = {"machine": "stock", "command": {"article": article, "count": count}, **more}
    return {"call": "raft_config.replicate", "arguments": arguments}


def sell(nodes: Cluster, node_id: str, article: str = BREAD, count: int = 1) -> int:
    """Sell some on this node; return how many are left."""
    answer = nodes.agents[node_id].ask(**sale(article, count, timeout_seconds=30))
    assert "error" not in answer, answer
    left: int = answer["result"]
    return left


def sales(nodes: Cluster, node_id: str) -> Sales:
    """What this node has applied: the index, request id and result of each sale, in order."""
    return rows(nodes, node_id, SALES)


def stock(nodes: Cluster, node_id: str) -> dict[str, int]:
    return dict(rows(nodes, node_id, "select article, left from demo_site_stockitem"))


def all_have_sold_the_same(nodes: Cluster) -> None:
    """Wait until every node has applied everything; compare what became of each sale."""
    wait_for(nodes.are_level)
    expected = sales(nodes, "a"), stock(nodes, "a")
    assert all(expected)
    for node_id in nodes.agents:
        assert (sales(nodes, node_id), stock(nodes, node_id)) == expected

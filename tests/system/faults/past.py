"""A fault that needs a cluster with a past: one that began as a single site, and has grown."""

from __future__ import annotations

from collections.abc import Iterator

from benchmarks.nodes import wait_for

from .cluster import FaultyCluster
from .operating import removed
from .registry import Proof, fault

FIRST = "a"

MEMBERS = "select node_id from raft_config_member"


@fault(
    "first node replaced, and cut off while it catches up",
    seconds=6,
    grown=True,
    empties_a_node=True,
)
def first_node_replaced(cluster: FaultyCluster) -> Iterator[Proof]:
    """The entries that it has by then name it as the only voter. It must not elect itself."""
    others = [node_id for node_id in cluster.node_ids if node_id != FIRST]
    cluster.kill(FIRST)
    wait_for(lambda: cluster.leader() in others)
    wait_for(lambda: removed(cluster, FIRST), 90)

    def has_entries() -> bool:
        state = cluster.states().get(FIRST)
        return state is not None and state.last_log_index > 0

    def proof() -> str:
        if not suffered() or cluster.rows(FIRST, MEMBERS) != [(FIRST,)]:
            return ""
        index = cluster.states()[FIRST].last_log_index
        return f"{FIRST} was cut off at index {index}, where it is the only member"

    pairs = cluster.between([FIRST], others)
    with cluster.links.ruled(pairs, {"drop": 1.0}, when=has_entries) as suffered:
        cluster.renew(FIRST)
        wait_for(has_entries, 90)
        yield proof

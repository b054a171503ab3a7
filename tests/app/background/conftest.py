"""The driver's tests use the nodes of tests/app/cluster."""

from ..cluster.conftest import leader, node, peers, raft_settings

__all__ = ["leader", "node", "peers", "raft_settings"]

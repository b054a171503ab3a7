"""What this process measures for Prometheus; nothing, if `prometheus_client` is not installed.

Each process measures for itself. If PROMETHEUS_MULTIPROC_DIR is set before they start, the library
adds up all processes of the machine. `metrics` has the figures that come from the database.
"""

from __future__ import annotations

from importlib import import_module
from importlib.util import find_spec
from typing import Any, Final

BUCKETS: Final = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
"""In seconds, from a commit on a fast disk to a write that has timed out."""


class _Nothing:
    """A stand-in for each metric when `prometheus_client` is not installed."""

    def labels(self, *_values: Any) -> _Nothing:
        return self

    def inc(self) -> None:
        pass

    def observe(self, amount: float) -> None:
        pass


IS_AVAILABLE: Final = find_spec("prometheus_client") is not None
_LIBRARY: Final[Any] = import_module("prometheus_client") if IS_AVAILABLE else None

REGISTRY: Final[Any] = _LIBRARY.CollectorRegistry() if _LIBRARY else None
"""A separate registry, because the project decides where its other metrics are exposed."""


def _histogram(name: str, description: str, *labels: str) -> Any:
    if not _LIBRARY:
        return _Nothing()
    return _LIBRARY.Histogram(name, description, labels, registry=REGISTRY, buckets=BUCKETS)


def _counter(name: str, description: str, *labels: str) -> Any:
    if not _LIBRARY:
        return _Nothing()
    return _LIBRARY.Counter(name, description, labels, registry=REGISTRY)


WRITES: Final = _histogram(
    "raft_config_write_seconds",
    "From the call to the value applied on this node, by how it ended.",
    "outcome",
)
REPLICATIONS: Final = _histogram(
    "raft_config_replication_seconds", "As leader, from the entry stored to the entry applied."
)
_COMMITS: Final = _histogram(
    "raft_config_commit_seconds",
    "A transaction over the node's row; those with flush=yes wait for the disk.",
    "flush",
)
COMMITS: Final = {True: _COMMITS.labels("yes"), False: _COMMITS.labels("no")}
LATENESS: Final = _histogram(
    "raft_config_tick_lateness_seconds", "How much later than planned the driver ticked."
)
CAMPAIGNS: Final = _counter("raft_config_campaigns", "Elections that this node began.")
RPC_ERRORS: Final = _counter(
    "raft_config_rpc_errors", "Messages to a peer without a usable answer.", "peer", "reason"
)

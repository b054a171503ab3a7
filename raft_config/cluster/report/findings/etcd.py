"""What raft_doctor finds out about etcd."""

from __future__ import annotations

from typing import Final

from ....exceptions import noop
from ..finding_types import error, ok

ETCD_ENDPOINT: Final = ok("etcd-endpoint", noop("%(url)s: %(state)s"))
ETCD_ENDPOINT_FAILS: Final = error(
    "etcd-endpoint-fails",
    noop("%(url)s: %(state)s %(problem)s"),
    noop(
        "Check `etcdctl endpoint health` and `etcdctl endpoint status`, or correct ENDPOINTS in "
        "RAFT_CONFIG['ETCD']."
    ),
)
"""One endpoint of etcd does not answer, or has an alarm; the node uses the others. `alarm:NOSPACE`
is [the quota](#with-etcd), and stops all changes. Do not restart another member of etcd meanwhile.
"""
ETCD_LAG: Final = ok("etcd-lag", noop("This node is %(lag)d of %(tail)d entries behind etcd."))
ETCD_LAG_UNKNOWN: Final = error(
    "etcd-lag-unknown",
    noop("It is not known how far this node is behind etcd. %(problem)s"),
    noop("Correct what the message names. The node then catches up by itself."),
)
"""This follows from `etcd-down`."""

"""Databases that cannot be trusted: the node needs to join again, without losing a setting."""

from __future__ import annotations

from typing import Final

from ....exceptions import noop
from ..finding_types import error

OLDER_COPY: Final = error(
    "older-copy",
    noop(
        "The database of node %(node)s is an older copy of itself. It may lack votes and changes, "
        "so the node takes no part in the cluster."
    ),
    stops_changes=True,
)
"""A backup, a snapshot of the machine or a lagging PostgreSQL standby took the place of the
node's database. `raft_doctor` names the next step for the situation. Do not delete the database,
and do not restore an even older one: other nodes may need it.
"""
DATABASE_REPLACED: Final = error(
    "database-replaced",
    noop("Node %(node)s does not have the database that the members expect, so they refuse it."),
)
"""The node's database was deleted, emptied or restored from another node. `raft_doctor` names
the next step for the situation. Do not copy the database of another node.
"""
OTHER_CLUSTER: Final = error(
    "other-cluster",
    noop(
        "Node %(node)s belongs to another cluster, created by a restore, a recovery or different "
        "PEERS. Its log ends at index %(theirs)d, the log of this node at %(ours)d."
    ),
    noop(
        "Compare the settings of both nodes, and decide which cluster to keep: after a restore, "
        "normally that of the node where you ran `raft_restore`. On each node of the other one, "
        "run `raft_recover --join` with the URL of a node to keep. It says so if the node has to "
        "be removed there first."
    ),
)
"""Each cluster accepts changes of its own, and they never mix. Do not run `raft_recover --join`
before you know which settings are right: the node that joins gives up its own.
"""
UNKNOWN_CHANGES: Final = error(
    "unknown-changes",
    noop("Node %(node)s has stored changes that the leader does not have."),
    noop(
        "Do not remove node %(node)s: it may have the only copy. Run `raft_doctor` on it, and "
        "follow its findings first."
    ),
)
"""Most databases were lost, and the nodes without them have elected a leader. Do not remove this
node, and do not let it join again.
"""
DISAGREEMENT: Final = error(
    "disagreement",
    noop("Nodes have applied different changes (%(nodes)s)."),
    noop(
        "Back up each of them with `raft_backup --local FILE`. Then run `raft_verify --local` on "
        "each: it fails on the one that is wrong."
    ),
)
"""A database was damaged, or changed by hand. Do not restart or remove a node before
`raft_verify` says which one is wrong.
"""

MACHINE_DIFFERS: Final = error(
    "machine-differs",
    noop("At index %(index)d, the state machine %(machine)s has another state on: %(nodes)s."),
    noop(
        "Find out what changed its tables there, or what `apply` does differently. Then, for each "
        "of these nodes: `raft_members remove` on another node, and `raft_recover --join` on it."
    ),
)
"""The node gives other answers to commands than most others. A deployment that changes the format
of `snapshot()` shows this too, until a minute after its end. Do not correct rows by hand while
commands arrive.
"""
NO_COMMON_STATE: Final = noop(
    "It is not clear which state is right. Correct `apply` if it uses the clock, chance or "
    "automatic keys. Then run `raft_backup --local FILE` on the node that is right, and restore "
    "the cluster from that file."
)

REJOIN: Final = noop(
    "On node %(leader)s: `manage.py raft_members remove %(node)s`. Then on node %(node)s: "
    "`manage.py raft_recover --join %(url)s`"
)
REMOVE_NEWCOMER: Final = noop(
    "On node %(leader)s: `manage.py raft_members remove %(node)s`. Node %(node)s then joins by "
    "itself, if its driver runs."
)
REJOIN_AFTER_RECOVERY: Final = noop(
    "On node %(own)s: `manage.py raft_recover --join %(url)s`. It backs up the node's settings "
    "before it deletes them."
)
LEADER_FIRST: Final = noop(
    "The other nodes need a leader first: run `raft_doctor` on node %(survivor)s, and follow it."
)
GO_ON_WITH_COPY: Final = noop(
    "If other nodes have joined this one since the copy was made, run `raft_doctor` on one of "
    "them, and follow it. Otherwise, to continue with the copy, on node %(node)s: `manage.py "
    "raft_recover`"
)

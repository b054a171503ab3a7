"""Whether settings can be changed. Every report begins with one of these findings."""

from __future__ import annotations

from typing import Final

from ....exceptions import noop
from ..finding_types import error, ok, unknown, warning

QUORUM: Final = ok(
    "quorum", noop("%(up)d of %(voters)d voters up: %(spare)d more may be lost before writes stop.")
)
NO_SPARE_VOTER: Final = ok(
    "no-spare-voter", noop("%(up)d of %(voters)d voters up: one more loss stops writes.")
)
SINGLE_NODE: Final = ok(
    "single-node", noop("This site runs alone, and its settings can be changed.")
)
LEADER_SLOW: Final = warning(
    "leader-slow",
    noop(
        "Node %(leader)s leads, but does not answer in time, so it is not known which other nodes "
        "are up."
    ),
    noop(
        "Check what keeps node %(leader)s busy. To let another node lead, on node %(leader)s: "
        "`manage.py raft_transfer`"
    ),
)
"""Settings may still be changed. Do not restart several nodes at once."""
NO_QUORUM: Final = error(
    "no-quorum",
    noop("%(up)d of %(voters)d voters up: no change can be made until more are back."),
    noop(
        "Start the nodes that are down (%(down)s). They may have changes that no other node has, "
        "and a recovery loses those. Only if they are lost for good, on node %(survivor)s: "
        "`manage.py raft_recover`"
    ),
    stops_changes=True,
)
"""Pages keep showing the last values; only changes wait. Do not run `raft_recover` while the other
nodes can still be started: changes that only they have would be lost.
"""
NO_LEADER: Final = error(
    "no-leader",
    noop("%(up)d of %(voters)d voters up, but none of them leads yet."),
    noop(
        "An election takes a few seconds. If there is no leader after that, check that a driver "
        "runs on each node."
    ),
    stops_changes=True,
)
"""Pages keep showing the last values; only changes wait. Do not run `raft_recover`: the nodes are
all there.
"""
REFUSED_BY_MEMBERS: Final = error(
    "refused-by-members",
    noop(
        "Messages between this node and others (%(nodes)s) are refused, so no change can be made "
        "from here."
    ),
    noop(
        "Correct the cause that the findings about those nodes name, such as a secret that differs "
        "or a wrong clock. The cluster may be healthy without this node."
    ),
    stops_changes=True,
)
"""The usual causes are a secret, a clock, a certificate, a proxy or `ALLOWED_HOSTS`. Do not delete
the database of this node.
"""
MAY_BE_BEHIND: Final = unknown(
    "may-be-behind",
    noop(
        "The site still reads its settings. But this node cannot know whether they are the latest: "
        "it has been out of contact since %(since)s."
    ),
    noop("It catches up by itself when the other findings are solved."),
)
"""The other nodes may have changed a setting while this one was down or cut off. Do not take its
values for the latest ones, for a backup or a recovery.
"""
BEHIND: Final = error(
    "behind",
    noop(
        "This node serves old values: the cluster has gone on without it. They were last known to "
        "be current at %(since)s."
    ),
    noop("It catches up by itself when the other findings are solved."),
)
"""`health/values` answers 503 while a node with newer values is there for the visitors. Do not take
its values for a backup or a recovery.
"""
RECOVER: Final = noop(
    "The other nodes have lost their databases, or have older copies of them. Node %(survivor)s "
    "has the most complete log; changes that it lacks are lost. On node %(survivor)s: "
    "`manage.py raft_recover`"
)
NOTHING_LOST: Final = noop(
    "Enough nodes answer, but too few of them take part. See the other findings."
)
NOTHING_TO_RECOVER: Final = noop(
    "Start the nodes that are down (%(down)s). No other node has any settings. Only if they are "
    "lost for good, restore a backup with `raft_restore`."
)
ETCD_ANSWERS: Final = ok("etcd", noop("etcd keeps the log and answers; this node follows it."))
ETCD_DOWN: Final = error(
    "etcd-down",
    noop("This node cannot follow etcd, so no change can be made from here. %(problem)s"),
    noop(
        "Check etcd with `etcdctl endpoint health`, and RAFT_CONFIG['ETCD'] on this node. If both "
        "are in order, the log of this node's driver says what to do."
    ),
    stops_changes=True,
    is_problem_a_detail=True,
)
"""etcd is down, refuses the login, or no longer has the log that this node followed: see
[etcd](#with-etcd). Do not delete the node's database: it may be the only copy.
"""
MOVE_UNFINISHED: Final = error(
    "move-unfinished",
    noop("Node %(node)s has not finished a move between engines."),
    noop(
        "Run the same `raft_config move` on every node that has not moved yet, with the old "
        "ENGINE. Then set the new ENGINE on every node, and restart its processes."
    ),
    stops_changes=True,
)
"""Pages keep showing the last values. See [the steps of a move](../cluster/etcd.md#move-to-etcd),
and how to cancel one. Do not run `raft_recover`, and do not remove a member.
"""

LEADER: Final = ok("leader", noop("Node %(leader)s leads term %(term)d."))

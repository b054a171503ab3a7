"""Mistakes in setting up a cluster, or in growing from one server."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ....exceptions import noop
from ..finding_types import error

VALUES_LEFT_BEHIND: Final = error(
    "values-left-behind",
    noop(
        "The database of node %(node)s has no settings, but its former database, `default`, has. "
        "So the node serves the defaults."
    ),
    noop(
        "Run `raft_backup FILE` there with the Django settings from before the node got its own "
        "database. Then, with the present ones and on that node only: `raft_restore FILE --replace`"
    ),
)
"""`RAFT_CONFIG["DATABASE"]` was changed, which copies nothing. No cluster is founded meanwhile. Do
not change a setting first: the new database would then count as the right one.
"""
UNLESS_PEERS_HAVE_THEM: Final = noop(
    "If the nodes that do not answer (%(nodes)s) have the settings, see the findings about them. "
    "Otherwise run `raft_backup FILE` on node %(node)s with the Django settings from before it got "
    "its own database. Then, with the present ones: `raft_restore FILE --replace`"
)
FORMER_DATABASE_AWAY: Final = replace(
    VALUES_LEFT_BEHIND,
    text=noop(
        "The database of node %(node)s has no settings, and its database `default`, which may have "
        "them, does not answer."
    ),
    remedy=noop("Start that database, or correct its entry in DATABASES."),
)
OTHER_NODE_ID: Final = error(
    "other-node-id",
    noop("Node %(node)s has the database of node %(stored)s."),
    noop(
        "A node keeps its first id. If that machine was node %(stored)s, write %(stored)s instead "
        "of %(node)s in its NODE_ID, and for its URL in the PEERS of every node. Then restart "
        "them. If it is a new machine, it needs an empty database of its own."
    ),
    stops_changes=True,
)
"""A single server has the id `node`, unless you gave it another. A new machine may also have a copy
of the old server's database, or share it. Do not empty a database that has the only copy of the
settings.
"""
NEEDS_OWN_DATABASE: Final = noop(
    "Stop node %(node)s, give it an empty database of its own, run `migrate` for that, and start "
    "it again. Do not delete a database that the site or another node uses."
)
DRIVER_RENAMES_IT: Final = noop(
    "It has no settings, so its driver renames it: start `raft_node` there. If that refuses, give "
    "the node an empty database of its own."
)
LEFT_OUT_OF_PEERS: Final = error(
    "left-out-of-peers",
    noop(
        "The PEERS of node %(node)s do not name node %(missing)s, although that node names it. So "
        "they do not form one cluster."
    ),
    noop(
        "Give every node the same PEERS, with node %(missing)s, and restart them. Then run "
        "`raft_doctor` again."
    ),
)
"""New nodes that leave out the old server found a cluster of their own. Do not send visitors to
them, and do not change a setting there: they have the defaults.
"""
SAME_NODE_ID: Final = noop(
    "If the machine at %(url)s is meant to be node %(node)s, correct its NODE_ID, restart it, and "
    "run `raft_doctor` there. Otherwise correct the URL of node %(node)s."
)
NODE_ID_IS_TAKEN: Final = noop(
    "This database is empty, so two machines have the NODE_ID %(node)s. Give this machine another "
    "NODE_ID and an empty database. Run `migrate` on that database, and restart this node."
)
SEE_THE_REFUSAL: Final = noop(
    "Node %(refusing)s is running, but messages are refused. The next finding says what to correct."
)

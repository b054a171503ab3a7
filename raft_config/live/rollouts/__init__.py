"""Roll-outs: a new value goes to more and more visitors, and is taken back if it fails more often.

A roll-out is a part of its setting's stored text, beside the conditions (`rollout`). So it follows
the setting through a rename, a snapshot, a backup and a move to etcd, and any other change of the
setting ends it. Each step, pause and take-back is an ordinary change that expects the index of the
one before (`changes`): of several nodes and people who try at once, one succeeds.

    request   notes in memory which value it has read, and how it has ended    (counting)
    process   adds that to its node's tally, every few seconds                 (batch)
    node      fetches the tallies of the others, asks the `guard`, and acts    (cluster.rollouts)

Counts never enter the log. Each node judges for itself, so the guard does not depend on which node
leads.
"""

from collections.abc import Callable
from typing import Final

on_count: Final[list[Callable[[], None]]] = []
"""Called when a request first reads a watched setting, to start the job that stores the counts."""

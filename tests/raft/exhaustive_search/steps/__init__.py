"""One file for each kind of step. `kind.py` says what such a file can add to a search."""

from __future__ import annotations

from ..bounds import Bounds
from .additions import Additions
from .drains import Drains
from .elections import Elections
from .fetches import Fetches
from .forwards import Forwards
from .joining import Joining
from .kind import StepKind
from .older_copies import OlderCopies
from .proposals import Proposals
from .reads import Reads
from .recovery import Recovery
from .rejoining import Rejoining
from .removals import Removals
from .replication import Replication
from .rest import Resting
from .restarts import Restarts
from .snapshots import Snapshots
from .timeouts import Timeouts
from .transfers import Transfers
from .wipes import Wipes


def kinds_of_steps(bounds: Bounds) -> list[type[StepKind]]:
    is_used = {
        Elections: True,
        Replication: True,
        Proposals: bounds.proposals,
        Timeouts: bounds.timeouts,
        Restarts: bounds.restarts,
        Snapshots: bounds.snapshots,
        Removals: bounds.removals,
        Additions: bounds.additions,
        Reads: bounds.reads,
        Forwards: bounds.forwards,
        Transfers: bounds.transfers,
        Drains: bounds.drains,
        Resting: bounds.rest,
        Fetches: bounds.fetches,
        Wipes: bounds.wipe,
        OlderCopies: bounds.older_copy,
        Recovery: bounds.recovery,
        Rejoining: bounds.rejoining,
        Joining: bounds.joining,
    }
    return [kind for kind in is_used if is_used[kind]]

"""The searches. docs/design/reliability.md has the sizes of the large ones."""

from __future__ import annotations

from dataclasses import replace

from raft_config.core.configuration import FIRST_VERSION
from raft_config.core.messages import RequestTermResponse

from .bounds import Bounds, OlderCopy, Start, Wipe


def founded(**bounds: object) -> Bounds:
    return Bounds(start=Start.FOUNDED, **bounds)


# A command is replicated like any other entry. The searches of members leave commands out, and use
# the few entries that they can afford for changes.
_MEMBERS = founded(terms=3, entries=3, batch=5, proposals=False)
# A deposed leader can miss a change only if its successor has room for a no-op and a command.
_READS = founded(terms=2, entries=3, reads=True)

# With incarnations, a founded cluster starts with two entries, a grown one with six, and a
# regrown one with eight. Rejoining takes three more.
_WIPE = founded(terms=3, entries=4, batch=2, wipe=Wipe.AT_ANY_TIME)
_FOUNDING = Bounds(terms=3, entries=4, batch=2, proposals=False, wipe=Wipe.ONCE_KNOWN_TO_ALL)
_REJOINING = replace(_WIPE, version=FIRST_VERSION, proposals=False, rejoining=True)
_GROWN = replace(_REJOINING, start=Start.GROWN, entries=10)
# Just enough for a to be replaced, to replay its time alone, and to campaign.
_REPLAY = replace(_GROWN, entries=9, batch=3, candidates="ab")
_COPY = founded(terms=2, entries=4, batch=4, older_copy=OlderCopy.HEARS_THE_AWARE)
_RECOVERY = Bounds(
    terms=3,
    entries=4,
    batch=4,
    chunk_bytes=100,
    version=FIRST_VERSION,
    recovery=True,
    rejoining=True,
)
_JOINING = Bounds(
    start=Start.TWO_GENERATIONS,
    terms=4,
    candidates="ac",
    entries=10,
    batch=3,
    chunk_bytes=100,
    version=FIRST_VERSION,
    proposals=False,
    joining=True,
)

SMALL = {
    "elections": Bounds(terms=2, entries=2),
    "timeouts": founded(terms=2, entries=2, timeouts=True),
    "late message": founded(terms=1, entries=2, late_message=True),
    "restarts": Bounds(terms=2, entries=1, restarts=True),
    "snapshots": founded(terms=1, entries=2, snapshots=True),
    "removals": founded(terms=2, entries=3, proposals=False, removals=True),
    "additions": Bounds(terms=1, entries=4, batch=4, proposals=False, additions=True),
    "reads": replace(_READS, batch=2),
    "reads and restarts": replace(_READS, terms=1, entries=2, restarts=True),
    "forwards": founded(terms=2, entries=3, batch=2, forwards=True),
    "transfers": founded(terms=2, entries=2, transfers=True),
    "drains": founded(terms=2, entries=1, transfers=True, drains=True),
    "rest": founded(terms=2, entries=2, proposals=False, rest=True),
    "fetches": founded(terms=2, entries=2, fetches=True),
    "wipe": replace(_WIPE, terms=2, entries=3, batch=4),
    "rejoining a grown cluster": _REPLAY,
    "older copy": replace(_COPY, entries=3, candidates="c"),
    "older copy of a resting leader": replace(_COPY, nodes=2, terms=1, entries=3, rest=True),
    "recovery": replace(_RECOVERY, start=Start.FOUNDED, entries=5, proposals=False),
    "joining during a restore": _JOINING,
}
"""For `make test`."""

LARGE = {
    "elections": Bounds(terms=4, entries=3),
    "timeouts": Bounds(terms=3, entries=2, timeouts=True),
    "late message": Bounds(terms=3, entries=2, batch=2, late_message=True),
    "restarts": Bounds(terms=3, entries=2, restarts=True),
    "snapshots": Bounds(terms=2, entries=3, snapshots=True),
    "snapshots and timeouts": founded(terms=2, entries=3, snapshots=True, timeouts=True),
    "snapshots, restarts and late message": founded(
        terms=1, entries=2, snapshots=True, restarts=True, late_message=True
    ),
    "removals": replace(_MEMBERS, nodes=4, removals=True),
    "removals and additions": replace(_MEMBERS, entries=5, removals=True, additions=True),
    "removals and restarts": replace(_MEMBERS, removals=True, restarts=True),
    "removals and snapshots": replace(_MEMBERS, removals=True, snapshots=True),
    # Five nodes have too many states to start empty, or to let all of them campaign.
    "late acknowledgement": Bounds(
        start=Start.PREPARED, nodes=5, terms=4, candidates="ae", entries=2, batch=2, proposals=False
    ),
    "reads": Bounds(terms=3, entries=3, reads=True),
    "reads and late message": replace(_READS, late_message=True),
    "reads, restarts and late answer": replace(
        _READS, restarts=True, late_message=True, late_type=RequestTermResponse
    ),
    "reads and removals": replace(_MEMBERS, nodes=4, terms=2, entries=4, removals=True, reads=True),
    "forwards": Bounds(terms=4, entries=3, forwards=True),
    "forwards and restarts": founded(terms=2, entries=3, forwards=True, restarts=True),
    "transfers and drains": founded(terms=3, entries=3, transfers=True, drains=True),
    "transfers and late message": founded(terms=3, entries=2, transfers=True, late_message=True),
    "transfers and restarts": founded(terms=2, entries=2, transfers=True, restarts=True),
    "rest and restarts": founded(terms=2, entries=2, rest=True, restarts=True),
    "rest and late message": founded(terms=2, entries=2, rest=True, late_message=True),
    "fetches, snapshots and late message": founded(
        terms=1, entries=3, fetches=True, snapshots=True, late_message=True
    ),
    "wipe": _WIPE,
    "wipe while founding": _FOUNDING,
    "wipe and late message": replace(_WIPE, entries=3, batch=4, late_message=True),
    "wipe, reads and transfers": replace(_WIPE, reads=True, transfers=True),
    "rejoining": replace(_REJOINING, entries=7),
    "rejoining and late message": replace(
        _REJOINING, terms=2, entries=5, batch=8, late_message=True
    ),
    "rejoining, reads and transfers": replace(
        _REJOINING, terms=2, entries=5, batch=5, proposals=True, reads=True, transfers=True
    ),
    "rejoining a grown cluster": _GROWN,
    "rejoining a grown cluster, and restarts": replace(_REPLAY, restarts=True),
    "rejoining a grown cluster, and snapshots": replace(_REPLAY, snapshots=True),
    "rejoining a regrown cluster": replace(_REJOINING, start=Start.REGROWN, entries=12),
    "rejoining from an old snapshot, and restarts": replace(
        _REJOINING,
        start=Start.REPLACED,
        terms=4,
        candidates="ac",
        entries=11,
        batch=10,
        restarts=True,
    ),
    "older copy with the file": replace(
        _COPY, terms=3, entries=3, older_copy=OlderCopy.WITH_THE_FILE
    ),
    "older copy": _COPY,
    "older copy and late message": replace(_COPY, entries=3, candidates="c", late_message=True),
    "older copy, reads and transfers": replace(_COPY, entries=3, reads=True, transfers=True),
    "older copy, rest and fetches": replace(_COPY, entries=3, rest=True, fetches=True),
    "recovery": replace(_RECOVERY, start=Start.FOUNDED, entries=6),
    "recovery while founding": replace(_RECOVERY, proposals=False),
    "joining during a restore, restarts and late message": replace(
        _JOINING, restarts=True, late_message=True
    ),
}
"""For `.ci/more orders`."""

_WAITING = replace(_FOUNDING, founders_wait=True)

UNSAFE = {
    "a wipe in the first second": replace(_WAITING, wipe=Wipe.AT_ANY_TIME),
    "a member has missed the first second": replace(_WAITING, wipe=Wipe.ONCE_COMMITTED),
    "a copy hears an unaware member": replace(_COPY, older_copy=OlderCopy.HEARS_ANYONE),
    "a leader's copy is a moment old": replace(_COPY, fresh_copy=True),
    "a copy saves before it hears anyone": replace(_COPY, entries=3, snapshots=True),
}
"""Each breaks one assumption of architecture.md, so the unchanged core fails it."""

LATE_FORWARD = Bounds(
    start=Start.DIVERGED,
    nodes=5,
    terms=3,
    candidates="a",
    entries=3,
    batch=2,
    proposals=False,
    forwards=True,
)
"""The unchanged core fails this search too, with a false alarm: see test_large.py."""

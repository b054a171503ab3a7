"""What became of the commands for `machines`: each took effect once, in the order of real time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .observed import ObservedCluster

ARTICLE = "Ticket"
COUNTS = {
    "tally": "select data from raft_config_machinestate where name = 'tally'",
    "stock": f"""select "left" from demo_site_stockitem where article = '{ARTICLE}'""",  # noqa: S608
}


@dataclass(frozen=True, slots=True)
class Ticket:
    """A command that a client has sent; `number` is None if its outcome is unknown."""

    machine: str
    number: int | None
    invoked_at: int
    returned_at: int


def counted(cluster: ObservedCluster, machine: str) -> dict[str, int]:
    """How many tickets each node has handed out, by its database."""
    found = {node_id: cluster.rows(node_id, COUNTS[machine]) for node_id in cluster.node_ids}
    return {node_id: int(rows[0][0]) if rows else 0 for node_id, rows in found.items()}


def miscounted(tickets: Sequence[Ticket], before: int, counts: dict[str, int]) -> Iterator[str]:
    """What is wrong with these tickets of one state machine, which had counted `before`."""
    known = sorted(
        (ticket for ticket in tickets if ticket.number), key=lambda ticket: ticket.number
    )
    for number, times in Counter(ticket.number for ticket in known).items():
        if times > 1:
            yield f"ticket {number} was handed out {times} times"
    latest_begin = -1
    for ticket in known:
        if ticket.returned_at < latest_begin:
            yield f"ticket {ticket.number} was handed out before a lower one was asked for"
        latest_begin = max(latest_begin, ticket.invoked_at)
    least = max([before + len(known), *(ticket.number for ticket in known)])
    most = before + len(tickets)
    if len({*counts.values()}) > 1 or not all(least <= count <= most for count in counts.values()):
        yield f"the nodes have counted {counts}, instead of one number from {least} to {most}"

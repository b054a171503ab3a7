"""Raft as a pure function: no clock, no randomness, no input or output.

    step(state, event, *, log, settings, now, jitter) -> (new_state, effects)

What Raft does. Several nodes each keep a copy of one log, a numbered list of commands. If all logs
hold the same commands in the same order, all nodes arrive at the same values. Raft keeps the logs
the same while nodes crash and messages are lost, delayed, duplicated or reordered:

- Time is divided into *terms*, numbered 1, 2, 3 ... In each term the nodes elect at most one
  *leader*. Each node has one vote per term, and a leader needs the votes of a majority.
- Only the leader adds to the log. It sends its new entries to the other nodes, the *followers*.
- An entry is *committed* once a majority has stored it. It is then never lost: any two majorities
  share a node, and that node votes for nobody whose log is less complete than its own.
- Committed entries are *applied*, in order, to the state machine of each node.

All of this rests on one condition: a node never forgets its term, its vote or its entries, not even
when it crashes. So a step returns what must be stored, and its messages may be sent only once that
is stored (`effects`). A database that has forgotten something is excluded (`fencing`).

Why a function. All that a node knows is in `NodeState`, so each of its processes can take
the next step, and a simulator can try millions of steps in any order that a network can produce.

Where to read. Start with the values: `configuration`, `log`, `messages`, `state`; then the input
and output: `events`, `effects`. Each subject of the paper has a module: `roles`, `election`,
`replication`, `commit`, `snapshot`, `membership`, `transfer`, `read_index`; `rest` and `replay` are
not from the paper. `raft.step` calls them with one shared `step_context`. `pipeline` steps an event
and stores the result, and `coalescing` decides which messages can be delayed. `encoding` writes
these values as JSON. Only the standard library and `exceptions` are imported.

"Raft §5.2" cites the extended paper by Ongaro and Ousterhout, "thesis §6.4" Ongaro's dissertation.
docs/design/architecture.md lists where this implementation differs, and why.
"""

from typing import TYPE_CHECKING

from .._lazy import exports

if TYPE_CHECKING:
    from .configuration import Configuration, Member, initial_configuration
    from .raft import next_deadline, step
    from .settings import RaftSettings
    from .state import NodeState, new_node

__all__ = [
    "Configuration",
    "Member",
    "NodeState",
    "RaftSettings",
    "initial_configuration",
    "new_node",
    "next_deadline",
    "step",
]

# Lazy, because every process of a site needs `RaftSettings`, and few of them step a node.
__getattr__ = exports(
    __name__,
    {
        ".configuration": ("Configuration", "Member", "initial_configuration"),
        ".raft": ("next_deadline", "step"),
        ".settings": ("RaftSettings",),
        ".state": ("NodeState", "new_node"),
    },
)

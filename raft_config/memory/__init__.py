"""A complete node without Django, in memory.

The core makes the decisions, but it stores and sends nothing. A runtime has to provide a storage, a
state machine, a network and a clock, and this package holds a simple version of each:

    MemoryNode          steps an event, saves the result, and only then sends
    MemoryStorage       loses in a crash what was not saved durably, like a machine without power
    MemoryStateMachine  the settings in dicts
    MemoryNetwork       delivers messages; its time passes only while it runs, so nothing waits

The tests and the simulator use them, and so can a program that embeds the core:
docs/design/architecture.md shows how.
"""

from .network import MemoryNetwork
from .node import Listener, MembersProvider, MemoryNode, Network, Ticket
from .storage import MemoryLog, MemoryStateMachine, MemoryStorage, StateMachine

__all__ = [
    "Listener",
    "MembersProvider",
    "MemoryLog",
    "MemoryNetwork",
    "MemoryNode",
    "MemoryStateMachine",
    "MemoryStorage",
    "Network",
    "StateMachine",
    "Ticket",
]

"""All faults by name: each module enters its own."""

from . import clocks, commands, copies, databases, flushes, networks, operating, past, processes
from .registry import FAULTS, Fault

__all__ = [
    "FAULTS",
    "Fault",
    "clocks",
    "commands",
    "copies",
    "databases",
    "flushes",
    "networks",
    "operating",
    "past",
    "processes",
]

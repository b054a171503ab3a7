"""A node compacts its log. A leader then sends its snapshot in chunks."""

from __future__ import annotations

from collections.abc import Iterator

from raft_config.core.events import TakeSnapshot

from ..node import Node
from .kind import StepKind


class Snapshots(StepKind):
    def events(self, node: Node) -> Iterator[TakeSnapshot]:
        yield TakeSnapshot()

"""A fault during the transfer of a snapshot costs a few messages, however many chunks follow."""

import math
from dataclasses import replace

import pytest

from raft_config.core import RaftSettings
from raft_config.core.events import Propose
from raft_config.core.messages import InstallSnapshot, InstallSnapshotResponse

from ..core.cluster import put
from .world import World

SETTINGS = RaftSettings(snapshot_entries=2, trailing_entries=0, snapshot_chunk_bytes=50)
DELAY_SECONDS = 0.02
FAULTY_NUMBERS = (3, 9, 20)


class TransferWorld(World):
    """A calm world, except that three messages of one kind arrive after each of `delays`."""

    def __init__(self, kind, delays):
        super().__init__(seed=1, node_count=0)
        self.kind = kind
        self.delays = delays
        self.is_calm = True
        self.knobs = replace(self.knobs, settings=SETTINGS)

    def carry(self, envelope):
        name = type(envelope.message).__name__
        self.counts[name] += 1
        is_faulty = isinstance(envelope.message, self.kind) and self.counts[name] in FAULTY_NUMBERS
        for delay in self.delays if is_faulty else [DELAY_SECONDS]:
            self.schedule(delay, self._deliver, envelope)

    def run_until(self, condition):
        while not condition():
            assert self.now < 60
            self.run_step()


@pytest.mark.parametrize("kind", [InstallSnapshot, InstallSnapshotResponse])
@pytest.mark.parametrize(
    "delays", [[], [0.02, 0.03], [0.7], [2.0]], ids=["lost", "doubled", "late", "very late"]
)
def test_each_fault_costs_at_most_two_more_chunks(kind, delays):
    world = TransferWorld(kind, delays)
    for node_id in "ab":
        world.start_node(node_id, "abc")
    world.run_until(world.leader)
    leader = world.leader()
    commands = tuple(put(name, "x" * 1000, request_id=name) for name in "AB")
    world.handle(leader, Propose(commands))
    last_index = leader.node.state.last_log_index
    world.run_until(lambda: leader.node.state.snapshot_index >= last_index)
    needed = math.ceil(leader.storage.log.snapshot.size_bytes / SETTINGS.snapshot_chunk_bytes)
    assert needed > 2 * max(FAULTY_NUMBERS)

    newcomer = world.start_node("c", "abc")
    world.run_until(lambda: newcomer.node.state.last_applied >= last_index)

    assert needed <= world.counts["InstallSnapshot"] <= needed + 2 * len(FAULTY_NUMBERS)

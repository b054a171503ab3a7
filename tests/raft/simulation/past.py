"""A cluster's past: what its operator has done to it, before the faults begin and among them.

A node that joins replays the log, and so passes through each configuration that the cluster ever
had. If all of them are nearly the same, it does not show which one the node acts on. So these
clusters often begin alone, are restored from backups, grow and shrink, and have their nodes
replaced under the same ids.

The operator draws one task after the other. A task is a generator, which yields while it waits.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace

from raft_config.core.configuration import Configuration, Member
from raft_config.core.events import AddLearner, Event, Propose, Remove
from raft_config.core.log import Entry
from raft_config.core.state import node_with_snapshot
from raft_config.state_machine import Command, encode_command

from .invariants import require
from .world import SimNode, SimStorage, World

POLL_SECONDS = 0.1
LONGEST_PAUSE_SECONDS = 5.0
CALM_TASK_SECONDS = 120.0
"""Without faults, a task must be done within this time."""

Task = Iterator[None]


class Operator:
    """Changes a cluster in the ways that the manual describes."""

    def __init__(self, world: World, size: int) -> None:
        """`size` is the number of members when the faults begin."""
        self.world = world
        self.size = size
        self._commands = 0

    def make_past(self) -> None:
        """Do some tasks in a calm world. Then go on working, until the faults end."""
        world = self.world
        tasks = (self._write, self._resize, self._replace, self._restore)
        world.is_calm = True
        self._finish(self._wait_for_all())
        self._finish(self._write())
        for _ in range(world.rng.randrange(4)):
            task = world.rng.choice(tasks)
            self._finish(task())
        self._finish(self._resize_to(self.size))
        world.is_calm = False
        self._continue(self._work())

    def _finish(self, task: Task) -> None:
        world = self.world
        deadline = world.now + CALM_TASK_SECONDS
        for part in (task, self._wait_for_all()):
            for _ in part:
                require(world.now < deadline, "A task does not end in a calm world", world.now)
                world.run_for(POLL_SECONDS)

    def _work(self) -> Task:
        # No restore: it would take back changes that clients have seen.
        tasks = (self._resize, self._replace, self._replace)
        while True:
            yield from self._pause()
            task = self.world.rng.choice(tasks)
            yield from task()

    def _continue(self, work: Task) -> None:
        if self.world.is_calm:
            return
        if not self.world.wiped:  # another change could leave no majority for the repair
            next(work)
        self.world.schedule(POLL_SECONDS, self._continue, work)

    # -- tasks

    def _write(self) -> Task:
        """Change a setting that no client uses, a few times or many."""
        invariants = self.world.invariants
        last_index = invariants.last_committed + self.world.rng.choice((2, 10, 40))
        while invariants.last_committed < last_index:
            self._ask_leader(Propose((self._new_command(), self._new_command())))
            yield

    def _resize(self) -> Task:
        yield from self._resize_to(self.world.rng.randint(1, self.size + 1))

    def _resize_to(self, size: int) -> Task:
        rng = self.world.rng
        while len(self._members) < size:
            node_id = self._spare_node()
            # `raft_members add` takes a former member as it is, and `raft_recover --join` wipes it.
            if rng.random() < 0.5:
                self.world.replace_database(node_id)
            yield from self._add(node_id)
        while len(self._members) > size:
            node_id = self._removable_member()
            yield from self._remove(node_id)

    def _replace(self) -> Task:
        """Remove any member, and add an empty database under its id."""
        if len(self._members) == 1:
            return
        node_id = self._removable_member()
        yield from self._remove(node_id)
        self.world.replace_database(node_id)
        yield from self._add(node_id)
        self.world.counts["replaced"] += 1

    def _restore(self) -> Task:
        """Restore a new backup on any node, as `cluster.operate.recovery` does. Wipe the others."""
        world = self.world
        source = world.leader()
        assert source is not None
        for node_id in world.nodes:
            world.replace_database(node_id)
        sim = world.rng.choice(list(world.nodes.values()))
        self._begin_from_backup(sim, source)
        world.counts["restores"] += 1
        yield

    # -- their steps

    def _begin_from_backup(self, sim: SimNode, source: SimNode) -> None:
        """A new generation with one member: a snapshot, and two entries that record the restore."""
        index = source.node.state.last_applied + 1
        term = source.node.state.current_term + 1
        incarnation = sim.node.state.incarnation
        configuration = Configuration(
            members=(Member(sim.node_id, incarnation=incarnation),),
            index=index,
            generation=f"restored at {index}",
        )
        entries = [Entry(index + offset, term, self._new_command()) for offset in (1, 2)]
        state = node_with_snapshot(
            sim.node_id, configuration, incarnation=incarnation, index=index, term=term
        )
        state = replace(state, last_log_index=entries[-1].index)
        sim.use(SimStorage.from_backup(state, source.storage.machine.snapshot(), entries))
        self.world.invariants.restore(sim.node, entries)

    def _add(self, node_id: str) -> Task:
        incarnation = self.world.nodes[node_id].node.state.incarnation
        becomes_voter = self.world.rng.random() < 0.9
        while node_id not in self._members:
            self._ask_leader(AddLearner(node_id, incarnation=incarnation, promote=becomes_voter))
            yield
        self.world.counts["added"] += 1

    def _remove(self, node_id: str) -> Task:
        while node_id in self._members:
            self._ask_leader(Remove(node_id))
            yield
        self.world.counts["removed"] += 1

    def _pause(self) -> Task:
        """Often long enough for a newcomer to become a voter, but not always."""
        end = self.world.now + self.world.rng.uniform(0, LONGEST_PAUSE_SECONDS)
        while self.world.now < end:
            yield

    def _wait_for_all(self) -> Task:
        """Until each member has applied the whole log of the leader."""
        while True:
            leader = self.world.leader()
            if leader is not None:
                state = leader.node.state
                members = [self.world.nodes[node_id] for node_id in state.configuration.by_id]
                if all(sim.node.state.last_applied == state.last_log_index for sim in members):
                    return
            yield

    def _ask_leader(self, event: Event) -> None:
        leader = self.world.leader()
        if leader is not None:
            self.world.operate(leader, event)

    @property
    def _members(self) -> list[str]:
        """As committed: a node that believes to lead may be out of date."""
        return list(self.world.invariants.configuration.by_id)

    def _removable_member(self) -> str:
        configuration = self.world.invariants.configuration
        node_ids = [
            node_id for node_id in self._members if not configuration.is_only_voter(node_id)
        ]
        return self.world.rng.choice(node_ids)

    def _spare_node(self) -> str:
        """A former member, or else a new machine."""
        former = [node_id for node_id in self.world.nodes if node_id not in self._members]
        if former:
            return self.world.rng.choice(former)
        return self.world.start_next_node().node_id

    def _new_command(self) -> bytes:
        self._commands += 1
        values = {"PAST": json.dumps(self._commands)}
        return encode_command(Command(f"past-{self._commands}", values))

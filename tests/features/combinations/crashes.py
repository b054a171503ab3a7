"""One more step: a node will be killed in the middle of what comes next.

The node is started again, and a change that got no answer is repeated with the same request id.
The model knows nothing of this, so a crash must neither lose anything nor do anything twice.
"""

from __future__ import annotations

from contextlib import suppress
from multiprocessing.connection import wait
from typing import Any

from .comparison import Comparison
from .fuse import LEADER, Fuse
from .model import Model
from .nodes import Node, Project, eventually
from .steps import Steps

VOTERS = 3

TIMING = {
    "HEARTBEAT_INTERVAL_SECONDS": 0.6,
    "ELECTION_TIMEOUT_SECONDS": 2.0,
    "APPEND_RETRY_SECONDS": 1.5,
}
"""Slower than the defaults, so that three voters keep their leader on a busy machine."""

REPEATED_WITH_ID = (
    *("set_values", "set_conditions", "reset", "switch", "roll_out", "move_rollout"),
    *("edit_exception", "cancel", "edit_plan", "end_now", "go_back", "import_file"),
    *("request", "answer", "sell"),
)
"""The functions of `interfaces` that make a change. The others are simply called again."""


class MortalNode(Node):
    """A call returns even if this node, or the leader, dies meanwhile."""

    def __init__(self, steps: CrashSteps, node_id: str, **config: Any) -> None:
        super().__init__(steps.project, node_id, **config)
        self.has_fuse = True
        self._steps = steps

    def call(self, name: str, *arguments: Any) -> Any:
        return self._steps.call_until_answered(self, name, arguments)


class ComparisonAfterCrashes(Comparison):
    """A change that was made twice leaves the same value, so the entries are counted too."""

    def __init__(self, model: Model) -> None:
        super().__init__(model)
        self.restarted: set[Node] = set()
        """These have forgotten which signals they got in this step."""
        self._last_number = 0
        self._last_index: int | None = 0

    def check(self, nodes: list[Node]) -> None:
        super().check(nodes)
        due_times = nodes[0].due_times()
        assert len(due_times) == len(set(due_times)), "a change is scheduled twice"
        self._check_number_of_changes()

    def _check_number_of_changes(self) -> None:
        numbers = [change.number for change in self.model.data.history]
        indexes = {index for index, _user, origin in self.history if origin != "maintenance"}
        if self._last_index is not None:
            expected = sum(number > self._last_number for number in numbers)
            found = sum(index > self._last_index for index in indexes)
            assert found <= expected, f"a change was made twice: {self.history}"
        self._last_number = max([self._last_number, *numbers])
        self._last_index = max(indexes, default=0)

    def forget_history(self) -> None:
        super().forget_history()
        self._last_index = None

    def forget_signals(self, nodes: list[Node]) -> None:
        super().forget_signals(nodes)
        self.restarted.clear()

    def _check_signals(self, node: Node) -> None:
        node.catch_up()  # notices if it has died
        if node not in self.restarted:
            super()._check_signals(node)


class CrashSteps(Steps):
    """One voter, which leads again when it is back. Further nodes are learners."""

    def __init__(self, project: Project) -> None:
        self.crashes = 0
        """How many nodes have died, and were started again."""
        self._fuse = Fuse(project.folder)
        self._expects_crash = False
        self._victim = ""
        super().__init__(project, ComparisonAfterCrashes)

    def close(self) -> None:
        super().close()
        self._fuse.remove()

    def follow(self, story: Any) -> None:
        for name, *arguments in story:
            if name == "crash":
                self.crash(*arguments)
            else:
                super().follow([(name, *arguments)])

    def crash(self, victim: str, inserts: int, moment: str) -> None:
        """The victim dies at that insert from now on. Left out while another crash is to come."""
        if not self._expects_crash:
            print(f"{('crash', victim, inserts, moment)},")  # noqa: T201 - as for each step
            self._fuse.lay(victim, inserts, moment)
            self._expects_crash = True
            self._victim = victim

    def call_until_answered(self, node: Node, name: str, arguments: tuple[Any, ...]) -> Any:
        is_change = name in REPEATED_WITH_ID
        if is_change:
            request_id = f"{self.nodes[0].folder.name}-{next(self.numbers)}"
            arguments = (request_id, name, *arguments)
            name = "attempt"
        while True:
            with suppress(EOFError, ConnectionError):
                node.send(name, arguments)
                self._watch_others(node)
                return node.receive(name, arguments)
            self._recover(node, busy=None)
            if is_change:
                node = self._node_for_retry(node)

    def _watch_others(self, busy: Node) -> None:
        """Wait for that node. Another one has nothing to say, unless it has died."""
        while True:
            ready = wait([node.calls for node in self.nodes if node.calls])
            if busy.calls in ready:
                return
            for node in self.nodes:
                if node.calls in ready:
                    self._recover(node, busy)

    def _recover(self, dead: Node, busy: Node | None) -> None:
        is_planned = self._expects_crash and not self._fuse.is_laid
        assert is_planned, f"node {dead.node_id} has died by itself"
        print(f"# node {dead.node_id} has died")  # noqa: T201 - likewise
        self._expects_crash = False
        self.crashes += 1
        dead.stop()
        self._while_down([node for node in self.nodes if node not in (dead, busy)])
        dead.start(self.model)
        self.comparison.restarted.add(dead)

    def _while_down(self, idle: list[Node]) -> None:
        """What happens before the dead node is started again."""

    def _node_for_retry(self, restarted: Node) -> Node:
        """In turns the same node, which may be behind, and another one."""
        others = [node for node in self.nodes if node is not restarted]
        if others and self.crashes % 2 == 0:
            return others[0]
        return restarted

    def _new_node(self, node_id: str, **config: Any) -> Node:
        return MortalNode(self, node_id, **config)

    def _restart(self) -> None:
        """A deployment may come before a crash was noticed."""
        for node in self.nodes:
            node.stop()
        self._expects_crash = self._fuse.is_laid
        super()._restart()


class FailoverSteps(CrashSteps):
    """Three voters. A dead leader stays down until the others have elected a new one."""

    def __init__(self, project: Project) -> None:
        self.failovers = 0
        """How often the leader has died, and was replaced."""
        self._has_grown = False
        super().__init__(project)

    def follow(self, story: Any) -> None:
        for next_step in story:
            if len(self.nodes) < VOTERS:  # at the start, and after a backup was restored
                self._grow()
            super().follow([next_step])

    def _new_node(self, node_id: str, **config: Any) -> Node:
        return super()._new_node(node_id, **TIMING, **config)

    def _grow(self) -> None:
        self._has_grown = False
        while len(self.nodes) < VOTERS:
            node = self._new_node(f"b{next(self.numbers)}", JOIN=self.nodes[0].url)
            self.nodes.append(node.start(self.model))
            eventually(node.catch_up)
        for node in self.nodes:
            eventually(lambda node=node: node.check_voters(VOTERS))
        self._has_grown = True
        self.comparison.forget_signals(self.nodes)

    def _while_down(self, idle: list[Node]) -> None:
        if not self._has_grown or len(self.nodes) < VOTERS:
            return  # the others may have no majority
        survivor = idle[0]
        # A linearizable read needs a leader that is alive.
        eventually(lambda: Node.call(survivor, "catch_up"))
        if self._victim == LEADER:
            self.failovers += 1

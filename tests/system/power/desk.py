"""A real node whose peers agree with everything, on one thread: the same seed does the same."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from raft_config.conf import get_config
from raft_config.core.messages import Envelope
from raft_config.node.raft import RaftNode
from raft_config.storage.database_identity import marks_in

from ...support.peers import Clock, consent, reply_to


class Desk:
    """Stands for the dispatcher: what is posted waits here until `answer` is called."""

    def __init__(self, node: RaftNode, on_post: Callable[[Envelope], None]) -> None:
        self._node = node
        self._on_post = on_post
        self._posted: list[Envelope] = []

    def post(self, envelope: Envelope, _base_url: str, **_: bool) -> None:
        self._on_post(envelope)
        self._posted.append(envelope)

    def answer(self) -> None:
        """Let the peers answer what has been posted so far; if nothing was, let time pass."""
        if not self._posted:
            self._node.clock.skipped += 0.3
            self._node.tick()
        posted = list(self._posted)
        self._posted.clear()
        replies = [reply_to(envelope, consent(envelope.message)) for envelope in posted]
        if replies:
            self._node._step_replies(replies)

    def take_replies(self) -> list[Envelope]:
        return []

    def refusals(self) -> Iterator[tuple[str, str]]:
        return iter(())

    def forget(self) -> None:
        """What is under way is lost."""
        self._posted.clear()


class OwnServer:
    """The node's URL, which shows that a disk that was built after a cut is no copy."""

    def call(self, *_: object) -> dict[str, str]:
        return {"marks": marks_in(get_config().database)}


def ignore(_envelope: Envelope) -> None:
    """Nobody writes down what is sent."""


def make_node(on_post: Callable[[Envelope], None] = ignore) -> RaftNode:
    """The node of the configuration in force."""
    config, clock = get_config(), Clock()
    clock.rate = 0.0  # otherwise a leader steps down whenever the machine pauses
    node = RaftNode(config, OwnServer(), clock=clock, monotonic=clock, jitter=lambda: 0.5)
    node.dispatcher = Desk(node, on_post)
    node.latest._sleep = lambda _state: node.dispatcher.answer()  # nobody else brings news
    return node


def elect(node: RaftNode) -> None:
    """Let its patience end, and its peers consent, until what it has is applied."""
    node.dispatcher.forget()
    for _ in range(50):
        node.clock.skipped += 10.0
        node.tick()
        for _ in range(10):
            node.dispatcher.answer()
        state = node.state
        if state.is_leader and state.last_applied == state.last_log_index:
            return
    raise AssertionError(f"it was not elected: {node.state}")

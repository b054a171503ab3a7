"""Queries all members at once for their `Facts`, each in a thread of its own.

A page waits less than a second even if a node hangs, and each process queries them at most once a
second. A command or an operation waits for every answer.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Mapping
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import dataclass

from ...conf import ETCD
from ...conf.peers import follows_etcd
from ...conf.translation import localized_message
from ...exceptions import (
    MisdirectedError,
    PeerSilentError,
    PeerUnavailableError,
    PeerUnreachableError,
    RaftConfigError,
    noop,
)
from ...node.node import Node
from ...transport.calls import read_reply
from .facts import Facts, describe

PAGE_SECONDS = 0.8
REPEAT_SECONDS = 1.0


class _OverdueError(PeerUnavailableError):
    """The survey ended before the call did, which may still be looking up the member's name."""


@dataclass(frozen=True)
class PeerAnswer:
    """The facts of a member, or why there are none."""

    facts: Facts | None = None
    error: Exception | None = None
    offset_seconds: float | None = None
    """How far the member's clock is ahead of ours, give or take `uncertain_seconds`."""
    uncertain_seconds: float = 0.0
    waited_seconds: float = 0.0
    """If the member is overdue: how long the survey has waited for it."""

    @property
    def is_silent(self) -> bool:
        """Whether the member did not answer in time, but may be running."""
        is_unreachable = isinstance(self.error, PeerUnreachableError)
        return isinstance(self.error, PeerUnavailableError) and not is_unreachable

    @property
    def is_overdue(self) -> bool:
        """Whether the member is silent, and it is not known whether a connection was made."""
        return isinstance(self.error, _OverdueError)

    @property
    def has_timed_out(self) -> bool:
        """Whether the member may only be slow. A proxy's error shows that it is not."""
        return isinstance(self.error, _OverdueError | PeerSilentError)

    @property
    def refuses(self) -> bool:
        return self.error is not None and not isinstance(self.error, PeerUnavailableError)

    @property
    def other_node(self) -> str:
        """The id of a different node that answered at the member's URL; "" if none did."""
        if self.error is None:
            return ""
        cause = self.error.__cause__
        return str(cause.caller.node_id) if isinstance(cause, MisdirectedError) else ""

    @property
    def problem(self) -> str:
        """Why there are no facts, in the reader's language."""
        return localized_message(self.error) if self.error else ""


def query_facts(node: Node, node_id: str, address: str) -> Facts:
    """The facts of one node. Raises the errors of `Transport.call`."""
    reply = node.describe_member(node_id, address, node.config.rpc_timeout_seconds)
    return read_reply(Facts, node_id, reply)


def ping(node: Node, node_id: str, url: str) -> RaftConfigError | None:
    """Ping the node at this URL. Return the error, or None if it answers."""
    try:
        node.transport.call(node_id, url, "ping", {}, node.config.rpc_timeout_seconds)
    except RaftConfigError as error:
        return error
    return None


def _query_timed(node: Node, node_id: str, address: str, seconds: float) -> PeerAnswer:
    sent_at = time.time()
    reply = node.describe_member(node_id, address, seconds)
    one_way_seconds = (time.time() - sent_at) / 2
    facts = read_reply(Facts, node_id, reply)
    offset_seconds = facts.clock_ms / 1000 - sent_at - one_way_seconds
    return PeerAnswer(facts, offset_seconds=offset_seconds, uncertain_seconds=one_way_seconds)


def begin_survey(
    node: Node, seconds: float, urls: Mapping[str, str] | None = None
) -> dict[str, Future[PeerAnswer]]:
    """Start querying every other member, or the nodes at `urls`. Pass the result to `collect`."""
    if urls is None:
        urls = {node_id: node.address_of(node_id) for node_id in node.state.configuration.by_id}
    peers = {node_id: url for node_id, url in urls.items() if node_id != node.node_id}
    if not peers:
        return {}
    pool = ThreadPoolExecutor(len(peers), "raft-survey")
    try:
        return {
            node_id: pool.submit(_query_timed, node, node_id, address, seconds)
            for node_id, address in peers.items()
        }
    finally:
        pool.shutdown(wait=False)


def collect(
    futures: Mapping[str, Future[PeerAnswer]], seconds: float | None = None
) -> dict[str, PeerAnswer]:
    """Wait up to `seconds`, or without limit if None. Return each node's answer or error."""
    done, _late = wait(futures.values(), timeout=seconds)
    answers: dict[str, PeerAnswer] = {}
    for node_id, future in futures.items():
        if future not in done:
            sentence = noop("There was no answer within %(seconds).1f s.")
            overdue = _OverdueError(sentence, seconds=seconds)
            answers[node_id] = PeerAnswer(error=overdue, waited_seconds=seconds or 0.0)
            continue
        try:
            answers[node_id] = future.result()
        except RaftConfigError as error:
            answers[node_id] = PeerAnswer(error=error)
    return answers


def query_others(node: Node, urls: Mapping[str, str] | None = None) -> dict[str, PeerAnswer]:
    """Query every other member, or the nodes at `urls`; wait for each answer or failure."""
    return collect(begin_survey(node, node.config.rpc_timeout_seconds, urls))


def members_and_peers(node: Node) -> dict[str, str]:
    """The URLs to query for a diagnosis: a non-member in PEERS may have a cluster too."""
    state = node.state
    config = node.config
    members = {node_id: node.address_of(node_id) for node_id in state.configuration.by_id}
    if config.engine == ETCD or follows_etcd(state.configuration):
        return members
    if state.last_log_index:
        return {**config.peers, **members}
    # Without a log no URLs have been agreed on, so those in PEERS take precedence.
    return {**members, **config.peers}


def query_all(node: Node) -> dict[str, PeerAnswer]:
    """The answers of all members, this node included."""
    answers = query_others(node)
    members = node.state.configuration.by_id
    if node.node_id in members:
        answers[node.node_id] = PeerAnswer(describe(node), offset_seconds=0.0)
    return {node_id: answers[node_id] for node_id in members if node_id in answers}


class _LastSurvey:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.node: Node | None = None
        self.at = 0.0
        self.answers: dict[str, PeerAnswer] = {}


_last = _LastSurvey()


def recent_survey(node: Node) -> dict[str, PeerAnswer]:
    """The answers of `members_and_peers`, at most a second old; takes less than a second."""
    with _last.lock:  # concurrent callers get the same answers
        if _last.node is not node or time.monotonic() - _last.at > REPEAT_SECONDS:
            _wake(node)
            futures = begin_survey(node, PAGE_SECONDS, members_and_peers(node))
            _last.answers = collect(futures, PAGE_SECONDS)
            _last.node = node
            _last.at = time.monotonic()
        return _last.answers


def patient_survey(node: Node) -> dict[str, PeerAnswer]:
    """The answers of `members_and_peers`, with as much time as the nodes give each other."""
    _wake(node)
    return query_others(node, members_and_peers(node))


def _wake(node: Node) -> None:
    """End a rest, so that the leader knows who is up. That would block on a locked database."""
    if node.storage.writes.fault() is None:
        node.wake()

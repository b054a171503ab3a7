"""Sends messages to peers and steps their replies, so that a dead peer never delays a live one.

    post   -> a thread of the peer's own pool sends the message and waits for the reply
    reply  -> one thread, with one connection to the database, steps all pending replies

Messages that nobody is waiting for are delayed by HELD_SECONDS (`core.coalescing`). While
writes follow each other, the next append also tells the peer about the last commit, and the next
proposal is stepped together with the reply of the slower peer. That saves half the messages and
half the transactions of a write.

The core repeats a message that is not answered soon, because it cannot tell a lost message from a
slow one. Copies of a large message would fill a slow link, and none would arrive. So each process
sends a peer only one large message at a time.
"""

from __future__ import annotations

import logging
import queue
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import Protocol

from django.db import connections

from ..core.coalescing import as_heartbeat, is_large, may_be_sent_later, supersedes
from ..core.messages import AppendEntries, Envelope, InstallSnapshot
from ..exceptions import PeerError, PeerRejectedError
from ..process.threads import start_thread
from ..storage.write_faults import is_fault_of_database
from ..transport import tracing
from . import instruments

logger = logging.getLogger("raft_config")

THREADS_PER_PEER = 4
MAX_UNDER_WAY = 2 * THREADS_PER_PEER
"""The most messages to one peer that are being sent or waiting for a thread. Further ones are
dropped, which Raft tolerates like any loss on the network."""
MAX_STEPPED_TOGETHER = 64
"""The most replies that are stepped in one transaction."""
HELD_SECONDS = 0.005


class Transport(Protocol):
    """How a node reaches its peers."""

    def send(self, envelope: Envelope, base_url: str) -> Envelope:
        """Send a message; return the reply. Raises PeerUnavailableError, PeerRejectedError."""

    def call(
        self,
        receiver_id: str,
        base_url: str,
        name: str,
        payload: dict[str, object],
        timeout_seconds: float,
    ) -> dict[str, object]:
        """Make one of `transport.calls`; return the reply. Raises any error in the reply."""

    def identify(self, base_url: str) -> str:
        """Return the id of the node at a URL. Raises PeerUnavailableError, PeerRejectedError."""


class PeerDispatcher:
    """One per process. Its threads start with the first message, and therefore after any fork."""

    def __init__(
        self,
        transport: Transport,
        on_replies: Callable[[Sequence[Envelope]], None],
        patience: Callable[[Envelope], float] = lambda _: 0.0,
        on_failure: Callable[[str, str], None] = lambda _peer, _url: None,
        intercept: Callable[[Envelope], bool] = lambda _: False,
    ) -> None:
        """`on_replies` steps replies. `patience` returns the seconds that a reply may be delayed.

        `on_failure` is called with a peer's id and the URL at which it gave no usable reply.
        `intercept` is called first with each reply, in the thread that received it, and returns
        True if the reply does not have to be stepped.
        """
        self._transport = transport
        self._on_replies = on_replies
        self._patience = patience
        self._on_failure = on_failure
        self._intercept = intercept
        self._refused: set[tuple[str, bool]] = set()
        """The peers that refuse messages, and whether those were messages with data."""
        self._refusals: queue.SimpleQueue[tuple[str, str]] = queue.SimpleQueue()
        self._changed = threading.Condition(threading.RLock())
        """Guards everything below; notified when there may be work for the stepper."""
        self._pools: dict[str, ThreadPoolExecutor] = {}
        self._under_way: dict[str, int] = {}
        self._receiving_large: set[str] = set()
        """The peers to which a large message is under way."""
        self._held: dict[str, tuple[Envelope, str]] = {}
        self._held_at = 0.0
        self._replies: list[Envelope] = []
        self._deadline: float | None = None
        """When held messages and replies are handled at the latest (monotonic)."""
        self._stepper: threading.Thread | None = None
        self._is_closed = self._is_over = self._lacks_threads = False

    def post(self, envelope: Envelope, base_url: str, *, may_wait: bool = False) -> None:
        """Send a message and step its reply later. `may_wait` allows delaying an empty message."""
        peer = envelope.recipient
        with self._changed:
            earlier = self._held.pop(peer, None)
            if earlier and not supersedes(envelope.message, earlier[0].message):
                self._send(*earlier)
            if not (may_wait and may_be_sent_later(envelope.message)):
                self._send(envelope, base_url)
                if not (self._held or self._replies):
                    self._deadline = None
            elif self._start_stepper():
                if not (earlier or self._held):
                    self._held_at = time.monotonic()
                self._held[peer] = (envelope, base_url)
                self._wake_within(HELD_SECONDS)

    def take_replies(self) -> list[Envelope]:
        """Return the pending replies, for a caller that steps them with its own event."""
        with self._changed:
            replies, self._replies = self._replies, []
            # Hold messages a little longer: the caller's append will supersede them after its
            # flush.
            self._deadline = self._held_at + 3 * HELD_SECONDS if self._held else None
            return replies

    def refusals(self) -> Iterator[tuple[str, str]]:
        """Yield the peers that have begun to refuse messages since the last call, and why."""
        with suppress(queue.Empty):
            while True:
                yield self._refusals.get_nowait()

    def close(self) -> None:
        """Send the held and queued messages, and stop the threads."""
        with self._changed:
            self._send_held()
            self._is_closed = True
            pools = list(self._pools.values())
        for pool in pools:
            pool.shutdown()
        with self._changed:
            self._is_over = True
            self._changed.notify()
            stepper = self._stepper
        if stepper is not None:
            stepper.join()

    # -- sending

    def _send(self, envelope: Envelope, base_url: str) -> None:
        """Pass a message to a thread, or drop it."""
        peer = envelope.recipient
        if self._is_closed or self._under_way.get(peer, 0) >= MAX_UNDER_WAY:
            return
        if not self._start_stepper():
            return
        pool = self._pools.get(peer)
        if pool is None:
            pool = self._pools[peer] = ThreadPoolExecutor(THREADS_PER_PEER, f"raft-{peer}")
        try:
            pool.submit(tracing.with_current_trace(self._exchange), envelope, base_url)
        except RuntimeError as error:
            # The pool has queued the message anyway, for a thread that does not exist.
            pool.shutdown(wait=False, cancel_futures=True)
            del self._pools[peer]
            self._under_way[peer] = 0
            self._log_lack_of_threads(error)
        else:
            self._under_way[peer] = self._under_way.get(peer, 0) + 1
            self._lacks_threads = False

    def _exchange(self, envelope: Envelope, base_url: str) -> None:
        """Send a message and keep its reply; runs in a thread of the peer's pool."""
        peer = envelope.recipient
        try:
            with self._one_large_at_a_time(envelope) as sent:
                reply = self._transport.send(sent, base_url)
        except PeerError as error:
            self._on_failure(peer, base_url)
            self._note_failure(sent, error)
        else:
            # A proxy that refuses large messages still passes heartbeats.
            self._refused -= {(peer, False), (peer, _has_data(sent))}
            if self._intercept(reply):
                return
            with self._changed:
                self._replies.append(reply)
                if seconds := self._patience(reply):
                    self._wake_within(seconds)
                else:
                    self._changed.notify()
        finally:
            with self._changed:
                self._under_way[peer] = max(0, self._under_way[peer] - 1)

    @contextmanager
    def _one_large_at_a_time(self, envelope: Envelope) -> Iterator[Envelope]:
        """Yield what to send: the message, or a heartbeat in place of a second large one."""
        peer = envelope.recipient
        message = envelope.message
        if not is_large(message):
            yield envelope
            return
        with self._changed:
            is_second = peer in self._receiving_large
            self._receiving_large.add(peer)
        if is_second:
            yield replace(envelope, message=as_heartbeat(message))
            return
        try:
            yield envelope
        finally:
            with self._changed:
                self._receiving_large.remove(peer)

    def _note_failure(self, envelope: Envelope, error: PeerError) -> None:
        """Log a refusal once, because an operator has to act. The status reports silent peers."""
        peer = envelope.recipient
        has_data = _has_data(envelope)
        instruments.RPC_ERRORS.labels(peer, type(error).__name__).inc()
        is_known = (peer, False) in self._refused or (peer, has_data) in self._refused
        is_new = isinstance(error, PeerRejectedError) and not is_known
        level = logging.WARNING if is_new else logging.DEBUG
        logger.log(level, "No answer from node %s: %s", peer, error)
        if is_new:
            self._refused.add((peer, has_data))
            self._refusals.put((peer, str(error)))

    def _log_lack_of_threads(self, error: RuntimeError) -> None:
        # Python raises the same error when the process ends, which is harmless.
        is_ending = "shutdown" in str(error)
        level = logging.DEBUG if self._lacks_threads or is_ending else logging.WARNING
        self._lacks_threads = True
        logger.log(level, "Messages to peers cannot be sent now: %s", error)

    # -- stepping

    def _start_stepper(self) -> bool:
        """Start the thread that steps replies, if necessary; return whether it is running."""
        if self._stepper is None and not self._is_closed:
            try:
                self._stepper = start_thread("raft-step", self._step_until_closed)
            except RuntimeError as error:
                self._log_lack_of_threads(error)
        return self._stepper is not None

    def _wake_within(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        if self._deadline is None or deadline < self._deadline:
            self._deadline = deadline
            self._changed.notify()

    def _step_until_closed(self) -> None:
        try:
            while (replies := self._next_replies()) is not None:
                self._step_together(replies)
                with self._changed:
                    if self._seconds_left() == 0:
                        self._send_held()
        finally:
            # After an unexpected error, the next message starts another thread.
            with self._changed:
                self._stepper = self._deadline = None
            connections.close_all()  # those of this thread

    def _next_replies(self) -> list[Envelope] | None:
        """Wait until there is work; return the replies to step, or None after `close`."""
        with self._changed:
            # The last step may have changed how urgent a reply is, so each is evaluated again.
            while not self._is_over:
                waits = [self._patience(reply) for reply in self._replies]
                if not all(waits):  # a reply has to be stepped now
                    break
                if waits:
                    self._wake_within(min(waits))
                if self._seconds_left() == 0:
                    break
                self._changed.wait(self._seconds_left())
            if self._is_over and not self._replies:
                return None
            replies = self._replies[:MAX_STEPPED_TOGETHER]
            del self._replies[:MAX_STEPPED_TOGETHER]
            return replies

    def _seconds_left(self) -> float | None:
        """Return how long held messages and replies may still wait; None if there are none."""
        return None if self._deadline is None else max(0.0, self._deadline - time.monotonic())

    def _send_held(self) -> None:
        held = self._held
        self._held = {}
        self._deadline = None
        for envelope, base_url in held.values():
            self._send(envelope, base_url)

    def _step_together(self, replies: Sequence[Envelope]) -> None:
        if not replies:
            return
        try:
            self._on_replies(replies)
        except Exception as error:
            if len(replies) > 1:
                self.step_separately(replies)
                return
            # A database that restarts or is locked is not a bug, so there is no traceback.
            is_bug = not is_fault_of_database(error)
            level = logging.ERROR if is_bug else logging.WARNING
            text = "A reply of node %s could not be stepped: %s"
            logger.log(level, text, replies[0].sender, error, exc_info=error if is_bug else None)

    def step_separately(self, replies: Sequence[Envelope]) -> None:
        """Step replies one by one after their batch failed, so that a bad one loses no others."""
        for reply in replies:
            self._step_together([reply])


def _has_data(envelope: Envelope) -> bool:
    message = envelope.message
    if isinstance(message, AppendEntries):
        return bool(message.entries)
    return isinstance(message, InstallSnapshot)

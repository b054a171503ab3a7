"""Linearizable reads of one process: reads that begin together share a round of messages.

`core.read_index` explains why one round is enough. A round exists only in this process's memory.
"""

from __future__ import annotations

import threading
import uuid
from collections.abc import Callable
from weakref import WeakValueDictionary

from ..core.messages import Envelope, RequestTermResponse
from ..core.read_index import ReadRound
from ..core.state import NodeState
from ..exceptions import NotLeaderError, UnavailableError, noop

WIDEN_ROUND_SECONDS = 0.02
"""A round first queries only as many peers as it needs, and the others after this time."""


class _SharedRound:
    """A round, and the event that its reads wait for."""

    def __init__(self, state: NodeState, number: int) -> None:
        self.round = ReadRound(state, uuid.uuid4().hex)
        self.number = number
        self.resend_at = 0.0
        self.is_over = threading.Event()


class LinearizableReads:
    """Reads that arrive while a round begins share the next one, as proposals share an append."""

    def __init__(
        self,
        load: Callable[[], NodeState],
        send: Callable[[Envelope, NodeState], None],
        monotonic: Callable[[], float],
        retry_seconds: float,
    ) -> None:
        """`load` returns the currently stored state; `send` posts a message for that state."""
        self._load = load
        self._send = send
        self._monotonic = monotonic
        self._retry_seconds = retry_seconds
        self._beginning = threading.Lock()
        self._counting = threading.Lock()
        self._begun = 0
        self._last: _SharedRound | None = None
        self._rounds = WeakValueDictionary[str, _SharedRound]()
        """The rounds that a read may still wait for, by `read_id`."""

    def index(self, timeout_seconds: float) -> int:
        """The index that a read has to wait for, once a majority confirms that this node leads.

        Raises NotLeaderError, UnavailableError; a retry begins a fresh round.
        """
        deadline = self._monotonic() + timeout_seconds
        shared = self._begin_or_share(timeout_seconds)
        while not shared.is_over.wait(WIDEN_ROUND_SECONDS):
            if self._monotonic() > deadline:
                raise _timeout_error()
            # Another read may have just sent the requests.
            if self._monotonic() >= shared.resend_at:
                self._send_requests(shared, self._retry_seconds)
        if not shared.round.is_confirmed:
            raise NotLeaderError(None, shared.round.state.current_term)
        shared.round.require_known_saves(self._load)
        return shared.round.index

    def count_answer(self, reply: Envelope) -> bool:
        """Count an answer to a round. False if the reply has to be stepped, as for a later term."""
        if not isinstance(reply.message, RequestTermResponse):
            return False
        shared = self._rounds.get(reply.message.read_id)
        if shared is None:
            return False
        with self._counting:
            shared.round.handle_response(reply)
            if shared.round.is_confirmed or shared.round.is_deposed:
                shared.is_over.set()
            return not shared.round.is_deposed

    def _begin_or_share(self, timeout_seconds: float) -> _SharedRound:
        """Return a round that began after this call."""
        known = self._begun
        # Another thread may be beginning a round, and waiting for a slow database.
        if not self._beginning.acquire(timeout=timeout_seconds):
            raise _timeout_error()
        try:
            if self._last is not None and self._last.number > known:
                return self._last
            return self._begin()
        finally:
            self._beginning.release()

    def _begin(self) -> _SharedRound:
        if self._last is not None:
            # One round at a time: peers handle few messages at once, and heartbeats need room too.
            self._last.is_over.wait(self._retry_seconds)
        self._begun += 1
        shared = self._last = _SharedRound(self._load(), self._begun)
        self._rounds[shared.round.read_id] = shared
        self._send_requests(shared, WIDEN_ROUND_SECONDS)
        if shared.round.is_confirmed:  # there is no peer to query
            shared.is_over.set()
        return shared

    def _send_requests(self, shared: _SharedRound, patience_seconds: float) -> None:
        shared.resend_at = self._monotonic() + patience_seconds
        for envelope in shared.round.requests():
            self._send(envelope, shared.round.state)


def _timeout_error() -> UnavailableError:
    return UnavailableError(noop("No majority answered in time; try again later."))

"""Peers that answer as a test says: a `Transport` without a network, and nodes that use it."""

from __future__ import annotations

import json
import os
import threading
import time
from dataclasses import replace

from django.db import connections

from raft_config import __version__
from raft_config.cluster.report.declarations import own_declarations
from raft_config.conf import get_config
from raft_config.conf.peers import generation_of
from raft_config.core import messages
from raft_config.core.encoding import dump_json
from raft_config.core.messages import Envelope
from raft_config.core.state import PROTOCOL_VERSION
from raft_config.exceptions import PeerUnavailableError
from raft_config.node import node as nodes
from raft_config.node.raft import RaftNode
from raft_config.state_machine import Command, encode_command
from raft_config.transport.auth import signer_for

PATIENCE_SECONDS = 20.0
"""How long a test waits for what must happen, on a machine that is busy with others."""

SECRETS = ["for the tests only, and long enough for that"]
URLS = {name: f"http://{name}.test/raft" for name in "abc"}
GENERATION = generation_of(URLS)


def eventually(condition):
    """Wait until that is true; returns what it gave."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (found := condition()):
        assert time.monotonic() < deadline, "it never came true"
        time.sleep(0.005)
    return found


class Clock:
    """The real time, and what a test has skipped of it; without the pauses of a busy machine.

    Nothing sends heartbeats between the steps of a test. So after one slow flush or garbage
    collection, a leader would find its peers silent and step down.
    """

    LONGEST_STEP_SECONDS = 0.1
    MOST_PAUSED_SECONDS = 3.0

    def __init__(self):
        self.skipped = 0.0
        self.rate = 1.0
        self._lock = threading.Lock()
        self._read_at = time.time()
        self._paused = self._slowed = 0.0

    def __call__(self):
        with self._lock:
            before, self._read_at = self._read_at, time.time()
            passed = self._read_at - before
            self._slowed += (1 - self.rate) * passed
            pause = max(0.0, self.rate * passed - self.LONGEST_STEP_SECONDS)
            self._paused = min(self._paused + pause, self.MOST_PAUSED_SECONDS)
            return self._read_at + self.skipped - self._slowed - self._paused

    def slow_down(self):
        """Let time pass ten times slower from now on."""
        self.rate = 0.1


def consent(message):
    """The answer of a peer that agrees with everything."""
    term = message.term
    if isinstance(message, messages.RequestPreVote):
        return messages.PreVoteResponse(term, candidate_term=term, vote_granted=True)
    if isinstance(message, messages.RequestVote):
        return messages.RequestVoteResponse(term, vote_granted=True)
    if isinstance(message, messages.AppendEntries):
        return messages.AppendEntriesResponse(
            term,
            success=True,
            match_index=message.prev_log_index + len(message.entries),
            prev_log_index=message.prev_log_index,
        )
    if isinstance(message, messages.Rest):
        index = message.last_log_index
        return messages.AppendEntriesResponse(term, True, match_index=index, prev_log_index=index)
    if isinstance(message, messages.RequestTerm):
        return messages.RequestTermResponse(term, message.read_id)
    plain = {
        messages.TimeoutNow: messages.TimeoutNowResponse,
        messages.WakeUp: messages.WakeUpResponse,
    }
    return plain[type(message)](term)


class Peers:
    """All peers of a node: `down` ones do not answer, `answers` says what a call is told."""

    def __init__(self):
        self.down = set()
        self.answering = threading.Event()
        self.answering.set()
        self.late = {}
        """For some peers, an event before which they do not answer."""
        self.later_terms = 0
        """By how much their term is ahead of the reader's."""
        self.answers = {"ping": lambda **_: {"term": 0}, "fetch": lambda **_: {"message": ""}}
        self.answers["declarations"] = lambda **_: json.loads(dump_json(own_declarations()))
        self.found = {}
        self.facts = {}
        self.sent = []
        self.calls = []

    def send(self, envelope, base_url):
        self.sent.append((envelope, base_url))
        self._require_up(envelope.recipient)
        assert self.answering.wait(PATIENCE_SECONDS)
        if late := self.late.get(envelope.recipient):
            assert late.wait(PATIENCE_SECONDS)
        answer = consent(envelope.message)
        if isinstance(answer, messages.RequestTermResponse):
            answer = replace(answer, term=answer.term + self.later_terms)
        return reply_to(envelope, answer)

    def call(self, receiver_id, base_url, name, payload, timeout_seconds):
        self.calls.append((receiver_id, base_url, name, payload))
        self._require_up(receiver_id)
        if name == "describe":
            return {**facts(receiver_id), **self.facts.get(receiver_id, {})}
        try:
            return self.answers[name](**payload)
        finally:
            # A real transport makes no query, so the app closes no connection in its thread.
            if threading.current_thread().name == "raft-query":
                connections.close_all()

    def identify(self, base_url):
        return self.found[base_url]

    def _require_up(self, peer):
        if peer in self.down:
            raise PeerUnavailableError(f"{peer} is down")


def facts(node_id):
    """What a peer says of itself that is a follower, and well."""
    signer = signer_for(get_config())
    return {
        "node_id": node_id,
        "incarnation": f"life of {node_id}",
        "generation": GENERATION,
        "role": "follower",
        "term": 1,
        "leader_id": "a",
        "last_log_index": 3,
        "last_log_term": 1,
        "commit_index": 3,
        "last_applied": 3,
        "snapshot_index": 0,
        "is_newcomer": False,
        "may_lead": True,
        "drained": False,
        "halted_by": "",
        "release": __version__,
        "version": PROTOCOL_VERSION,
        "clock_ms": int(time.time() * 1000),
        "signs_with": signer.key_id if signer else "",
        "verifies": tuple(signer.key_ids) if signer else (),
        "members": ("a", "b", "c"),
        "up": (),
        "values_hash": 0,
        "log_entries": 3,
        "log_bytes": 0,
        "snapshot_bytes": 0,
        "is_driven": True,
        "late_ms": 0,
        "is_rolled_back": False,
        "counts": [],
    }


def reply_to(envelope, message):
    return Envelope(
        envelope.recipient,
        f"life of {envelope.recipient}",
        envelope.sender,
        envelope.sender_incarnation,
        envelope.version,
        message,
        envelope.generation,
    )


def from_peer(node, message, sender="b"):
    """A message of a peer, as it arrives at the node."""
    own = node.state.incarnation
    return Envelope(
        sender, f"life of {sender}", node.node_id, own, PROTOCOL_VERSION, message, GENERATION
    )


def receive_apart(node, message, sender="b"):
    """A message arrives while ours is posted: on that thread, which keeps no connection."""
    try:
        node.receive(from_peer(node, message, sender))
    finally:
        connections[node.config.database].close()


def append(term, *entries, previous=(0, 0), commit=0):
    return messages.AppendEntries(term, *previous, entries, commit)


def make_node(peers, clock=None, jitter=0.5):
    """A node of the configuration in force, to be closed."""
    clock = clock or Clock()
    return RaftNode(get_config(), peers, clock=clock, monotonic=clock, jitter=lambda: jitter)


def elect(node):
    """Let the node's patience end, and its peers consent."""
    assert node.state  # its patience begins with its first state
    node.clock.skipped += 10.0

    def leads():
        node.tick()
        return node.state.is_leader

    def has_settled():
        state = node.state
        up = URLS.keys() - node.transport.down - {node.node_id}
        known = {member.node_id for member in state.configuration.members if member.incarnation}
        stored = {node_id: state.role.progress[node_id].match_index for node_id in up}
        levels = {state.commit_index, *stored.values()}
        return levels == {state.last_log_index} and known >= up

    # Node b answers first. Together, they would be recorded in one entry or in two, by chance.
    if "b" not in node.transport.down:
        node.transport.late["c"] = threading.Event()
    eventually(leads)
    if may_answer := node.transport.late.get("c"):
        eventually(lambda: node.state.configuration.by_id["b"].incarnation)
        may_answer.set()
    eventually(has_settled)


def put(name, text, request_id=None):
    return encode_command(Command(request_id or f"{name} {text}", {name: text}))


def adopt(node):
    """Let this be what `get_node()` gives to the process, while the settings stay."""
    nodes._nodes.clear()
    nodes._nodes[os.getpid(), id(get_config())] = node
    return node

"""What may wait is exactly what nobody waits for."""

from dataclasses import replace

import pytest

from raft_config.core.coalescing import (
    LARGE_BYTES,
    as_heartbeat,
    is_large,
    may_be_sent_later,
    may_be_stepped_later,
    supersedes,
)
from raft_config.core.log import Entry
from raft_config.core.messages import (
    AppendEntries,
    AppendEntriesResponse,
    InstallSnapshot,
    RequestTerm,
    RequestTermResponse,
    RequestVote,
    RequestVoteResponse,
    TimeoutNow,
)
from raft_config.core.state import Follower, Leader, NodeState

from .build import members, snapshot_meta

NEWS = AppendEntries(2, 5, 2, (), 5)
APPEND = AppendEntries(2, 5, 2, (Entry(6, 2, b"x"),), 5)
STORED = AppendEntriesResponse(2, success=True, match_index=6, prev_log_index=5)
SETTLED = NodeState("a", Leader(1, 0.0), current_term=2, last_log_index=6, commit_index=6)


def test_only_a_message_without_entries_may_be_sent_later():
    assert may_be_sent_later(NEWS)
    assert not may_be_sent_later(APPEND)
    assert not may_be_sent_later(RequestTerm(2, "r"))
    assert not may_be_sent_later(TimeoutNow(2))
    assert not may_be_sent_later(RequestVote(2, 5, 2))


@pytest.mark.parametrize(
    "later", [NEWS, APPEND, replace(APPEND, prev_log_index=6, leader_commit=6)]
)
def test_later_append_tells_what_the_news_does(later):
    assert supersedes(later, NEWS)


@pytest.mark.parametrize(
    "later",
    [
        replace(APPEND, term=3),
        replace(APPEND, prev_log_index=4),
        replace(APPEND, leader_commit=4),
        TimeoutNow(2),
    ],
)
def test_what_tells_less_takes_no_place(later):
    assert not supersedes(later, NEWS)


def test_entries_are_never_replaced():
    assert not supersedes(APPEND, APPEND)


def test_reply_of_the_slower_peer_may_be_stepped_later():
    assert may_be_stepped_later(STORED, SETTLED)
    assert may_be_stepped_later(replace(STORED, match_index=7), SETTLED)


@pytest.mark.parametrize(
    ("reply", "state"),
    [
        (replace(STORED, success=False), SETTLED),
        (RequestTermResponse(2, "r"), SETTLED),
        (replace(STORED, term=3), SETTLED),
        (replace(STORED, match_index=5), SETTLED),
        (STORED, replace(SETTLED, commit_index=5)),
        (STORED, replace(SETTLED, role=Follower(1.0))),
        (RequestVoteResponse(2, vote_granted=True), SETTLED),
    ],
)
def test_reply_that_may_bring_something_on_is_stepped_at_once(reply, state):
    assert not may_be_stepped_later(reply, state)


def chunk(size):
    data = bytes(size)
    return InstallSnapshot(2, snapshot_meta(5, 2, data, members("abc")), 0, data)


def test_message_is_large_by_the_sum_of_its_data():
    half = Entry(6, 2, bytes(LARGE_BYTES // 2 + 1))
    assert not is_large(replace(APPEND, entries=(half,)))
    assert is_large(replace(APPEND, entries=(half, replace(half, index=7))))
    assert not is_large(chunk(LARGE_BYTES))
    assert is_large(chunk(LARGE_BYTES + 1))
    assert not is_large(TimeoutNow(2))


def test_heartbeat_in_place_of_a_message_claims_none_of_its_data():
    assert as_heartbeat(APPEND) == NEWS
    assert as_heartbeat(chunk(10)) == AppendEntries(2, 0, 0, (), 5)

"""The small searches pass, and they can fail: each property, and each kind of step."""

import textwrap

import pytest

from .cluster import Cluster
from .planted import (
    DRAINED,
    ENDLESS_REPLAY,
    LOST_ENTRY,
    STALE_READ,
    TWO_COMMITS,
    TWO_LEADERS,
    TWO_LOGS,
    WRONG_VALUES,
    failure_with,
)
from .search import search
from .searches import SMALL

STATES = {
    "elections": 2300,
    "timeouts": 3143,
    "late message": 111,
    "restarts": 1368,
    "snapshots": 232,
    "removals": 690,
    "additions": 226,
    "reads": 2528,
    "reads and restarts": 1836,
    "forwards": 1748,
    "transfers": 842,
    "drains": 518,
    "rest": 882,
    "fetches": 238,
    "wipe": 1257,
    "rejoining a grown cluster": 10450,
    "older copy": 5802,
    "older copy of a resting leader": 702,
    "recovery": 3206,
    "joining during a restore": 101,
}
"""A change of the core may change these. If one falls, check that no kind of step got lost."""

FINDINGS = [
    ("elections", "a second vote in one term", TWO_LEADERS),
    ("elections", "vote without the up-to-date check", LOST_ENTRY),
    ("elections", "a leader replaces its uncommitted entry", "A leader overwrote its log"),
    ("elections", "a follower stores no commands", TWO_LOGS),
    ("timeouts", "min(leader_commit, last index)", TWO_COMMITS),
    ("late message", "commit_index falls", "Indexes out of order"),
    ("restarts", "vote not stored", TWO_LEADERS),
    ("snapshots", "values not restored", WRONG_VALUES),
    ("snapshots", "installed early", "The received snapshot differs"),
    ("removals", "two membership changes at a time", LOST_ENTRY),
    ("additions", "majority off by one", TWO_LEADERS),
    ("reads", "a read trusts that the node still leads", STALE_READ),
    ("reads", "a read takes no notice of a later term", STALE_READ),
    ("reads", "a peer answers a read with the leader's term", STALE_READ),
    ("reads", "ReadIndex at commit_index, which a power cut may lower", STALE_READ),
    ("reads and restarts", "a read waits as in the thesis", STALE_READ),
    ("forwards", "a commit that is heard of is not compared with the log", TWO_COMMITS),
    ("forwards", "a forwarded command commits the follower's whole log", "is committed here"),
    ("transfers", "the target of a transfer gets votes whatever its log", LOST_ENTRY),
    ("drains", "a drained node accepts a transfer", DRAINED),
    ("drains", "a drained candidate goes on", DRAINED),
    ("drains", "a drained node campaigns all the same", DRAINED),
    ("rest", "a node rests for the leader of an earlier term", "lead term 2"),
    ("fetches", "a fetched entry counts as stored", LOST_ENTRY),
    ("fetches", "a deposed leader answers a fetch", "acted as leader"),
    ("wipe", "a leader does not record its own incarnation", LOST_ENTRY),
    ("rejoining a grown cluster", "a node campaigns while it replays the log", LOST_ENTRY),
    ("older copy", "a leader appends at once", TWO_LOGS),
    ("older copy of a resting leader", "a leader appends straight after a rest", TWO_LOGS),
    ("recovery", "generations are not compared", "lead term 3"),
    (
        "joining during a restore",
        "an empty node keeps the first commit index that it hears",
        LOST_ENTRY,
    ),
    (
        "joining during a restore",
        "a node waits for the commit index of another generation",
        ENDLESS_REPLAY,
    ),
]


@pytest.mark.parametrize("name", SMALL)
def test_no_order_is_unsafe(name):
    assert len(search(Cluster(SMALL[name]))) == STATES[name]


@pytest.mark.parametrize(("name", "bug", "harm"), FINDINGS, ids=[row[1] for row in FINDINGS])
def test_search_finds_the_planted_bug(name, bug, harm):
    assert harm in failure_with(bug, SMALL[name])


def test_each_search_has_a_planted_bug():
    assert {name for name, _bug, _harm in FINDINGS} == set(SMALL)


def test_failure_prints_a_shortest_path():
    failure = failure_with("a second vote in one term", SMALL["elections"])
    assert failure == textwrap.dedent("""\
        Two leaders in term: 1
        > start
          a  follower         term 0   commit 0   log empty
          b  follower         term 0   commit 0   log empty
          c  follower         term 0   commit 0   log empty
        > step 1
          a: timer, and the pre-vote succeeds
              a: candidate, term 1, voted for a
        > step 2
          a -> b  RequestVote(term 1, last 0.0)
              b: term 1, voted for a
          b -> a  RequestVoteResponse(term 1, granted)
              a: leader, log 1, match[b] 0, match[c] 0
        > step 3
          c: timer, and the pre-vote succeeds
              c: candidate, term 1, voted for c
        > step 4
          c -> b  RequestVote(term 1, last 0.0)
          b -> c  RequestVoteResponse(term 1, granted)
              c: leader, log 1, match[a] 0, match[b] 0""")

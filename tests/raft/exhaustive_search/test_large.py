"""Each large search finds a planted bug, and the unchanged core passes the same searches."""

import pytest

from .cluster import Cluster
from .manual import RELIABILITY, row_of
from .planted import (
    CORE_STOPS,
    DRAINED,
    ENDLESS_REPLAY,
    LOST_ENTRY,
    STALE_READ,
    TWO_COMMITS,
    TWO_LEADERS,
    TWO_LOGS,
    WRONG_VALUES,
    failure_of,
    failure_with,
)
from .search import search
from .searches import LARGE, LATE_FORWARD, UNSAFE

JOINING = "joining during a restore, restarts and late message"
REPLAY = "a node campaigns while it replays the log"
ANY_DATABASE_COUNTS = (
    "a wiped database speaks for the old one + any database counts as the known one"
)
ANY_DATABASE_CONFIRMS = (
    "a wiped database speaks for the old one + a read counts the answer of any database"
)

FINDINGS = [
    ("elections", "commit by counting an older term (figure 8)", LOST_ENTRY, 12),
    ("elections", "a second vote in one term", TWO_LEADERS, 4),
    ("elections", "up-to-date compares length before term", LOST_ENTRY, 8),
    ("timeouts", "min(leader_commit, last index)", TWO_COMMITS, 6),
    ("late message", "truncation without conflict", LOST_ENTRY, 8),
    ("restarts", "vote not stored", TWO_LEADERS, 9),
    ("snapshots", "values not restored", WRONG_VALUES, 8),
    ("snapshots and timeouts", "a heartbeat with index 0 matches the whole log", TWO_COMMITS, 6),
    ("snapshots, restarts and late message", "apply twice after restart", WRONG_VALUES, 3),
    ("removals", "membership change before the first commit", LOST_ENTRY, 9),
    ("removals and additions", "a learner's acknowledgement counts", LOST_ENTRY, 7),
    ("removals and restarts", "vote not stored", TWO_LEADERS, 6),
    ("removals and snapshots", "two membership changes at a time", LOST_ENTRY, 4),
    ("late acknowledgement", "an acknowledgement of an earlier term counts", LOST_ENTRY, 7),
    ("reads", "a read takes no notice of a later term", STALE_READ, 9),
    ("reads and late message", "an answer to an earlier read counts", STALE_READ, 8),
    ("reads, restarts and late answer", "a read waits as in the thesis", STALE_READ, 5),
    ("reads and removals", "a removed leader confirms its own read", STALE_READ, 10),
    ("forwards", "a commit that is heard of is not compared with the log", TWO_COMMITS, 9),
    (
        "forwards and restarts",
        "a forwarded command commits the follower's whole log",
        CORE_STOPS,
        8,
    ),
    ("transfers and drains", "a drained node accepts a transfer", DRAINED, 3),
    (
        "transfers and late message",
        "the target of a transfer gets votes whatever its log",
        LOST_ENTRY,
        6,
    ),
    (
        "transfers and restarts",
        "the target of a transfer gets votes whatever its log",
        LOST_ENTRY,
        6,
    ),
    ("rest and restarts", "a node rests for the leader of an earlier term", CORE_STOPS, 4),
    ("rest and late message", "a node rests for the leader of an earlier term", CORE_STOPS, 4),
    ("fetches, snapshots and late message", "a deposed leader answers a fetch", CORE_STOPS, 1),
    ("wipe", "a new leader forgets the incarnation of a silent member", LOST_ENTRY, 9),
    ("wipe while founding", ANY_DATABASE_COUNTS, LOST_ENTRY, 8),
    ("wipe and late message", "a leader does not record its own incarnation", LOST_ENTRY, 5),
    ("wipe, reads and transfers", ANY_DATABASE_CONFIRMS, STALE_READ, 7),
    ("rejoining", "a new leader forgets the incarnation of a silent member", LOST_ENTRY, 9),
    ("rejoining and late message", "a leader does not record its own incarnation", TWO_LEADERS, 5),
    ("rejoining, reads and transfers", ANY_DATABASE_CONFIRMS, STALE_READ, 7),
    ("rejoining a grown cluster", REPLAY, LOST_ENTRY, 10),
    ("rejoining a grown cluster, and restarts", REPLAY, LOST_ENTRY, 10),
    ("rejoining a grown cluster, and snapshots", REPLAY, LOST_ENTRY, 10),
    ("rejoining a regrown cluster", REPLAY, LOST_ENTRY, 11),
    (
        "rejoining from an old snapshot, and restarts",
        "the start of a replay is not flushed",
        LOST_ENTRY,
        6,
    ),
    ("older copy with the file", "only saves with entries are counted", LOST_ENTRY, 6),
    ("older copy", "one lost save passes", LOST_ENTRY, 8),
    ("older copy and late message", "a leader appends at once", TWO_LOGS, 5),
    ("older copy, reads and transfers", "a read does not compare the saves", STALE_READ, 6),
    ("older copy, rest and fetches", "a leader appends straight after a rest", TWO_LOGS, 6),
    ("recovery", "generations are not compared", CORE_STOPS, 7),
    ("recovery while founding", "generations are not compared", CORE_STOPS, 5),
    (JOINING, "an empty node keeps the first commit index that it hears", LOST_ENTRY, 4),
    (JOINING, "a node waits for the commit index of another generation", ENDLESS_REPLAY, 6),
]
"""The search, the planted bug, its harm, and the steps of the shortest path."""


def test_each_search_has_a_planted_bug():
    assert {name for name, *_ in FINDINGS} == set(LARGE)


@pytest.mark.long
@pytest.mark.parametrize("name", LARGE)
def test_no_order_is_unsafe_and_the_manual_has_the_count(name):
    states = len(search(Cluster(LARGE[name])))
    row = f"{row_of(name)} {states:,} |"
    if row not in RELIABILITY.read_text("utf-8"):
        pytest.fail(f"The search has passed. Update its row in {RELIABILITY.name}: {row}")


@pytest.mark.long
@pytest.mark.parametrize(("name", "bug", "harm", "steps"), FINDINGS)
def test_search_finds_the_planted_bug(name, bug, harm, steps):
    failure = failure_with(bug, LARGE[name])
    assert failure.startswith(harm), failure
    assert failure.count("> step") == steps, failure


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "harm"),
    [
        ("a wipe in the first second", TWO_LEADERS),
        ("a member has missed the first second", LOST_ENTRY),
        ("a copy hears an unaware member", LOST_ENTRY),
        ("a leader's copy is a moment old", TWO_LOGS),
        ("a copy saves before it hears anyone", LOST_ENTRY),
    ],
)
def test_search_finds_the_harm_if_an_assumption_is_broken(name, harm):
    failure = failure_of(UNSAFE[name])
    assert failure.startswith(harm), failure


@pytest.mark.long
def test_late_answer_to_a_forwarded_command_causes_a_false_alarm():
    """A follower of term 1 learns of a commit in term 3, and then hears the leader of term 2."""
    assert "Entry 2 is committed here with term 1" in failure_of(LATE_FORWARD)

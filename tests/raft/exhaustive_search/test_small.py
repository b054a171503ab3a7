"""The small searches pass, and they can fail: each property, and each kind of step."""

import textwrap

import pytest

from raft_config.core import commit, replication, snapshot
from raft_config.memory import MemoryStorage

from ..simulation.planted import Bug
from .bounds import SMALL
from .cluster import Cluster
from .planted import BUGS_BY_NAME, failure_with
from .search import search

STATES = {
    "elections": 2092,
    "timeouts": 3143,
    "late message": 111,
    "restarts": 1368,
    "snapshots": 232,
    "removals": 690,
    "additions": 204,
}
"""A change of the core may change these. If one falls, check that no kind of step got lost."""

BUGS = [
    (BUGS_BY_NAME["a second vote in one term"], "elections", "Two leaders in term"),
    (BUGS_BY_NAME["vote without the up-to-date check"], "elections", "A leader lacks a committed"),
    (BUGS_BY_NAME["min(leader_commit, last index)"], "timeouts", "Two entries committed at"),
    (BUGS_BY_NAME["vote not stored"], "restarts", "Two leaders in term"),
    (BUGS_BY_NAME["two membership changes at a time"], "removals", "A leader lacks a committed"),
    (
        Bug(
            "commit_index falls", commit.follow_commit_index, "index > context", "index != context"
        ),
        "late message",
        "Indexes out of order",
    ),
    (
        Bug("values not restored", MemoryStorage._restore, "restore(self._chunks)", "restore(b'')"),
        "snapshots",
        "Nodes applied differently",
    ),
    (
        Bug("installed early", snapshot.handle_install_snapshot, "if message.done", "if True"),
        "snapshots",
        "The received snapshot differs",
    ),
    (
        Bug(
            "a leader replaces its uncommitted entry",
            replication.propose,
            "state.last_log_index + 1",
            "state.commit_index + 1",
        ),
        "elections",
        "A leader overwrote its log",
    ),
    (
        Bug(
            "a follower stores no commands",
            replication.handle_append_entries,
            "append(new_entries)",
            "append([replace(entry, command=b'') for entry in new_entries])",
        ),
        "elections",
        "Two logs differ",
    ),
]


@pytest.mark.parametrize("name", SMALL)
def test_no_order_is_unsafe(name):
    assert len(search(Cluster(SMALL[name]))) == STATES[name]


@pytest.mark.parametrize(("bug", "name", "harm"), BUGS, ids=[row[0].name for row in BUGS])
def test_search_finds_the_planted_bug(bug, name, harm):
    assert harm in failure_with(bug, SMALL[name])


def test_failure_prints_a_shortest_path():
    failure = failure_with(BUGS_BY_NAME["a second vote in one term"], SMALL["elections"])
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

"""The core does what the transcripts in this folder say. README.md explains how to read them."""

import re
from pathlib import Path

import pytest

from raft_config.core.effects import must_be_durable
from raft_config.core.roles import accept_leader

from ...support.transcripts import compare_or_rewrite
from ..simulation.planted import BUGS, Bug, planted
from .scenario import VIOLATION, play

FOLDER = Path(__file__).parent
TRANSCRIPTS = sorted(FOLDER.glob("*.txt"))
ALL_BUGS = [
    *BUGS,
    Bug("nothing is flushed", must_be_durable, "return (", "return False and ("),
    Bug("a stale leader is followed", accept_leader, "return False\n", "return True\n"),
]


@pytest.mark.parametrize("path", TRANSCRIPTS, ids=lambda path: path.stem)
def test_core_does_what_the_transcript_says(path, request):
    now = play(path.read_text("utf-8"))
    compare_or_rewrite(path, now, request)
    assert VIOLATION not in now


@pytest.mark.parametrize(
    ("bug_name", "transcript", "wrong_text"),
    [
        ("a second vote in one term", "split_vote", "Both a and b lead term 1"),
        ("nothing is flushed", "restart", "c: leader"),
        ("vote without the up-to-date check", "vote_refused", "a: leader"),
        ("a stale leader is followed", "stale_leader", "AppendEntriesResponse(term 2, match 1)"),
        ("a pre-vote changes the term", "pre_vote", "PreVoteResponse(term 1, granted)"),
        ("up-to-date compares length before term", "diverged_log", "c: leader"),
        ("commit by counting an older term (figure 8)", "figure_8_overwritten", "S1: commit 2"),
        ("two membership changes at a time", "add_member", "members a (c)"),
        (
            "a read trusts that the node still leads",
            "linearizable_read",
            "read\n      a: the read may",
        ),
        ("a leader appends straight after a rest", "rest", "log 1 1 1"),
    ],
)
def test_planted_bug_shows_in_the_diff(bug_name, transcript, wrong_text):
    recorded = (FOLDER / f"{transcript}.txt").read_text("utf-8")
    (bug,) = [bug for bug in ALL_BUGS if bug.name == bug_name]
    with planted(bug):
        now = play(recorded)
    assert wrong_text in now
    assert wrong_text not in recorded


def test_readme_links_each_transcript():
    readme = (FOLDER / "README.md").read_text("utf-8")
    assert set(re.findall(r"\]\((\w+\.txt)\)", readme)) == {path.name for path in TRANSCRIPTS}

"""A node dies in the middle of each feature. Nothing may be lost, and nothing done twice."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import closing
from random import Random
from typing import Any

import pytest

from . import crashes
from .crashes import CrashSteps, FailoverSteps
from .fuse import AFTER_APPLY, AFTER_COMMIT, ASKED, BEFORE_COMMIT, LEADER
from .nodes import Project
from .stories import AT_ONCE, LATER, TEMPORARILY
from .test_random_steps import draw_stories, project  # noqa: F401 - a fixture

pytestmark = [pytest.mark.e2e, pytest.mark.long]

Step = tuple[Any, ...]

INTERFACES = ("python", "api", "cli", "admin")


def every_feature(interface: str, moment: str) -> list[Step]:
    """Each feature acts once, and the leader dies meanwhile."""
    crash = ("crash", LEADER, 1, moment)
    return [
        # an upload: its content, and then the change that refers to it
        crash,
        ("set", interface, 0, ["logo"], AT_ONCE),
        ("crash", LEADER, 2, moment),
        ("set", interface, 1, ["logo", "token"], AT_ONCE),
        # a temporary value is scheduled, edited, begins and ends
        crash,
        ("set", interface, 2, ["limit"], (1, 1)),
        crash,
        ("edit_plan", interface, 0, 0),
        crash,
        ("time_passes",),
        crash,
        ("time_passes",),
        # one is ended early, and a scheduled change is cancelled
        ("set", interface, 0, ["limit"], TEMPORARILY),
        crash,
        ("end_now", interface, 1),
        ("set", interface, 0, ["note"], LATER),
        crash,
        ("cancel", interface, 2, 0),
        # an approval, and its undo
        crash,
        ("request", interface, 0, ["note"], AT_ONCE),
        crash,
        ("answer", interface, 1, 0, "approve"),
        crash,
        ("go_back", interface, 2, "revert", 0),
        # a roll-out: one step by hand, and one when its time is over
        crash,
        ("roll_out", interface, 0, "flag", False),
        crash,
        ("move_rollout", interface, 1, 0, "next"),
        crash,
        ("time_passes",),
        # the rest
        ("export", interface, 0),
        crash,
        ("switch", interface, 2, "flag"),
        crash,
        ("reset", interface, 0, ["flag"], None),
        crash,
        ("import_file", interface, 1, 0, False),
        crash,
        ("sell", 2),
    ]


def with_crashes(story: Iterable[Step], random: Random) -> Iterator[Step]:
    """Most actions insert one entry. A later insert may be that of a later step."""
    for step in story:
        victim = random.choice([LEADER, LEADER, ASKED])
        inserts = random.choice([1, 1, 1, 2, 3])
        moment = random.choice([BEFORE_COMMIT, AFTER_COMMIT, AFTER_APPLY])
        yield "crash", victim, inserts, moment
        yield step


def follow(project: Project, story: Iterable[Step], kind: type[CrashSteps]) -> Any:  # noqa: F811
    with closing(kind(project)) as steps:
        steps.follow(story)
    return steps


def count_crashes(story: Iterable[Step]) -> int:
    return sum(name == "crash" for name, *_ in story)


def search(project: Project, kind: type[CrashSteps], seed: int, length: int) -> Any:  # noqa: F811
    """Follow a random story; return its `Steps`, which have counted the crashes."""
    stories: list[list[Step]] = []
    draw_stories(stories.append, seed, examples=1, steps=length)
    random = Random(seed)
    return follow(project, with_crashes(stories[0], random), kind)


@pytest.mark.parametrize("moment", [BEFORE_COMMIT, AFTER_COMMIT])
@pytest.mark.parametrize("interface", INTERFACES)
def test_each_feature_survives_a_crash(project, interface, moment):  # noqa: F811
    story = every_feature(interface, moment)

    steps = follow(project, story, CrashSteps)

    assert steps.crashes == count_crashes(story)


def test_nodes_agree_with_the_model_through_crashes(project):  # noqa: F811
    steps = search(project, CrashSteps, seed=1, length=40)

    assert steps.crashes >= 5


@pytest.mark.parametrize("interface", INTERFACES)
def test_each_feature_survives_a_failover(project, interface):  # noqa: F811
    story = every_feature(interface, AFTER_APPLY)

    steps = follow(project, story, FailoverSteps)

    assert steps.failovers == count_crashes(story)


def test_three_voters_agree_with_the_model_through_failovers(project):  # noqa: F811
    steps = search(project, FailoverSteps, seed=2, length=50)

    assert steps.failovers >= 5


@pytest.mark.parametrize(
    ("period", "failure"), [(AT_ONCE, "was made twice"), (LATER, "is scheduled twice")]
)
def test_retry_without_a_request_id_is_caught(project, monkeypatch, period, failure):  # noqa: F811
    monkeypatch.setattr(crashes, "REPEATED_WITH_ID", ())
    story = [("crash", LEADER, 1, AFTER_COMMIT), ("set", "python", 0, ["limit"], period)]

    with pytest.raises(AssertionError, match=failure):
        follow(project, story, CrashSteps)


PLANTED_BUGS = {
    "request id of a form depends on the process": (
        [("crash", LEADER, 1, AFTER_COMMIT), ("set", "admin", 0, ["limit"], AT_ONCE)],
        "failed on node a",
    ),
    "lock on a roll-out outlives its process": (
        [
            ("roll_out", "api", 0, "limit", False),
            ("crash", LEADER, 1, BEFORE_COMMIT),
            ("time_passes",),
        ],
        "the roll-outs: found",
    ),
}
"""For each of `planted.BUGS`: the steps that show it, and how they fail."""


@pytest.mark.parametrize("bug", PLANTED_BUGS)
def test_planted_bug_is_caught_only_with_a_crash(project, bug):  # noqa: F811
    story, failure = PLANTED_BUGS[bug]
    without_crash = [step for step in story if step[0] != "crash"]
    follow(project, story, CrashSteps)

    with closing(Project(bug=bug)) as faulty:
        follow(faulty, without_crash, CrashSteps)
        with pytest.raises(AssertionError, match=failure):
            follow(faulty, story, CrashSteps)

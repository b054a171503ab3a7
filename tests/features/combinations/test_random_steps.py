"""Searches for steps after which the nodes differ from the model, and repeats those it found."""

from __future__ import annotations

from collections import Counter
from contextlib import closing
from functools import partial

import pytest
from hypothesis import HealthCheck, Phase, assume, given, seed, settings
from hypothesis import strategies as st

from ...support import servers
from ...support.releases import code_of
from .comparison import Comparison, ComparisonOfValues, ComparisonWithMessages
from .nodes import Project
from .steps import STEPS, Steps
from .stories import BEGINNING, LOSSES, STORIES

pytestmark = pytest.mark.e2e


@pytest.fixture(scope="module")
def project():
    with closing(Project()) as found:
        yield found


def search(project, first_seed, examples, steps, comparison=Comparison, *, kind=Steps):
    tell = partial(follow, project, comparison=comparison, kind=kind)
    draw_stories(tell, first_seed, examples, steps, kind.more_steps)


def draw_stories(tell, first_seed, examples, steps, more_steps=()):
    """A story is drawn whole before it runs, so that a monotonous one costs nothing.

    Shrinking would take hours.
    """

    @seed(first_seed)
    @settings(
        max_examples=examples,
        deadline=None,
        phases=[Phase.generate],
        database=None,
        suppress_health_check=list(HealthCheck),
    )
    @given(st.lists(st.one_of(*STEPS, *more_steps), min_size=steps, max_size=steps))
    def run(story):
        assume(max(Counter(name for name, *_ in story).values()) <= steps / 4)
        tell([*BEGINNING, *story])

    run()


def follow(project, story, comparison=Comparison, kind=Steps):
    with closing(kind(project, comparison)) as steps:
        steps.follow(story)


@pytest.mark.slow
def test_nodes_agree_with_the_model(project):
    search(project, 0, examples=1, steps=40)


@pytest.mark.long
@pytest.mark.parametrize("name", STORIES)
def test_story_that_once_failed(project, name):
    follow(project, STORIES[name])


@pytest.mark.long
def test_each_change_gives_one_message():
    target = {"CALL": "tests.features.combinations.interfaces.receive", "NAME": "all"}
    with closing(Project(NOTIFY=[target])) as project:
        search(project, 0, examples=1, steps=40, comparison=ComparisonWithMessages)


@pytest.mark.long
@pytest.mark.parametrize("first_seed", range(1, 5))
def test_nodes_agree_with_the_model_in_a_longer_search(project, first_seed):
    search(project, first_seed, examples=3, steps=50)


@pytest.mark.long
@pytest.mark.skipif(servers.KIND == "mysql", reason="that release did not work there")
def test_each_story_fails_with_the_release_in_which_it_was_found(tmp_path):
    with closing(Project(code_of("c26f1b8", tmp_path))) as earlier:
        for story in LOSSES.values():
            follow(earlier, story[:-1], ComparisonOfValues)
            with pytest.raises(AssertionError):
                follow(earlier, story, ComparisonOfValues)

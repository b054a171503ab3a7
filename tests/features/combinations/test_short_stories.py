"""Stories on a node in this process. A failure prints the steps of each story that has failed."""

from __future__ import annotations

from contextlib import closing

import pytest

from raft_config.live.cache import latest
from raft_config.rollouts import changes
from raft_config.state_machine import State
from raft_config.storage.local.rollback_detection import RollbackDetector

from ...support import servers
from .local import LocalNode, LocalSteps, NodeWithApprover
from .short_stories import ACTIONS, EXCEPTION, MORE_ACTIONS, PLANS, STATES, ShortStories
from .test_random_steps import draw_stories

pytestmark = pytest.mark.skipif(servers.KIND != "sqlite", reason="it copies SQLite databases")

ALL_INTERFACES = ("python", "api", "cli", "admin", "api")
"""An odd number of them, so that an action does not always meet the same one."""


@pytest.fixture(autouse=True)
def _site(transactional_db, tmp_path, monkeypatch, settings):
    settings.TIME_ZONE = "UTC"
    monkeypatch.chdir(tmp_path)
    # Each story begins with an older copy of the database.
    monkeypatch.setattr(
        "raft_config.node.runtime.rollback_detector_of", lambda _: RollbackDetector()
    )

    monkeypatch.setattr("raft_config.node.journal.Journal.flush", lambda *_: None)  # for speed


def report(stories):
    print(f"{stories.count} stories")  # noqa: T201 - for `pytest -s`
    if stories.failures:
        texts = (f"{story}{error!r}" for story, error in stories.failures)
        pytest.fail("\n\n".join(texts), pytrace=False)


@pytest.fixture
def tell(tmp_path):
    def tell(setting, first, seconds, actions, *, interfaces=("python",), needs_approval=False):
        with closing((NodeWithApprover if needs_approval else LocalNode)(tmp_path)) as node:
            stories = ShortStories(node, setting, interfaces, needs_approval=needs_approval)
            stories.tell_all(first, seconds, actions)
        report(stories)
        assert stories.count >= len(actions) / 3

    return tell


@pytest.mark.slow
@pytest.mark.parametrize("first", STATES)
def test_each_pair_of_states_with_each_action(tell, first):
    tell("limit", first, [*STATES][[*STATES].index(first) + 1 :], ACTIONS)


@pytest.mark.slow
@pytest.mark.parametrize("first", PLANS)
@pytest.mark.parametrize(
    ("more", "interfaces"),
    [(1, ("python",)), pytest.param(2, ALL_INTERFACES, marks=pytest.mark.long)],
)
def test_visitors_get_what_was_said_of_overlapping_plans_in_each_order(
    tmp_path, first, more, interfaces
):
    with closing(LocalNode(tmp_path)) as node:
        stories = ShortStories(node, "limit", interfaces)
        stories.tell_plans(first, more)
    report(stories)
    assert stories.count >= 3


@pytest.mark.long
@pytest.mark.parametrize("setting", ["limit", "flag"])
def test_exception_in_a_rollout_with_each_action(tell, setting):
    actions = {name: [EXCEPTION, *steps] for name, steps in (ACTIONS | MORE_ACTIONS).items()}
    tell(setting, "in a roll-out", ["switched off", "renamed"], actions, interfaces=ALL_INTERFACES)


BEFORE_UNDO = {"nothing": [], **STATES, **PLANS}


def undo_each(tmp_path, setting, names, interfaces):
    with closing(LocalNode(tmp_path)) as node:
        stories = ShortStories(node, setting, interfaces)
        beginning = [step for name in names for step in BEFORE_UNDO[name]]
        others = stories.undo_each(beginning, ACTIONS | MORE_ACTIONS)
    report(stories)
    return stories.count, others


@pytest.mark.slow
@pytest.mark.parametrize("state", BEFORE_UNDO)
def test_after_each_action_and_its_undo_the_timeline_is_what_it_was(tmp_path, state):
    count, others = undo_each(tmp_path, "limit", [state], ALL_INTERFACES)
    assert (count >= 5, others) == (True, set())


@pytest.mark.long
@pytest.mark.parametrize(
    "second", ["temporary", "a flash sale within it", "switched off", "renamed"]
)
@pytest.mark.parametrize(
    "first", ["in a roll-out", "scheduled", "a weekend sale", "a running sale"]
)
def test_in_a_pair_of_states_an_undo_restores_the_timeline_or_says_so(tmp_path, first, second):
    count, others = undo_each(tmp_path, "limit", [first, second], ("admin", "api", "admin"))
    assert len(others) < count / 4


def follow_offers(tmp_path, names, actions):
    with closing(LocalNode(tmp_path)) as node:
        stories = ShortStories(node, "limit", ["admin"])
        beginning = [step for name in names for step in BEFORE_UNDO[name]]
        stories.follow_offers(beginning, actions)
    return stories


ON_PLANS = ("cancel", "edit the plan", "start early", "correct the value and its end", "end now")


@pytest.mark.slow
def test_what_the_admin_offers_after_a_change_of_a_plan_works(tmp_path):
    actions = {name: (ACTIONS | MORE_ACTIONS)[name] for name in ON_PLANS}
    stories = follow_offers(tmp_path, ["a running sale", "a flash sale within it"], actions)
    report(stories)
    assert stories.count == len(actions)


@pytest.mark.long
@pytest.mark.parametrize("state", STATES)
def test_what_the_admin_offers_after_each_action_works(tmp_path, state):
    stories = follow_offers(tmp_path, [state], ACTIONS | MORE_ACTIONS)
    report(stories)
    assert stories.count >= 5


@pytest.mark.slow
@pytest.mark.parametrize("is_offered", [False, True])
def test_an_undo_that_loses_a_plan_is_caught_if_it_is_offered(tmp_path, monkeypatch, is_offered):
    monkeypatch.setattr(
        "raft_config.writing.planning.undo._with_removed_changes", lambda plan, _: plan
    )
    if is_offered:
        monkeypatch.setattr("raft_config.admin.posting.saving.can_undo", lambda *_: True)
    stories = follow_offers(tmp_path, ["scheduled"], {"start": MORE_ACTIONS["start early"]})
    caught = ["after the offered Undo" in str(error) for _story, error in stories.failures]
    assert caught == [True] * is_offered


AROUND_A_SALE = {
    "nothing": STATES["temporary"],
    "a later sale": [*STATES["temporary"], *PLANS["a flash sale within it"]],
    "a longer sale": [*PLANS["a running sale"], *STATES["temporary"]],
    "a roll-out": [*STATES["in a roll-out"], *STATES["temporary"]],
}
"""No two plans of a story are due at once: the transcripts have those that follow each other."""


@pytest.mark.slow
@pytest.mark.parametrize("around", AROUND_A_SALE)
def test_keeping_or_cancelling_any_plan_is_undone_without_a_warning(tmp_path, around):
    """In the admin, where sales nest. Above, an undo may lose a plan if it warns of that."""
    actions = {which: [("cancel", "admin", 0, which)] for which in (0, 1)}
    with closing(LocalNode(tmp_path)) as node:
        stories = ShortStories(node, "limit", ["admin"])
        others = stories.undo_each(AROUND_A_SALE[around], actions)
    report(stories)
    assert (stories.count, others) == (2, set())


@pytest.mark.slow
def test_an_undo_that_silently_loses_an_end_is_caught(tmp_path, monkeypatch):
    monkeypatch.setattr(
        "raft_config.writing.forecasting.earlier_state.StateBeforeEntry.pending_ends", lambda *_: []
    )
    monkeypatch.setattr(
        "raft_config.writing.forecasting.earlier_state.StateBeforeEntry.timelines", lambda *_: {}
    )
    with closing(LocalNode(tmp_path)) as node:
        stories = ShortStories(node, "limit", ["python"])
        stories.undo_each(STATES["temporary"], {"set": ACTIONS["set"]})
    assert ["after its undo" in str(error) for _story, error in stories.failures] == [True]


@pytest.mark.long
@pytest.mark.parametrize("first", ["", *STATES])
@pytest.mark.parametrize("setting", ["limit", "flag", "note"])
def test_each_pair_in_both_orders_through_all_interfaces(tell, setting, first):
    tell(setting, first, STATES if first else (), ACTIONS | MORE_ACTIONS, interfaces=ALL_INTERFACES)


@pytest.mark.long
@pytest.mark.parametrize("first", STATES)
@pytest.mark.parametrize("setting", ["limit", "flag"])
def test_each_pair_ends_the_same_if_every_change_needs_an_approval(tell, setting, first):
    tell(setting, first, STATES, ACTIONS, needs_approval=True)


@pytest.mark.long
@pytest.mark.parametrize("first_seed", range(1, 11))
def test_random_stories_with_all_settings(tmp_path, first_seed):
    """Those of the search on real nodes, at a tenth of the cost."""
    with closing(LocalNode(tmp_path)) as node:
        empty = node.save()

        def tell(story):
            node.load(empty)
            print("# A new story")  # noqa: T201 - pytest shows it after a failure
            with closing(LocalSteps(node)) as steps:
                steps.follow(story)

        draw_stories(tell, first_seed, examples=8, steps=50)


def _act_unless_off(name, action, act=changes.act, **options):
    return 0 if name in latest().off else act(name, action, **options)


PLANTED = {
    "a take-back does nothing while the setting is off": (
        ("raft_config.rollouts.changes.act", _act_unless_off),
        ("in a roll-out", "switched off", "take back"),
    ),
    "a temporary value returns to another temporary one": (
        ("raft_config.state_machine.State.lasting_text", State.text_of),
        ("temporary", "requested", "approve"),
    ),
    "a switch-off keeps a temporary value": (
        ("raft_config.node.due_changes.ends_while_off", lambda *_: ()),
        ("temporary", "renamed", "switch"),
    ),
    "the timeline leaves out the second plan": (
        ("raft_config.history.forecast.Timeline.spans", property(lambda self: self.changes[:2])),
        ("scheduled", "renamed", "schedule"),
    ),
    "no warning says that a value is cut short": (
        ("raft_config.writing.forecasting.trial.Trial.clashes", lambda *_: ()),
        ("scheduled with an end", "renamed", "schedule"),
    ),
    "no warning says that an end is dropped": (
        ("raft_config.writing.forecasting.change_effects._Change.dropped_end", lambda *_: ()),
        ("temporary", "scheduled", "set"),
    ),
}
"""Each with what is replaced, and the two states and the action that show it."""


@pytest.mark.slow
@pytest.mark.parametrize("bug", PLANTED)
def test_planted_bug_is_caught(tmp_path, monkeypatch, bug):
    replacement, (first, second, action) = PLANTED[bug]
    monkeypatch.setattr(*replacement)
    with closing(LocalNode(tmp_path)) as node:
        stories = ShortStories(node, "limit", ["python"])
        stories.tell_all(first, [second], {action: ACTIONS[action]})
    assert stories.failures
    assert all(isinstance(error, AssertionError) for _story, error in stories.failures)

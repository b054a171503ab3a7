"""Confirming a page saves what the page showed, or shows the new preview."""

from __future__ import annotations

import random
import re
from contextlib import suppress
from datetime import datetime, timedelta, timezone

import pytest
import time_machine
from django.contrib.auth.models import User
from django.core.files.uploadedfile import SimpleUploadedFile

from raft_config import Conditional, Setting, approvals, config, history, proposals, rollouts
from raft_config.admin.review.fingerprints import fingerprint_of_effects
from raft_config.exceptions import AwaitingApprovalError, RaftConfigError
from raft_config.history.states import current_state
from raft_config.live.setting_state import state_in
from raft_config.node.node import get_node
from raft_config.writing.planning.plan import ChangePlan

from ...support.html_forms import read_form
from .conftest import HISTORY, LIMIT, LIST, SCHEDULES, text_of

NOW = datetime(2030, 1, 7, 6, tzinfo=timezone.utc)
ROLLOUT = f"{LIST}rollout/?name=LIMIT"
CHANGED = "Something that this page showed has changed since you opened it."


def at(hours):
    return NOW + timedelta(hours=hours)


def for_share(percent):
    return Conditional(10, {f"{percent} %": 20})


@pytest.fixture
def clock(settings):
    settings.TIME_ZONE = "UTC"
    with time_machine.travel(NOW, tick=False) as traveller:
        yield traveller


@pytest.fixture
def editor(clock, editor):
    return editor


def wait(clock, hours):
    clock.shift(timedelta(hours=hours))
    get_node().tick()


# -- the confirming pages; each prepares LIMIT, and returns a function that opens its page


def review(editor):
    config.set("LIMIT", for_share(10))
    return lambda: editor.send(LIMIT, 200, LIMIT="30", _preview="1")


def review_of_a_temporary_value(editor):
    config.set("LIMIT", for_share(10))
    until = f"{at(6):%Y-%m-%dT%H:%M}"
    return lambda: editor.send(LIMIT, 200, LIMIT="30", expires_at=until, _preview="1")


def review_of_a_scheduled_change(editor):
    url = f"{SCHEDULES}{config.set('LIMIT', for_share(10), apply_at=at(6))}/edit/"
    return lambda: editor.send(url, 200, LIMIT="30", _preview="1")


def resume(editor):
    config.set("LIMIT", for_share(10))
    config.switch_off("LIMIT")
    return lambda: editor.get(f"{LIST}resume/?name=LIMIT")


def undo(editor):
    config.set("LIMIT", for_share(10))
    index = config.set("LIMIT", for_share(30))
    return lambda: editor.get(f"{HISTORY}{index}/revert/")


def undo_of_an_early_end(editor):
    answer = proposals.end_now(config.set("LIMIT", 70, expires_at=at(2)))
    return lambda: editor.get(f"{HISTORY}{answer.index}/revert/")


def undo_of_a_cancellation(editor):
    answer = proposals.cancel_schedule(config.set("LIMIT", 70, apply_at=at(2)))
    return lambda: editor.get(f"{HISTORY}{answer.index}/revert/")


def restore(editor):
    index = config.set("LIMIT", for_share(10))
    config.set("LOOSE", 2)
    return lambda: editor.get(f"{HISTORY}{index}/restore/")


def import_file(editor):
    config.set("LIMIT", for_share(10))
    config.switch_off("LIMIT")
    config.set("SITE_NAME", "Bakery")
    exported = editor.get(f"{LIST}export/").content
    config.set("SITE_NAME", "Market")

    def upload():
        return editor.post(f"{LIST}import/", {"file": SimpleUploadedFile("a.json", exported)}, 200)

    return upload


def cancel(editor):
    schedule_id = config.set("LIMIT", 70, apply_at=at(6))
    return lambda: editor.get(f"{SCHEDULES}{schedule_id}/cancel/")


def keep_for_good(editor):
    schedule_id = config.set("LIMIT", for_share(10), expires_at=at(6))
    return lambda: editor.get(f"{SCHEDULES}{schedule_id}/cancel/")


def end_now(editor):
    schedule_id = config.set("LIMIT", for_share(10), expires_at=at(6))
    return lambda: editor.get(f"{SCHEDULES}{schedule_id}/end/")


def start_rollout(editor):
    return lambda: editor.send(ROLLOUT, 200, value="20")


def finish_rollout(editor):
    rollouts.start("LIMIT", 20, [("50 %", "1d")])
    return lambda: editor.send(ROLLOUT, 200, action="next")


def approve(editor):
    bob = User.objects.create_user("bob")
    with pytest.raises(AwaitingApprovalError) as waiting:
        config.update({"LIMIT": 30, "FEE": 6}, apply_at=at(2), user=bob, comment="Costs rose")
    return lambda: editor.get(f"{LIST}requests/{waiting.value.number}/")


PAGES = [
    review,
    review_of_a_temporary_value,
    review_of_a_scheduled_change,
    resume,
    undo,
    undo_of_an_early_end,
    undo_of_a_cancellation,
    restore,
    import_file,
    cancel,
    keep_for_good,
    end_now,
    start_rollout,
    finish_rollout,
    approve,
]


def cancel_everything(_clock):
    for row in history.scheduled():
        proposals.cancel_schedule(row.schedule_id)


MEANWHILE = {
    "another value": lambda _clock: config.set("LIMIT", 40),
    "other rules": lambda _clock: config.set("LIMIT", for_share(90)),
    "a reset": lambda _clock: config.reset("LIMIT"),
    "a switch-off": lambda _clock: config.switch_off("LIMIT"),
    "a resume": lambda _clock: config.resume("LIMIT"),
    "a scheduled change": lambda _clock: config.set("LIMIT", 50, apply_at=at(4)),
    "a temporary value": lambda _clock: config.set("LIMIT", 60, expires_at=at(5)),
    "a cancellation": cancel_everything,
    "a roll-out": lambda _clock: rollouts.start("LIMIT", 80, [("5 %", "1d")]),
    "another setting": lambda _clock: config.set("LOOSE", 3),
    "three hours": lambda clock: wait(clock, hours=3),
}


@pytest.fixture(autouse=True)
def with_fee(update_raft_config, settings):
    declared = settings.RAFT_CONFIG["SETTINGS"]
    update_raft_config(SETTINGS={**declared, "FEE": Setting(5, approval=True)})


def shown_on(page):
    """What the editor reads, except for a roll-out's times "if it starts now"."""
    content = page.text.partition('id="content-main"')[2]
    content = re.sub(r'<ol class="raft-timeline.*?</ol>', "", content, flags=re.DOTALL)
    return " ".join(re.sub(r"<[^>]*>", " ", content).split())


def press(editor, page):
    form = read_form(page.text) | {"_answer": "approved"}
    return editor.client.post(page.wsgi_request.get_full_path(), form)


def future_of(timeline):
    return [(span.start, span.end, span.state.is_off, span.state.given) for span in timeline.spans]


def futures():
    return {name: future_of(history.timeline(name)) for name in ("LIMIT", "LOOSE", "SITE_NAME")}


def assert_result_is_on(page, before):
    """Each setting has the future that the page showed, or else the one that it had."""
    expected = dict(before)
    for step in page.context.get("steps", ()):
        state = state_in(step.name, step.texts[1])
        expected[step.name] = [(None, None, state.is_off, state.given)]
    for consequence in page.context["consequences"]:
        if consequence.timeline:
            expected[consequence.name] = future_of(consequence.timeline)
    result = futures()
    if page.wsgi_request.get_full_path().endswith(("rollout/?name=LIMIT", "cancel/")):
        del result["LIMIT"]  # these pages have no table of before and after
    assert result == {name: expected[name] for name in result}


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("prepare", PAGES)
def test_only_what_the_page_showed_is_saved(editor, clock, prepare, seed):
    chance = random.Random(f"{prepare.__name__} {seed}")
    open_page = prepare(editor)
    page = open_page()
    events = chance.sample(sorted(MEANWHILE), chance.randint(1, 2))
    for event in events:
        with suppress(RaftConfigError):  # such as a switch-off of a value without rules
            MEANWHILE[event](clock)
    present_page = None
    with suppress(AssertionError):  # the page may be gone
        present_page = open_page()
    before = futures()
    last_index = get_node().state.last_log_index

    press(editor, page)

    if get_node().state.last_log_index != last_index:
        assert present_page, events
        assert shown_on(page) == shown_on(present_page), events
        assert_result_is_on(page, before)


@pytest.mark.parametrize("prepare", PAGES)
def test_page_that_is_still_true_is_saved_at_once(editor, clock, prepare):
    page = prepare(editor)()
    config.set("NOTE", "Back soon")
    config.reset("NOTE")
    wait(clock, hours=1)
    before = futures()

    assert press(editor, page).status_code == 302

    assert futures() != before
    assert_result_is_on(page, before)


@pytest.mark.parametrize("prepare", PAGES)
def test_new_preview_is_shown_and_can_be_confirmed(editor, prepare):
    page = prepare(editor)()
    config.update({"LIMIT": 99, "SITE_NAME": "Closed"}, apply_at=at(9))

    new_page = press(editor, page)

    assert (new_page.status_code, CHANGED in text_of(new_page)) == (409, True)
    assert press(editor, new_page).status_code == 302


def test_resume_does_not_switch_on_rules_that_it_did_not_show(editor):
    page = resume(editor)()
    config.set("LIMIT", for_share(90))

    assert "90 %" in text_of(editor.send_again(page, 409))
    assert current_state("LIMIT").is_off


def test_import_does_not_reverse_a_switch_that_it_did_not_list(editor):
    page = import_file(editor)()
    config.resume("LIMIT")

    new_page = editor.send_again(page, 409)

    assert [step.name for step in new_page.context["steps"]] == ["LIMIT", "SITE_NAME"]
    assert (current_state("LIMIT").is_off, config.SITE_NAME) == (False, "Market")


def test_late_undo_does_not_make_a_temporary_value_permanent(editor, clock):
    page = undo_of_an_early_end(editor)()
    wait(clock, hours=3)

    assert "Now it is permanent." in text_of(editor.send_again(page, 409))
    assert config.LIMIT == 10


def test_late_approval_says_first_that_it_takes_effect_at_once(editor, clock):
    page = approve(editor)()
    wait(clock, hours=3)

    new_page = editor.send_again(page, 409, _answer="approved")

    assert "In force as soon as it is approved." in text_of(new_page)
    assert config.FEE == 5
    editor.send_again(page, _answer="declined")
    assert approvals.open_requests() == []


def test_undo_of_a_scheduled_change_says_if_it_has_become_impossible(editor):
    edit = proposals.edit_schedule(config.set("LIMIT", 20, apply_at=at(2)), {"LIMIT": 30})
    page = editor.get(f"{HISTORY}{edit.index}/revert/")
    proposals.edit_schedule(edit.index, {"LIMIT": 40})

    assert "This can no longer be undone." in text_of(editor.send_again(page, 404))


def test_another_secret_is_noticed_although_both_are_masked(editor, update_raft_config):
    update_raft_config(SETTINGS={"KEY": Setting("", secret=True)})
    index = config.set("KEY", "first")
    config.set("KEY", "second")
    page = editor.get(f"{HISTORY}{index}/restore/")
    config.set("KEY", "third")

    editor.send_again(page, 409)

    assert config.KEY == "third"


def test_order_of_the_settings_does_not_count():
    """It may differ in the process that gets the form."""
    config.update({"LIMIT": 20, "LOOSE": 2}, apply_at=at(2))
    plans = [ChangePlan({"LIMIT": 30, "LOOSE": 3}), ChangePlan({"LOOSE": 3, "LIMIT": 30})]
    first, second = (fingerprint_of_effects(*plan.effects()) for plan in plans)
    assert first == second


def test_another_default_is_noticed(editor, update_raft_config):
    page = editor.get(f"{HISTORY}{config.set('LIMIT', 20)}/revert/")
    update_raft_config(SETTINGS={"LIMIT": Setting(99)})

    assert "99 (default)" in text_of(editor.send_again(page, 409))


# -- what works at once from any page


def test_switch_off_works_although_the_rules_have_changed(editor):
    config.set("LIMIT", for_share(10))
    page = editor.get(f"{LIST}switch-off/?name=LIMIT")
    config.set("LIMIT", for_share(90))

    editor.send_again(page)

    assert current_state("LIMIT").is_off


STEPS = [("10 %", "1d"), ("50 %", "1d")]


@pytest.mark.parametrize(("action", "state"), [("pause", "paused"), ("take-back", "taken back")])
def test_stop_works_on_a_later_step_of_the_same_rollout(editor, action, state):
    rollouts.start("LIMIT", 20, STEPS)
    page = editor.get(ROLLOUT)
    rollouts.next_step("LIMIT")

    editor.send_again(page, action=action)

    assert rollouts.status("LIMIT").state == state


@pytest.mark.parametrize("action", ["pause", "take-back"])
def test_stop_leaves_another_rollout_alone(editor, action):
    rollouts.start("LIMIT", 20, STEPS)
    page = editor.get(ROLLOUT)
    rollouts.take_back("LIMIT")
    rollouts.start("LIMIT", 40, STEPS)

    new_page = editor.send_again(page, 409, action=action)

    assert "another one is under way" in text_of(new_page)
    assert rollouts.status("LIMIT").state == "running"
    editor.send_again(new_page, action=action)


def test_offer_to_take_back_works_on_a_later_step_of_the_same_rollout(editor):
    rollouts.start("LIMIT", 20, STEPS)
    page = editor.send(LIMIT, 200, LIMIT="30")
    rollouts.next_step("LIMIT")

    editor.send_again(page, _offer=page.context["offers"][0].key)

    assert rollouts.status("LIMIT").state == "taken back"


def test_offer_to_take_back_leaves_another_rollout_alone(editor):
    rollouts.start("LIMIT", 20, STEPS)
    page = editor.send(LIMIT, 200, LIMIT="30")
    rollouts.take_back("LIMIT")
    rollouts.start("LIMIT", 40, STEPS)

    editor.send_again(page, 409, _offer=page.context["offers"][0].key)

    assert rollouts.status("LIMIT").state == "running"

"""The admin asks before a save that may be a loss, and offers to repeat an edit in the schedule."""

import re

import pytest
from django.contrib.auth.models import Permission, User
from django.core.files.uploadedfile import SimpleUploadedFile

from raft_config import Conditional, config, history, proposals, rollouts
from raft_config.exceptions import UnavailableError
from raft_config.history.states import current_state
from raft_config.writing.planning.keeping_both import edits_in, keep_both
from raft_config.writing.planning.plan import ChangePlan
from tests.app.admin.conftest import LIST, text_of
from tests.app.cli.conftest import run

from .conftest import colleague, in_days, on_for, page, segment, who_has

OFFER = "Save, and make the same edit in the scheduled change"


def scheduled_values(name):
    return [change.sets.given for change in current_state(name).planned]


def take_offer(editor, review, status=302):
    (offer,) = review.context["offers"]
    return editor.send_again(review, status, _offer=offer.key)


# -- a later value would undo the edit


def test_edit_that_a_scheduled_list_would_undo_is_asked_about_and_can_be_saved_alone(editor):
    config.BETA = ["ann", "ben"]
    config.set("BETA", ["ann", "ben", "cyd"], apply_at=in_days(1))

    review = editor.send(page("BETA"), 200, value__BETA="ann")

    assert "BETA would have “ben” again." in text_of(review)
    assert 'value="Save as it is"' in review.text
    assert config.BETA == ["ann", "ben"]
    editor.send_again(review)
    assert (config.BETA, scheduled_values("BETA")) == (["ann"], [["ann", "ben", "cyd"]])


def test_offer_makes_the_edit_in_each_scheduled_change_and_leaves_the_rest_of_them(editor):
    config.BETA = ["ann", "ben"]
    start, end = in_days(1), in_days(2)
    week = {"BETA": ["ben", "cyd"], "LIMIT": 20}
    config.update(week, apply_at=start, expires_at=end, comment="A week")
    for day in range(3, 7):
        config.set("BETA", ["ann", "ben", f"day {day}"], apply_at=in_days(day))
    review = editor.send(page("BETA"), 200, value__BETA="ann\nada", comment="Ben has left")
    assert f"{OFFER}s" in text_of(review)

    for _click in range(2):
        saved = take_offer(editor, review)
        assert "this edit" not in text_of(saved)

    assert config.BETA == ["ann", "ada"]
    later = [["ann", f"day {day}", "ada"] for day in range(3, 7)]
    assert scheduled_values("BETA") == [["cyd", "ada"], *later]
    (change,) = current_state("LIMIT").planned
    assert (change.sets.value, change.note.comment) == (20, "A week")
    assert (change.at, change.until) == pytest.approx((start, end), abs=0.001, rel=0)
    assert history.latest()["BETA"].note.comment == "Ben has left"


def test_review_shows_what_the_offer_would_schedule(editor):
    config.CHAT = on_for("user is one of ann, ben")
    config.set("CHAT", on_for("user is one of ann, ben", "staff"), apply_at=in_days(1))

    review = editor.send(page("CHAT"), 200, if__0="user is ann")

    scheduled = text_of(review).partition("To keep both, this is changed too:")[2]
    assert re.search("From tomorrow .* Edited .*ann.*ben.* staff: on", scheduled)
    take_offer(editor, review)
    assert scheduled_values("CHAT") == [on_for("user is one of ann", "staff")]


def flag(**rules):
    return Conditional(False, {text.replace("_", " "): value for text, value in rules.items()})


@pytest.mark.parametrize(
    ("present", "edited", "scheduled", "result"),
    [
        (on_for("staff"), on_for(), on_for("staff", "5 %"), on_for("5 %")),
        (
            on_for("user is ann"),
            on_for("user is ben"),
            on_for("user is ann", "staff"),
            on_for("user is ben", "staff"),
        ),
        (
            on_for("user is ann"),
            on_for("user is one of ann, ben"),
            on_for("staff", "user is one of ann, cyd"),
            on_for("staff", "user is one of ann, ben, cyd"),
        ),
        (
            on_for("5 %"),
            Conditional(False, {"user is ann": False, "5 %": True}),
            on_for("50 %"),
            Conditional(False, {"user is ann": False, "50 %": True}),
        ),
        (
            flag(user_listed_in_BLOCKED=False),
            flag(user_listed_in_BLOCKED=False, user_is_ann=True),
            flag(user_listed_in_BLOCKED=False, staff=True),
            flag(user_listed_in_BLOCKED=False, user_is_ann=True, staff=True),
        ),
        (on_for("user is not ann"), on_for(), on_for("user is not ann, ben"), None),
        (on_for("user is ann and org is a"), on_for(), on_for("user is ann and org is a, b"), None),
    ],
    ids=["rule", "only name", "name", "exception", "below a blocklist", "negation", "two lists"],
)
def test_only_an_edit_with_one_meaning_is_repeated(editor, present, edited, scheduled, result):
    config.CHAT = present
    config.set("CHAT", scheduled, apply_at=in_days(1))
    plan = ChangePlan({"CHAT": edited})
    consequences = plan.effects().consequences

    kept = keep_both(plan, edits_in(consequences), User.objects.get(username="ada"))

    assert any(consequence.needs_review for consequence in consequences)
    assert (kept and [edit.new_value for (edit,) in kept.edits.values()]) == (result and [result])


def test_offer_is_not_taken_for_a_scheduled_change_that_was_edited_since(editor):
    config.BETA = ["ann", "ben"]
    number = config.set("BETA", ["ben"], apply_at=in_days(1))
    review = editor.send(page("BETA"), 200, value__BETA="ann")
    proposals.edit_schedule(number, {"BETA": ["ben", "cyd"]})

    take_offer(editor, take_offer(editor, review, 409))

    assert (config.BETA, scheduled_values("BETA")) == (["ann"], [["cyd"]])


def test_failure_between_the_two_edits_is_an_unknown_outcome_that_can_be_finished(
    editor, monkeypatch
):
    config.BETA = ["ann", "ben"]
    config.set("BETA", ["ben", "cyd"], apply_at=in_days(1))
    review = editor.send(page("BETA"), 200, value__BETA="ann")
    make = ChangePlan.make

    def fail_at_once(plan, author):
        if not plan.apply_at:
            raise UnavailableError("No leader.")
        return make(plan, author)

    with monkeypatch.context() as patch:
        patch.setattr(ChangePlan, "make", fail_at_once)
        form = take_offer(editor, review, 503)

    assert "It is not known yet" in text_of(form)
    editor.send_again(form)
    assert (config.BETA, scheduled_values("BETA")) == (["ann"], [["cyd"]])


def test_no_offer_for_a_scheduled_change_that_the_editor_may_not_change():
    eve = colleague()
    lists = Permission.objects.get(codename__startswith="change", codename__icontains="lists")
    User.objects.get(username="eve").user_permissions.add(lists)
    config.BETA = ["ann", "ben"]
    config.update({"BETA": ["ben"], "LIMIT": 20}, apply_at=in_days(1))

    assert OFFER not in text_of(eve.send(page("BETA"), 200, value__BETA="ann"))


def test_no_offer_if_the_edit_needs_approval(deploy, editor):
    config.BETA = ["ann", "ben"]
    config.set("BETA", ["ben"], apply_at=in_days(1))
    deploy(BETA=segment(approval=True))

    review = text_of(editor.send(page("BETA"), 200, value__BETA="ann"))

    assert "BETA would have “ben” again." in review
    assert OFFER not in review


# -- a new rule above another


@pytest.mark.parametrize("blocked", ["user listed in BLOCKED", "user is one of ann, ben"])
def test_new_rule_above_a_blocklist_is_asked_about(editor, blocked):
    config.BLOCKED = ["ann", "ben"]
    config.CHAT = Conditional(False, {blocked: False, "staff": True})

    review = editor.send(page("CHAT"), 200, if__2="user is ann", then__2="on")

    assert "CHAT: the new rule for ann comes first" in text_of(review)
    assert "gets “on”." in text_of(review)
    assert who_has("CHAT") == []
    editor.send_again(review)
    assert who_has("CHAT") == ["ann"]


@pytest.mark.parametrize(
    "typed",
    [
        {"if-1": "user is ann", "then-1": "on"},
        {"if-1": "superuser", "then-1": None},
        {"if-0": "user is one of ben, cyd"},
    ],
    ids=["same value", "below", "edited"],
)
def test_rule_that_overrides_no_other_is_saved_at_once(editor, typed):
    config.CHAT = on_for("user is ben")
    editor.send(page("CHAT"), **typed)
    assert current_state("CHAT").given != on_for("user is ben")


def test_exception_from_a_rollout_is_asked_about_only_above_another_rule(editor):
    rollouts.start("CHAT", True, [("50 %", "1h")])
    editor.send(page("CHAT"), if__1="user listed in BLOCKED", then__1=None)

    review = editor.send(page("CHAT"), 200, if__2="user is ann", then__2="on")

    assert "the new rule for ann comes first" in text_of(review)


# -- an item that matches nobody


def test_only_a_new_item_that_matches_nobody_is_asked_about(editor):
    review = editor.send(page("BLOCKED"), 200, value__BLOCKED="*@spam.example")

    assert "match only exactly as they are written" in text_of(review)
    assert config.BLOCKED == []
    editor.send_again(review)
    editor.send(page("BLOCKED"), value__BLOCKED="*@spam.example\nnobody yet")
    assert config.BLOCKED == ["*@spam.example", "nobody yet"]


def test_only_a_new_pattern_in_a_rule_is_asked_about(editor):
    review = editor.send(page("CHAT"), 200, if__0="email is *@shop.example", then__0="on")

    assert "compares with the text “*@shop.example”" in text_of(review)
    assert current_state("CHAT").is_default
    editor.send_again(review)
    editor.send(page("CHAT"), if__0="email is one of *@shop.example, ann@shop.example")


# -- another salt


@pytest.mark.parametrize(("salt", "is_said"), [("another site", True), ("CHAT", False)])
def test_import_says_if_other_visitors_get_the_share(editor, tmp_path, salt, is_said):
    config.CHAT = Conditional(False, {"10 %": True}, salt=salt)
    config.LIMIT = 20
    exported = editor.get(f"{LIST}export/").content
    (tmp_path / "export.json").write_bytes(exported)
    config.CHAT = Conditional(False, {"10 %": True}, salt="CHAT")
    config.LIMIT = 30

    upload = {"file": SimpleUploadedFile("export.json", exported)}
    review = text_of(editor.post(f"{LIST}import/", upload, 200))
    dry_run = run("import", str(tmp_path / "export.json"), "--dry-run")

    assert "The same rules as before" not in review
    assert ("Visitors reassigned to the shares" in review) is is_said
    for said in (review, dry_run.out + dry_run.error):
        assert ("the shares will have other visitors than before" in said) is is_said

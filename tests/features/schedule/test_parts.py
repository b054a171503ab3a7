"""The admin asks before one edit undoes another, offers to keep both, and asks about no more."""

import pytest

from raft_config import Conditional, config, history, proposals
from raft_config.exceptions import ConflictError
from raft_config.writing.planning.reverts import plan_restore
from tests.app.admin.conftest import EDIT, SCHEDULES, changed, text_of

from .conftest import CLINICS, PAGE, at, by_clinic, prices, when

LOOK = f"{EDIT}?group=Look"
RATES = f"{EDIT}?name=RATES"


@pytest.fixture(autouse=True)
def _prices(_site):
    config.PRICE = by_clinic(60, north=80, south=70)


def ask(editor, url=PAGE, **typed):
    index = config.meta.index
    review = editor.send(url, 200, **typed)
    assert config.meta.index == index
    return review


def keep_both(editor, review):
    (offer,) = [offer for offer in review.context["offers"] if offer.key.startswith("edit")]
    editor.send_again(review, _offer=offer.key)


def timeline(name="PRICE"):
    return [span.state.given for span in history.timeline(name).spans]


@pytest.mark.parametrize("start", [None, 2, 6], ids=["now", "before", "after"])
def test_both_clinics_keep_their_new_prices(editor, wait, start):
    editor.send(PAGE, then__0="85", **when(4))
    review = ask(editor, then__1="75", **when(start))
    lost = "80 for “north”" if start == 6 else "70 for “south”"
    assert f", PRICE would go back to {lost}." in text_of(review)
    keep_both(editor, review)
    wait(6)
    assert prices() == (85, 75, 60)


def test_scheduled_rule_does_not_bring_back_the_old_base_value(editor):
    editor.send(PAGE, then__0="85", **when(4))
    review = ask(editor, value__PRICE="65")
    assert "PRICE would go back to 60 for everybody else." in text_of(review)
    keep_both(editor, review)
    assert timeline()[-1] == by_clinic(65, north=85, south=70)


def test_keys_of_a_dict_are_kept_at_any_depth_and_it_still_follows_the_rules(editor):
    config.RATES = {"de": {"full": 19, "low": 7}}
    config.set("RATES", {"de": {"full": 21, "low": 7}}, apply_at=at(4))
    review = ask(editor, RATES, value__RATES='{"de": {"full": 19, "low": 5}, "at": {"full": 20}}')
    assert "RATES would have “low” again. RATES would not have “at”." in text_of(review)
    keep_both(editor, review)
    config.RATES = Conditional(config.RATES, {"staff": {}})
    rates = {"de": {"full": 21, "low": 5}, "at": {"full": 20}}
    assert timeline("RATES")[-1] == Conditional(rates, {"staff": {}})


@pytest.mark.parametrize("way", ["now", "end left alone", "edit of the offer"])
def test_offer_of_one_clinic_ends_and_the_edit_of_another_stays(editor, way):
    offer = config.set("PRICE", by_clinic(60, north=40, south=70), expires_at=at(4))
    earlier = timeline()
    url = f"{SCHEDULES}{offer}/edit/" if way == "edit of the offer" else PAGE
    if way == "now":
        keep_both(editor, ask(editor, url, then__1="75", **when()))
    else:
        editor.send_again(ask(editor, url, then__1="75"), _offer="permanent")
    assert timeline() == [by_clinic(60, north=40, south=75), by_clinic(60, north=80, south=75)]
    config.revert(config.meta.index)
    assert timeline() == earlier


def test_rule_for_after_a_sale_does_not_bring_the_sale_back(editor):
    config.set("PRICE", 50, expires_at=at(4))
    review = ask(editor, then__0="85", **when(6))
    assert "PRICE would be 50 for everybody else. That was meant to be temporary." in text_of(
        review
    )
    keep_both(editor, review)
    assert timeline()[-1] == by_clinic(60, north=85, south=70)


def test_nothing_is_offered_that_would_make_a_temporary_part_permanent(editor):
    editor.send(PAGE, then__0="85", **when(4))
    review = ask(editor, then__1="35", **when(end=6))
    assert not any(offer.key.startswith("edit") for offer in review.context["offers"])


def test_cancellation_names_the_later_change_that_has_a_copy_of_it(editor):
    first = config.set("PRICE", by_clinic(60, north=85, south=70), apply_at=at(2))
    config.set("PRICE", by_clinic(60, north=85, south=75), apply_at=at(4))
    assert "PRICE would be 85 for “north”." in editor.text(f"{SCHEDULES}{first}/cancel/")


def test_change_that_is_moved_behind_another_does_not_undo_that(editor):
    first = config.set("PRICE", by_clinic(60, north=85, south=70), apply_at=at(2))
    config.set("PRICE", by_clinic(60, north=85, south=75), apply_at=at(4))
    review = ask(editor, f"{SCHEDULES}{first}/edit/", **when(6))
    assert "PRICE would go back to 70 for “south”." in text_of(review)
    keep_both(editor, review)
    assert timeline()[-1] == by_clinic(60, north=85, south=75)


def test_share_that_outlasts_an_offer_keeps_its_visitors(editor):
    config.PRICE = by_clinic(60)
    offer = Conditional(60, {"clinic is north": 40}, salt="spring")
    config.set("PRICE", offer, expires_at=at(4))
    share = {"if-1": "10 %", "then-1": "55"}
    keep_both(editor, ask(editor, **share, **when()))
    assert [value.salt for value in timeline()] == ["spring", "spring"]
    assert timeline()[-1].cases == Conditional(60, {"10 %": 55}).cases


def test_correction_of_a_scheduled_price_reaches_its_copy(editor):
    first = config.set("PRICE", by_clinic(60, north=85, south=70), apply_at=at(2))
    config.set("PRICE", by_clinic(60, north=85, south=75), apply_at=at(4))
    keep_both(editor, ask(editor, f"{SCHEDULES}{first}/edit/", then__0="90"))
    assert timeline()[1:] == [by_clinic(60, north=90, south=70), by_clinic(60, north=90, south=75)]


def test_correction_that_reaches_a_copy_keeps_its_reason(editor):
    first = config.set("PRICE", by_clinic(60, north=85, south=70), apply_at=at(2), comment="Rent")
    config.set("PRICE", by_clinic(60, north=85, south=75), apply_at=at(4))
    keep_both(editor, ask(editor, f"{SCHEDULES}{first}/edit/", then__0="90"))
    assert "Rent" in history.scheduled()[0].note.comment


def test_narrowed_rule_is_named_if_a_later_value_has_the_wide_one(editor):
    config.set("PRICE", by_clinic(60, north=80, south=75), apply_at=at(4))
    review = ask(editor, if__0="clinic is north and staff")
    assert "go back to 80 for “north”. PRICE would not be 80 for “north”" in text_of(review)


def test_new_name_keeps_its_value_if_a_later_change_gives_its_rule_another(editor):
    config.set("PRICE", by_clinic(60, north=85, south=70), apply_at=at(4))
    keep_both(editor, ask(editor, if__0="clinic is one of north, east"))
    later = config.at(at(5))
    assert [later.context(clinic=clinic).PRICE for clinic in CLINICS] == [85, 70, 80]


def test_cancellation_of_a_whole_value_is_not_undone_over_a_later_edit():
    scheduled = config.set("PRICE", by_clinic(60, north=85, south=70), apply_at=at(2))
    cancellation = proposals.cancel_schedule(scheduled)
    config.PRICE = by_clinic(60, north=80, south=75)
    with pytest.raises(ConflictError):
        config.revert(cancellation)
    assert history.scheduled() == []


def test_colleagues_who_save_at_the_same_time_can_keep_both(editor):
    form = changed(editor.form(PAGE), then__1="75")
    config.PRICE = by_clinic(60, north=85, south=70)
    conflict = editor.post(PAGE, form, 409)
    assert "PRICE would go back to 80 for “north”." in text_of(conflict)
    editor.send_again(conflict, choice__PRICE="both")
    assert prices() == (85, 75, 60)


# -- nothing is lost

USUAL = by_clinic(60, north=80, south=70)
WITH_STAFF = Conditional(60, {"staff": 10, "clinic is south": 70})


@pytest.mark.parametrize(
    ("present", "later", "typed"),
    [
        (USUAL, 65, {"then-0": "85"}),
        (USUAL, 65, {"then-0": "85"} | when(2)),
        (USUAL, 60, {"value-PRICE": "50"}),
        (USUAL, by_clinic(60, north=90, south=70), {"then-0": "85"}),
        (USUAL, by_clinic(60, north=90, south=70), {"value-PRICE": "65"} | when(6)),
        (USUAL, by_clinic(60, north=90, south=70), {"then-1": "35"} | when(end=2)),
        (Conditional(60, {"5 %": 50}), Conditional(60, {"50 %": 50}), {"if-0": "10 %"}),
        (WITH_STAFF, 65, {"if-0": "staff and superuser"}),
        (WITH_STAFF, by_clinic(60, south=70), {"if-0": "staff and superuser"}),
    ],
    ids=[
        "rule before a base value",
        "scheduled rule before a base value",
        "base value that is meant to return",
        "same rule",
        "base value after a rule",
        "offer that is over by then",
        "share",
        "narrowed",
        "narrowed before it is removed",
    ],
)
def test_edit_that_loses_nothing_is_saved_at_once(editor, present, later, typed):
    config.PRICE = present
    index = config.set("PRICE", later, apply_at=at(4))
    editor.send(PAGE, **typed)
    assert config.meta.index > index


@pytest.mark.parametrize(
    "typed",
    [{"then-0": "5"}, {"if-0": "staff and superuser"}, when(end=8), {"then-0": "5"} | when()],
    ids=["value", "narrowed", "extended", "for good"],
)
def test_edit_of_only_the_temporary_part_is_saved_at_once(editor, typed):
    config.PRICE = by_clinic(60, south=70)
    index = config.set("PRICE", WITH_STAFF, expires_at=at(4))
    editor.send(PAGE, **typed)
    assert config.meta.index > index


def test_scheduled_rule_is_moved_without_a_question(editor):
    config.set("PRICE", by_clinic(60, north=85, south=70), apply_at=at(4))
    for start in (2, 6):
        editor.send(f"{SCHEDULES}{history.scheduled()[0].schedule_id}/edit/", **when(start))
    assert history.scheduled()[0].apply_at_datetime == at(6)


# -- an end that the page has not shown


def test_typo_in_a_temporary_value_is_corrected_in_a_group_without_losing_the_end(editor):
    config.set("NAME", "Xmsa", expires_at=at(4))
    editor.send(LOOK, value__MOTTO="Smile")
    review = ask(editor, LOOK, value__NAME="Xmas")
    assert "NAME no longer goes back to" in text_of(review)
    keep_both(editor, review)
    assert timeline("NAME") == ["Xmas", "Clinic"]


def test_conflict_says_that_their_value_is_temporary(editor):
    form = changed(editor.form(LOOK), value__NAME="Mine")
    config.set("NAME", "Xmas", expires_at=at(4))
    conflict = editor.post(LOOK, form, 409)
    assert "until" in conflict.context["problem"].detail
    editor.send_again(conflict, 200, choice__NAME="mine")
    assert config.NAME == "Xmas"


@pytest.mark.parametrize(("end", "is_warned"), [(2, True), (None, False)])
def test_restore_warns_that_a_secret_was_temporary(wait, end, is_warned):
    index = config.set("TOKEN", "for a day", expires_at=end and at(end))
    wait(2)
    config.TOKEN = "another"
    kinds = [consequence.kind for consequence in plan_restore(index).effects().consequences]
    assert ("was_temporary" in kinds) is is_warned

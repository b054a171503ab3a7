"""The history's pages: what was changed, what differs, and going back."""

from __future__ import annotations

import re
from dataclasses import replace
from datetime import datetime, timedelta
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

import pytest
import time_machine
from django.core.exceptions import ValidationError
from django.http import QueryDict
from django.utils import timezone

from raft_config import Conditional, config
from raft_config.admin.history import page as pages
from raft_config.admin.history.filters import HistoryForm
from raft_config.exceptions import ConflictError, NotLeaderError, OutcomeUnknownError
from raft_config.history import paging, records
from raft_config.models import Change
from raft_config.proposals import cancel_schedule
from raft_config.schema import Setting
from raft_config.state_machine import FireSchedule
from raft_config.writing.sending import delivery

from ...support.html_forms import read_form
from ...support.single_node import shorten_history
from ..cli.conftest import run
from .conftest import DIFF, HISTORY, LIST, TIME, markup_of, text_of


def revert(index):
    return f"{HISTORY}{index}/revert/"


def restore(index):
    return f"{HISTORY}{index}/restore/"


def newest_row(editor):
    return editor.get(HISTORY).context["entries"][0]


def test_undo_that_brings_back_temporary_values_shows_each_with_its_own_end(editor):
    soon = timezone.now() + timedelta(hours=1)
    config.set("LIMIT", 20, expires_at=soon)
    config.set("LOOSE", 2, expires_at=soon + timedelta(days=30))
    undo = config.revert(config.update({"LIMIT": 30, "LOOSE": 3, "SITE_NAME": "Mill"}))

    row = newest_row(editor)
    ends = {step.name: step.own_end for step in row.steps}
    assert (row.ends, ends["SITE_NAME"], len(set(ends.values()))) == ("", "", 3)
    for name, end in ends.items():
        assert editor.get(f"{LIST}edit/?name={name}").context["changes"][0].ends == end
        assert end in editor.text(f"{HISTORY}?name={name}")
    assert ends["LOOSE"] in editor.text(HISTORY)
    with time_machine.travel(soon + timedelta(hours=1)):
        assert revert(undo) in markup_of(editor.get(HISTORY))


def test_early_end_shows_an_end_only_for_the_value_that_is_temporary_again(editor):
    soon = timezone.now() + timedelta(hours=1)
    config.set("LOOSE", 2)
    config.set("LIMIT", 20, expires_at=soon + timedelta(days=1))
    index = config.update({"LIMIT": 30, "LOOSE": 3}, expires_at=soon)
    run("end", index)
    assert [bool(step.own_end) for step in newest_row(editor).steps] == [True, False]


def entries(browser, query=""):
    """The indexes on the page, in order."""
    page = markup_of(browser.get(f"{HISTORY}{query}"))
    return [int(part.split('"')[0]) for part in page.split('<tr id="index-')[1:]]


# -- the list


def test_links_work_with_a_thousands_separator(editor, elsewhere, settings, monkeypatch):
    elsewhere(LIMIT=20)
    (change,) = records.changes()
    late = replace(change, index=12345)
    monkeypatch.setattr(paging, "changes", lambda **_: [late])
    settings.USE_THOUSAND_SEPARATOR = True
    page = editor.get(HISTORY).content.decode()
    assert 'href="/admin/raft_config/change/diff/?from=12345"' in page
    assert "/12345/revert/" in page


def test_empty_history_says_so(editor):
    assert "Nothing was changed yet." in editor.text(HISTORY)


def test_entry_tells_who_when_from_where_why_and_what(editor):
    config.update({"LIMIT": 20, "OPEN": False}, user="bob", origin="api", comment="A <b>sale</b>")
    page = editor.get(HISTORY)
    expected = text_of(page)
    assert "bob today" in expected
    assert "API · Compare" in expected
    assert "A &lt;b&gt;sale&lt;/b&gt;" in expected
    assert "LIMIT default → to 20" in expected
    assert "OPEN default → to off" in expected
    assert "<time datetime=" in markup_of(page)


def test_later_default_is_not_shown_as_the_old_value(editor, update_raft_config):
    config.LIMIT = Conditional(10, {"staff": 20})
    update_raft_config(SETTINGS={"LIMIT": Setting(4711)})
    text = editor.text(HISTORY)
    assert "for everybody else: 10" in text
    assert "4711" not in text


def test_search_finds_a_choice_by_its_label(editor, update_raft_config):
    size = Setting(3, choices=[(1, "Small"), (10, "Large"), (3, "Usual")])
    ways = Setting([], choices=[("a+b", "Small parcel"), ("c", "Letter")])
    update_raft_config(SETTINGS={"SIZE": size, "WAYS": ways, "LIMIT": Setting(10)})
    config.update({"SIZE": 10, "WAYS": ["c"], "LIMIT": 1})
    found = [config.set("SIZE", 1), config.set("WAYS", ["a+b", "c"])]
    assert entries(editor, "?q=small") == found[::-1]


def test_newest_comes_first_and_older_ones_page_by_index(editor, elsewhere, monkeypatch):
    monkeypatch.setattr(pages, "PAGE_SIZE", 2)
    indexes = [elsewhere(LIMIT=number) for number in range(20, 25)]
    assert entries(editor) == indexes[:-3:-1]
    page = markup_of(editor.get(HISTORY))
    assert f'href="?before={indexes[-2]}"' in page
    assert entries(editor, f"?before={indexes[-2]}") == [indexes[2], indexes[1]]
    last = markup_of(editor.get(f"{HISTORY}?before={indexes[1]}"))
    assert "Older" not in last
    assert "Newest" in last


@pytest.mark.slow
def test_filters_find(editor, elsewhere):
    first = elsewhere(LIMIT=20, user="bob")
    second = elsewhere(SITE_NAME="Bakery", user="carol")
    for query, found in {
        "?name=LIMIT": [first],
        "?group=Look": [second],
        "?user=carol": [second],
        "?user=CAR": [second],
        "?user=arol": [],
        "?q=site": [second],
        "?q=bakERY": [second],
        "?name=LIMIT&group=Orders": [first],
        "?origin=api": [second, first],
        "?origin=cli": [],
        "?since=2001-01-01": [second, first],
        "?until=2001-01-01": [],
        "?since=9998-01-01": [],
        "?name=LIMIT&user=carol": [],
    }.items():
        assert entries(editor, query) == found, query
    assert "No change matches." in editor.text(f"{HISTORY}?user=nobody")


def test_filters_stay_on_the_next_page(editor, elsewhere, monkeypatch):
    monkeypatch.setattr(pages, "PAGE_SIZE", 1)
    elsewhere(LIMIT=20)
    index = elsewhere(LIMIT=21)
    page = markup_of(editor.get(f"{HISTORY}?name=LIMIT&user=bob"))
    assert f"?name=LIMIT&amp;user=bob&amp;before={index}" in page


@pytest.mark.slow
def test_filter_that_makes_no_sense_is_a_clear_400(editor, elsewhere):
    elsewhere(LIMIT=20)
    for query in [
        "?name=NO_SUCH",
        "?group=None",
        "?since=yesterday",
        "?since=0001-01-01",
        "?until=9999-12-31",
        "?before=-1",
        "?before=x",
        f"?before={2**63}",
        "?origin=mars",
        "?name=LIMIT&group=Look",
        "?since=2026-02-01&until=2026-01-31",
    ]:
        page = editor.get(f"{HISTORY}{query}", status=400)
        assert "Please correct the filter." in text_of(page), query
        assert '<tr id="index-' not in markup_of(page), query


def test_setting_that_is_not_declared_any_more_is_shown_to_full_viewers(
    editor, update_raft_config, elsewhere
):
    index = elsewhere(LIMIT=20)
    update_raft_config(SETTINGS={"NEW": Setting(1)})
    assert entries(editor) == [index]
    assert "LIMIT : There is no such setting." in editor.text(revert(index))


def test_planned_change_is_cancelled_from_its_line(editor):
    later = timezone.now() + timedelta(hours=1)
    index = config.update({"LIMIT": 30}, apply_at=later)
    link = f'href="/admin/raft_config/scheduledchange/{index}/cancel/"'
    assert link in markup_of(editor.get(HISTORY))
    cancel_schedule(index)
    page = editor.get(HISTORY)
    assert link not in markup_of(page)
    assert "Cancelled:" in text_of(page)


def test_long_entry_is_shortened_and_leads_to_all_of_it(editor, elsewhere, monkeypatch):
    monkeypatch.setattr("raft_config.admin.showing.changes.MAX_STEPS", 2)
    index = elsewhere(LIMIT=20, NOTE="x", SITE_NAME="Bakery", OPEN=False)
    page = editor.get(HISTORY)
    assert "and 2 more" in text_of(page)
    rest = f"?from={index - 1}&amp;to={index}"
    assert rest in markup_of(page)
    assert "SITE_NAME default (today: Shop) Bakery" in editor.text(
        f"{DIFF}{rest.replace('amp;', '')}"
    )


# -- the difference


def test_any_two_points_are_compared_in_either_direction(editor, elsewhere):
    first = elsewhere(LIMIT=20)
    elsewhere(SITE_NAME="Bakery")
    last = elsewhere(LIMIT=30, reset=["SITE_NAME"])
    assert "LIMIT 20 30" in editor.text(f"{DIFF}?from={first}&to={last}")
    assert "SITE_NAME" not in editor.text(f"{DIFF}?from={first}&to={last}")
    assert "LIMIT 30 20" in editor.text(f"{DIFF}?from={last}&to={first}")
    assert "Nothing differs" in editor.text(f"{DIFF}?from={last}&to={last}")


def test_settings_are_compared_with_how_they_were_at_a_time(editor, elsewhere, settings):
    settings.TIME_ZONE = "Asia/Tokyo"
    first = elsewhere(LIMIT=20)
    friday = datetime(2026, 1, 2, 17, tzinfo=ZoneInfo("Asia/Tokyo")).timestamp()
    Change.objects.filter(index=first).update(changed_at=friday)
    elsewhere(LIMIT=30)
    page = editor.get(f"{DIFF}?then=2026-01-02T17:00")
    assert "2026-01-02 17:00 Now LIMIT 20 30" in text_of(page)
    assert f'href="{restore(first)}"' in markup_of(page)
    assert "LIMIT default (today: 10) 30" in editor.text(f"{DIFF}?then=2026-01-02T16:59")
    between = editor.text(f"{DIFF}?then=2026-01-02T16:59&later=2026-01-02T17:00")
    assert "LIMIT default (today: 10) 20" in between


def test_difference_between_no_points_is_a_clear_400(editor):
    for query in ["?from=-1&to=2", "?from=x&to=", f"?from={2**63}&to=1", "?to=1", "?then=Friday"]:
        assert "Choose two points to compare." in editor.text(f"{DIFF}{query}", status=400), query


# -- what was planned


def test_planning_and_cancelling_are_in_the_history(editor, staff):
    later = timezone.now() + timedelta(hours=1)
    planned = config.update({"LIMIT": 30}, user="bob", comment="Sale", apply_at=later)
    cancel_schedule(planned, user="carol", comment="No sale")
    page = editor.text(HISTORY)
    assert re.search(rf"carol today {TIME} No sale Cancelled: from .{{5,20}} LIMIT → to 30", page)
    assert re.search(rf"bob today {TIME} Sale Scheduled: from .{{5,20}} LIMIT → to 30", page)
    for query in ("?user=dave", "?name=OPEN", "?q=other", "?origin=api", "?until=2001-01-01"):
        assert "No change matches." in editor.text(f"{HISTORY}{query}"), query
    assert "Scheduled:" in editor.text(f"{HISTORY}?user=BO&name=LIMIT&q=sale&origin=python")
    assert "LIMIT" not in staff("view_group_look").text(HISTORY)


def test_temporary_change_and_its_cancelled_end_are_shown_as_such(editor):
    index = config.update({"LIMIT": 30}, expires_at=timezone.now() + timedelta(hours=1))
    assert "LIMIT default → to 30 until to" in editor.text(HISTORY)
    cancel_schedule(index)
    assert "Kept for good: LIMIT 30" in editor.text(HISTORY)


def test_cancelled_end_of_a_change_that_was_scheduled_is_shown(editor):
    start = timezone.now() + timedelta(hours=1)
    index = config.update({"LIMIT": 30}, apply_at=start, expires_at=start + timedelta(hours=1))
    delivery.submit(FireSchedule.of(index, start.timestamp()))
    cancel_schedule(records.scheduled()[0].schedule_id)
    assert "Kept for good: LIMIT 30" in editor.text(HISTORY)


def test_plan_is_shown_to_its_end_behind_many_changes(editor, elsewhere, monkeypatch):
    monkeypatch.setattr(pages, "MAX_PLANS", 1)
    later = timezone.now() + timedelta(hours=1)
    config.update({"NOTE": "word " * 200 + "Monday"}, reset=["COLOUR"], apply_at=later)
    elsewhere(LIMIT=20)
    page = editor.text(f"{HISTORY}?group=Look")
    assert "COLOUR → to default" in page
    assert "word Monday" in page


def test_words_removed_at_the_end_have_no_arrow(editor, elsewhere):
    elsewhere(NOTE=f"{'Good morning. ' * 5}The bread is warm until nine")
    elsewhere(NOTE=f"{'Good morning. ' * 5}The bread is warm")
    assert "warm<del> until nine</del>" in markup_of(editor.get(HISTORY)).replace("</span>", "")


@pytest.mark.parametrize("query", ["then=2101-01-01T00:00", "from=0&later=2101-01-01T00:00"])
def test_future_is_not_compared_as_if_nothing_were_scheduled(editor, query):
    assert "This is in the future." in editor.text(f"{DIFF}?{query}", status=400)


def test_plan_that_was_refused_is_not_in_the_history(editor, elsewhere):
    elsewhere(LIMIT=20)
    later = timezone.now() + timedelta(hours=1)
    with pytest.raises(ConflictError):
        config.update({"LIMIT": 30}, expected={"LIMIT": 0}, apply_at=later)
    assert "Scheduled:" not in editor.text(HISTORY)


# -- revert


def test_revert_shows_what_it_would_change_and_undoes_one_entry(editor, elsewhere):
    elsewhere(LIMIT=20)
    index = elsewhere(LIMIT=30, OPEN=False)
    elsewhere(SITE_NAME="Bakery")
    page = editor.get(revert(index))
    assert "LIMIT 30 20" in text_of(page)
    assert "OPEN off on (default)" in text_of(page)
    assert config.LIMIT == 30
    response = editor.send_again(page, comment="Wrong")
    assert "Saved:" in text_of(response)
    assert (config.LIMIT, config.OPEN, config.SITE_NAME) == (20, True, "Bakery")
    last = records.changes()[0]
    assert (last.note.user, last.note.origin, last.note.comment) == ("admin", "admin", "Wrong")
    assert len({change.index for change in records.changes(limit=2)}) == 1


def test_revert_tells_of_what_was_changed_again_since(editor, elsewhere):
    first = elsewhere(LIMIT=20, OPEN=False)
    last = elsewhere(LIMIT=30)
    expected = "Changed again since then: LIMIT. This overrides the later changes."
    assert expected in editor.text(revert(first))
    assert "only the switch" not in editor.text(revert(first))
    assert "Changed again" not in editor.text(revert(last))
    assert "Changed again" not in editor.text(restore(first))


def test_undo_of_a_switch_off_says_that_it_keeps_a_later_value(editor):
    index = config.switch_off("OPEN")
    config.OPEN = False
    text = editor.text(revert(index))
    assert "Changed again since then: OPEN. This undoes only the switch, and keeps" in text
    assert "overrides" not in text


def test_revert_suggests_a_comment(editor, elsewhere):
    index = elsewhere(LIMIT=20)
    assert editor.form(revert(index))["comment"].startswith("Undoes the change of ")


def test_revert_is_only_made_by_post(editor, elsewhere):
    index = elsewhere(LIMIT=20)
    editor.get(f"{revert(index)}?comment=x&expected=1")
    assert config.LIMIT == 20


def test_revert_of_what_somebody_changed_since_it_was_looked_at_is_looked_at_again(
    editor, elsewhere
):
    index = elsewhere(LIMIT=20)
    data = editor.form(revert(index))
    elsewhere(LIMIT=30)
    page = editor.post(revert(index), data, status=409)
    assert "LIMIT 30 10 (default)" in text_of(page)
    assert config.LIMIT == 30
    editor.send_again(page)
    assert config.LIMIT == 10


def test_revert_twice_tells_that_it_is_like_that_already(editor, elsewhere):
    index = elsewhere(LIMIT=20)
    data, in_another_tab = editor.form(revert(index)), editor.form(revert(index))
    editor.post(revert(index), data)
    response = editor.post(revert(index), in_another_tab, follow=True)
    assert "The settings already have these values." in text_of(response)


def test_revert_without_a_quorum_says_so_and_keeps_the_comment(editor, elsewhere, failing):
    index = elsewhere(LIMIT=20)
    failing(NotLeaderError(None, 3))
    page = editor.send(revert(index), status=503, comment="kept")
    assert "No leader is known" in text_of(page)
    assert read_form(page.content.decode())["comment"] == "kept"
    failing(OutcomeUnknownError("r"))
    page = editor.send_again(page, status=503)
    failing(None)
    editor.send_again(page)
    assert len({others["request_id"] for _, others in failing.calls[-2:]}) == 1


def test_value_that_is_not_valid_any_more_is_refused_with_its_reason(
    editor, update_raft_config, elsewhere
):
    elsewhere(LIMIT=20)
    index = elsewhere(LIMIT=30)

    def refuse(value):
        if value == 20:
            raise ValidationError("Not 20 any more.")

    declared = {"LIMIT": Setting(10, validators=(refuse,))}
    update_raft_config(SETTINGS=declared)
    page = editor.send(revert(index), status=200)
    assert "LIMIT: Not 20 any more." in text_of(page)
    assert config.LIMIT == 30


def test_value_that_cannot_be_read_any_more_is_left_as_it_is(
    editor, settings, update_raft_config, elsewhere
):
    elsewhere(SITE_NAME="Bakery", LIMIT=20)
    index = elsewhere(SITE_NAME="Dairy", LIMIT=30)
    declared = {"SITE_NAME": Setting(1), "LIMIT": Setting(10)}
    update_raft_config(SETTINGS=declared)
    page = editor.get(revert(index))
    assert "The earlier value was stored as" in text_of(page)
    settings.LANGUAGE_CODE = "de"
    assert "was nicht als int gelesen werden kann" in editor.text(revert(index))
    editor.send_again(page)
    assert config.LIMIT == 20


def test_what_can_only_be_left_as_it_is_is_not_called_done(editor, update_raft_config, elsewhere):
    elsewhere(SITE_NAME="Bakery")
    index = elsewhere(SITE_NAME="Dairy")
    update_raft_config(SETTINGS={"SITE_NAME": Setting(1)})
    page = editor.text(revert(index))
    assert "Not changed:" in page
    assert "the settings already have these values" not in page


def test_revert_of_no_change_is_a_clear_404(editor, elsewhere):
    elsewhere(LIMIT=20)
    for index in [0, 1, 999, 2**63, 10**40]:
        assert "Back to the history" in editor.text(revert(index), status=404), index
        editor.post(revert(index), {}, status=404)


# -- restore


def test_restore_brings_everything_back_in_one_entry(editor, elsewhere):
    elsewhere(LIMIT=20)
    index = elsewhere(SITE_NAME="Bakery")
    elsewhere(LIMIT=30, OPEN=False)
    last = elsewhere(SITE_NAME="Dairy", NOTE="x")
    page = editor.get(restore(index))
    for line in (
        "LIMIT 30 20",
        "OPEN off on (default)",
        "SITE_NAME Dairy Bakery",
        "NOTE x (empty) (default)",
    ):
        assert line in text_of(page)
    editor.send_again(page)
    found = (config.LIMIT, config.OPEN, config.SITE_NAME, config.NOTE)
    assert found == (20, True, "Bakery", "")
    assert {change.index for change in records.changes(after_index=last)} == {last + 1}


def test_restore_of_the_present_changes_nothing(editor, elsewhere):
    assert "Nothing is left to change" in editor.text(restore(elsewhere(LIMIT=20)))


def test_restore_of_a_point_to_come_is_a_clear_404(editor, elsewhere):
    elsewhere(LIMIT=20)
    page = editor.text(restore(999), status=404)
    assert "There is no such entry." in page
    assert "Choose a point between index 0 and index" in page


@pytest.mark.parametrize("made", [restore, lambda index: f"{DIFF}?from={index}&to={index}"])
def test_point_before_the_history_is_a_clear_410(editor, elsewhere, monkeypatch, made):
    index = elsewhere(LIMIT=20)
    shorten_history(monkeypatch, 3)
    for number in range(5):
        elsewhere(LIMIT=30 + number)
    page = editor.text(made(index), status=410)
    assert "This is older than the history." in page


def test_secret_stays_masked_on_every_page_and_can_be_put_back(
    editor, update_raft_config, elsewhere
):
    declared = {"KEY": Setting("", secret=True)}
    update_raft_config(SETTINGS=declared)
    first = elsewhere(KEY="first secret")
    second = elsewhere(KEY="second secret")
    for url in (HISTORY, f"{DIFF}?from={first}&to={second}", revert(second), restore(first)):
        page = markup_of(editor.get(url))
        assert "KEY" in page
        assert "secret" not in page.replace("raft_config", "")
    editor.send(revert(second))
    assert config.KEY == "first secret"


def test_search_finds_a_masked_value_by_its_name_and_a_plain_one_by_its_stored_text(
    update_raft_config,
):
    declared = {
        "LIMIT": Setting(10),
        "OPEN": Setting(default=False),
        "KEY": Setting("", secret=True),
    }
    update_raft_config(SETTINGS=declared)
    config.update({"OPEN": True, "KEY": "true"})

    def left(text):
        form = HistoryForm(declared, QueryDict(f"q={text}"))
        assert form.is_valid()
        return sorted(change.name for change in form.without_hidden_matches(records.changes()))

    assert (left("true"), left("key"), left("")) == (["OPEN"], ["KEY", "OPEN"], ["KEY", "OPEN"])


def test_comparison_names_its_two_points_as_they_were_asked_for(editor, elsewhere):
    first, second = elsewhere(LIMIT=20), elsewhere(LIMIT=30)
    by_index = editor.get(f"{DIFF}?from={first}&to={second}").context
    assert by_index["before"].startswith("After the change of")
    assert by_index["after"].startswith("After the change of")
    later = f"{timezone.localtime(timezone.now() + timedelta(minutes=2)):%Y-%m-%dT%H:%M%z}"
    with time_machine.travel(timezone.now() + timedelta(minutes=4)):
        by_time = editor.get(f"{DIFF}?{urlencode({'then': later, 'later': later})}").context
    assert re.fullmatch(f"(to|yester)day {TIME}", by_time["before"])
    assert by_time["after"] == by_time["before"]


def test_undo_is_named_after_what_it_undoes_and_a_restore_after_its_time(editor, elsewhere):
    index = elsewhere(LIMIT=20, LOOSE=2)
    assert editor.get(revert(index)).context["title"] == "Undo: LIMIT, LOOSE"
    assert editor.get(f"{revert(index)}?name=LOOSE").context["title"] == "Undo: LOOSE"
    elsewhere(LIMIT=30)
    assert editor.form(restore(index))["comment"].startswith("Restores the settings as of 20")


def test_undo_of_a_new_plan_is_its_cancellation(editor):
    planned = config.set("LIMIT", 20, apply_at=timezone.now() + timedelta(days=1))
    assert editor.get(revert(planned), 302)["Location"].endswith(f"/{planned}/cancel/")


def test_page_of_large_changes_ends_early_and_leads_to_the_older_ones(
    editor, elsewhere, monkeypatch
):
    monkeypatch.setattr(paging, "PAGE_CHARACTERS", 2500)
    made = [str(elsewhere(NOTE=letter * 1000)) for letter in "abc"]
    page = markup_of(editor.get(HISTORY))
    assert re.findall(r'id="index-(\d+)"', page) == [made[2], made[1]]
    older = re.search(r'href="([^"]*)" rel="next"', page)[1]
    assert re.findall(r'id="index-(\d+)"', markup_of(editor.get(HISTORY + older))) == [made[0]]


def test_names_link_only_to_filters_that_work(editor, update_raft_config):
    config.update({"LIMIT": 20, "LOOSE": 2})
    update_raft_config(SETTINGS={"CAP": Setting(10, renamed_from="LIMIT")})
    page = editor.get(HISTORY)
    assert re.findall(r'href="(\?name=\w+)"', page.content.decode()) == ["?name=CAP"]
    assert "LOOSE" in text_of(page)
    assert "LIMIT" in editor.text(f"{HISTORY}?name=CAP")

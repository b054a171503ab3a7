"""What the history's filters offer, refuse and look for."""

import datetime as dt

import pytest
from django.http import QueryDict
from django.utils import timezone

from raft_config.admin.history.filters import MAX_OPTIONS, DiffForm, HistoryForm
from raft_config.admin.showing.bylines import Byline
from raft_config.admin.showing.changes import ChangeRow
from raft_config.schema import Setting

from .conftest import SETTINGS

MIDNIGHT = dt.datetime(2020, 7, 15, tzinfo=dt.timezone.utc)


@pytest.fixture(autouse=True)
def configured():
    """These forms need no database."""
    with timezone.override("UTC"):
        yield


def filtered(query="", settings=SETTINGS):
    form = HistoryForm(settings, QueryDict(query))
    form.full_clean()
    return form


def scheduled_by_bob(at):
    author = Byline(user="bob", at=at, origin="api", node="a", comment="Sale")
    return ChangeRow("planned", 5, author, steps=[])


@pytest.mark.parametrize(
    ("query", "errors"),
    [
        ("name=LIMIT&group=Orders", {}),
        ("name=LIMIT&group=Look", {"group": ["LIMIT is in another group."]}),
        ("since=2020-07-15&until=2020-07-15", {}),
        ("since=2020-07-15&until=2020-07-14", {"until": ["This is before the first day."]}),
        ("since=0001-01-01", {"since": ["Enter a date on or after 1970-01-02."]}),
    ],
)
def test_only_impossible_filters_are_refused(query, errors):
    assert filtered(query).errors == errors


def test_group_stands_for_its_settings():
    assert filtered("group=Orders").names(None) == ["OPEN", "LIMIT"]


def test_each_group_is_offered_once():
    choices = filtered().fields["group"].choices
    assert [label for _value, label in choices] == ["all", "Look", "Orders"]


def test_name_is_typed_if_there_are_too_many_to_choose_from():
    many = {f"LIMIT_{number}": SETTINGS["LIMIT"] for number in range(MAX_OPTIONS + 1)}
    assert filtered()["name"].widget_type == "select"
    assert filtered(settings=many)["name"].widget_type == "text"


def test_further_filters_are_unfolded_only_while_one_is_in_use():
    assert filtered("user=bob").uses_folded_fields
    assert not filtered("q=sale&name=LIMIT").uses_folded_fields


def test_period_includes_the_whole_of_its_last_day():
    criteria = filtered("since=2020-07-15&until=2020-07-15").criteria()
    assert (criteria["since"], criteria["until"]) == (MIDNIGHT, MIDNIGHT + dt.timedelta(days=1))


def test_secret_values_are_not_searched():
    settings = {"LIMIT": Setting(10), "KEY": Setting("", secret=True)}
    assert filtered("q=hunter2", settings).criteria()["searched_values"] == ["LIMIT"]


def test_link_to_the_newest_changes_keeps_the_filters_but_not_the_page():
    assert filtered("user=bob&q=&before=7").query() == {"user": "bob"}


@pytest.mark.parametrize(
    ("query", "is_found"),
    [
        ("since=2020-07-15", True),
        ("since=2020-07-16", False),
        ("until=2020-07-15", True),
        ("until=2020-07-14", False),
    ],
)
def test_scheduled_change_is_found_by_the_day_on_which_it_was_entered(query, is_found):
    assert filtered(query).matches(scheduled_by_bob(MIDNIGHT)) is is_found


def test_change_without_a_known_time_is_in_no_period():
    row = scheduled_by_bob(None)
    assert filtered().matches(row)
    assert not filtered("since=2020-07-15").matches(row)
    assert not filtered("until=2020-07-15").matches(row)


def test_mistyped_time_of_a_comparison_is_not_also_called_missing():
    assert DiffForm(QueryDict("then=Friday")).errors == {"then": ["Enter a valid date/time."]}

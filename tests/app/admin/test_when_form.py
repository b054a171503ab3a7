"""The choice of now, later or temporarily agrees with the times, and keeps those left alone."""

from datetime import timedelta

import pytest
from django.utils import timezone

from raft_config.admin.forms.why_and_when import TIME_FORMAT, Period, WhenForm

from ...support.admin_forms import filled_in

DAY = timedelta(days=1)
START = timezone.now().replace(microsecond=500) + 10 * DAY
END = START + 5 * DAY
SALE = Period(START, END)
MOVED_SALE = Period(START + DAY, END + DAY)
INVALID = "Enter a valid date/time."
MISMATCH = "This does not match the time below. Change one of them."


@pytest.fixture(autouse=True)
def configured(settings):
    """This form needs no database."""
    settings.TIME_ZONE = "UTC"


def typed(moment):
    return moment.strftime(TIME_FORMAT)


def send(preset=None, **inputs):
    shown = WhenForm()
    if preset:
        shown.preset(preset)
    form = WhenForm(filled_in(shown, inputs))
    form.full_clean()
    return form


@pytest.mark.parametrize(
    ("inputs", "field", "error"),
    [
        ({"when": "later"}, "apply_at", "Enter the time when the change starts."),
        ({"when": "temporarily"}, "expires_at", "Enter the time when the change ends."),
        ({"when": "later", "apply_at": "soon"}, "apply_at", INVALID),
        ({"when": "temporarily", "expires_at": "soon"}, "expires_at", INVALID),
        ({"when": "now", "apply_at": typed(START)}, "when", MISMATCH),
        ({"when": "now", "expires_at": typed(END)}, "when", MISMATCH),
        (
            {"when": "later", "apply_at": typed(START - 20 * DAY)},
            "apply_at",
            "This is in the past. Choose “Now”, or a later time.",
        ),
        (
            {"when": "temporarily", "apply_at": typed(END), "expires_at": typed(START)},
            "expires_at",
            "The end must be after the start.",
        ),
    ],
)
def test_each_mistake_gets_one_error_beside_its_input(inputs, field, error):
    assert send(**inputs).errors == {field: [error]}


@pytest.mark.parametrize(
    ("when", "period"), [("temporarily", SALE), ("later", Period(START)), ("now", Period())]
)
def test_untouched_times_stay_exact_unless_the_choice_hides_them(when, period):
    form = send(SALE, when=when)
    assert form.errors == {}
    assert form.period == period


def test_times_are_new_only_if_the_editor_has_entered_one():
    assert send(SALE, expires_at=typed(END + DAY)).has_new_times
    assert not send(SALE).has_new_times
    assert not send(SALE, when="now").has_new_times


def test_running_value_cannot_start_later():
    form = WhenForm()
    form.remove_start()
    assert [choice for choice, _label in form.fields["when"].choices] == ["now", "temporarily"]


def test_untouched_times_follow_a_plan_that_a_colleague_has_moved():
    new_start = START + DAY
    assert send(SALE).fields_for(Period(new_start), has_started=False) == {
        "when": "later",
        "apply_at": typed(new_start),
        "preset_apply_at": new_start.isoformat(),
        "expires_at": "",
        "preset_expires_at": "",
    }


def test_typed_times_are_kept_except_the_start_of_a_plan_that_has_started():
    start, end = typed(START - DAY), typed(END - DAY)
    form = send(SALE, apply_at=start, expires_at=end)

    moved = form.fields_for(MOVED_SALE, has_started=False)
    started = form.fields_for(Period(None, END), has_started=True)

    assert (moved["apply_at"], moved["expires_at"]) == (start, end)
    assert (started["apply_at"], started["expires_at"]) == ("", end)


def test_mistyped_time_stays_in_its_input_when_the_plan_has_moved():
    form = send(Period(START), when="temporarily", expires_at="soon")
    assert form.fields_for(MOVED_SALE, has_started=False)["expires_at"] == "soon"


def test_year_9999_is_refused_at_its_field():
    form = send(when="temporarily", expires_at="9999-12-31T00:00")
    assert form.errors == {"expires_at": ["Choose a time before the year 9999."]}

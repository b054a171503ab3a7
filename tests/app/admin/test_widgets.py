"""Each value gets an input that can hold it, and is saved only if the editor has changed it."""

import datetime as dt
import enum

import pytest
from django import forms
from django.core.validators import MaxValueValidator, MinValueValidator
from django.utils import timezone

from raft_config.admin.forms.settings import EditorForm
from raft_config.forms.inputs import MAX_IN_TEXT_INPUT, STANDS_IN, field_of
from raft_config.forms.unreadable import may_show
from raft_config.schema import Setting, declared
from raft_config.schema.showing.masking import revealing_unknown

from ...support.admin_forms import inputs_of, saved_values, stored_value, submit

Size = enum.Enum("Size", {"SMALL": "s", "LARGE": "l"})
DAY = dt.date(2020, 7, 1)
HOUR = dt.timedelta(hours=1)
NOON = dt.datetime(2020, 7, 1, 19, tzinfo=dt.timezone.utc)
"""In Los Angeles, where the editor is."""
FIRST_HALF_PAST_ONE = dt.datetime(2020, 11, 1, 8, 30, tzinfo=dt.timezone.utc)
SECOND_HALF_PAST_ONE = FIRST_HALF_PAST_ONE + HOUR
LONG_TEXT = "a" * (MAX_IN_TEXT_INPUT + 1)


@pytest.fixture(autouse=True)
def configured():
    """An editor in Los Angeles who may change everything. The form needs no database."""
    with timezone.override("America/Los_Angeles"), revealing_unknown(is_allowed=True):
        yield


@pytest.fixture
def form_of(set_raft_config):
    def build(setting, stored=None):
        set_raft_config(SETTINGS={"KEY": setting})
        values = {} if stored is None else {"KEY": stored_value(stored)}
        return EditorForm(declared(), values)

    return build


def with_field(default, field_class, **options):
    return Setting(default, type=lambda: field_class(**options))


def widget_of(form):
    return form.fields["value-KEY"].widget


def input_type(form):
    widget = widget_of(form)
    return "textarea" if isinstance(widget, forms.Textarea) else widget.input_type


# -- which input


@pytest.mark.parametrize(
    ("setting", "expected"),
    [
        (Setting("short"), "text"),
        (Setting(None, type=str), "text"),
        (Setting(LONG_TEXT), "textarea"),
        (with_field(LONG_TEXT, forms.CharField), "text"),
        (with_field("a\nb", forms.CharField), "textarea"),
        (with_field("a\rb", forms.CharField), "textarea"),
        (Setting(5.9), "text"),
        (with_field("#00ff00", forms.CharField, widget=forms.ColorInput), "color"),
        (with_field("green", forms.CharField, widget=forms.ColorInput), "text"),
        (Setting(dt.time(8)), "time"),
        (Setting(dt.time(8, microsecond=500)), "text"),
        (with_field([1], forms.JSONField, widget=forms.HiddenInput), "hidden"),
    ],
)
def test_value_gets_an_input_in_which_the_browser_does_not_alter_it(form_of, setting, expected):
    assert input_type(form_of(setting)) == expected


def test_mistyped_date_comes_back_as_text_because_a_picker_would_drop_it(form_of):
    form = form_of(Setting(None, type=dt.date))
    assert input_type(form) == "date"
    assert input_type(submit(form, {"value-KEY": "soon"})) == "text"


def test_text_is_written_in_its_own_direction(form_of):
    assert widget_of(form_of(Setting("שלום"))).attrs["dir"] == "auto"


@pytest.mark.parametrize(
    ("validator", "keypad"),
    [
        (MinValueValidator(0), "decimal"),
        (MinValueValidator(-5), None),
        (MinValueValidator(lambda: 0), None),
        (MaxValueValidator(5), None),
    ],
)
def test_keypad_without_a_minus_is_only_for_a_number_that_is_never_negative(
    form_of, validator, keypad
):
    form = form_of(Setting(1, validators=[validator]))
    assert widget_of(form).attrs.get("inputmode") == keypad


@pytest.mark.parametrize(
    ("declared_type", "offered"), [(Size, {"s", "l"}), (Size | None, {"", "s", "l"})]
)
def test_select_has_an_empty_choice_only_if_the_setting_may_be_none(
    form_of, declared_type, offered
):
    form = form_of(Setting(Size.SMALL, type=declared_type))
    assert {value for value, _label in widget_of(form).choices} == offered


@pytest.mark.parametrize(
    ("day", "expected"), [(None, "select"), (DAY, "select"), (DAY.replace(year=1999), "text")]
)
def test_date_has_its_selects_unless_they_lack_its_year(form_of, day, expected):
    selects = forms.SelectDateWidget(years=[DAY.year])
    assert input_type(form_of(with_field(day, forms.DateField, widget=selects))) == expected


@pytest.mark.parametrize(
    ("base", "substitute"),
    [
        (forms.Textarea, forms.Textarea),
        (forms.HiddenInput, forms.Textarea),
        (forms.SelectMultiple, forms.SelectMultiple),
    ],
)
def test_widget_that_a_script_replaces_has_a_plain_substitute_in_the_list(
    form_of, base, substitute
):
    class Scripted(base):
        class Media:
            js = ("shop/editor.js",)

    if base is forms.SelectMultiple:
        setting = with_field(None, forms.MultipleChoiceField, widget=Scripted, choices={"s": "S"})
    else:
        setting = with_field("text", forms.CharField, widget=Scripted)

    in_the_list = widget_of(form_of(setting))
    on_its_page = field_of("KEY", setting, setting.default, with_editor=True).widget

    assert type(in_the_list) is substitute
    assert STANDS_IN in in_the_list.attrs
    assert isinstance(on_its_page, Scripted)


# -- what counts as a change


@pytest.mark.parametrize(
    ("default", "typed"),
    [
        (HOUR, "60m"),
        ({"a": 1}, '{"a":1}'),
        (NOON, "2020-07-01T12:00"),
        (SECOND_HALF_PAST_ONE, "2020-11-01T01:30"),
    ],
)
def test_same_value_in_another_spelling_is_not_saved(form_of, default, typed):
    sent = submit(form_of(Setting(default)), {"value-KEY": typed})
    assert saved_values(sent) == {}


@pytest.mark.parametrize(
    ("default", "field_class", "typed"),
    [
        ([1], forms.JSONField, "2"),
        (NOON, forms.DateTimeField, "2020-07-02T12:00"),
        (HOUR, forms.DurationField, "2"),
    ],
)
def test_disabled_field_ignores_what_is_sent(form_of, default, field_class, typed):
    form = form_of(with_field(default, field_class, disabled=True))
    assert saved_values(submit(form, {"value-KEY": typed})) == {}


@pytest.mark.parametrize("default", [NOON, HOUR, {"a": 1}])
def test_emptied_input_saves_none_if_the_setting_allows_it(form_of, default):
    form = form_of(Setting(default, type=type(default) | None))
    assert saved_values(submit(form, {"value-KEY": ""})) == {"KEY": None}


@pytest.mark.parametrize(("default", "shown"), [(None, ""), (dt.timedelta(0), "0")])
def test_duration_of_zero_does_not_look_like_none(form_of, default, shown):
    inputs = inputs_of(form_of(Setting(default, type=dt.timedelta)))
    assert (inputs["value-KEY"], inputs["value-KEY-unit"]) == (shown, "m")


def test_ambiguous_duration_is_not_answered_with_the_advice_to_enter_a_number(form_of):
    sent = submit(form_of(Setting(HOUR)), {"value-KEY": "1,000"})
    (error,) = sent.errors["value-KEY"]
    assert "1000" in error


# -- dates with times


def test_fraction_of_a_second_is_shown_in_the_zone_of_the_editor(form_of):
    form = form_of(Setting(NOON.replace(microsecond=500)))
    assert inputs_of(form)["value-KEY"] == "2020-07-01T12:00:00.000500-07:00"


def test_split_datetime_is_untouched_if_the_browser_only_drops_its_seconds(form_of):
    form = form_of(with_field(NOON.replace(microsecond=500), forms.SplitDateTimeField))
    assert saved_values(submit(form, {"value-KEY_1": "12:00"})) == {}


@pytest.mark.parametrize(
    ("fold", "meant"), [("0", FIRST_HALF_PAST_ONE), ("1", SECOND_HALF_PAST_ONE)]
)
def test_time_that_occurs_twice_is_saved_once_the_editor_has_chosen(form_of, fold, meant):
    asked = submit(form_of(Setting(NOON)), {"value-KEY": "2020-11-01T01:30"})
    assert asked.has_error("value-KEY", "ambiguous")
    assert inputs_of(asked)["value-KEY-fold"] == ""

    answered = submit(asked, {"value-KEY-fold": fold})

    assert saved_values(answered) == {"KEY": meant}


def test_choosing_the_other_occurrence_of_a_time_is_a_change(form_of):
    form = form_of(Setting(SECOND_HALF_PAST_ONE))
    assert inputs_of(form)["value-KEY-fold"] == "1"
    assert saved_values(submit(form, {"value-KEY-fold": "0"})) == {"KEY": FIRST_HALF_PAST_ONE}
    assert saved_values(submit(form, {"value-KEY-fold": None})) == {}


def test_site_without_time_zones_does_not_use_that_of_the_editor(form_of, settings):
    settings.USE_TZ = False
    form = form_of(Setting(None, type=dt.datetime))
    assert "value-KEY-zone" not in inputs_of(form)


# -- a value from before the declaration changed


@pytest.mark.parametrize(
    ("setting", "stored", "shown", "expected_type"),
    [
        (Setting(1), " many ", " many ", "text"),
        (Setting(1), "a\r\nb", "a\nb", "textarea"),
        (Setting(DAY), True, "true", "text"),
        (Setting({}), "many", '"many"', "textarea"),
        (Setting([], type=list[int]), ["a\nb"], '[\n  "a\\nb"\n]', "textarea"),
    ],
)
def test_unreadable_value_is_shown_whole(form_of, setting, stored, shown, expected_type):
    form = form_of(setting, stored)
    assert inputs_of(form)["value-KEY"] == shown
    assert input_type(form) == expected_type


@pytest.mark.parametrize("stored", ["xl", ["xl"]])
def test_choice_that_was_removed_stays_selected_and_is_not_saved(form_of, stored):
    setting = Setting([], type=list[Size], choices=[("s", "Small"), ("l", "Large")])
    form = form_of(setting, stored)
    assert form["value-KEY"].value() == ["xl"]
    assert saved_values(submit(form, {})) == {}


@pytest.mark.parametrize(
    ("setting", "stored"), [(Setting([1]), "hunter2"), (Setting(1), ["hunter2"])]
)
def test_editor_of_one_group_sees_no_value_that_became_or_ceased_to_be_a_list(
    form_of, setting, stored
):
    with revealing_unknown(is_allowed=False):
        inputs = inputs_of(form_of(setting, stored))
    assert "hunter2" not in str(inputs)


def test_unreadable_secret_or_file_is_never_put_into_an_input(set_raft_config):
    set_raft_config(ENCRYPTION_KEYS=["for the tests only, and long enough for that"])
    encrypted = Setting("", secret=True).encode("hunter2")
    assert not may_show(Setting(1), encrypted)
    assert not may_show(Setting("", type="file"), stored_value(5).text)

"""Several choices, any form field, and types that a project registers."""

import datetime as dt
import enum
import fractions
import json
from dataclasses import replace
from decimal import Decimal

import pytest
from django import forms
from django.contrib.auth.models import User
from django.core.exceptions import ValidationError
from django.core.validators import MaxValueValidator
from django.http import QueryDict
from django.test import override_settings
from django.utils import timezone, translation

from raft_config.exceptions import ConfigurationError
from raft_config.schema import KINDS, Kind, SchemaError, Setting, declared, display, register_kind
from raft_config.schema.value_types import registry

SIZES = [("s", "Small"), ("more", [("l", "Large"), (5, "Five")])]


def submitted(setting, **data):
    class Form(forms.Form):
        x = setting.formfield()

    query = QueryDict(mutable=True)
    for name, values in data.items():
        query.setlist(name, values)
    form = Form(query, initial={"x": setting.default})
    assert form.is_valid(), form.errors
    return form


def refusal(setting):
    with (
        override_settings(RAFT_CONFIG={"SETTINGS": {"A": setting}}),
        pytest.raises(ConfigurationError) as caught,
    ):
        declared()
    return str(caught.value)


# -- several choices


@pytest.mark.parametrize(
    "setting",
    [
        Setting(["s"], type="choices", choices=SIZES),
        Setting(["s"], choices=SIZES),
        Setting(("s",), type=list, choices=SIZES),
    ],
)
def test_several_choices_are_a_list_of_keys_in_the_order_of_the_choices(setting):
    assert setting.kind_name == "choices"
    assert setting.clean([5, "s"]) == ["s", 5]
    assert setting.clean(()) == []
    assert setting.decode(setting.encode(["s", 5])) == ["s", 5]
    assert setting.parse('["l"]') == ["l"]
    assert submitted(setting, x=["5", "l"]).cleaned_data["x"] == ["l", 5]
    assert submitted(setting, x=[]).cleaned_data["x"] == []
    assert display(setting, ["l", 5]) == "Large, Five"


@pytest.mark.parametrize("wrong", [["m"], "s", {"s": 1}, None, 5, [["s"]]])
def test_only_a_list_of_keys_is_accepted(wrong):
    with pytest.raises(ValidationError):
        Setting(["s"], choices=SIZES).clean(wrong)


def test_a_box_for_each_choice_is_ticked_or_not():
    setting = Setting(["s"], choices=SIZES)
    field = setting.formfield()
    assert type(field.widget) is forms.CheckboxSelectMultiple
    html = field.widget.render("x", field.prepare_value(["s", 5]))
    assert html.count("checked") == 2
    assert submitted(setting, x=["s"]).changed_data == []
    assert submitted(setting, x=["l"]).changed_data == ["x"]


@pytest.mark.parametrize("given", ["2024-07-01 14:00", dt.datetime(2024, 7, 1, 14)])  # noqa: DTZ001
def test_an_instant_without_a_zone_is_in_the_time_zone_of_the_site(given):
    noon = dt.datetime(2024, 7, 1, 12, tzinfo=dt.timezone.utc)
    with override_settings(TIME_ZONE="Europe/Berlin"):
        assert Setting(noon).clean(given) == noon
    with override_settings(TIME_ZONE="Europe/Berlin", USE_TZ=False):
        assert Setting(noon).clean(given) == dt.datetime(2024, 7, 1, 14)  # noqa: DTZ001


@pytest.mark.parametrize(
    ("initial", "ticked", "is_changed"),
    [(None, None, False), (None, ["s"], True), (["s"], None, True), ([5, "s"], ["s", "5"], False)],
)
def test_several_choices_are_changed_only_if_other_boxes_are_ticked(initial, ticked, is_changed):
    field = Setting(None, type="choices", choices=SIZES).formfield()
    assert field.has_changed(initial, ticked) is is_changed


def test_choices_need_choices():
    assert "no choices" in refusal(Setting([], type="choices"))


# -- any form field


@pytest.mark.parametrize(
    ("field", "default", "kind", "given", "value"),
    [
        (forms.GenericIPAddressField, "10.0.0.1", "str", "10.0.0.2", "10.0.0.2"),
        (forms.SlugField, "a-b", "str", "c", "c"),
        (lambda: forms.IntegerField(max_value=9), 5, "int", "7", 7),
        (forms.DecimalField, 5, "decimal", "1.50", Decimal("1.50")),
        (forms.IntegerField, None, "int", "7", 7),
        (forms.DecimalField, None, "decimal", "1.50", Decimal("1.50")),
        (forms.SplitDateTimeField, None, "datetime", None, None),
        (
            lambda: forms.TypedChoiceField(coerce=int, choices=[(1, "one"), (2, "two")]),
            1,
            "int",
            "2",
            2,
        ),
        (
            lambda: forms.MultipleChoiceField(choices=[("a", "A"), ("b", "B")]),
            ["a"],
            "list",
            ["b"],
            ["b"],
        ),
        (forms.JSONField, {"a": 1}, "dict", {"b": 2}, {"b": 2}),
        (forms.DurationField, dt.timedelta(1), "timedelta", "2 00:00:00", dt.timedelta(2)),
    ],
)
def test_default_decides_how_the_value_of_a_form_field_is_stored(
    set_raft_config, *, field, default, kind, given, value
):
    set_raft_config(SETTINGS={"A": Setting(default, type=field)})
    setting = declared()["A"]
    assert setting.kind_name == kind
    assert setting.clean(given) == value
    assert setting.decode(setting.encode(value)) == value
    assert isinstance(setting.formfield(), type(field()))


def test_form_field_with_several_inputs_accepts_a_whole_value():
    noon = dt.datetime(2024, 7, 1, 12, tzinfo=dt.timezone.utc)
    setting = Setting(noon, type=forms.SplitDateTimeField)
    with override_settings(TIME_ZONE="Europe/Berlin"), timezone.override("Asia/Tokyo"):
        assert setting.clean(noon) == setting.clean("2024-07-01 14:00") == noon
        form = submitted(setting, x_0=["2024-07-01"], x_1=["14:00"])
        assert (form.cleaned_data["x"], form.changed_data) == (noon, [])
    with pytest.raises(ValidationError):
        setting.clean("noon")


def test_a_form_field_keeps_its_own_rules_and_gets_those_of_the_setting():
    setting = Setting(
        5, "Help.", type=lambda: forms.IntegerField(min_value=1), validators=(MaxValueValidator(9),)
    )
    for wrong in (0, 10, "x", True):
        with pytest.raises(ValidationError):
            setting.clean(wrong)
    field = setting.formfield(label="N")
    assert (field.help_text, field.label, field.initial) == ("Help.", "N", 5)


@pytest.mark.parametrize("as_field", [True, False])
def test_a_value_is_checked_by_the_choices_of_now(as_field):
    """Not by the choices at the time of the first check."""
    known = ["a"]

    def choices():
        return [(name, name.upper()) for name in known]

    if as_field:  # whose choices are fixed as it is made
        setting = Setting("a", type=lambda: forms.ChoiceField(choices=choices()))
    else:
        setting = Setting("a", choices=choices)
    with pytest.raises(ValidationError):
        setting.clean("b")
    known.append("b")
    assert setting.clean("b") == "b"


def test_blank_is_accepted_once_it_is_a_choice():
    known = [("a", "A")]
    setting = Setting("a", choices=lambda: known)
    with pytest.raises(ValidationError):
        setting.clean("")
    known.append(("", "none"))
    assert setting.clean("") == ""


def test_a_form_field_is_required_unless_blank_is_the_default():
    assert Setting("a", type=forms.SlugField).formfield().required
    assert not Setting("", type=forms.SlugField).formfield().required
    assert not Setting(None, type=forms.SlugField).formfield().required
    assert (
        not Setting("a", type=lambda: forms.SlugField(required=False))
        .formfield()
        .widget.is_required
    )


@pytest.mark.parametrize(
    ("setting", "problem"),
    [
        (Setting("x", type=forms.FileField), "a file: use type="),
        (
            Setting(None, type=lambda: forms.ModelChoiceField(User.objects.none())),
            "a row of the database",
        ),
        (Setting(None, type=forms.Field), "how its values are stored"),
        (Setting("x", type=lambda: "no field"), "not a form field"),
        (Setting("x", type=forms.CharField()), "which is unknown"),
        (Setting("a", type=forms.CharField, choices=[("a", "A")]), "both choices and a form field"),
        (Setting("x", type=forms.IntegerField), "default that is not valid"),
    ],
)
def test_a_form_field_that_cannot_be_stored_is_refused(setting, problem):
    assert problem in refusal(setting)


def test_a_form_field_whose_values_change_their_type_is_refused_at_the_change():
    class Lax(forms.Field):
        def to_python(self, value):
            return 5 if value == "five" else value

    with pytest.raises(ValidationError):
        Setting("x", type=Lax).clean("five")


def test_form_field_keeps_its_own_date_formats():
    def day_first():
        return forms.DateField(input_formats=["%d/%m/%Y"])

    setting = Setting(dt.date(2030, 1, 1), type=day_first)
    assert setting.parse("03/04/2030") == dt.date(2030, 4, 3)


@pytest.mark.parametrize(("own", "shown"), [(None, "2030-01-31"), ("%d.%m.%Y", "31.01.2030")])
def test_date_is_shown_in_the_iso_format_unless_its_widget_has_another(own, shown):
    day = dt.date(2030, 1, 31)
    setting = Setting(day, type=lambda: forms.DateField(widget=forms.DateInput(format=own)))
    with translation.override("fr"):
        assert setting.formfield().widget.format_value(day) == shown


def test_form_field_keeps_its_own_message():
    messages = {"invalid": "Which day?"}
    setting = Setting(dt.date.min, type=lambda: forms.DateField(error_messages=messages))
    with pytest.raises(ValidationError) as caught:
        setting.parse("soon")
    assert caught.value.messages == ["Which day?"]


@pytest.mark.parametrize(("declared_help", "shown"), [("", "Of the field"), ("Ours", "Ours")])
def test_form_field_keeps_its_help_unless_the_setting_has_one(declared_help, shown):
    setting = Setting("x", declared_help, type=lambda: forms.CharField(help_text="Of the field"))
    assert setting.formfield().help_text == shown


def test_json_field_of_a_dict_shows_a_string_in_quotes():
    field = Setting({"a": 1}, type=forms.JSONField).formfield()
    assert field.prepare_value("text") == '"text"'


def test_form_field_with_several_inputs_accepts_its_parts():
    class Pair(forms.MultiValueField):
        def __init__(self):
            super().__init__([forms.IntegerField(), forms.IntegerField()])

        def compress(self, data_list):
            return data_list

    assert Setting([1, 2], type=Pair).clean(["3", "4"]) == [3, 4]


def test_type_error_of_a_form_field_is_not_hidden():
    class Broken(forms.Field):
        def prepare_value(self, value):
            return "fine"

        def to_python(self, value):
            return value + 1 if value == "other" else value

    with pytest.raises(TypeError):
        Setting("fine", type=Broken).clean("other")


@pytest.mark.parametrize(("coerce", "default", "empty"), [(str, "a", ""), (int, 1, None)])
def test_empty_typed_choice_is_none_unless_the_choices_are_strings(coerce, default, empty):
    def field():
        return forms.TypedChoiceField(coerce=coerce, choices=[(default, "A")], required=False)

    assert Setting(default, type=field).parse("") == empty


@pytest.mark.parametrize("options", [{"required": True}, {"required": False, "empty_value": 0}])
def test_typed_choice_that_cannot_be_none_does_not_read_an_empty_string(options):
    def field():
        return forms.TypedChoiceField(coerce=int, choices=[(1, "One")], **options)

    setting = Setting(1, type=field)
    assert not setting.nullable
    assert not setting.can_decode('{"type":"text","value":""}')


@pytest.mark.parametrize(("coerce", "item"), [(int, 1), (Decimal, Decimal(1))])
def test_several_typed_choices_keep_their_type(coerce, item):
    def field():
        return forms.TypedMultipleChoiceField(coerce=coerce, choices=[(1, "One")], required=False)

    setting = Setting([], type=field)
    assert repr(setting.decode(setting.encode(setting.clean(["1"])))) == repr([item])


def test_typed_choice_whose_values_have_no_known_type_is_stored_as_a_string():
    setting = Setting(None, type=lambda: forms.TypedChoiceField(coerce=complex, choices=[(1, "1")]))
    assert setting.kind_name == "str"


def querying(field_class):
    class Querying(field_class):
        def __init__(self):
            super().__init__(help_text=f"For {User.objects.count()} users")

    return Querying


@pytest.mark.parametrize(
    ("field_class", "default", "kind"),
    [
        (forms.CharField, 5, "str"),
        (forms.IntegerField, 5, "int"),
        (forms.Field, None, "str"),
        (forms.Field, ["a"], "list"),
    ],
)
@pytest.mark.django_db
def test_form_field_that_needs_the_database_gets_its_type_without_it(
    field_class, default, kind, django_assert_num_queries
):
    with django_assert_num_queries(0):
        setting = Setting(default, type=querying(field_class))
        assert (setting.kind_name, setting.kind.stored) == (kind, KINDS[kind].stored)


def test_malformed_json_is_not_passed_to_a_field_that_reads_no_text():
    setting = Setting(["a"], type=forms.Field)
    with pytest.raises(ValidationError, match="Enter JSON"):
        setting.parse("a b")


# -- types of the project


class Ratio(fractions.Fraction):
    pass


def ratio_field(*, nullable, **options):
    return forms.CharField(**options)


RATIO = Kind(
    stored="ratio",
    reads={"ratio": Ratio, "int": Ratio},
    dump=str,
    accepts=(fractions.Fraction, int),
    field=ratio_field,
)


@pytest.fixture
def _ratio():
    kinds, types = dict(registry._kinds), dict(registry._types)
    register_kind("Ratio", RATIO, Ratio)
    yield
    for known, before in ((registry._kinds, kinds), (registry._types, types)):
        known.clear()
        known.update(before)


@pytest.mark.usefixtures("_ratio")
def test_registered_kind_is_chosen_by_name_type_or_default():
    for setting in (
        Setting(Ratio(1, 2)),
        Setting(None, type="ratio"),
        Setting(None, type=Ratio),
    ):
        assert setting.kind_name == "ratio"
        assert json.loads(setting.encode(Ratio(1, 3))) == {"type": "ratio", "value": "1/3"}
        assert setting.decode(setting.encode(Ratio(1, 3))) == Ratio(1, 3)
        assert setting.clean("2/4") == Ratio(1, 2)
        with pytest.raises(SchemaError):
            setting.decode('{"type":"ratio","value":"x"}')


@pytest.mark.usefixtures("_ratio")
def test_registered_kind_makes_a_new_form_field_for_each_value():
    longest = [3]

    def field(*, nullable, **options):
        return forms.CharField(max_length=longest[0], **options)

    register_kind("short", replace(KINDS["str"], field=field))
    setting = Setting("x", type="short")
    with pytest.raises(ValidationError):
        setting.clean("four")
    longest[0] = 4
    assert setting.clean("four") == "four"


@pytest.mark.usefixtures("_ratio")
def test_enum_with_a_registered_kind_is_stored_as_that_kind_says():
    Size = enum.Enum("Size", {"SMALL": (1, 2)})  # noqa: N806 - a class
    reads = {"size": lambda name: Size[name]}
    kind = replace(RATIO, stored="size", reads=reads, dump=lambda value: Size(value).name)
    register_kind("size", kind, Size)
    setting = Setting(None, type=Size)
    assert setting.encode(Size.SMALL) == '{"type":"size","value":"SMALL"}'
    assert setting.decode('{"type":"size","value":"SMALL"}') is Size.SMALL


@pytest.mark.usefixtures("_ratio")
def test_a_registered_subclass_of_a_plain_type_comes_before_it():
    class Name(str):
        __slots__ = ()

    register_kind("name", KINDS["str"], Name)
    assert Setting(Name("x")).kind_name == "name"
    assert Setting("x").kind_name == "str"


@pytest.mark.usefixtures("_ratio")
def test_a_kind_may_be_registered_again_but_not_replaced():
    register_kind("ratio", RATIO, Ratio)
    for name, kind, python_type in (
        ("int", RATIO, None),
        ("choice", RATIO, None),
        ("other", RATIO, int),
        ("other", Kind(stored="secret", reads={"secret": str}, field=forms.CharField), None),
        ("other", Kind(stored="other", reads={}, field=forms.CharField), None),
    ):
        with pytest.raises(SchemaError):
            register_kind(name, kind, python_type)
    assert "other" not in KINDS


@pytest.mark.parametrize("coerce", [int, Decimal])
@pytest.mark.parametrize(
    ("default", "stored"),
    [("", '{"type":"text","value":""}'), (None, '{"type":"text","value":null}')],
)
def test_empty_typed_choice_that_0_1_0_stored_is_read(coerce, default, stored):
    """It took the field for one of strings, so it could store nothing but the empty choice."""
    choices = [("", "none"), (1, "one")]
    setting = Setting(
        default, type=lambda: forms.TypedChoiceField(coerce=coerce, choices=choices, required=False)
    )

    assert setting.decode(stored) is None
    assert not setting.can_decode('{"type":"text","value":"one"}')

"""The settings of a django-constance project are read unchanged."""

import copy
import datetime as dt
import enum
from decimal import Decimal

import pytest
from django import forms
from django.core.exceptions import ValidationError
from django.test import override_settings
from django.utils import translation
from django.utils.html import conditional_escape
from django.utils.translation import gettext_lazy

from raft_config import config
from raft_config.exceptions import ConfigurationError
from raft_config.schema import Setting, declared, groups, problems

# The example of constance's documentation, with each shape that its pages show.
CONSTANCE_ADDITIONAL_FIELDS = {
    "yes_no_null_select": [
        "django.forms.fields.ChoiceField",
        {
            "widget": "django.forms.Select",
            "choices": ((None, "-----"), ("yes", "Yes"), ("no", "No")),
        },
    ],
    "email": ("django.forms.fields.EmailField",),
    "range": [
        "django.forms.fields.IntegerField",
        {
            "widget": "django.forms.TextInput",
            "widget_kwargs": {"attrs": {"size": 40}},
            "min_value": 0,
        },
    ],
    "json": ["django.forms.fields.JSONField", {"widget": "django.forms.Textarea"}],
}
CONSTANCE_CONFIG = {
    "BANNER": ("The National Cheese Emporium", "name of the shop"),
    "OWNER_EMAIL": ("henry@example.com", "contact email for owner", "email"),
    "MUSICIANS": (4, "number of musicians inside the shop", int),
    "MAX_CHEESES": (40, "at most", "range"),
    "DATE_ESTABLISHED": (dt.date(1972, 11, 30), "the shop's first opening"),
    "OPENING": (dt.time(8), "on weekdays", dt.time),
    "PRICE": (Decimal("1.50"), "of the cheapest cheese"),
    "MY_SELECT_KEY": ("yes", "select yes or no", "yes_no_null_select"),
    "MULTILINE": ("Line one\nLine two", "multiline string"),
    "JSON_DATA": ({"a": 1000, "b": "test"}, "Some test data for json", "json"),
}
FIELDSETS = [
    {
        "Cheese shop": {
            "fields": ("BANNER", "OWNER_EMAIL", "MUSICIANS", "DATE_ESTABLISHED"),
            "collapse": True,
        },
        "Others": ("MY_SELECT_KEY", "MULTILINE"),
    },
    (
        ("Cheese shop", {"fields": ["BANNER", "OWNER_EMAIL", "MUSICIANS", "DATE_ESTABLISHED"]}),
        ("Others", ["MY_SELECT_KEY", "MULTILINE"]),
    ),
]


class Words(forms.CharField):
    """A project's own field: a list, typed as lines of text."""

    def clean(self, value):
        return value if isinstance(value, list) else super().clean(value).split()


def paste(**changes):
    return override_settings(
        RAFT_CONFIG={
            "SETTINGS": CONSTANCE_CONFIG,
            "FIELDS": CONSTANCE_ADDITIONAL_FIELDS,
            **changes,
        }
    )


@pytest.fixture
def _pasted():
    with paste():
        yield


@pytest.mark.usefixtures("_pasted")
def test_the_whole_example_is_declared_with_its_defaults_and_help():
    assert list(declared()) == list(CONSTANCE_CONFIG)
    for name, (default, help_text, *_) in CONSTANCE_CONFIG.items():
        setting = declared()[name]
        assert (setting.default, setting.help_text) == (default, help_text)
        assert setting.decode(setting.encode(default)) == default


@pytest.mark.usefixtures("_pasted")
@pytest.mark.parametrize("name", CONSTANCE_CONFIG)
def test_form_fields_accept_the_same_as_those_of_constance(name):
    from constance.forms import FIELDS, parse_additional_fields  # noqa: PLC0415 -- needs Django

    default, _help, *third = CONSTANCE_CONFIG[name]
    known = {**FIELDS, **parse_additional_fields(copy.deepcopy(CONSTANCE_ADDITIONAL_FIELDS))}
    field_class, options = known[third[0] if third else type(default)]
    theirs, ours = field_class(**options), declared()[name].formfield()
    typed = ours.widget.format_value(ours.prepare_value(default))
    typed = typed[0] if isinstance(typed, list) else typed
    assert ours.clean(typed) == theirs.clean(typed) == default


@pytest.mark.usefixtures("_pasted")
def test_a_named_field_keeps_its_options_and_its_widget():
    field = declared()["MAX_CHEESES"].formfield()
    assert type(field.widget) is forms.TextInput
    assert field.widget.attrs["size"] == 40
    for wrong in (-1, "-1", "x"):
        with pytest.raises(ValidationError):
            declared()["MAX_CHEESES"].clean(wrong)
    with pytest.raises(ValidationError):
        declared()["MY_SELECT_KEY"].clean("perhaps")


@pytest.mark.parametrize("fieldsets", FIELDSETS, ids=["dict", "pairs"])
def test_fieldsets_are_the_groups_in_their_order(fieldsets):
    with paste(FIELDSETS=fieldsets):
        assert list(groups()) == ["Cheese shop", "Others", ""]
        assert groups()["Cheese shop"] == [
            "BANNER",
            "OWNER_EMAIL",
            "MUSICIANS",
            "DATE_ESTABLISHED",
        ]
        assert declared()["MULTILINE"].group == "Others"


def test_translated_title_names_one_group_for_everybody_and_shows_it_in_the_readers_language():
    given = ((gettext_lazy("Yes"), {"fields": ("BANNER",)}),)
    with paste(FIELDSETS=given):
        with translation.override("de"):
            group = declared()["BANNER"].group
            assert (group, conditional_escape(group)) == ("Yes", "Ja")
        assert conditional_escape(group) == "Yes"


@pytest.mark.parametrize("names", [{"BANNER", "PRICE"}, {"PRICE": 1, "BANNER": 2}.keys()])
def test_fieldset_may_be_any_collection_of_names(names):
    with paste(FIELDSETS={"A": names}):
        assert set(groups()["A"]) == set(names)


def test_form_field_may_be_chosen_by_the_type_of_the_default():
    by_type = {list: ["django.forms.JSONField", {"widget": "django.forms.Textarea"}]}
    with paste(SETTINGS={"A": ([1], ""), "B": ([2], "", list)}, FIELDS=by_type):
        for name in "AB":
            assert isinstance(declared()[name].formfield(), forms.JSONField)
            assert declared()[name].parse("[3]") == [3]


def test_translation_inside_a_default_is_read_in_the_language_of_each_visitor():
    default = {"help": [gettext_lazy("Yes"), {"again": gettext_lazy("No")}]}
    with paste(SETTINGS={"A": (default, "")}):
        assert config.A == {"help": ["Yes", {"again": "No"}]}
        with translation.override("de"):
            assert config.A == {"help": ["Ja", {"again": "Nein"}]}


def test_form_field_that_makes_a_list_of_a_text_stores_a_list():
    field = ["tests.app.schema.test_constance.Words", {"widget": "django.forms.Textarea"}]
    with paste(
        SETTINGS={"A": ("", "", "words"), "B": ("x\ny", "", "words")}, FIELDS={"words": field}
    ):
        assert (declared()["A"].default, declared()["B"].default) == ([], ["x", "y"])
        assert declared()["A"].formfield().clean("a\nb") == ["a", "b"]


def test_file_of_constance_may_have_the_default_false():
    fields = {"upload": ["django.forms.FileField", {"required": False}]}
    with paste(SETTINGS={"TERMS": (False, "", "upload")}, FIELDS=fields):
        assert declared()["TERMS"].default == ""


def test_image_of_constance_is_the_path_that_constance_stored():
    image = {"image_field": ["django.forms.ImageField", {}]}
    with paste(SETTINGS={"LOGO": ("default.png", "", "image_field")}, FIELDS=image):
        assert declared()["LOGO"].parse("logos/2.png") == "logos/2.png"


@pytest.mark.parametrize(
    ("fieldsets", "problem"),
    [
        ({"A": ["NO_SUCH"]}, "names NO_SUCH, which is not declared"),
        ({"A": ["BANNER"], "B": ["BANNER"]}, "names BANNER more than once"),
        ({"A": "BANNER"}, "must be a dict of group"),
        ({"A": {"collapse": True}}, "must be a dict of group"),
        (5, "must be a dict of group"),
    ],
)
def test_fieldsets_that_cannot_be_right_are_refused(fieldsets, problem):
    with paste(FIELDSETS=fieldsets), pytest.raises(ConfigurationError, match=problem):
        declared()


@pytest.mark.parametrize(
    ("spec", "problem"),
    [
        (["django.forms.NoSuchField"], "cannot be imported"),
        (["django.forms.CharField", {"widget": "django.NoSuchWidget"}], "cannot be imported"),
        (["django.utils.timezone.now"], "not a form field"),
        ([], "must be \\[dotted path"),
        ("django.forms.CharField", "must be \\[dotted path"),
    ],
)
def test_a_named_field_that_cannot_be_right_is_refused(spec, problem):
    given = {"SETTINGS": {"A": ("x", "", "named")}, "FIELDS": {"named": spec}}
    with paste(**given), pytest.raises(ConfigurationError, match=problem):
        declared()


def test_a_named_field_comes_before_a_kind_of_that_name():
    with paste(SETTINGS={"A": ("x", "", "email")}, FIELDS={"email": ["django.forms.CharField"]}):
        assert problems() == []


@pytest.mark.parametrize(
    ("declaration", "kind"),
    [
        (Setting(None, type="image"), "image"),
        (Setting("logo.png", type="image"), "str"),
        ((None, "", "image"), "str"),
        (Setting(None, type="photo"), "str"),
    ],
)
def test_named_upload_field_holds_a_path_unless_the_built_in_kind_is_meant(declaration, kind):
    upload = ["django.forms.ImageField"]
    with paste(SETTINGS={"LOGO": declaration}, FIELDS={"image": upload, "photo": upload}):
        assert declared()["LOGO"].kind_name == kind


def test_path_of_an_upload_keeps_only_the_options_that_a_text_can_have():
    options = {"allow_empty_file": True, "required": False, "widget": "django.forms.FileInput"}
    fields = {"upload": ["django.forms.FileField", options]}
    with paste(SETTINGS={"TERMS": ("terms.pdf", "", "upload")}, FIELDS=fields):
        field = declared()["TERMS"].formfield()
    assert (type(field.widget), field.required) == (forms.TextInput, False)


def test_widget_of_a_named_field_may_be_an_instance():
    fields = {"notes": ["django.forms.CharField", {"widget": forms.Textarea({"rows": 7})}]}
    with paste(SETTINGS={"A": ("x", "", "notes")}, FIELDS=fields):
        widget = declared()["A"].formfield().widget
    assert (type(widget), widget.attrs["rows"]) == (forms.Textarea, 7)


@pytest.mark.parametrize(
    ("default", "widget"),
    [("au", forms.Textarea), (enum.Enum("Tier", {"GOLD": "au"}, type=str).GOLD, forms.Select)],
)
def test_string_gets_a_textarea_unless_it_is_a_member_of_an_enum(default, widget):
    with paste(SETTINGS={"A": (default, "")}):
        assert type(declared()["A"].formfield().widget) is widget


def test_misspelt_type_gets_the_name_of_a_field_also_beside_fields_for_python_types():
    fields = {list: ["django.forms.JSONField"], "postcode": ["django.forms.CharField"]}
    with (
        paste(SETTINGS={"A": ("x", "", "postcod")}, FIELDS=fields),
        pytest.raises(ConfigurationError, match="Did you mean 'postcode'"),
    ):
        declared()


@pytest.mark.parametrize(
    ("field", "kind", "default"),
    [
        ("DateField", "date", None),
        ("DateTimeField", "datetime", None),
        ("SplitDateTimeField", "datetime", None),
        ("TimeField", "time", None),
        ("DurationField", "timedelta", None),
        ("IntegerField", "int", None),
        ("FloatField", "float", None),
        ("DecimalField", "decimal", None),
        ("UUIDField", "uuid", None),
        ("NullBooleanField", "bool", None),
        ("JSONField", "json", None),
        ("CharField", "str", ""),
        ("Field", "str", ""),
    ],
)
def test_optional_field_may_have_an_empty_string_as_its_default(
    set_raft_config, field, kind, default
):
    set_raft_config(
        SETTINGS={"OPTIONAL": ("", "May be empty", "optional")},
        FIELDS={"optional": [f"django.forms.{field}", {"required": False}]},
    )
    setting = declared()["OPTIONAL"]
    assert (setting.kind_name, setting.default) == (kind, default)

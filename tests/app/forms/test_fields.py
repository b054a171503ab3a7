"""How a `SettingsForm` is declared and rendered."""

import datetime as dt
from functools import partial

import pytest
from django import forms
from django.core.exceptions import ImproperlyConfigured
from django.core.files.uploadedfile import SimpleUploadedFile
from django.utils import timezone, translation

from raft_config import Conditional, Setting, config
from raft_config.forms.settings_form import SHOWN
from raft_config.testing import override_config

from .conftest import form_of, saved, send

pytestmark = pytest.mark.usefixtures("declare")
SIZES = [("s", "Small"), ("l", "Large")]


def upload():
    return {"TERMS": SimpleUploadedFile("terms.txt", b"terms")}


def test_fields_must_be_a_list_of_declared_settings():
    for fields in ("__all__", []):
        with pytest.raises(ImproperlyConfigured, match="List the names"):
            form_of(meta={"fields": fields})()
    with pytest.raises(ImproperlyConfigured, match=r"no setting LIMTI.*LIMIT"):
        form_of("LIMTI")()


def test_each_way_of_giving_a_setting_an_initial_value_is_refused():
    refused = partial(pytest.raises, ImproperlyConfigured, match="reads the value of LIMIT")
    with refused():
        form_of("LIMIT")(initial={"LIMIT": 5})
    with refused():
        form_of("LIMIT", LIMIT=forms.IntegerField(initial=5))()
    first, second, third = (form_of("LIMIT")() for _ in range(3))
    first.initial["LIMIT"] = 5
    second.fields["LIMIT"].initial = 5
    third.fields["LIMIT"] = forms.IntegerField(initial=10)
    for form in (first, second, third):
        with refused():
            str(form)


def test_labels_and_help_come_from_meta_or_else_from_the_setting(declare):
    declare(TAGS=Setting(["a"], "No <b>."))
    meta = {"labels": {"OPEN": "Open?"}, "help_texts": {"OPEN": "<b>Today</b>"}}
    form = form_of("OPEN", "LIMIT", "TAGS", meta=meta)()
    assert [(field.label, field.help_text) for field in form.visible_fields()] == [
        ("Open?", "<b>Today</b>"),
        ("Limit", ""),
        ("TAGS", "No &lt;b&gt;. One text on each line."),
    ]


def test_other_fields_follow_the_settings_and_are_not_saved():
    form_class = form_of("LIMIT", "OPEN", note=forms.CharField())
    assert list(form_class().fields)[:3] == ["LIMIT", "OPEN", "note"]
    assert list(form_class(field_order=["note"]).fields)[:3] == ["note", "LIMIT", "OPEN"]
    assert not form_class().is_valid()
    form = send(form_class(initial={"note": "Hi"}), LIMIT="5")
    assert saved(form) == ["LIMIT"]
    assert form.changed_data == ["LIMIT", "note"]
    assert form.cleaned_data == {"LIMIT": 5, "OPEN": True, "note": "Hi"}


def test_widget_of_meta_is_used_if_it_can_hold_the_value(declare):
    declare(
        SIZE=Setting("s", choices=SIZES),
        CUP=Setting("s", type=partial(forms.ChoiceField, choices=SIZES)),
        DAY=Setting(dt.date(2000, 1, 2)),
        WAIT=Setting(dt.timedelta(hours=1)),
    )
    config.set("BANNER", "two\nlines")
    wide = forms.TextInput({"class": "wide"})
    widgets = {"SIZE": forms.RadioSelect, "CUP": forms.RadioSelect, "BANNER": wide, "WAIT": wide}
    widgets["DAY"] = forms.DateInput({"type": "date"})
    with translation.override("de"):
        form = form_of(*widgets, meta={"widgets": widgets})()
        html = str(form)
    assert (html.count('type="radio"'), html.count('class="wide"')) == (4, 2)
    assert 'type="date" name="DAY" value="2000-01-02"' in html
    assert saved(send(form, html, CUP="l")) == ["CUP"]
    assert wide.attrs == {"class": "wide"}


def test_declared_field_shows_the_value_and_the_setting_still_validates_it():
    form = form_of("LIMIT", LIMIT=forms.IntegerField())()
    assert 'type="number" name="LIMIT" value="10"' in str(form)
    assert list(send(form, LIMIT="0").errors) == ["LIMIT"]


def test_removed_or_disabled_checkbox_is_not_saved_as_off():
    for hide in (dict.pop, lambda fields, name: setattr(fields[name], "disabled", True)):
        form = form_of("LIMIT", "OPEN")()
        hide(form.fields, "OPEN")
        offered_now = send(form)
        assert saved(offered_now) == []
        assert offered_now["OPEN"].value() is True
        assert saved(send(form, OPEN="false")) == ["OPEN"]
        config.reset("OPEN")
        without_page = type(form)({})
        hide(without_page.fields, "OPEN")
        assert saved(without_page) == []


@pytest.mark.parametrize(
    "render",
    [
        str,
        lambda form: f'{form["BANNER"]}<input name="LIMIT" value="10">',
        lambda form: f'{form.hidden_fields()[0]}<input name="LIMIT" value="10">',
        lambda form: f'{form.shown_input}<input name="LIMIT" value="10">',
    ],
)
def test_old_tab_undoes_nothing_however_it_was_rendered(render):
    form = form_of("BANNER", "LIMIT")()
    html = render(form)
    assert html.count(SHOWN) == 1
    config.set("LIMIT", 20)
    assert saved(send(form, html, BANNER="a\r\nb")) == ["BANNER"]
    assert config.BANNER == "a\nb"


def test_damaged_hidden_input_is_reported_once():
    form = send(form_of("LIMIT")(), LIMIT="5", **{SHOWN: "["})
    assert form.non_field_errors()[0] == "This page is out of date."
    assert saved(send(form)) == ["LIMIT"]


def test_two_forms_with_prefixes_share_a_page():
    first = form_of("LIMIT", "OPEN")(prefix="a")
    second = form_of("BANNER")(prefix="b")
    html = f"{first}{second}"
    config.set("LIMIT", 20)
    typed = {"a-OPEN": None, "b-BANNER": "Hi"}
    assert [saved(send(form, html, **typed)) for form in (first, second)] == [["OPEN"], ["BANNER"]]


def test_time_is_read_in_the_zone_of_its_page(declare):
    declare(START=Setting(timezone.now().replace(microsecond=0)))
    with timezone.override("Asia/Tokyo"):
        form = form_of("START")()
        html = str(form)
    assert saved(send(form, html)) == []


@pytest.mark.parametrize("body", [{}, {"KEY": forms.CharField()}])
def test_secret_is_never_shown_and_is_asked_for_again_after_an_error(declare, body):
    declare(KEY=Setting("hunter0", secret=True))
    config.set("KEY", "hunter1")
    form = form_of("KEY", "LIMIT", **body)()
    untouched = send(form)
    assert (saved(untouched), untouched.cleaned_data["KEY"]) == ([], None)
    assert "Enter this again" not in str(send(form, LIMIT="0"))
    refused = str(send(form, KEY="hunter2", LIMIT="0"))
    assert refused.count("Enter this again") == 1
    assert "hunter" not in f"{form}{refused}"


def test_file_is_kept_without_an_upload_and_is_asked_for_again_after_an_error():
    form_class = form_of("TERMS", "LIMIT")
    assert "Enter this again" in str(send(form_class(), files=upload(), LIMIT="0"))
    assert saved(send(form_class(), files=upload())) == ["TERMS"]
    assert saved(send(form_class())) == []
    assert saved(send(form_class(), TERMS="")) == []
    assert "encoding type" in send(form_class(), TERMS="new.txt").errors["TERMS"][0]


def test_clearable_input_removes_a_file():
    config.update(upload())
    form = form_of("TERMS", meta={"widgets": {"TERMS": forms.ClearableFileInput}})()
    assert 'name="TERMS-clear"' in str(form)
    assert saved(send(form)) == []
    assert saved(send(form, **{"TERMS-clear": "on"})) == ["TERMS"]
    assert config.TERMS is None


def test_value_of_the_environment_is_shown_but_not_saved(declare, monkeypatch):
    monkeypatch.setenv("SHOP_REGION", "north")
    declare(REGION=Setting("south", env="SHOP_REGION"))
    form = send(form_of("REGION")(), REGION="west")
    assert saved(form) == []
    assert form["REGION"].value() == form.cleaned_data["REGION"] == "north"
    assert "environment variable" in form["REGION"].help_text


def test_override_of_a_test_is_shown():
    with override_config(LIMIT=Conditional(7, {"staff": 8})):
        assert form_of("LIMIT")()["LIMIT"].value() == 7


def test_editor_keeps_its_script():
    class Editor(forms.Textarea):
        media = forms.Media(js=["editor.js"])

    assert "editor.js" in str(form_of("BANNER", meta={"widgets": {"BANNER": Editor}})().media)


def test_input_that_a_template_builds_itself_is_not_required():
    (widget,) = form_of("LIMIT")()["LIMIT"].subwidgets
    assert "required" not in widget.data["attrs"]


def test_class_can_order_the_fields_and_declare_the_comment(declare):
    declare(LIMIT=Setting(10, review=True))
    form = form_of("LIMIT", comment=forms.CharField(label="Ticket"), field_order=["comment"])()
    assert [field.label for field in form.visible_fields()] == ["Ticket", "LIMIT"]


def test_plain_dict_as_data_unticks_a_checkbox_and_keeps_a_file():
    config.update(upload())
    assert saved(form_of("OPEN", "TERMS")({})) == ["OPEN"]
    assert config.OPEN is False


def test_form_that_was_not_sent_has_no_edits():
    assert form_of("OPEN")().changed_data == []


def test_error_about_initial_does_not_ask_for_a_field_that_is_declared():
    with pytest.raises(ImproperlyConfigured, match="Remove `initial` from its field") as caught:
        form_of("LIMIT", LIMIT=forms.IntegerField(initial=5))()
    assert "declare" not in str(caught.value)

"""A browser changes what an input cannot hold. Whatever is stored, only what was typed is saved."""

from __future__ import annotations

import datetime as dt
from decimal import Decimal
from types import SimpleNamespace
from uuid import UUID

import pytest
from django import forms
from django.contrib.staticfiles import finders
from django.core.files.uploadedfile import SimpleUploadedFile
from django.core.validators import MaxValueValidator

from raft_config import Conditional, config, history
from raft_config.schema import Setting
from raft_config.schema.value_types.kinds import BUILTIN

from ...app.writing.test_files import PNG
from .conftest import Person
from .test_admin import HISTORY, LIST, WITHOUT_JAVASCRIPT

UTC = dt.timezone.utc
DAY = dt.datetime(2030, 1, 1, tzinfo=UTC)
SIZES = [("s", "Small"), ("l", "Large")]


def field(kind, **options):
    return lambda: kind(**options)


PASSWORD_FIELD = field(forms.CharField, widget=forms.PasswordInput)
AWKWARD = {
    # the setting, and what is stored
    "SWITCH": (Setting(default=True), False),
    "MAYBE": (Setting(None, type=bool), None),
    "WHOLE": (Setting(1), 2**53 + 1),
    "FLOAT": (Setting(0.5), 1e-7),
    "THOUSANDS": (Setting(0.5), 1.234),
    "PRICE": (Setting(Decimal(1)), Decimal("0.10000000000000000000001")),
    "LINES": (Setting(""), "1 High Street\nLondon"),
    "RETURN": (Setting(""), "one\rtwo"),
    "SPACES": (Setting(""), " \t<b>&amp;\u2028 "),
    "TEXT": (Setting("", type="text"), "\n\nthird line\n"),
    "NO_TEXT": (Setting(None, type=str), None),
    "EMAIL": (Setting("", type="email"), "help@bücher.example"),
    "URL": (Setting("", type="URL"), "http://my_service:8000/ü"),
    "NO_COLOUR": (Setting("", type="colour"), ""),
    "COLOUR": (Setting("#000000", type="colour"), "#0080ff"),
    "ID": (Setting(UUID(int=0)), UUID(int=7)),
    "DATE": (Setting(DAY.date()), dt.date(1, 1, 1)),
    "TIME": (Setting(dt.time(1)), dt.time(8, 0, 0, 123456)),
    "FULL_HOUR": (Setting(dt.time(1)), dt.time(8)),
    "INSTANT": (Setting(DAY), DAY.replace(microsecond=5)),
    "TWICE": (Setting(DAY), dt.datetime(2024, 11, 3, 7, 30, tzinfo=UTC)),
    "DURATION": (Setting(dt.timedelta(1)), dt.timedelta(microseconds=-1)),
    "JSON": (Setting(None, type="JSON"), "a\r\nb"),
    "LIST": (Setting([]), [1.0, True, None]),
    "DICT": (Setting({}), {"b": {}, "a": "\n"}),
    "SIZES": (Setting(["s"], choices=SIZES), []),
    "SIZE": (Setting(None, type="choice", choices=SIZES), None),
    "FILE": (Setting(None, type="file"), lambda: SimpleUploadedFile("ä b.txt", b"a\r\n")),
    "IMAGE": (Setting(None, type="image"), lambda: SimpleUploadedFile("a.png", PNG)),
    "SECRET": (Setting("", secret=True), "one\ntwo"),
    "SPLIT": (Setting(DAY, type=forms.SplitDateTimeField), DAY.replace(microsecond=5)),
    "MASKED": (Setting("a", type=PASSWORD_FIELD), "b"),
    "PASSWORD": (Setting("a", type=PASSWORD_FIELD, public=True), "b"),
    "YEARS": (
        Setting(DAY.date(), type=field(forms.DateField, widget=forms.SelectDateWidget)),
        dt.date(1999, 1, 1),
    ),
    "SLIDER": (
        Setting(1, type=field(forms.IntegerField, widget=forms.NumberInput({"type": "range"}))),
        5000,
    ),
}
PLAIN = {
    "LIMIT": Setting(10),
    "FEE": Setting(Decimal("4.90")),
    "MOST": Setting(None, type=int),
    "LAST_DAY": Setting(None, type=dt.date),
    "BANNER": Setting(""),
}


@pytest.fixture
def declare(set_raft_config, tmp_path):
    def declare(**more):
        set_raft_config(
            SETTINGS={**PLAIN, **more},
            VERSION_FILE=str(tmp_path / "version"),
            ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
        )

    declare()
    return declare


@pytest.fixture
def site(django_db_setup, live_server, settings, tmp_path):
    """The database comes first: the server would share a connection to one in memory."""
    settings.STATIC_ROOT = tmp_path
    for name in ("admin", "raft_config"):
        (tmp_path / name).symlink_to(finders.find(name))
    return SimpleNamespace(url=lambda _: f"{live_server.url}/")


@pytest.fixture
def visit(chromium, site, declare, django_user_model):
    """Somebody at the admin of this process, whose settings a test can declare and read."""
    django_user_model.objects.create_superuser("admin", password="admin")
    people = []

    def visit(javascript=True, **options):
        people.append(Person(chromium, site, "a", java_script_enabled=javascript, **options))
        return people[-1]

    yield visit
    for visitor in people:
        visitor.close()
    assert [problem for visitor in people for problem in visitor.problems] == []


def stored(value):
    return value() if callable(value) else value


def changed_since(index):
    return {change.name for change in history.changes(after_index=index)}


def test_every_type_has_an_awkward_value():
    assert {setting.kind_name for setting, _ in AWKWARD.values()} == BUILTIN.keys()


@WITHOUT_JAVASCRIPT
def test_saving_one_setting_leaves_every_other_as_it_is(visit, declare, javascript):
    declared = {name: setting for name, (setting, _) in AWKWARD.items()}
    declare(**declared, GONE=Setting("m"), LATE=Setting(500), RETYPED=Setting("text"))
    config.update({name: stored(value) for name, (_, value) in AWKWARD.items()})
    config.update({"GONE": "m", "LATE": 500, "RETYPED": "text"})
    declare(
        **declared,
        **{f"DEFAULT_{name}": setting for name, setting in declared.items()},
        GONE=Setting("s", choices=SIZES),
        LATE=Setting(1, validators=[MaxValueValidator(5)]),
        RETYPED=Setting("#ffffff", type="colour"),
    )
    before, ada = history.changes()[0].index, visit(javascript)
    ways = [
        (LIST, ["Save"]),
        (f"{LIST}edit/?group=", ["Save"]),
        (f"{LIST}edit/?group=", ["Review", "Back to editing", "Review", "Save"]),
    ]
    for limit, (path, buttons) in enumerate(ways, 11):
        ada.goto(path)
        ada.type(LIMIT=str(limit))
        if javascript and path == LIST:
            assert ada.page.locator("[data-raft-changes]").inner_text() == "Changed (1): LIMIT"
        for button in buttons:
            ada.press(button)
        assert (limit, {"LIMIT"}) == (config.LIMIT, changed_since(before))


@WITHOUT_JAVASCRIPT
def test_changing_a_condition_leaves_every_value_as_it_is(visit, declare, javascript):
    declare(**{name: setting for name, (setting, _) in AWKWARD.items()})
    ada = visit(javascript)
    for name in sorted(AWKWARD.keys() - {"MASKED", "SECRET"})[javascript::2]:  # half each way
        value = stored(AWKWARD[name][1])
        config.set(name, Conditional(value, {"staff": value}))
        before = history.changes()[0]
        ada.goto(f"{LIST}visitors/?name={name}")
        if javascript:
            ada.page.get_by_label("Attribute").select_option("superuser")
        else:
            ada.page.fill("[name=if-0]", "superuser")
        ada.press("Save")
        assert history.changes()[0].new == before.new.replace("staff", "superuser")


def test_value_that_is_edited_keeps_the_rest_of_itself(visit, declare):
    edits = {"LINES": ("1 High", "2 High"), "TIME": ("08", "09"), "TWICE": ("01:30", "01:45")}
    declare(**{name: AWKWARD[name][0] for name in edits})
    config.update({name: AWKWARD[name][1] for name in edits})
    ada = visit()
    ada.edit("group=")
    ada.type(**{name: ada.value(name).replace(*edit) for name, edit in edits.items()})
    ada.press("Save")
    assert ("2 High Street\nLondon", dt.time(9, 0, 0, 123456)) == (config.LINES, config.TIME)
    assert AWKWARD["TWICE"][1].replace(minute=45) == config.TWICE


def press_keys(person, name, keys):
    person.page.focus(f"[name='{name}']")
    person.page.keyboard.press("Control+A")
    person.page.keyboard.type(keys)


@WITHOUT_JAVASCRIPT
def test_decimal_comma_is_read_and_half_a_number_is_refused(visit, javascript):
    config.MOST = 5
    ada = visit(javascript)
    ada.goto(LIST)
    press_keys(ada, "value-FEE", "5,90")
    press_keys(ada, "value-MOST", "500-")
    if javascript:
        ada.page.get_by_text("MOST: Enter a whole number. FEE 4.90 → 5.90").wait_for()
    ada.press("Save")
    assert (ada.value("MOST"), config.MOST) == ("500-", 5)
    ada.type(MOST="500")
    ada.press("Save")
    assert "Saved: FEE 4.90 → 5.90; MOST 5 → 500." in ada.text()
    assert Decimal("5.90") == config.FEE


@WITHOUT_JAVASCRIPT
@pytest.mark.parametrize("name", ["apply_at", "value-LAST_DAY"])
def test_half_a_date_is_not_sent_as_none(visit, javascript, name):
    config.LAST_DAY = DAY.date()
    ada = visit(javascript)
    ada.goto(LIST)
    ada.type(LIMIT="11")
    ada.page.get_by_label("When?").select_option("temporarily")
    ada.page.fill("[name=expires_at]", "2101-01-01T08:00")
    ada.page.click("#row-LAST_DAY summary")
    half = ada.page.locator(f"[name='{name}']")
    half.focus()
    if name == "apply_at":
        ada.page.keyboard.type("01012100")
    else:
        ada.page.keyboard.press("Backspace")
    ada.page.get_by_role("button", name="Save", exact=True).click()
    assert half.evaluate("input => input === document.activeElement && input.validity.badInput")
    assert config.LIMIT == 10


def test_search_and_place_in_the_list_survive_a_save(visit, declare):
    declare(**{f"STEP_{number}": Setting(number) for number in range(60)})
    ada = visit()
    ada.goto(LIST)
    ada.page.fill("[name=q]", "step")
    ada.type(STEP_45="0")
    ada.press("Save")
    assert ada.page.input_value("[name=q]") == "step"
    for seen in ("#row-STEP_45", ".messagelist"):
        assert 0 <= ada.page.locator(seen).bounding_box()["y"] < ada.page.viewport_size["height"]


def test_history_has_old_before_new_in_any_script_and_undo_in_view(visit):
    config.BANNER = "مرحبا بالعالم"
    config.set("BANNER", "اتصل بنا", comment="x" * 400)
    ada = visit()
    ada.goto(HISTORY)
    old, new, undo = (
        ada.page.locator(selector).first.bounding_box()
        for selector in ("del", "ins", ".raft-actions a")
    )
    assert old["x"] < new["x"]
    assert undo["x"] + undo["width"] <= ada.page.viewport_size["width"]


def test_mark_of_an_overdue_flag_does_not_cover_its_switch(visit, declare):
    declare(OLD=Setting(default=False, remove_after=dt.date(2020, 9, 30)))
    ada = visit(viewport={"width": 800, "height": 600})
    ada.goto(LIST)
    mark, cell = (
        ada.page.locator(f"#row-OLD {selector}").bounding_box()
        for selector in (".raft-badge", "th")
    )
    assert mark["x"] + mark["width"] <= cell["x"] + cell["width"]

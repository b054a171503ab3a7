"""A stored value that its new declaration cannot read is named, and can be corrected."""

import datetime as dt
import enum
from io import StringIO

import pytest
from django.core import checks
from django.core.exceptions import ValidationError
from django.core.management import call_command
from django.utils import timezone

from raft_config import Conditional, config, history
from raft_config.schema import Setting

from .conftest import EDIT, LIST, SCHEDULES, markup_of, text_of

OWN_PAGE = f"{EDIT}?name=KEY"
IDS = Setting([], type=list[int])
Size = enum.Enum("Size", {"SMALL": "s", "LARGE": "l"})


@pytest.fixture
def declare(update_raft_config):
    def declare(setting):
        declared = {"KEY": setting, "LIMIT": Setting(10)}
        update_raft_config(SETTINGS=declared)

    return declare


@pytest.fixture
def retype(declare):
    def retype(value, setting, **when):
        plain = value.value if isinstance(value, Conditional) else value
        declare(Setting(type(plain)()))
        config.update({"KEY": value}, **when)
        declare(setting)

    return retype


def warnings():
    found = checks.run_checks(tags=["raft_config"], databases=["default"])
    return [message.msg for message in found if message.id == "raft_config.W059"]


def test_migrate_names_a_value_that_cannot_be_read(retype):
    retype(["17", "ada"], IDS)
    said = StringIO()
    call_command("migrate", skip_checks=False, stdout=said, stderr=said)
    assert "The value of KEY that is stored has an item that is not of type int" in said.getvalue()


def test_new_value_keeps_a_rule_that_gives_none_under_a_type_without_none(declare):
    declare(Setting(5, type=int | None))
    config.KEY = Conditional(7, {"staff": None})
    declare(Setting(5.0))
    assert "“staff” is skipped, because its value is None, which" in warnings()[0]

    config.KEY = 7.5

    assert config.context(staff=True).KEY == 7.5
    declare(Setting(5.0, type=float | None))
    assert (config.KEY, config.context(staff=True).KEY) == (7.5, None)


def test_new_value_names_the_rule_that_cannot_be_kept(retype):
    retype(Conditional(7, {"staff": 2**53 + 1}), Setting(5.0))
    with pytest.raises(ValidationError, match="has the rule “staff”, whose value is too large"):
        config.KEY = 7.5


def test_the_check_looks_at_rules_and_scheduled_changes(retype):
    retype(["017"], IDS)
    assert warnings() == []
    retype(Conditional(["17"], {"staff": ["ada"]}), IDS)
    assert len(warnings()) == 1
    retype(["bob"], IDS, apply_at=timezone.now() + dt.timedelta(1))
    (planned,) = history.scheduled()
    assert f"KEY in the scheduled change {planned.schedule_id} has" in " ".join(warnings())


@pytest.mark.parametrize("url", [OWN_PAGE, LIST])
@pytest.mark.parametrize(
    ("stored", "setting", "shown", "typed", "value"),
    [
        (["17", "a, b", 42], IDS, '17\n"a, b"\n42', "17\n42\n5", [17, 42, 5]),
        (["ada"], IDS, "ada", "", []),
        ("a.example\nb.example", Setting([], type=list[str]), "a.example\nb.example", "c", ["c"]),
        ("soon", Setting(dt.date.min), "soon", "2030-01-31", dt.date(2030, 1, 31)),
        (dt.timedelta(3), Setting(1), "3 days", "3", 3),
        ("xl", Setting(Size.SMALL), "xl", "s", Size.SMALL),
    ],
)
def test_the_input_shows_what_is_stored(
    editor, retype, *, url, stored, setting, shown, typed, value
):
    retype(stored, setting)
    assert editor.form(url)["value-KEY"] == shown
    editor.send(url, KEY=typed)
    assert (config["KEY"], config.source("KEY")) == (value, "cluster")


def test_adding_a_line_does_not_replace_the_list(editor, retype):
    retype(["17", "ada"], IDS)
    typed = editor.form(OWN_PAGE)["value-KEY"] + "\n42"
    assert "Line 2: “ada”" in text_of(editor.send(OWN_PAGE, 200, KEY=typed))


@pytest.mark.slow
def test_only_its_own_page_saves_it_untouched(editor, retype):
    retype("2030-01-31 08:00", Setting(None, type=dt.datetime | None))  # it has no time zone
    editor.send(LIST, LIMIT="20")
    assert (config.LIMIT, config.KEY) == (20, None)
    editor.send(OWN_PAGE)
    assert config.get("KEY") == timezone.make_aware(dt.datetime.fromisoformat("2030-01-31 08:00"))


def test_it_can_be_reset(editor, retype):
    retype(Conditional(["ada"], {"staff": ["bob"]}), Setting([], type=list[dt.date]))
    editor.send(OWN_PAGE, reset__KEY="on")
    assert warnings() == []


def test_rules_of_another_type_are_not_lost_in_the_list(editor, retype):
    retype(Conditional("17", {"staff": "ada"}), IDS)
    assert "Its rules cannot be read." in text_of(editor.send(LIST, 200, KEY="18"))


def test_rules_are_not_lost_by_an_editor_who_may_not_see_them(retype, staff):
    retype(Conditional("xl", {"staff": "xxl"}), Setting(Size.SMALL, group="Orders"))
    page = staff("change_group_orders").send(OWN_PAGE, 200, if__0="10 %", then__0="l")
    assert "Its rules cannot be read." in text_of(page)
    assert "xxl" not in text_of(page)


def test_rules_are_corrected_on_its_own_page(editor, retype):
    retype(Conditional(["17"], {"staff": ["ada"], "10 %": ["3"]}), IDS)
    assert editor.form(OWN_PAGE)["then-0"] == "ada"
    assert "Line 1: “ada”" in text_of(editor.send(OWN_PAGE, 200, then__0="ada\n42"))
    editor.send(OWN_PAGE, then__0="42")
    assert history.states.current_state("KEY").given == Conditional(
        [17], {"staff": [42], "10 %": [3]}
    )


def test_a_scheduled_change_is_corrected_in_its_editor(editor, retype):
    retype(["17", "ada"], IDS, apply_at=timezone.now() + dt.timedelta(1))
    url = f"{SCHEDULES}{history.scheduled()[0].schedule_id}/edit/"
    assert editor.form(url)["value-KEY"] == "17\nada"
    editor.send(url, KEY="17")
    assert [IDS.decode(planned.values["KEY"]) for planned in history.scheduled()] == [[17]]


def test_an_editor_of_one_group_sees_a_list_but_not_what_may_have_been_a_password(retype, staff):
    retype("hunter2", Setting(1, group="Orders"))
    editor = staff("change_group_orders")
    assert editor.form(OWN_PAGE)["value-KEY"] == "1"
    assert "hunter2" not in markup_of(editor.get(OWN_PAGE))
    retype(["ada"], Setting([], type=list[int], group="Orders"))
    assert editor.form(OWN_PAGE)["value-KEY"] == "ada"


@pytest.mark.parametrize("default", ["", "Health\nOther"])
def test_a_string_that_is_declared_as_in_constance_takes_several_lines(
    editor, update_raft_config, default
):
    update_raft_config(SETTINGS={"KEY": (default, "One per line")})
    for url in (OWN_PAGE, LIST):
        assert '<textarea name="value-KEY"' in markup_of(editor.get(url))


@pytest.mark.parametrize("url", [OWN_PAGE, LIST])
@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        ("ada@example.com\r\n", "ada@example.com"),
        ("\r\na\r\n\r\nb\r\n", "a\n\nb"),
        (" | ", " | "),
        (" \r\nada@example.com\r\n  ", "ada@example.com"),
        (" ", " "),
    ],
)
def test_such_a_string_is_saved_without_the_line_breaks_around_it(
    editor, update_raft_config, url, typed, stored
):
    update_raft_config(SETTINGS={"KEY": ("", "Who gets the mail")})
    editor.send(url, KEY=typed)
    assert stored == config.KEY


def test_such_a_string_keeps_its_line_break_while_nobody_edits_it(editor, update_raft_config):
    declared = {"KEY": ("Regards\n", "Ends a mail"), "LIMIT": Setting(10)}
    update_raft_config(SETTINGS=declared)
    editor.send(LIST, KEY="Regards\r\n", LIMIT="11")
    assert (config.KEY, config.LIMIT) == ("Regards\n", 11)

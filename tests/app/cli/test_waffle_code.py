"""What `import_waffle` finds in the project's code, and how it treats the declared defaults."""

import re
from pathlib import Path

import pytest
import waffle
from django.apps import apps
from django.contrib.auth.models import User

from raft_config import Setting, config
from raft_config.flags import flag_is_active

from .conftest import run

# -- the project's code

VIEWS = """\
import waffle
from waffle import flag_is_active as is_on
from waffle.decorators import waffle_switch
from waffle.models import Flag as Toggle

@waffle_switch("!read-only")
def page(request):
    is_on(request, "for-all"), is_on(request, "plan"), flag_is_active_for_user(user, "free_phones")
    is_on(None, "for-all")
    waffle.flag_is_active(request, flag_name="for-all")
    Toggle.objects.get(name="for-all").users.all()
    waffle.get_waffle_flag_model().get_all()
    apps.get_model("waffle", "Switch")
    Flag.objects.count(), Order.objects.count()
    waffle.models.logger.info("Not a model")
    Sample.objects.count()  # the project's own model has the name of one of waffle's
"""


@pytest.fixture
def code(site, tmp_path):
    site.Flag.objects.create(name="for-all", everyone=True)
    files = {
        "manage.py": "",
        "shop/views.py": VIEWS,
        "shop/templates/mail.html": "{% load waffle_tags %}\n{% flag 'holiday_promo' %}",
        "shop/migrations/0001.py": "import django\nimport waffle.models\nwaffle.models.Flag",
        "shop/migrations/0002.py": "dependencies = [('waffle', '0004')]",
        "shop/migrations/0003.py": "dependencies = [('shop', '0002_waffle')]",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)


def pasted(settings, lines):
    """The defaults that these lines add to the declarations."""
    module = {"RAFT_CONFIG": settings.RAFT_CONFIG}
    exec("\n".join(lines), module)  # noqa: S102 - as the project's settings would
    declared = module["RAFT_CONFIG"]["SETTINGS"]
    return {name: declared[name][0] for name in declared.keys() - settings.RAFT_CONFIG["SETTINGS"]}


def test_printed_default_is_true_for_what_is_on_for_everybody(site, settings):
    for name, is_on in (("on", True), ("off", False)):
        site.Flag.objects.create(name=f"flag-{name}", everyone=is_on)
        apps.get_model("waffle.Switch").objects.create(name=f"switch-{name}", active=is_on)
    for percent in (0, 50, 100):
        apps.get_model("waffle.Sample").objects.create(name=f"sample-{percent}", percent=percent)
    site.Flag.objects.create(name="for-staff", staff=True)

    _title, *lines = run("import_waffle", "--dry-run").lines

    assert pasted(settings, lines) == {
        **dict.fromkeys(["FLAG_ON", "SWITCH_ON", "SAMPLE_100"], True),
        **dict.fromkeys(["FLAG_OFF", "SWITCH_OFF", "SAMPLE_0", "SAMPLE_50", "FOR_STAFF"], False),
    }


@pytest.mark.usefixtures("code")
def test_dry_run_declares_the_flags_that_only_the_code_names(site, settings):
    settings.WAFFLE_SWITCH_DEFAULT = True
    without_row = {"READ_ONLY": True, "FREE_PHONES": False, "HOLIDAY_PROMO": False}
    lines = run("import_waffle", "--dry-run").lines
    assert lines[0].startswith("FOR_ALL: false")
    assert pasted(settings, lines[lines.index("RAFT_CONFIG = {") : -1]) == without_row
    assert '        "HOLIDAY_PROMO": (False, ""),  # shop/templates/mail.html:2' in lines
    assert (run("import_waffle").code, config.FOR_ALL) == (0, True)

    site.Flag.objects.create(name="free_phones")
    site.Flag.objects.create(name="unread")
    _title, *lines = run("import_waffle", "--dry-run").lines
    assert pasted(settings, lines) == {**without_row, "UNREAD": False}
    assert any(line.startswith("# shop/views.py:9: ") for line in lines)


@pytest.mark.usefixtures("code")
def test_import_that_asks_for_declarations_includes_those_of_the_code(site):
    site.Flag.objects.create(name="unread")
    refusal = run("import_waffle")
    assert refusal.code != 0
    assert '"HOLIDAY_PROMO": (False, "")' in refusal.out


@pytest.mark.usefixtures("code")
def test_dry_run_lists_the_code_that_needs_a_person():
    found = run("import_waffle", "--dry-run", "--json").json["notes"]
    by_place = dict(note.split(": ", 1) for note in found if note.startswith("shop/"))
    expected = {
        "shop/views.py:9": "config.context().NAME",
        "shop/views.py:10": "flag_name=",
        **{f"shop/views.py:{line}": "uses a model of waffle" for line in (11, 12, 13, 14)},
        "shop/migrations/0001.py:2": "migration needs waffle",
        "shop/migrations/0002.py:1": "migration needs waffle",
    }
    assert by_place.keys() == expected.keys()
    for place, words in expected.items():
        assert words in by_place[place]


def test_dry_run_searches_a_file_that_names_neither_waffle_nor_its_models(site, settings, tmp_path):
    settings.WAFFLE_FLAG_MODEL = "waffle_site.Feature"
    site.Flag.objects.create(name="for-all", everyone=True)
    (tmp_path / "manage.py").touch()
    (tmp_path / "tasks.py").write_text("flag_is_active_for_user(user, 'free_phones')")

    lines = run("import_waffle", "--dry-run").lines

    assert '        "FREE_PHONES": (False, ""),  # tasks.py:1' in lines


def test_dry_run_finds_a_call_that_passes_no_request_by_keyword(site, tmp_path):
    site.Flag.objects.create(name="for-all", everyone=True)
    (tmp_path / "manage.py").touch()
    (tmp_path / "tasks.py").write_text(
        "import waffle\nwaffle.flag_is_active(request=None, flag_name='for-all')"
    )

    found = run("import_waffle", "--dry-run", "--json").json["notes"]

    assert any(note.startswith("tasks.py:2: ") and "config.context()" in note for note in found)


def test_replacement_for_a_call_without_a_request_ignores_the_visitor(site):
    site.Flag.objects.create(name="plan")  # by default, it is on for superusers
    run("import_waffle")
    with config.context(user=User(username="root", is_superuser=True)):
        assert (flag_is_active(None, "plan"), config.context().PLAN) == (True, False)


# -- the move does not depend on a default


@pytest.fixture
def declare(update_raft_config):
    def declare(**defaults):
        update_raft_config(SETTINGS={name: Setting(default) for name, default in defaults.items()})

    return declare


def write_code(*lines):
    Path("manage.py").write_text("\n".join(["import waffle, raft_config", *lines]))


def test_imported_switches_keep_their_value_when_the_defaults_are_edited(site, declare):
    apps.get_model("waffle.Switch").objects.create(name="on", active=True)
    apps.get_model("waffle.Switch").objects.create(name="off", active=False)
    declare(ON=True, OFF=False)
    assert run("import_waffle").lines[:2] == ["ON: true, as before", "OFF: false, as before"]

    declare(ON=False, OFF=True)

    assert config.all() == {"ON": True, "OFF": False}
    assert run("import_waffle", "--overwrite").lines[-1] == "Nothing to copy"


def test_import_replaces_an_unreadable_value_although_the_default_equals_the_switch(site, declare):
    declare(CLOSED="")
    config.CLOSED = "on Mondays"
    declare(CLOSED=False)
    apps.get_model("waffle.Switch").objects.create(name="closed", active=False)

    run("import_waffle", "--overwrite")

    assert config.source("CLOSED") == "cluster"


def test_second_import_says_that_a_switch_has_changed_in_waffle(site, declare):
    switches = apps.get_model("waffle.Switch").objects
    switches.create(name="closed", active=False)
    declare(CLOSED=False, NEW=False)
    run("import_waffle")
    switches.update(active=True)
    switches.create(name="new", active=True)
    skipped = "Skipped, because another value is stored here: CLOSED: false -> true"
    remedy = "Different here and in waffle: CLOSED. Add --overwrite to copy from waffle."

    with_another = run("import_waffle").lines
    assert with_another[:2] == ["NEW: false -> true", skipped]
    assert with_another[-2].startswith("Copied 1 ")
    assert with_another[-1] == remedy
    alone = run("import_waffle").lines
    assert [alone[0], *alone[-2:]] == [skipped, "Nothing was copied", remedy]
    assert config.CLOSED is False

    assert "Different" not in run("import_waffle", "--overwrite").out
    assert config.CLOSED is True


def test_dry_run_lists_the_permissions_of_waffle_that_the_code_names(site):
    write_code(
        "user.has_perm('waffle.change_flag')",
        "Permission.objects.get(codename='change_config'), dir(config), 'waffle.views'",
    )
    notes = run("import_waffle", "--dry-run", "--json").json["notes"]
    (note,) = [note for note in notes if note.startswith("manage.py")]
    assert note.startswith("manage.py:2: this names a permission of waffle.")


@pytest.mark.parametrize("kind_that_is_on", ["FLAG", "SWITCH"])
def test_flag_without_a_row_keeps_the_answer_of_waffle(
    site, settings, rf, kind_that_is_on, declare
):
    setattr(settings, f"WAFFLE_{kind_that_is_on}_DEFAULT", True)
    settings.WAFFLE_CREATE_MISSING_SWITCHES = True
    declare(A=True, B=True, C=True)
    write_code(
        "waffle.flag_is_active(request, 'a')",
        "waffle.decorators.waffle_switch('!b')",
        "from waffle import *; sample_is_active('c')",
    )

    assert "Copied 3" in run("import_waffle").out

    assert run("import_waffle").lines[-1] == "Nothing to copy"
    assert not apps.get_model("waffle.Switch").objects.exists()
    assert config.all() == {
        "A": waffle.flag_is_active(rf.get("/"), "a"),
        "B": waffle.switch_is_active("b"),
        "C": waffle.sample_is_active("c"),
    }


def test_import_names_the_flags_for_which_it_cannot_find_the_answer(site, declare):
    declare(CONSTANT=True, MOVED=True, WRAPPED=False, SIZE=3, EDITED=True, OTHER=False)
    config.EDITED = False
    write_code(
        "waffle.switch_is_active(CONSTANT)",
        "raft_config.flags.switch_is_active('moved')",
        "flag_is_active_for_user(user, 'wrapped')",
        "waffle.switch_is_active('size')",
    )
    ended = run("import_waffle")
    assert "manage.py:2: the flag's name cannot be read" in ended.out
    assert "what it answers: CONSTANT, MOVED, WRAPPED, SIZE." in ended.out
    assert (ended.code, ended.lines[-1]) == (0, "Nothing to copy")


def test_name_that_gets_two_answers_from_waffle_is_mentioned(site, settings, declare):
    settings.WAFFLE_SWITCH_DEFAULT = True
    declare(BOTH=False, FOR_ALL=False)
    site.Flag.objects.create(name="for-all", everyone=True)
    write_code(
        "waffle.switch_is_active('both'), waffle.flag_is_active(request, 'both')",
        "waffle.flag_is_active(request, 'for-all')",
        "waffle.flag_is_active(request, 'for_all')",
        "waffle.switch_is_active('for-all')",
    )
    output = run("import_waffle", "--dry-run").out
    assert "what it answers: BOTH." in output
    assert re.findall(r"manage.py:(\d): waffle has .* only in another", output) == ["4", "5"]


def test_switch_and_sample_that_are_read_as_such_are_not_mentioned(site, declare):
    declare(CLOSED=False, LOGGED=False, MOVED=False, SIZE=3)
    apps.get_model("waffle.Switch").objects.create(name="closed", active=True)
    apps.get_model("waffle.Sample").objects.create(name="logged", percent=100)
    write_code(
        "waffle.switch_is_active('closed'), waffle.sample_is_active('logged')",
        "raft_config.flags.flag_is_active(request, 'closed')",
        "raft_config.flags.flag_is_active(request, 'moved')",
        "switch_is_active(name)  # the project's own function",
    )
    output = run("import_waffle", "--dry-run").out
    assert "CLOSED: false -> true" in output
    assert "manage.py" not in output
    assert "keep their default" not in output


def test_flag_without_a_row_is_found_in_a_jinja_template(site, declare):
    declare(BETA=True)
    write_code()
    Path("page.html").write_text("{% if waffle.flag('beta') or waffle.flag() %}")
    assert "page.html:1: the flag's name cannot be read" in run("import_waffle").out
    assert config.BETA is False


def test_dry_run_lists_each_call_of_waffle_whose_name_it_cannot_read(site):
    site.Flag.objects.create(name="undeclared")
    write_code(
        "waffle.switch_is_active(Switches.CHARGE)",
        "waffle.flag_is_active(*arguments)",
        "waffle.decorators.waffle_flag(f'!{BETA}', 'home')",
        "class Page(Base): waffle_switch = CLOSED",
        "class Base(WaffleSwitchMixin): waffle_switch = None",
        "waffle.switch_is_active('plan'), raft_config.flags.switch_is_active(name)",
    )
    Path("page.html").write_text(
        "{% load waffle_tags %}{% switch name %}\n{% flag 'a'|add:'b' %}\n"
        "{% if waffle.sample(name) %}\n{% flag 'plan' %}{# {% flag name %} #}"
    )
    output = run("import_waffle", "--dry-run").out
    assert re.findall(r"# ((?:manage.py|page.html):\d): the flag's name cannot", output) == [
        *(f"manage.py:{line}" for line in (2, 3, 4, 5)),
        *(f"page.html:{line}" for line in (1, 2, 3)),
    ]

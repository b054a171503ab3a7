"""`raft_config unused`, and settings that are past their `remove_after`."""

from __future__ import annotations

import datetime as dt
import sys
from types import SimpleNamespace

import pytest
import time_machine

from raft_config import Conditional, config, schema
from raft_config.checks import check_declarations
from raft_config.checks.source import project_files
from raft_config.schema import Setting, Settings
from raft_config.schema.declarative import registry

from ...support.single_node import shorten_history
from .conftest import run

DAY = dt.timedelta(days=1)
BEGIN = dt.datetime(2100, 1, 1, 12, tzinfo=dt.timezone.utc)


@pytest.fixture
def _engines(settings, tmp_path):
    loaders = [("django.template.loaders.filesystem.Loader", [tmp_path / "letters"])]
    settings.TEMPLATES = [
        {"BACKEND": "django.template.backends.jinja2.Jinja2", "DIRS": [tmp_path / "mails"]},
        {**settings.TEMPLATES[0], "APP_DIRS": False, "OPTIONS": {"loaders": loaders}},
    ]


def write(folder, name, text):
    (folder / name).parent.mkdir(parents=True, exist_ok=True)
    (folder / name).write_text(text)


@pytest.mark.parametrize(
    ("name", "text", "is_used"),
    [
        ("shop/views.py", "print(config.LIMIT)", True),
        ("shop/views.py", "config.get('LIMIT')", True),
        ("shop/views.py", "Template('{{ config.LIMIT }}')", True),
        ("shop/views.py", "{'LIMIT': 1}", True),
        ("templates/a.html", "{% if config.LIMIT %}", True),
        ("templates/terms.md", "{{ config.LIMIT }}", True),
        ("shop/templates/mail/subject", "{{ config.LIMIT }}", True),
        ("school/templates/tests/result.tex", "{{ config.LIMIT }}", True),
        ("shop/jinja2/theme.scss", "{{ config.LIMIT }}", True),
        ("mails/welcome.md", "{{ config.LIMIT }}", True),
        ("letters/welcome.md", "{{ config.LIMIT }}", True),
        ("templates/a.png", "\0 LIMIT", False),
        ("static/a.js", "flags.LIMIT", True),
        ("settings.py", "SETTINGS = {'A': Setting(1, validators=[lambda _: config.LIMIT])}", True),
        ("shop/views.py", "config.LIMIT_2, config.OLD_LIMIT", False),
        ("shop/views.py", "'''LIMIT'''  # LIMIT", False),
        ("settings.py", "RAFT_CONFIG = {'SETTINGS': {'LIMIT': (1, 'help')}}", False),
        ("settings.py", "RAFT_CONFIG['FIELDSETS'] = {'Shop': ['LIMIT']}", False),
        ("settings.py", "CONSTANCE_CONFIG: dict = OrderedDict([('LIMIT', (1, ''))])", False),
        ("settings.py", "MINE = {**OTHERS, 'LIMIT': raft_config.Setting(1)}", False),
        ("settings.py", "RAFT_CONFIG['SETTINGS']['LIMIT'] = Setting(1)", False),
        ("settings.py", "RAFT_CONFIG['SETTINGS'] |= {'LIMIT': (1, 'help')}", False),
        ("shop/views.py", "request.GET['limit']", False),
        ("templates/a.html", "{% setting 'limit' %}", True),
        ("shop/tests/views.py", "config.LIMIT", False),
        ("shop/test_views.py", "config.LIMIT", False),
        ("shop/migrations/0001.py", "config.LIMIT", False),
        ("env/a.py", "config.LIMIT", False),
        ("README.md", "LIMIT", False),
    ],
)
@pytest.mark.usefixtures("_engines")
def test_setting_is_used_where_code_or_a_template_names_it(
    update_raft_config, tmp_path, name, text, is_used
):
    update_raft_config(SETTINGS={"LIMIT": Setting(1)})
    write(tmp_path, "env/pyvenv.cfg", "")
    write(tmp_path, name, text)
    ended = run("unused", tmp_path, "--json")
    assert (ended.code, ended.json["unnamed"]) == ((0, []) if is_used else (6, ["LIMIT"]))


@pytest.mark.parametrize(
    ("uploads", "is_read"), [("media", False), (".", True), ("mails", True), (None, True)]
)
@pytest.mark.parametrize("key", ["MEDIA_ROOT", "STORAGES"])
@pytest.mark.usefixtures("_engines")
def test_uploads_are_not_read_unless_code_is_kept_there(
    update_raft_config, settings, tmp_path, monkeypatch, *, key, uploads, is_read
):
    update_raft_config(SETTINGS={"LIMIT": Setting(1)})
    folder = tmp_path / (uploads or "shop")
    write(folder, "page.html", "{{ config.LIMIT }}")
    monkeypatch.chdir(folder)  # an empty setting does not mean the current folder
    location = folder if uploads else ""
    if key == "MEDIA_ROOT":
        settings.MEDIA_ROOT = location
    else:
        default = {**settings.STORAGES["default"], "OPTIONS": {"location": location}}
        settings.STORAGES = {**settings.STORAGES, "default": default}
    assert run("unused", tmp_path, "--json").json["unnamed"] == ([] if is_read else ["LIMIT"])


def test_flag_is_used_in_each_spelling_that_the_app_accepts(update_raft_config, tmp_path):
    code = {
        "NEW_CHECKOUT": "flag_required('!new-checkout')",
        "OUTBOUND_PHONE": "is_on_in_task('outbound_phone', user)",
        "DARK_MODE": "THEME_FLAG = 'Dark.Mode'",
        "FLAG_2FA": "flag_is_active(request, '2fa')",
        "RENAMED": "flag_is_active(request, 'former-name')",
        "INLINE": "Template('{% flag \"inline\" %}')",
    }
    templates = {
        "HOLIDAY": "It's {% flag 'holiday' %}",
        "BARE_WORD": "{% flag bare_word %}",
        "IN_SCRIPT": "<script>isActive(`in_script`)</script>",
    }
    flags = {name: Setting(default=False) for name in (*code, *templates, "FORGOTTEN")}
    update_raft_config(
        SETTINGS=flags | {"RENAMED": Setting(default=False, renamed_from="FORMER_NAME")}
    )
    write(tmp_path, "views.py", "\n".join(code.values()))
    write(tmp_path, "page.html", "\n".join([*templates.values(), "Have you forgotten it?"]))
    write(tmp_path, "raft_settings.py", "FORGOTTEN = Setting(False, 'Forgotten')")
    assert run("unused", tmp_path, "--json").json["unnamed"] == ["FORGOTTEN"]


def test_project_is_found_and_the_answer_says_what_was_not_seen(
    update_raft_config, tmp_path, monkeypatch
):
    classes = registry.classes

    class Shop(Settings):
        OPEN = Setting(default=True)
        OLD = Setting(1)

    try:
        update_raft_config(SETTINGS={})
        main = SimpleNamespace(__file__=str(tmp_path / "manage.py"))
        monkeypatch.setitem(sys.modules, "__main__", main)
        write(tmp_path, "shop/raft_settings.py", "class Shop(Settings):\n OLD = Setting(1)")
        write(tmp_path, "shop/views.py", "Shop.OPEN")
        write(tmp_path, "shop/broken.py", "Shop.OLD(")
        unused, searched, endings, advice, broken = run("unused").lines
    finally:
        registry.classes = classes
    assert unused == "SHOP_OLD: no code or template names it"
    assert searched.startswith(f"Searched {tmp_path}, without tests")
    assert "names that are computed" in searched
    assert (".html" in endings, "permanent=True" in advice) == (True, True)
    assert broken.endswith(str(tmp_path / "shop" / "broken.py"))
    assert "not a folder" in run("unused", tmp_path / "nowhere").error


def test_flag_is_settled_after_90_days_with_one_value_for_everybody(update_raft_config, tmp_path):
    flags = ("ON", "RESET", "ALIKE", "OFF", "SHARE", "PLANNED", "LATER", "NEVER")
    update_raft_config(
        SETTINGS={"LIMIT": Setting(1), **{name: Setting(default=False) for name in flags}}
    )
    write(tmp_path, "a.html", " ".join([*flags, "LIMIT"]))
    with time_machine.travel(BEGIN, tick=False) as clock:
        share = Conditional(False, when={"50 %": True})
        config.update({"ON": True, "RESET": True, "PLANNED": True, "LATER": True, "LIMIT": 2})
        config.update(
            {"SHARE": share, "OFF": share, "ALIKE": Conditional(True, when={"staff": True})}
        )
        config.reset("RESET")
        config.switch_off("OFF")
        config.set("PLANNED", False, apply_at=BEGIN + 200 * DAY)
        clock.shift(89 * DAY)
        config.set("LATER", False)
        assert run("unused", tmp_path).lines[0] == "Nothing is unused"
        clock.shift(DAY)
        assert run("unused", tmp_path).lines[:-3] == [
            "ON: on for everybody for 90 days",
            "RESET: off for everybody for 90 days",
            "ALIKE: on for everybody for 90 days",
            "OFF: off for everybody for 90 days",
        ]
        assert run("unused", tmp_path, "--days=1", "--json").json["settled"]["LATER"] == 1


def test_templates_behind_a_link_count_and_a_circle_of_links_ends(update_raft_config, tmp_path):
    update_raft_config(SETTINGS={"LIMIT": Setting(1)})
    write(tmp_path, "theme/mail", "{{ config.LIMIT }}")
    (tmp_path / "site").mkdir()
    (tmp_path / "site/templates").symlink_to(tmp_path / "theme")
    (tmp_path / "theme/again").symlink_to(tmp_path / "theme")
    assert run("unused", tmp_path / "site").code == 0


def test_permanent_setting_is_never_listed(update_raft_config, tmp_path):
    update_raft_config(SETTINGS={"PAYMENTS": Setting(default=False, permanent=True)})
    config.set("PAYMENTS", True)
    assert run("unused", tmp_path, "--days=0").code == 0
    update_raft_config(
        SETTINGS={"PAYMENTS": Setting(default=False, permanent=True, remove_after=BEGIN.date())}
    )
    assert "is permanent, and has a remove_after" in str(*schema.problems())


def test_flag_whose_change_is_forgotten_is_as_old_as_the_history(
    update_raft_config, tmp_path, monkeypatch
):
    update_raft_config(SETTINGS={"LIMIT": Setting(1), "ON": Setting(default=False)})
    shorten_history(monkeypatch, 1)
    with time_machine.travel(BEGIN, tick=False) as clock:
        config.set("ON", True)
        clock.shift(10 * DAY)
        config.set("LIMIT", 2)
        clock.shift(95 * DAY)
        assert run("unused", tmp_path, "--json").json["settled"] == {"ON": 95}


@pytest.mark.parametrize(("days", "is_overdue"), [(0, False), (1, True)])
def test_check_and_admin_say_when_the_day_is_over(
    update_raft_config, admin_client, days, is_overdue
):
    today = dt.datetime.now(dt.timezone.utc).replace(hour=12)
    update_raft_config(
        SETTINGS={"OLD": Setting(default=False, remove_after=today.date() - days * DAY)}
    )
    with time_machine.travel(today):
        assert [message.id for message in check_declarations()] == is_overdue * ["raft_config.W048"]
        for page in ("", "edit/?name=OLD"):
            shown = admin_client.get(f"/admin/raft_config/storedvalue/{page}").text
            assert ("OLD" in shown, "was to be removed after" in shown) == (True, is_overdue)


@pytest.mark.parametrize("day", ["2030-01-31", BEGIN])
def test_remove_after_must_be_a_day(update_raft_config, day):
    update_raft_config(SETTINGS={"OLD": Setting(default=False, remove_after=day)})
    assert "such as date(2030, 1, 31)" in str(*schema.problems())


def test_data_files_are_left_out_before_any_pattern_is_tried(tmp_path, monkeypatch):
    folder = tmp_path / "data"
    folder.mkdir()
    for name in ("scan.jpg", "rows.csv", "load.py"):
        (folder / name).touch()
    tried = set()
    monkeypatch.setattr(project_files, "fnmatch", lambda name, _pattern: tried.add(name))
    assert [file.path.name for file in project_files.ProjectFiles([folder]).read()] == ["load.py"]
    assert tried == {"load.py"}

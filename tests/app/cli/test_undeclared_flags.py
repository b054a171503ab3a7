"""`unused` and `check --deploy` find a wrong flag name before a visitor does."""

import os
import socket
from enum import Enum
from pathlib import Path

import pytest
from django import forms
from django.core.checks import WARNING, run_checks
from django.test import modify_settings

from raft_config.checks import check_deployment
from raft_config.schema import Setting

from .conftest import run

IMPORTS = (
    "from raft_config.flags import *; from raft_config import flags as f; import raft_config\n"
)
LOAD = "{% load i18n raft_config %}\n"


@pytest.fixture(autouse=True)
def _project(node, update_raft_config, monkeypatch, tmp_path):
    update_raft_config(
        SETTINGS={
            "NEW_CHECKOUT": Setting(default=False, renamed_from="PAY", permanent=True),
            "STAGE": Setting("off", choices=[("off", "Off"), ("on", "On")], permanent=True),
        }
    )
    monkeypatch.chdir(tmp_path)
    Path("manage.py").touch()


def deployment_messages():
    messages = run_checks(tags=["raft_config"], databases=[], include_deployment_checks=True)
    return [found for found in messages if found.id in {"raft_config.W061", "raft_config.I062"}]


def reported():
    """The places, on which both commands must agree."""
    ended = run("unused", "--json")
    places = [found["place"] for found in ended.json["undeclared"]]
    assert [message.obj for message in deployment_messages()] == places
    assert ended.code == (6 if places else 0)
    return places


def test_each_literal_name_that_is_not_declared_is_reported_with_its_line():
    code = [
        "flag_is_active(request, 'NAME')",
        "f.flag_is_active(request, flag='!NAME')",
        "raft_config.flags.flag_required('NAME', '/cart/')",
        "switch_is_active('NAME')",
        "add_to_flag('NAME', 'customer', 7)",
        "flag_is_active_for_user(user, 'NAME')",
        "class Page(Base): flag_required = 'NAME'",
        "class Typed(Base): flag_required: str = 'NAME'",
        "Page.as_view(flag_required='NAME')",
        "Template('{% load raft_config %}{% flag \"NAME\" %}')",
    ]
    page = LOAD + "{% comment %}\n{% endcomment %}{% flag 'NAME' %}\n{%flag \"!NAME\"%}"
    for name in ("new-checkout", "pay", "new-chekout"):
        Path("views.py").write_text(IMPORTS + "\n".join(code).replace("NAME", name))
        Path("page.html").write_text(page.replace("NAME", name))
        if name != "new-chekout":
            assert reported() == []
    lines_of_code = [f"views.py:{line}" for line in range(2, len(code) + 2)]
    assert reported() == ["page.html:3", "page.html:4", *lines_of_code]
    line = run("unused").lines[1]
    assert line.startswith('page.html:3: The flag "new-chekout" is not declared: add "NEW_CHEKOUT"')
    assert "mean 'NEW_CHECKOUT'" in line


def test_attribute_of_config_that_is_not_declared_is_reported():
    code = [
        "from raft_config import config; import constance",
        "config.NEW_CHECKOUT, config.STAGE.upper(), config.get_many(), constance.config.GONE",
        "config.NEW_CHEKOUT",
        "config.context(user=user).NEW_CHEKOUT",
    ]
    Path("views.py").write_text("\n".join(code))
    assert reported() == ["views.py:3", "views.py:4"]
    assert "mean 'NEW_CHECKOUT'" in deployment_messages()[0].msg


def test_other_keyword_argument_is_not_taken_for_the_name_of_the_flag():
    Path("views.py").write_text(IMPORTS + "flag_required('new-checkout', redirect_to='cart')")
    assert reported() == []
    Path("views.py").write_text(IMPORTS + "flag_required('gone', redirect_to='pay')")
    assert reported() == ["views.py:2"]


@pytest.mark.parametrize(
    "setting",
    [
        Setting(1, choices=[(1, "Nobody"), (2, "Everybody")]),
        Setting(Enum("Stage", {"CLOSED": "closed"}).CLOSED),
        Setting("closed", type=lambda: forms.ChoiceField(choices=[("closed", "Closed")])),
    ],
)
def test_choice_that_is_read_as_a_flag_gets_a_warning_but_does_not_fail_unused(
    update_raft_config, setting
):
    update_raft_config(SETTINGS={"STAGE": setting})
    Path("views.py").write_text(IMPORTS + "flag_required('!stage')\nown_flag_is_active('stage')")
    (warning,) = deployment_messages()
    assert warning.obj == "views.py:2"
    assert "is a choice" in warning.msg
    assert run("unused").code == 0


@pytest.mark.parametrize(
    "setting",
    [
        Setting("Hello"),
        Setting("Hello", type=forms.CharField),
        Setting(True, choices=[(True, "Open"), (False, "Closed")]),
        Setting(["a"], choices=[("a", "A")]),
    ],
)
def test_other_setting_that_is_read_as_a_flag_gets_no_warning(update_raft_config, setting):
    update_raft_config(SETTINGS={"BANNER": setting})
    Path("views.py").write_text(IMPORTS + "flag_required('banner')")
    assert reported() == []


def test_computed_names_comments_tests_and_flags_of_other_apps_are_not_reported():
    files = {
        "computed.py": IMPORTS + "flag_is_active(request, name); flag_required(f'{area}-beta')",
        "comment.py": IMPORTS + "'''flag_required(\"gone\")'''  # flag_required('gone')",
        "base.py": "class Base(FlagRequiredMixin): flag_required = ''",
        "test_views.py": IMPORTS + "flag_required('gone')",
        "other.py": "from flags.decorators import flag_required; flag_required('gone')",
        "old.py": "from waffle import flag_is_active; flag_is_active(request, 'gone')",
        "computed.html": LOAD + "{% flag name %}{% flag 'beta-'|add:area %}",
        "comment.html": LOAD + "{# {% flag 'a' %} #}{% verbatim %}{% flag 'b' %}{% endverbatim %}",
        "old.html": LOAD + "{% load waffle_tags %}{% flag 'gone' %}{% switch 'gone' %}",
    }
    for name, text in files.items():
        Path(name).write_text(text)
    assert reported() == []


def test_function_of_the_project_may_read_waffle_while_that_is_installed():
    Path("tasks.py").write_text("flag_is_active_in_task('gone', user)")
    assert reported() == ["tasks.py:1"]
    with modify_settings(INSTALLED_APPS={"append": "waffle", "remove": "django.contrib.admin"}):
        assert reported() == []


def test_file_that_cannot_be_searched_is_named():
    Path("views.py").write_text("flag_required(")
    (message,) = deployment_messages()
    assert (message.id, Path(message.obj).name) == ("raft_config.I062", "views.py")


def test_file_that_is_not_a_regular_one_is_not_opened():
    # A named pipe is the usual case, but a mistake would then make this test hang.
    with socket.socket(socket.AF_UNIX) as special_file:
        special_file.bind("page.html")
    assert deployment_messages() == []


def test_current_folder_is_not_checked_if_it_is_not_that_of_the_project():
    Path("views.py").write_text(IMPORTS + "flag_required('gone')")
    Path("manage.py").unlink()
    assert deployment_messages() == []


def test_ordinary_check_searches_no_folder(monkeypatch):
    searched = []
    monkeypatch.setattr(os, "walk", lambda top, **_options: searched.append(top) or [])
    run_checks(tags=["raft_config"], databases=[])
    assert searched == []
    deployment_messages()
    assert set(searched) == {Path.cwd()}


# -- settings in templates

OUR_PROCESSOR = "raft_config.context_processors.settings"


def hints_with(settings, *processors):
    """The hints by place. Both commands must give them, and neither may fail."""
    settings.TEMPLATES = [{**settings.TEMPLATES[0], "OPTIONS": {"context_processors": processors}}]
    ended = run("unused", "--json")
    hints = {hint["place"]: hint["problem"] for hint in ended.json["in_templates"]}
    messages = [message for message in check_deployment() if message.obj]
    assert {message.obj: message.msg for message in messages} == hints
    assert not any(message.is_serious(WARNING) for message in messages)
    assert ended.code == 0
    return hints


def test_undeclared_setting_in_a_template_gets_a_hint(settings):
    page = [
        "{% if config.STAGE and not config.NEW_CHEKOUT %}",
        "{{ price|add:config.GONE }}",
        "{{ config.new_checkout }}",
        "{% include 'part.html' with config=other is_new=config.PAY %}",  # a former name
        "{% setting 'gone' as gone %}",
    ]
    Path("page.html").write_text("\n".join(page))
    hints = hints_with(settings, OUR_PROCESSOR)
    assert list(hints) == [f"page.html:{line}" for line in range(1, 6)]
    assert run("unused").lines[1] == (
        'page.html:1: NEW_CHEKOUT is not declared in RAFT_CONFIG["SETTINGS"], so it is false or '
        "empty here. Did you mean 'NEW_CHECKOUT'?"
    )


def test_template_gets_no_hint_for_what_is_not_a_missing_setting(settings):
    files = {
        "right.html": "{{ config.STAGE.UPPER }}{{ config.as_dict }}{% setting 'new-checkout' %}",
        "optional.html": LOAD + "{% setting 'GONE' 'a default' %}",
        "script.html": "{{ a }}<script>config.GONE</script>{{ b }}",
        "others.html": "{{ app.config.GONE }}{{ site_config.GONE }}{% static 'config.GONE' %}",
        "comment.html": "{# {{ config.A }} #}{% verbatim %}{{ config.B }}{% endverbatim %}",
        "loop.html": "{% for name, config in plugins %}{{ config.GONE }}",
        "with.html": "{% with config=plugin %}{{ config.GONE }}",
        "as.html": "{% get_solo 'shop.Options' as config %}{{ config.GONE }}",
        "front.vue": "{{ config.GONE }}",
    }
    for name, text in files.items():
        Path(name).write_text(text)
    assert hints_with(settings, OUR_PROCESSOR) == {}


@pytest.mark.parametrize("processors", [[], [OUR_PROCESSOR, "constance.context_processors.config"]])
def test_only_a_likely_typo_gets_a_hint_if_config_may_be_something_else(settings, processors):
    Path("page.html").write_text("{{ config.GONE }}{{ config.stage }}\n{{ config.NEW_CHEKOUT }}")
    assert list(hints_with(settings, *processors)) == ["page.html:2"]

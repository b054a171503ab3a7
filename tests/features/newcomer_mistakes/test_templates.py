"""`{% if config.OPEN %}` is false without a context processor, so a hint names it."""

import re
from pathlib import Path

import pytest
from django.template import Context, Template
from django.template.loader import render_to_string

from raft_config.testing import override_config

from .conftest import hints, places, write

PAGE = "{# config.OPEN #}\n{% if config.OPEN %}open for {{ config.MAX_ITEMS }}{% endif %}"


def engine(*processors):
    return {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "DIRS": [Path("pages").resolve()],
        "OPTIONS": {"context_processors": list(processors)},
    }


@pytest.fixture(autouse=True)
def _page(_project, settings):
    write("pages/home.html", PAGE)
    settings.TEMPLATES = [engine("django.template.context_processors.request")]
    with override_config(MAX_ITEMS=3, OPEN=True):
        yield


def test_following_the_hint_opens_the_page(settings, rf):
    assert render_to_string("home.html", request=rf.get("/")).strip() == ""
    assert places("I067") == ["pages/home.html:2"]
    (message,) = hints("I067")
    tags = re.search(r"\{%.*%\}", message.hint)[0]
    assert Template(tags + "{{ value }}").render(Context()) == "True"

    settings.TEMPLATES = [engine(re.search(r'Add "(.+?)"', message.hint)[1])]
    assert render_to_string("home.html", request=rf.get("/")).strip() == "open for 3"
    assert places("I067") == []


def test_processor_works_under_the_name_that_constance_gives_it(settings, rf):
    settings.TEMPLATES = [engine("raft_config.context_processors.config")]
    write("pages/other.html", "{{ config.UNKNOWN }}")
    assert render_to_string("home.html", request=rf.get("/")).strip() == "open for 3"
    assert places("I067") == []
    assert places("I063") == ["pages/other.html:1"]


def test_processor_of_another_app_is_enough(settings):
    settings.TEMPLATES = [engine("constance.context_processors.config")]
    assert places("I067") == []


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("store/views.py", "render(request, 'home.html', {**more, 'config': config})"),
        ("store/views.py", 'context["config"] = config'),
        ("store/views.py", "context.update(config=config)"),
        ("store/views.py", "from raft_config import config; send_page(config=config)"),
        ("store/views.py", "context.setdefault('config', config)"),
        ("store/views.py", "class Page: context_object_name = 'config'"),
        ("pages/outer.html", "{% include 'home.html' with config=options %}"),
        ("pages/outer.html", "{% site_options as config %}"),
        ("pages/home.html", "{% for config in rows %}{{ config.OPEN }}{% endfor %}"),
        ("pages/home.html", "{{ config.title }} {{ shop.config.OPEN }} config.OPEN"),
    ],
)
def test_config_of_the_project_gets_no_hint(name, text):
    write(name, text)
    assert places("I067") == []


def test_other_uses_of_the_word_do_not_hide_the_hint():
    write("store/paths.py", "{'folder': BASE_DIR / 'config', 'other': data['config']}")
    write("store/mail.py", "boto3.client('ses', config=retries); dict(title='Shop')")
    write("pages/rows.html", "{% for config in rows %}{% endfor %}")
    write("pages/outer.html", "{% include 'home.html' with config=config %}")
    assert places("I067") == ["pages/home.html:2"]


def test_templates_of_jinja_the_front_end_and_other_packages_get_no_hint(settings):
    pytest.importorskip("jinja2")
    for name in ("pages/jinja/mail.html", "pages/app.vue", "site-packages/app/page.html"):
        write(name, PAGE)
    django = engine()
    django["DIRS"].append(Path("site-packages/app").resolve())
    jinja = {"BACKEND": "django.template.backends.jinja2.Jinja2", "DIRS": ["pages/jinja"]}
    settings.TEMPLATES = [django, jinja]
    assert places("I067") == ["pages/home.html:2"]

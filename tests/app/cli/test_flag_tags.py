"""The import from waffle and `check --deploy` name a tag such as `{% flag "a" and "b" %}`."""

from pathlib import Path

import pytest
from django.core.checks import INFO, run_checks
from django.template import Context, Library, Template, TemplateSyntaxError

from .conftest import run

TWO_NAMES = '{% flag "for-all" and "plan" %}on{% endflag %}'
OWN_TAG = '{% flag "ch" "large" %}'

register = Library()


@register.simple_tag
def flag(country, size):
    return f"{country}-{size}.svg"


def use_engine(settings, **options):
    backend = "django.template.backends.django.DjangoTemplates"
    settings.TEMPLATES = [{"BACKEND": backend, "OPTIONS": options}]


@pytest.fixture(autouse=True)
def _project(site, settings):
    use_engine(settings, libraries={"countries": __name__})
    Path("manage.py").touch()


def reported(page):
    """The places that the dry run names, and those that the check names."""
    Path("page.html").write_text(page)
    notes = run("import_waffle", "--dry-run", "--json").json["notes"]
    in_dry_run = [note.partition(": ")[0] for note in notes if "only the first name" in note]
    messages = run_checks(tags=["raft_config"], databases=[], include_deployment_checks=True)
    hints = [message for message in messages if message.level == INFO]
    return in_dry_run, [hint.obj for hint in hints if hint.id == "raft_config.I065"]


def test_tag_is_named_before_and_after_the_move_and_the_advice_keeps_its_answer(site, rf):
    context = Context({"request": rf.get("/")})
    site.Flag.objects.create(name="for-all", everyone=True)
    site.Flag.objects.create(name="plan", everyone=False)
    page = "{% load waffle_tags %}\n" + TWO_NAMES
    assert reported(page) == (["page.html:2"], [])
    assert Template(page).render(context) == "\non"

    run("import_waffle")
    page = page.replace("waffle_tags", "raft_config")
    assert reported(page) == ([], ["page.html:2"])
    with pytest.raises(TemplateSyntaxError):
        Template(page)

    page = page.replace(' and "plan"', "")
    assert reported(page) == ([], [])
    assert Template(page).render(context) == "\non"

    nested = Template(page.replace("%}on", '%}{% flag "plan" %}both{% endflag %}'))
    assert nested.render(context) == "\n"
    run("set", "PLAN=on")
    assert nested.render(Context()) == "\nboth"


@pytest.mark.parametrize("tag", ["switch 'a' or 'b'", "sample a b", "flag not a"])
def test_dry_run_names_each_of_waffles_tags(tag):
    page = "{% load countries waffle_tags %}{% TAG %}".replace("TAG", tag)
    assert reported(page) == (["page.html:1"], [])


def test_tag_among_the_builtins_is_named(settings):
    use_engine(settings, builtins=["raft_config.templatetags.raft_config"])
    assert reported(TWO_NAMES) == ([], ["page.html:1"])


@pytest.mark.parametrize(
    "page",
    [
        "{% load countries %}" + OWN_TAG,
        "{% load raft_config countries %}" + OWN_TAG,
        "{% load waffle_tags %}{% load flag from countries %}" + OWN_TAG,
        "{% load countries %}{% load setting from raft_config %}" + OWN_TAG,
        "{% load raft_config %}{% flag name|default:'for all' %}{% endflag %}",
        "{% load raft_config %}{% comment %}" + TWO_NAMES + "{% endcomment %}",
        "{% load unknown %}{% %}{% _('open %}" + OWN_TAG,
    ],
)
def test_own_tag_and_tag_with_one_name_are_not_named(page):
    assert reported(page) == ([], [])

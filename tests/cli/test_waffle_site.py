"""One site with real django-waffle and a Flag model of its own, and then `import_waffle`."""

import importlib
import re
import shlex
from itertools import product
from pathlib import Path

import pytest
import waffle
from django.apps import apps
from django.contrib.auth.models import AnonymousUser, Group, User
from django.core.cache import cache
from django.db import connection
from django.test import Client, override_settings
from django.utils import translation

from raft_config import Conditional, Setting, config, flags, testing
from raft_config.flags import flag_is_active
from raft_config.live.cache import latest

from .conftest import run

APP = "tests.support.waffle_site"
PAGES = f"{APP}.pages"
TENANTS = ("--relation", "customers=customer")


@pytest.fixture
def site(settings, monkeypatch, tmp_path):
    """The models of the site. The admin is left out, because waffle would register with it."""
    monkeypatch.chdir(tmp_path)  # a dry run searches the project's code
    contrib = [f"django.contrib.{name}" for name in ("contenttypes", "auth", "sessions")]
    settings.WAFFLE_FLAG_MODEL = "waffle_site.Flag"
    settings.RAFT_CONFIG = settings.RAFT_CONFIG | {
        "SETTINGS": {name: Setting(default=False) for name in ("NEW_CHECKOUT", "FOR_ALL", "PLAN")},
        "CONTEXT": f"{PAGES}.context",
    }
    with override_settings(INSTALLED_APPS=[*contrib, "raft_config", "waffle", APP]):
        apps.clear_cache()  # or users would not know their flags
        names = ("waffle.Switch", "waffle.Sample", "waffle_site.Customer", "waffle_site.Flag")
        models = [apps.get_model(name) for name in names]
        with connection.schema_editor() as editor:
            for model in models:
                editor.create_model(model)
        yield importlib.import_module(f"{APP}.models")
        with connection.schema_editor() as editor:
            for model in reversed(models):
                editor.delete_model(model)
    cache.clear()


@pytest.fixture
def flag(site):
    made = site.Flag.objects.create(name="plan", superusers=False)
    for pk, slug in ((10, "deli"), (9, "bakery"), (11, "")):
        made.customers.add(site.Customer.objects.create(pk=pk, slug=slug))
    return made


def rules(name):
    return [text for text, _value in latest().conditions_of(name).cases]


@pytest.mark.usefixtures("flag")
def test_tenants_are_not_left_behind_without_a_word():
    found = run("import_waffle")
    assert found.code == 1
    assert "PLAN: cannot be copied: its field customers is not empty. Add --relation" in found.out
    assert found.out.count("Your model Flag overrides") == 1
    assert "are not copied" not in found.out
    assert run("import_waffle", "--relation", "customers=").code == 0
    assert latest().conditions_of("PLAN") is None
    copied = run("import_waffle", "--overwrite", *TENANTS)
    assert rules("PLAN") == ["customer is one of 9, 10, 11"]
    assert "not copied" not in copied.out
    assert "rename" not in copied.out


@pytest.mark.usefixtures("flag")
def test_tenants_are_copied_by_any_of_their_fields():
    found = run("import_waffle", "--relation", "customers__slug=Customer")
    assert rules("PLAN") == ["customer is one of bakery, deli"]
    assert "PLAN: rows whose customers__slug is empty are not copied" in found.out


@pytest.mark.usefixtures("flag")
def test_wrong_relation_is_named():
    problems = {
        "customers": "Write --relation FIELD=ATTRIBUTE",
        "=customer": "Write --relation FIELD=ATTRIBUTE",
        "customers=a b": "Write --relation FIELD=ATTRIBUTE",
        "clients=customer": "Choices are: authenticated, created, customers",
        "customers=custmer": "Did you mean 'customer'",
    }
    for relation, problem in problems.items():
        assert problem in run("import_waffle", "--relation", relation).error


def test_users_are_copied_by_name_and_one_without_is_mentioned(site):
    flag = site.Flag.objects.create(name="plan", superusers=False)
    flag.users.add(User.objects.create(username="ada", pk=4), User.objects.create(pk=5))
    found = run("import_waffle")
    assert rules("PLAN") == ["user is one of ada"]
    assert "rows whose users__username is empty are not copied" in found.out
    assert "If you rename one, correct its rules" in found.out
    run("import_waffle", "--overwrite", "--relation", "users=customer")
    assert rules("PLAN") == ["customer is one of 4, 5"]


@pytest.mark.parametrize(
    ("cookie", "note"),
    [("dwf_%s", "keeps waffle's answer"), ("flag_%s", "has other visitors than in waffle")],
)
def test_share_says_whether_visitors_keep_their_answer(site, settings, cookie, note):
    settings.WAFFLE_COOKIE = cookie
    site.Flag.objects.create(name="plan", percent=10)
    assert note in run("import_waffle").out


def test_second_import_compares_the_rules_too(site):
    site.Flag.objects.create(name="plan", superusers=False, authenticated=True)
    run("import_waffle")
    again = run("import_waffle", "--json").json
    assert (again["changes"], again["kept"]) == ({}, [])
    config.PLAN = Conditional(value=False, when={"authenticated": True, "language is de": True})
    assert run("import_waffle", "--json").json["kept"] == ["PLAN"]
    change = run("import_waffle", "--overwrite", "--dry-run").lines[0]
    assert ("Removed" in change, "language is de" in change, "Added" in change) == (
        True,
        True,
        False,
    )
    site.Flag.objects.update(everyone=False)
    run("import_waffle", "--overwrite")
    assert config.context(user=User(username="ada")).PLAN is False


@pytest.mark.usefixtures("flag")
def test_attribute_that_the_project_lacks_points_to_context(settings):
    settings.RAFT_CONFIG = {**settings.RAFT_CONFIG, "CONTEXT": lambda _request: {}}
    assert 'come from RAFT_CONFIG["CONTEXT"]' in run("import_waffle", *TENANTS).error


def test_partial_import_leaves_out_what_is_not_declared(site):
    for name in ("for-all", "forgotten"):
        site.Flag.objects.create(name=name, everyone=True)
    assert run("import_waffle").out.startswith("Not declared yet: FORGOTTEN")
    found = run("import_waffle", "--partial")
    assert (found.code, latest().values["FOR_ALL"]) == (0, True)
    assert "FORGOTTEN: cannot be copied: it is not declared" in found.out


# -- the same pages with both apps


@pytest.fixture
def pages(site, flag, settings):
    pages = importlib.import_module(PAGES)
    settings.ROOT_URLCONF = PAGES
    settings.MIDDLEWARE = [
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.locale.LocaleMiddleware",
        f"{PAGES}.before_login",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        f"{PAGES}.after_login",
        "waffle.middleware.WaffleMiddleware",
    ]
    options = {
        "context_processors": ["django.template.context_processors.request"],
        "libraries": {"site": PAGES},
        "loaders": [("django.template.loaders.locmem.Loader", pages.TEMPLATES)],
    }
    settings.TEMPLATES = [{"BACKEND": settings.TEMPLATES[0]["BACKEND"], "OPTIONS": options}]
    site.Customer.objects.create(slug="kiosk", pk=12)
    site.Flag.objects.create(name="for-all", everyone=True)
    new = site.Flag.objects.create(name="new-checkout", staff=True, languages="de", percent=50)
    new.users.add(User.objects.create(username="listed"))
    new.groups.add(Group.objects.create(name="Beta"))
    User.objects.create(username="member").groups.add(Group.objects.get())
    User.objects.create(username="staff", is_staff=True)
    User.objects.create(username="root", is_superuser=True)
    User.objects.create(username="other")
    assert run("import_waffle", *TENANTS).code == 0
    yield pages
    translation.deactivate()  # LocaleMiddleware leaves the last language active


VISITORS = {
    "anonymous": {},
    "German": {"language": "de"},
    "in the share": {"cookie": True},
    **{name: {"user": name} for name in ("listed", "member", "staff", "root", "other")},
    "with a token": {"token": "staff"},
    "of a listed tenant": {"user": "other", "customer": "deli"},
    "of another tenant": {"user": "other", "customer": "kiosk"},
}


def seen_by(pages, app, flag, *, user="", language="en", cookie=False, token="", customer="-"):
    """What the visitor gets in each place. Waffle has drawn its lot for them before."""
    client = Client(headers={"Accept-Language": language, "Token": token})
    client.cookies["dwf_new-checkout"] = str(cookie)
    account = User.objects.filter(username=user).first()
    if account:
        client.force_login(account)
    seen = {}
    for place in (*pages.PAGES, *pages.API):
        response = client.get(f"/{place}", {"app": app, "flag": flag, "customer": customer})
        seen[place] = response.text if response.status_code == 200 else response.status_code
    seen |= {"before login": response["Before"], "after login": response["After"]}
    return seen


@pytest.mark.long
@pytest.mark.filterwarnings("ignore:.*will not have a default mailer")  # Django 6.1
def test_each_visitor_gets_what_waffle_gave_or_the_manual_names_the_difference(pages):
    differences = set()
    for (who, visitor), flag in product(VISITORS.items(), ("new-checkout", "for-all", "plan")):
        theirs, ours = (seen_by(pages, app, flag, **visitor) for app in pages.APPS)
        is_on = {
            "for-all": True,
            "plan": who == "of a listed tenant",
            "new-checkout": who in list(VISITORS)[1:7],
        }
        assert ours["plain"] == ("on" if is_on[flag] else "off"), (who, flag)
        for place in (place for place in ours if ours[place] != theirs[place]):
            # Waffle lacked something there, and we give what it gives where it has everything.
            assert ours[place] == theirs["api" if "api" in place else "plain"] == "on"
            differences.add((place, who if place in {"before login", "api_mixin"} else "any"))
    assert differences == {
        # Waffle's tag has no request there.
        ("only", "any"),
        ("inclusion", "any"),
        ("mailed", "any"),
        # Waffle skips the percentage until there is a user.
        ("before login", "in the share"),
        # Waffle's mixin reads the flag before DRF's authentication, and the view's `initial`.
        ("api_mixin", "with a token"),
        ("api_mixin", "of a listed tenant"),
    }


@pytest.mark.slow
def test_task_gets_what_waffle_gave_for_each_user_and_tenant(pages, site):
    site.Flag.objects.update(percent=None)  # without a cookie, waffle draws again at each call
    run("import_waffle", "--overwrite", *TENANTS)
    users, customers = [AnonymousUser(), *User.objects.all()], [None, *site.Customer.objects.all()]
    cases = list(product(("new-checkout", "for-all", "plan"), users, customers))
    theirs, ours = ([bool(pages.task(app, *case)) for case in cases] for app in pages.APPS)
    assert ours == theirs
    assert {*ours} == {True, False}


def notes(*words):
    """Those about the stored flags, without those about the code of the site."""
    found = run("import_waffle", "--dry-run", "--json", *words).json["notes"]
    return [note for note in found if ".py:" not in note]


def test_switch_and_flag_of_one_name_are_not_guessed(site):
    site.Flag.objects.create(name="plan", everyone=True)
    apps.get_model("waffle.Switch").objects.create(name="PLAN", active=False)
    apps.get_model("waffle.Switch").objects.create(name="FOR_ALL", active=True)
    ended = run("import_waffle")
    assert "PLAN: cannot be copied: waffle has more than one of this name" in ended.out
    assert (ended.code, config.FOR_ALL) == (1, False)


def test_switch_is_copied_without_a_note_unless_waffle_has_a_setting_that_we_lack(site, settings):
    apps.get_model("waffle.Switch").objects.create(name="FOR_ALL", active=True)
    assert notes() == []
    settings.WAFFLE_SWITCH_DEFAULT = True
    no_counterpart, undecided = notes()
    assert no_counterpart == "WAFFLE_SWITCH_DEFAULT has no counterpart here"
    assert ": NEW_CHECKOUT, PLAN." in undecided


@pytest.mark.usefixtures("flag")
def test_relation_that_is_left_out_gets_no_note_about_its_empty_rows():
    assert notes("--relation", "customers__slug=") == [
        "Your model Flag overrides is_active() or is_active_for_user(). Check that the rules match."
    ]


def test_flag_for_everybody_names_the_fields_that_are_not_copied(site):
    site.Flag.objects.create(name="plan", everyone=True)
    assert notes() == [
        "PLAN: these fields are the project's own, and are not copied: customers",
        (
            "Your model Flag overrides is_active() or is_active_for_user(). "
            "Check that the rules match."
        ),
    ]


@pytest.mark.parametrize("everyone", [False, True])
def test_import_prints_the_command_that_restores_overridden_rules(site, flag, everyone):
    flag.users.add(User.objects.create(username="o'hara"))
    flag.groups.add(Group.objects.create(name="Beta, all"))
    site.Flag.objects.update(everyone=everyone, percent=10)

    note = run("import_waffle", "--json", *TENANTS).json["notes"][0]

    assert note.startswith("PLAN: its users and other rules are not copied")
    assert config.context(user=User.objects.get()).PLAN is everyone
    command = shlex.split(note.partition("manage.py raft_config ")[2])
    assert run(*command).code == 0
    site.Flag.objects.update(everyone=None)
    assert run("import_waffle", "--overwrite", *TENANTS).lines[-1] == "Nothing to copy"


@pytest.mark.slow
def test_rules_of_a_paused_flag_can_be_stored_until_it_is_resumed(site):
    ada = User.objects.create(username="ada")
    site.Flag.objects.create(name="plan", everyone=False).users.add(ada)
    command = shlex.split(notes()[0].partition("manage.py raft_config ")[2])

    run("switch-off", "PLAN")
    run(*command)
    assert config.context(user=ada).PLAN is False
    run("resume", "PLAN")
    assert config.context(user=ada).PLAN is True


def test_retry_of_an_import_says_what_the_first_attempt_has_copied(site):
    apps.get_model("waffle.Switch").objects.create(name="FOR_ALL", active=True)
    first, again = (run("import_waffle", "--request-id", "one") for _ in range(2))
    assert again.lines[0].startswith("FOR_ALL: false")
    assert again.lines[1:] == first.lines[1:]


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


def declare(settings, **defaults):
    declarations = {name: Setting(default) for name, default in defaults.items()}
    settings.RAFT_CONFIG = {**settings.RAFT_CONFIG, "SETTINGS": declarations}


def write_code(*lines):
    Path("manage.py").write_text("\n".join(["import waffle, raft_config", *lines]))


def test_imported_switches_keep_their_value_when_the_defaults_are_edited(site, settings):
    apps.get_model("waffle.Switch").objects.create(name="on", active=True)
    apps.get_model("waffle.Switch").objects.create(name="off", active=False)
    declare(settings, ON=True, OFF=False)
    assert run("import_waffle").lines[:2] == ["ON: true, as before", "OFF: false, as before"]

    declare(settings, ON=False, OFF=True)

    assert config.all() == {"ON": True, "OFF": False}
    assert run("import_waffle", "--overwrite").lines[-1] == "Nothing to copy"


def test_import_replaces_an_unreadable_value_although_the_default_equals_the_switch(site, settings):
    declare(settings, CLOSED="")
    config.CLOSED = "on Mondays"
    declare(settings, CLOSED=False)
    apps.get_model("waffle.Switch").objects.create(name="closed", active=False)

    run("import_waffle", "--overwrite")

    assert config.source("CLOSED") == "cluster"


def test_second_import_says_that_a_switch_has_changed_in_waffle(site, settings):
    switches = apps.get_model("waffle.Switch").objects
    switches.create(name="closed", active=False)
    declare(settings, CLOSED=False, NEW=False)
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
def test_flag_without_a_row_keeps_the_answer_of_waffle(site, settings, rf, kind_that_is_on):
    setattr(settings, f"WAFFLE_{kind_that_is_on}_DEFAULT", True)
    settings.WAFFLE_CREATE_MISSING_SWITCHES = True
    declare(settings, A=True, B=True, C=True)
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


def test_import_names_the_flags_for_which_it_cannot_find_the_answer(site, settings):
    declare(settings, CONSTANT=True, MOVED=True, WRAPPED=False, SIZE=3, EDITED=True, OTHER=False)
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


def test_name_that_gets_two_answers_from_waffle_is_mentioned(site, settings):
    settings.WAFFLE_SWITCH_DEFAULT = True
    declare(settings, BOTH=False, FOR_ALL=False)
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


def test_switch_and_sample_that_are_read_as_such_are_not_mentioned(site, settings):
    declare(settings, CLOSED=False, LOGGED=False, MOVED=False, SIZE=3)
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


def test_flag_without_a_row_is_found_in_a_jinja_template(site, settings):
    declare(settings, BETA=True)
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


def test_same_test_passes_with_the_imports_of_either_app(site, rf):
    theirs = (waffle, importlib.import_module("waffle.testutils"))
    for reading, overriding in (theirs, (flags, testing)):
        with overriding.override_switch(name="for-all", active=True):
            with overriding.override_switch("for-all", False):
                assert reading.switch_is_active("for-all") is False
            assert reading.switch_is_active(switch_name="for-all") is True
        decorated = overriding.override_flag("new-checkout", active=True)(reading.flag_is_active)
        assert decorated(rf.get("/"), "new-checkout") is True
        assert reading.flag_is_active(rf.get("/"), "new-checkout") is False


@pytest.mark.parametrize("name", ["override_flag", "override_switch"])
def test_overrides_of_either_app_can_be_enabled_and_disabled(site, rf, name):
    def is_on(reading):
        if name == "override_switch":
            return reading.switch_is_active("for-all")
        return reading.flag_is_active(rf.get("/"), "for-all")

    theirs = (waffle, importlib.import_module("waffle.testutils"))
    for reading, overriding in (theirs, (flags, testing)):
        on = getattr(overriding, name)("for-all", active=True)
        off = getattr(overriding, name)("for-all", active=False)
        seen = [is_on(reading)]
        for action in (on.enable, off.enable, off.disable, off.disable, on.disable):
            action()
            seen.append(is_on(reading))
        assert seen == [False, True, False, True, True, False]

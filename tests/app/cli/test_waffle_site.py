"""One site with real django-waffle and a Flag model of its own, and then `import_waffle`."""

import importlib
import shlex
from itertools import product

import pytest
import waffle
from django.apps import apps
from django.contrib.auth.models import AnonymousUser, Group, User
from django.test import Client
from django.utils import translation

from raft_config import Conditional, config, flags, testing
from raft_config.live.cache import latest

from .conftest import WAFFLE_APP, run

PAGES = f"{WAFFLE_APP}.pages"
TENANTS = ("--relation", "customers=customer")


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
    assert "If you rename one, correct its rules" not in found.out  # they follow on a single site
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
def test_attribute_that_the_project_lacks_points_to_context(update_raft_config):
    update_raft_config(CONTEXT=lambda _request: {})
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
        (
            "PLAN: it is now on for everybody, but your model's is_active() may have limited it. "
            "Check these fields in waffle: customers"
        ),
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


@pytest.mark.parametrize(("everyone", "state"), [(True, "on"), (False, "off")])
def test_everyone_is_said_to_override_the_rules_only_with_waffles_own_method(
    site, monkeypatch, everyone, state
):
    site.Flag.objects.create(name="plan", everyone=everyone, staff=True)
    on_rules, on_method, _on_model = notes(*TENANTS)
    assert "Everyone" not in on_rules
    assert on_method.startswith(f"PLAN: it is now {state} for everybody, but")

    monkeypatch.delattr(site.Flag, "is_active")

    (on_rules,) = notes(*TENANTS)
    assert "“Everyone” overrides them" in on_rules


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


# -- the test helpers of both apps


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

"""Settings that have other values for some visitors."""

from __future__ import annotations

import asyncio
import datetime as dt
from contextlib import closing
from copy import copy

import pytest
from asgiref.local import Local
from asgiref.sync import async_to_sync
from django.contrib.auth.models import AnonymousUser, Group, User
from django.core.exceptions import ValidationError
from django.http import HttpResponse
from django.test import RequestFactory
from django.utils import timezone, translation
from django.utils.functional import SimpleLazyObject

from raft_config import Conditional, config, history
from raft_config.conf import get_config
from raft_config.exceptions import InvalidImportError
from raft_config.exchange import import_export
from raft_config.live.visitor.visitors import VISITOR_COOKIE
from raft_config.middleware import settings_for_visitor
from raft_config.models import StoredValue
from raft_config.node.raft import raft_node
from raft_config.schema import Setting, display_text
from raft_config.signals import config_changed
from raft_config.storage.local.version_file import version_file_of
from raft_config.testing import override_config
from raft_config.writing.building.command_builder import encoded
from raft_config.writing.building.plain_values import plain_indexes
from raft_config.writing.planning.reverts import plan_revert
from raft_config.writing.sending import delivery
from tests.app.cli.conftest import run

from ...support.peers import put
from ...support.single_node import stop_periodic_check


def context(request):
    return {"country": request.headers.get("Country"), "slow": lambda: request.headers["Slow"]}


SETTINGS = {
    "CHECKOUT": Setting(default=False, renamed_from="OLD_CHECKOUT"),
    "BANNER": Setting("Hello"),
    "TAGS": Setting(["a"]),
    "TOKEN": Setting("", secret=True),
}


@pytest.fixture
def site(set_raft_config, tmp_path, transactional_db):
    set_raft_config(
        SETTINGS=SETTINGS,
        CONTEXT=context,
        VERSION_FILE=str(tmp_path / "version"),
    )


# -- reading


def respond(view, user=None, **headers):
    """What the middleware makes of a view that gives a value."""
    request = RequestFactory().get("/", headers=headers)
    request.user = user or AnonymousUser()
    return settings_for_visitor(lambda _request: HttpResponse(str(view())))(request)


@pytest.mark.usefixtures("site")
def test_request_finds_the_value_for_its_visitor():
    editor = User.objects.create_user("ada")
    editor.groups.add(Group.objects.create(name="editors"))
    config.BANNER = Conditional(
        "Hello",
        {
            "group is editors": "Hello, editor",
            "country is CH and language is de": "Grüezi",
            "country is CH": "Hoi",
        },
    )
    assert respond(lambda: config.BANNER).content == b"Hello"
    assert respond(lambda: config.BANNER, editor).content == b"Hello, editor"
    assert respond(lambda: config["BANNER"], Country="CH").content == b"Hoi"
    with translation.override("de-ch"):
        assert respond(lambda: config.BANNER, Country="CH").content.decode() == "Grüezi"
    assert config.BANNER == "Hello"


@pytest.mark.usefixtures("site")
def test_context_gives_the_value_of_a_user_outside_a_request():
    staff = User(username="ada", is_staff=True)
    config.CHECKOUT = Conditional(value=False, when={"staff": True})
    config.TAGS = Conditional(["a"], {"country is CH": ["b"]})
    assert config.context(user=staff).CHECKOUT is True
    assert config.context(user=User(username="bob")).CHECKOUT is False
    with config.context(user=staff, country="CH"):
        assert config.get_many("CHECKOUT", "TAGS") == {"CHECKOUT": True, "TAGS": ["b"]}
        config.TAGS.append("of its own")
        assert config.TAGS == ["b"]
    assert config.CHECKOUT is False


@pytest.mark.usefixtures("site")
def test_one_context_may_be_nested_copied_and_shared_by_tasks():
    config.CHECKOUT = Conditional(value=False, when={"user is ada": True})
    ada, pinned = config.context(user="ada"), config.pinned()
    with pinned, ada:
        with pinned, ada:
            pass
        assert config.CHECKOUT is True
    assert (config.CHECKOUT, copy(ada).CHECKOUT) == (False, True)

    async def read():
        with ada:
            await asyncio.sleep(0)
            return config.CHECKOUT

    async def read_twice():
        return await asyncio.gather(read(), read())

    with pinned:
        assert asyncio.run(read_twice()) == [True, True]


@pytest.mark.usefixtures("site")
def test_user_that_is_set_after_the_first_read_is_used():
    config.CHECKOUT = Conditional(value=False, when={"staff": True})
    request = RequestFactory().get("/")

    def view(_request):
        before = config.CHECKOUT
        request.user = User(username="ada", is_staff=True)
        return HttpResponse(f"{before} {config.CHECKOUT}")

    assert settings_for_visitor(view)(request).content == b"False True"


@pytest.mark.usefixtures("site")
def test_user_is_looked_up_in_an_async_view_too():
    User.objects.create_user("ada", is_staff=True)
    config.CHECKOUT = Conditional(value=False, when={"group is editors": False, "staff": True})
    request = RequestFactory().get("/")
    request.user = SimpleLazyObject(lambda: User.objects.get(username="ada"))

    async def view(_request):
        return HttpResponse(str(config.CHECKOUT))

    assert asyncio.run(settings_for_visitor(view)(request)).content == b"True"


@pytest.mark.usefixtures("site")
@pytest.mark.parametrize("server", ["asgi", "wsgi"])
def test_query_of_an_async_view_sees_its_locals_and_its_language(server):
    Group.objects.create(name="bakery-de")
    config.CHECKOUT = Conditional(value=False, when={"slow": True})
    current = Local()

    def is_subscribed():
        return Group.objects.filter(name=f"{current.tenant}-{translation.get_language()}").exists()

    async def view():
        current.tenant = "bakery"
        with translation.override("de"):
            return config.context(slow=is_subscribed).CHECKOUT

    value = asyncio.run(view()) if server == "asgi" else async_to_sync(view)()
    assert value is True


@pytest.mark.usefixtures("site")
def test_query_of_an_async_view_reports_its_own_error_and_not_a_timeout(caplog):
    config.CHECKOUT = Conditional(value=False, when={"slow": True})

    async def view():
        return config.context(slow=lambda: next(iter(Group.objects.filter(pk=0)))).CHECKOUT

    assert asyncio.run(view()) is False
    assert "TimeoutError" not in caplog.text
    assert "StopIteration" in caplog.text


@pytest.mark.usefixtures("site")
def test_anonymous_visitor_gets_a_cookie_where_a_share_needs_one():
    assert not respond(lambda: config.CHECKOUT).cookies
    config.CHECKOUT = Conditional(value=False, when={"50 %": True})
    assert not respond(lambda: config.BANNER).cookies
    for _each in range(5):
        first = respond(lambda: config.CHECKOUT)
        cookie = first.cookies[VISITOR_COOKIE].value
        again = respond(lambda: config.CHECKOUT, Cookie=f"{VISITOR_COOKIE}={cookie}")
        assert (again.content, dict(again.cookies)) == (first.content, {})
        assert first["Vary"] == again["Vary"] == "Cookie"


@pytest.mark.usefixtures("site")
def test_user_has_the_same_value_on_nodes_that_number_their_users_differently():
    config.CHECKOUT = Conditional(value=False, when={"50 %": True})
    found = {config.context(user=User(pk=pk, username="ada")).CHECKOUT for pk in range(1, 30)}
    assert found == {config.context(user="ada").CHECKOUT}


@pytest.mark.usefixtures("site")
def test_visitor_for_whom_a_share_is_not_meant_gets_no_cookie():
    config.CHECKOUT = Conditional(value=False, when={"50 % and staff": True})
    assert not respond(lambda: config.CHECKOUT).cookies


@pytest.mark.usefixtures("site")
def test_groups_are_asked_for_once_in_a_request(django_assert_num_queries):
    ada = User.objects.create_user("ada")
    config.BANNER = Conditional("Hello", {"group is a": "A", "group is b": "B"})
    config.CHECKOUT = Conditional(value=False, when={"group is c": True})
    stop_periodic_check()
    with config.pinned(), django_assert_num_queries(1):
        assert respond(lambda: (config.BANNER, config.CHECKOUT), ada).content == b"('Hello', False)"


@pytest.mark.usefixtures("site")
def test_site_is_found_on_any_port_and_a_language_in_any_spelling():
    config.BANNER = Conditional("Hello", {"site is testserver": "Here", "language is de": "Hallo"})
    assert respond(lambda: config.BANNER, Host="testserver:8000").content == b"Here"
    assert config.context(language="de_CH").BANNER == "Hallo"


@pytest.mark.usefixtures("site")
@pytest.mark.parametrize(
    ("attributes", "expected"),
    [
        (lambda _request: {"planName": "pro"}, b"Paid"),
        (lambda _request: {"planName": Group.objects.values_list("name", flat=True)}, b"Paid"),
        (lambda _request: {"planName": Group.objects.get().name}, b"Paid"),
        (lambda _request: {"planName": config.BANNER and "pro"}, b"Paid"),
        (lambda request: {"planName": lambda: request.missing}, b"Hello"),
        (lambda request: request.missing, b"Hello"),
    ],
    ids=["capitals", "query set", "query", "reads a setting", "attribute fails", "fails"],
)
def test_attributes_of_the_project_work_in_any_view_or_give_the_value_for_everybody(
    update_raft_config, attributes, expected
):
    Group.objects.create(name="pro")
    update_raft_config(CONTEXT=attributes)
    config.BANNER = Conditional("Hello", {"planName is not pro": "Free", "planName is pro": "Paid"})

    async def view(_request):
        return HttpResponse(config.BANNER)

    assert respond(lambda: config.BANNER).content == expected
    assert asyncio.run(settings_for_visitor(view)(RequestFactory().get("/"))).content == expected


# -- changing


@pytest.mark.usefixtures("site")
def test_new_value_for_everybody_leaves_the_conditions():
    config.CHECKOUT = Conditional(value=False, when={"country is CH": True})
    config.BANNER = "Bye"
    config.CHECKOUT = True
    config.CHECKOUT = False
    assert config.context(country="CH").CHECKOUT is True
    config.CHECKOUT = Conditional(value=False)
    assert config.context(country="CH").CHECKOUT is False


@pytest.mark.usefixtures("site")
def test_new_value_leaves_also_conditions_that_somebody_sets_at_that_moment(monkeypatch):
    config.BANNER = Conditional("Hello", {"country is CH": "Hoi"})
    submit = delivery.submit

    def submit_late(*arguments, **options):
        monkeypatch.setattr(delivery, "submit", submit)
        config.BANNER = Conditional("Hello", {"country is DE": "Hallo"})
        return submit(*arguments, **options)

    monkeypatch.setattr(delivery, "submit", submit_late)
    config.BANNER = "Bye"
    assert config.BANNER == "Bye"
    assert config.context(country="DE").BANNER == "Hallo"


@pytest.mark.usefixtures("site")
def test_schedule_carries_the_conditions_and_its_end_brings_back_those_before():
    config.CHECKOUT = Conditional(value=False, when={"country is CH": True})
    tomorrow = timezone.now() + dt.timedelta(days=1)
    config.set("CHECKOUT", Conditional(value=False, when={"staff": True}), expires_at=tomorrow)
    assert config.context(country="CH").CHECKOUT is False
    (end,) = history.scheduled()
    assert display_text("CHECKOUT", end.values["CHECKOUT"]) == "If country is CH: on. Else: off."


@pytest.mark.usefixtures("site")
def test_change_of_conditions_is_announced():
    heard = []

    def hear(name, old_value, new_value, **_):
        heard.append((name, old_value, new_value))

    config_changed.connect(hear)
    try:
        config.CHECKOUT = False
        config.CHECKOUT = Conditional(value=False, when={"staff": True})
        config.CHECKOUT = Conditional(value=False, when={"staff": True})
    finally:
        config_changed.disconnect(hear)
    assert heard == [("CHECKOUT", False, False)]


@pytest.mark.usefixtures("site")
def test_revert_and_import_restore_conditions_exactly():
    set_at = config.set("CHECKOUT", Conditional(value=False, when={"10%": True}))
    exported = import_export.export()
    assert exported["settings"]["CHECKOUT"]["if"] == [["10 %", True]]
    changed_at = config.set("CHECKOUT", Conditional(value=True))
    assert not import_export.export()["settings"]["CHECKOUT"].get("if")

    config.update(plan_revert(changed_at).values)
    assert history.changes()[0].new == history.changes(before_index=set_at + 1)[0].new
    assert import_export.plan_import(exported).is_empty

    config.CHECKOUT = Conditional(value=True)
    plain = import_export.export()
    config.update(import_export.plan_import(exported).values)
    config.update(import_export.plan_import(plain).values)
    assert import_export.export()["settings"] == plain["settings"]


@pytest.mark.usefixtures("site")
@pytest.mark.parametrize(
    ("name", "value", "problem"),
    [
        ("CHECKOUT", Conditional(value=False, when={"staff": "perhaps"}), "Enter true or false"),
        ("CHECKOUT", Conditional(value=False, when={"staff =": True}), "cannot be read"),
        ("CHECKOUT", Conditional(value=False, when={"contry is CH": True}), "mean 'country'"),
        (
            "CHECKOUT",
            Conditional(value=False, when={"staff": True, "5 % and staff": False}),
            "never reached after",
        ),
        ("CHECKOUT", Conditional(value=False, when={"0 %": True}), "leave it out for now"),
        ("CHECKOUT", Conditional(value=False, when={"staff and not staff": True}), "never holds"),
        ("CHECKOUT", Conditional(value=False, when={"user is a and user is b": 1}), "never holds"),
        ("TOKEN", Conditional("a", {"staff": "b"}), "the same for everybody"),
    ],
)
def test_condition_that_cannot_work_is_refused(name, value, problem):
    with pytest.raises(ValidationError, match=problem):
        config.set(name, value)


@pytest.mark.usefixtures("site")
def test_test_can_override_with_conditions():
    with override_config(CHECKOUT=Conditional(value=False, when={"staff": True})):
        assert config.CHECKOUT is False
        assert config.context(user=User(is_staff=True)).CHECKOUT is True


@pytest.mark.usefixtures("site")
def test_command_line_sets_shows_and_explains_conditions():
    User.objects.create_user("ada", is_staff=True)
    done = run("set", "CHECKOUT", "off", "--when", "staff", "on", "--when", "10%", "on")
    assert done.lines[0] == "CHECKOUT = staff: true; 10 %: true; else: false"
    assert run("get", "CHECKOUT").out == "false\n"
    assert "CHECKOUT = true  (condition “staff”)" in run("explain", "CHECKOUT", "--user", "ada").out
    User.objects.create_user("eve")  # who is not in that tenth
    assert (
        "CHECKOUT = false  (no condition holds)" in run("explain", "CHECKOUT", "--user", "eve").out
    )
    unknown = "Cannot tell: on if “10 %” holds for this visitor; else off"
    assert f"CHECKOUT: {unknown}" in run("explain", "CHECKOUT").out
    assert run("set", "CHECKOUT", "off", "--for-everybody").lines[0] == "CHECKOUT = false"


@pytest.mark.usefixtures("site")
def test_preview_of_an_import_names_an_unknown_attribute():
    config.CHECKOUT = Conditional(value=False, when={"staff": True})
    exported = import_export.export()
    exported["settings"]["CHECKOUT"]["if"] = [["stuff", True]]
    with pytest.raises(InvalidImportError, match="mean 'staff'"):
        import_export.plan_import(exported)


@pytest.mark.usefixtures("site")
def test_history_is_searched_in_values_and_conditions_but_not_in_their_stored_form():
    config.BANNER = Conditional("Welcome", {"staff": "Hoi"})
    words = ("welcome", "staff", "hoi", "type", "text", "value")
    found = [word for word in words if history.changes(text=word, searched_values=["BANNER"])]
    assert found == ["welcome", "staff", "hoi"]


@pytest.mark.usefixtures("site")
def test_setting_that_becomes_a_secret_has_its_value_for_everybody(update_raft_config):
    config.BANNER = Conditional("Hello", {"country is CH": "Hoi"})
    declared = {**SETTINGS, "BANNER": Setting("", secret=True)}
    update_raft_config(SETTINGS=declared)
    assert config.context(country="CH").BANNER == "Hello"
    assert config.TAGS == ["a"]


@pytest.mark.usefixtures("site")
def test_plain_writes_do_not_ask_for_conditions_again(django_assert_num_queries):
    config.BANNER = "Hello"
    index = config.set("BANNER", "Hello again")
    stop_periodic_check()
    with django_assert_num_queries(0):
        assert plain_indexes(["BANNER"]) == {"BANNER": index}
    config.BANNER = Conditional("Hello", {"country is CH": "Hoi"})
    config.BANNER = "Hi"
    assert config.context(country="CH").BANNER == "Hoi"


@pytest.mark.usefixtures("site")
@pytest.mark.parametrize("writes_between", [0, 1])
def test_plain_write_keeps_conditions_that_another_process_has_stored(writes_between):
    config.BANNER = "Hello"
    config.BANNER = "Hello again"
    texts = encoded({"BANNER": Conditional("Hello", {"country is CH": "Hoi"})})
    with closing(raft_node(get_config())) as other:
        other.propose([put("BANNER", texts["BANNER"], "other")], timeout_seconds=20)
    for _ in range(writes_between):
        config.reset("CHECKOUT")
    config.BANNER = "Hi"
    assert config.context(country="CH").BANNER == "Hoi"


@pytest.mark.usefixtures("site")
def test_plain_write_keeps_the_conditions_of_a_dump_that_ends_at_the_same_index():
    config.BANNER = "Hello"
    index = config.set("BANNER", "Hello again")
    texts = encoded({"BANNER": Conditional("Hello", {"country is CH": "Hoi"})})
    StoredValue.objects.filter(name="BANNER").update(text=texts["BANNER"])
    version_file_of(get_config()).publish(index)
    config.BANNER = "Hi"
    assert config.context(country="CH").BANNER == "Hoi"

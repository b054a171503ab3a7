"""The users and groups that rules and named lists name: finding, explaining and renaming them."""

import re

import pytest
from django.contrib import admin
from django.contrib.auth.models import Group, Permission, User
from django.contrib.messages import WARNING, get_messages
from django.db import connection, transaction
from django.http import HttpResponse
from django.test.utils import CaptureQueriesContext, isolate_apps
from django.urls import ResolverMatch
from django.utils.safestring import SafeString

from raft_config import Conditional, Setting, config, rollouts
from raft_config.admin.forms.visitor import VisitorForm
from raft_config.background import renames
from raft_config.exceptions import InvalidCommandError
from raft_config.middleware import settings_for_visitor
from tests.app.admin.conftest import LIST, text_of
from tests.app.api.conftest import Api

from .conftest import FOR_BETA, UNLESS_BLOCKED, colleague, in_days, on_for, page

UNCHECKED = "The usernames were not checked, because you may not view users."


@pytest.fixture(autouse=True)
def _rules_do_not_follow(monkeypatch):
    """As in a cluster. `test_renames` is about a single site."""
    monkeypatch.setattr(renames, "follows_renames", lambda: False)


@pytest.fixture
def panel(deploy):
    return Group.objects.create(name="<Panel>")


def warnings_after(browser, url, data):
    request = browser.post(f"/admin/auth/{url}", data).wsgi_request
    browser.client.cookies.pop("messages", None)
    return [message.message for message in get_messages(request) if message.level == WARNING]


def rename(browser, group, name):
    return warnings_after(browser, f"group/{group.pk}/change/", {"name": name})


def delete(browser, *names):
    selected = list(User.objects.filter(username__in=names).values_list("pk", flat=True))
    data = {"action": "delete_selected", "_selected_action": selected, "post": "yes"}
    return warnings_after(browser, "user/", data)


def linked(warnings):
    (warning,) = warnings
    return re.findall(rf'href="{re.escape(page(""))}(\w+)"', warning)


def test_renaming_a_group_links_to_the_settings_that_name_it(editor, panel):
    config.update({"BETA": ["<Panel>"], "BLOCKED": ["<Panel>"]})
    config.CHAT = on_for("group is not <Panel>")
    config.CART = on_for("user is <Panel>", "user listed in BETA", "group listed in BLOCKED")
    assert rename(editor, panel, "<Panel>") == []
    warnings = rename(editor, panel, "Jury")
    assert linked(warnings) == ["CHAT", "BLOCKED"]
    assert "still name “&lt;Panel&gt;”." in warnings[0]
    assert rename(editor, panel, "Board") == []


def test_renaming_and_deleting_users_gives_one_warning_each(editor):
    config.update({"BETA": ["ann", "ben"], "CHAT": FOR_BETA, "CART": on_for("user is cyd")})
    ann = User.objects.get(username="ann")
    form = {"username": "anna", "date_joined_0": ann.date_joined.date(), "date_joined_1": "12:00"}
    assert linked(warnings_after(editor, f"user/{ann.pk}/change/", form)) == ["BETA"]
    warnings = delete(editor, "anna", "ben", "cyd")
    assert linked(warnings) == ["CART", "BETA"]
    assert "still name “ben”, “cyd”." in warnings[0]


@pytest.mark.parametrize("codename", ["change_storedvalue", "change_group_flags"])
def test_action_that_commits_each_rename_by_itself_gives_one_warning(monkeypatch, codename):
    def anonymise(_admin, _request, users):
        for user in users:
            user.username = f"gone{user.pk}"
            user.save()

    monkeypatch.setattr(admin.site.get_model_admin(User), "actions", [anonymise])
    config.update({"BETA": ["ann", "ben", "cyd"], "CHAT": FOR_BETA})
    selected = list(User.objects.values_list("pk", flat=True))
    eve = colleague(codename)
    allowed = Permission.objects.get(codename="change_user")
    User.objects.get(username="eve").user_permissions.add(allowed)
    (warning,) = warnings_after(eve, "user/", {"action": "anonymise", "_selected_action": selected})
    assert "still name “ann”, “ben”, “cyd”." in warning
    assert isinstance(warning, SafeString) is (codename == "change_storedvalue")


def test_names_count_that_are_not_in_force_now(editor, api, deploy):
    deploy(PAY=Setting(False, approval=True))
    config.CHAT = on_for("user is ann")
    config.switch_off("CHAT")
    config.update({"CART": on_for("user is ann", "user listed in BETA")}, apply_at=in_days(1))
    config.update({"BETA": ["ann"]}, apply_at=in_days(2))
    rollouts.start("LIMIT", 20, [("staff", "1h"), ("user is ann", "1h")])
    rules = [{"if": "user is ann", "value": True}]
    api.put("PAY/", {"value": False, "when": rules, "comment": "A trial"})
    assert linked(delete(editor, "ann")) == ["CHAT", "CART", "BETA", "LIMIT", "PAY"]


def test_warning_does_not_reveal_who_is_in_a_hidden_list():
    eve = colleague("change_group_flags")
    allowed = Permission.objects.filter(codename__in=["view_user", "delete_user"])
    User.objects.get(username="eve").user_permissions.add(*allowed)
    assert delete(eve, "cyd") == []
    config.update({"BETA": ["ann"], "CHAT": FOR_BETA})
    (warning,) = delete(eve, "ann")
    assert warning.startswith("Live settings that you may not view could still name “ann”.")
    assert delete(eve, "ben") == [warning.replace("“ann”", "“ben”")]


def test_warning_does_not_reveal_who_is_in_a_list_that_became_secret(deploy, editor):
    config.update({"BETA": ["ann"], "CHAT": FOR_BETA})
    deploy(BETA=Setting([], type=list[str], secret=True))
    (warning,) = delete(editor, "ann")
    assert warning.startswith("Live settings that you may not view")


def test_login_and_a_new_group_in_the_admin_are_not_checked(editor, client, monkeypatch):
    checked = []
    monkeypatch.setattr(renames, "before_save", lambda *arguments: checked.append(arguments))
    User.objects.create_user("kim", password="sesame", is_staff=True)
    client.post("/admin/login/", {"username": "kim", "password": "sesame"})
    editor.post("/admin/auth/group/add/", {"name": "Jury"})
    assert User.objects.get(username="kim").last_login
    assert Group.objects.get().name == "Jury"
    assert checked == []


def test_save_in_a_middleware_logs_no_error(panel, rf, caplog):
    def middleware(_request):
        panel.save()
        return HttpResponse()

    settings_for_visitor(middleware)(rf.get("/"))
    assert "Cannot check" not in caplog.text


@isolate_apps("django.contrib.auth")
def test_proxy_that_saves_only_the_name_is_noticed(editor, panel, monkeypatch):
    class Team(Group):
        class Meta:
            proxy = True
            app_label = "auth"

    def save_model(_request, group, *_):
        Team(pk=group.pk, name=group.name).save(update_fields=["name"])

    monkeypatch.setattr(admin.site.get_model_admin(Group), "save_model", save_model)
    config.CHAT = on_for("group is <Panel>")
    assert linked(rename(editor, panel, "Jury")) == ["CHAT"]


def test_rename_that_is_rolled_back_gets_no_warning(editor, panel, monkeypatch):
    group_admin = admin.site.get_model_admin(Group)
    monkeypatch.setattr(group_admin, "log_change", lambda *_: transaction.set_rollback(True))
    config.CHAT = on_for("group is <Panel>")
    assert rename(editor, panel, "Jury") == []


@pytest.mark.parametrize(
    "step", ["background.renames._stored_name", "admin.renames.names_by_setting"]
)
def test_failure_is_logged_and_the_rename_is_saved(editor, panel, monkeypatch, caplog, step):
    monkeypatch.setattr(f"raft_config.{step}", lambda *_: 1 / 0)
    rename(editor, panel, "Jury")
    assert Group.objects.get().name == "Jury"
    assert "ZeroDivisionError" in caplog.text


def test_save_outside_the_admin_takes_no_further_query(panel, rf, caplog):
    def view(_request):
        panel.name += "s"
        panel.save()
        return HttpResponse()

    request = rf.post("/")
    request.resolver_match = ResolverMatch(view, (), {}, app_names=["shop"])
    with CaptureQueriesContext(connection) as queries:
        view(None)
        settings_for_visitor(view)(request)
    assert [query["sql"].split()[0] for query in queries] == ["UPDATE", "UPDATE"]
    assert "Cannot check" not in caplog.text


def test_mistyped_item_gets_the_intended_account(caplog):
    config.update({"BETA": ["ann", "cid"], "CHAT": FOR_BETA})
    assert "“cid” is not a known user on this node. Did you mean “cyd”?" in caplog.messages


def test_editor_who_may_not_view_users_is_told_that_new_items_were_not_checked():
    config.update({"BETA": ["ann"], "CHAT": FOR_BETA})
    eve = colleague("change_storedvalue")
    saved = text_of(eve.send(page("BETA"), value__BETA="ann\ncid"))
    assert UNCHECKED in saved
    assert "cyd" not in saved
    assert UNCHECKED not in text_of(eve.send(page("BETA"), value__BETA="ann"))
    rule = {"value": False, "when": [{"if": "user listed in BETA", "value": True}]}
    assert Api(eve.client).put("CART/", rule).data["warnings"] == {"CART": [UNCHECKED]}


def test_reason_says_whether_a_user_is_in_a_visible_list(editor):
    config.update({"BLOCKED": ["ann"], "CHAT": FOR_BETA, "CART": UNLESS_BLOCKED})
    answer = text_of(editor.post(f"{LIST}lookup/", {"user": "ann"}, 200))
    assert "BETA: ann is not listed" in answer
    assert "BLOCKED: ann is listed" in answer
    answer = text_of(colleague("view_group_flags").post(f"{LIST}lookup/", {"user": "ann"}, 200))
    assert answer.count(": it depends on a list that you may not view") == 2


def test_reason_for_another_attribute_gives_its_value_and_counts_no_users(editor):
    config.CHAT = on_for("org listed in BETA", "org is a, b, c, d", "user ends with a, b, c, d")
    answer = text_of(editor.post(f"{LIST}lookup/", {"user": "ann", "known": "org=x"}, 200))
    assert answer.count(": the org is x") == 2
    assert ": the user is ann" in answer
    assert "named users" not in answer


def test_only_a_flag_looks_switched_on_in_the_answer(editor):
    config.LIMIT = Conditional(10, {"user is ann": 1})
    answer = editor.post(f"{LIST}lookup/", {"user": "ann"}, 200)
    assert "LIMIT 1" in text_of(answer)
    assert "raft-state" not in answer.text


def test_reader_who_cannot_edit_a_list_gets_no_input_that_finds_users():
    config.CHAT = FOR_BETA
    eve = colleague("view_storedvalue")
    User.objects.get(username="eve").user_permissions.add(
        Permission.objects.get(codename="view_user")
    )
    assert "data-raft-adds-to" not in eve.get(page("BETA")).text


def test_only_a_list_of_users_has_an_input_that_finds_them(editor):
    config.CHAT = on_for("user listed in BETA", "group listed in BLOCKED")
    for url in (LIST, page("BETA"), f"{LIST}edit/?group=Lists"):
        markup = editor.get(url).text
        assert re.findall('data-raft-adds-to="(.*?)"', markup) == ["id_value-BETA"]
        assert "user_search.js" in markup


def test_address_of_an_account_without_a_name_is_not_taken_for_an_anonymous_visitor(editor):
    User.objects.create(username="", email="x@example.com")
    form = VisitorForm({"user": "x@example.com"})
    assert form.is_valid()
    with pytest.raises(InvalidCommandError, match="There is no user"):
        form.visitor(User.objects.get(username="ada"))

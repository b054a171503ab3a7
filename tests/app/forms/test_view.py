"""What `SettingsFormView` says about each outcome. test_page.py has the usual ones."""

from unittest import mock

import pytest
from django.contrib.messages import get_messages
from django.contrib.messages.storage.cookie import CookieStorage
from django.contrib.messages.views import SuccessMessageMixin
from django.core.exceptions import ValidationError

from raft_config import Setting, approvals, config
from raft_config.exceptions import ConflictError, InvalidCommandError, OutcomeUnknownError
from raft_config.forms import SettingsForm, SettingsFormView

from ...support.project import Project
from .conftest import SETTINGS, form_of


class Page(SuccessMessageMixin, SettingsFormView):
    form_class = form_of("LIMIT", "KEY")
    template_name = "unused.html"
    success_url = "/done/"


@pytest.fixture
def post(rf, transactional_db, admin_user):
    def post(has_messages=True, **data):
        request = rf.post("/", data)
        request.user = admin_user
        if has_messages:
            request._messages = CookieStorage(request)
        response = Page.as_view(success_message="Saved." if has_messages else "")(request)
        assert request.sensitive_post_parameters == "__ALL__"
        return response, [str(message) for message in get_messages(request)]

    return post


def error_in(response):
    form = response.context_data["form"]
    assert form["LIMIT"].value() == "5"
    (error,) = form.non_field_errors()
    return error


def test_request_for_approval_is_not_reported_as_saved(declare, post):
    declare(LIMIT=Setting(10, approval=True))
    response, (request, warning) = post(LIMIT="5", KEY="k ", comment="Busy")
    assert response.url == "/done/"
    assert request.startswith("Nothing is changed yet")
    assert "ends with a space" in warning
    assert (config.LIMIT, config.KEY, len(approvals.open_requests())) == (10, "", 1)


def test_site_without_messages_gets_a_request_in_the_form_and_warnings_in_the_log(
    declare, post, caplog
):
    declare(LIMIT=Setting(10, approval=True))
    response, _messages = post(has_messages=False, LIMIT="5", comment="Busy")
    assert error_in(response).startswith("Nothing is changed yet")
    post(has_messages=False, KEY="k ")
    assert "ends with a space" in caplog.text


def test_cluster_without_a_leader_keeps_the_input(
    raft_settings, update_raft_config, request, post, caplog
):
    update_raft_config(SETTINGS=SETTINGS, WRITE_TIMEOUT_SECONDS=0.05)
    request.getfixturevalue("one_of_three")  # after the settings, which would replace its node
    response, messages = post(LIMIT="5")
    assert error_in(response).startswith("Settings cannot be changed at the moment")
    assert messages == []
    assert "No leader is known" in caplog.text


@pytest.mark.parametrize(
    ("error", "text"),
    [
        (OutcomeUnknownError("id"), "the change may still take effect"),
        (ConflictError(["LIMIT"]), "Limit was changed in the meantime"),
        (InvalidCommandError("Refused."), "Refused."),
        (ValidationError({"MOST": "Too few."}), "Too few."),
    ],
)
def test_failed_save_is_explained_in_the_form(declare, post, error, text):
    with mock.patch.object(SettingsForm, "save", side_effect=error):
        response, messages = post(LIMIT="5")
    assert text in error_in(response)
    assert messages == []


WITHOUT_ADMIN = """
from raft_config.storage import sqlite_database
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "raft_config"]
DATABASES = {
    alias: {**sqlite_database(f"{alias}.sqlite3"), "ATOMIC_REQUESTS": True}
    for alias in ("default", "raft")
}
DATABASE_ROUTERS = ["raft_config.storage.RaftRouter"]
RAFT_CONFIG |= {"DATABASE": "raft", "SETTINGS": {"LIMIT": (10,)}}
"""
SAVE = """
import sys
from django.contrib.auth.models import User
from django.core.handlers.base import BaseHandler
from django.test import RequestFactory
from raft_config import config
from raft_config.forms import SettingsForm, SettingsFormView

class Form(SettingsForm):
    class Meta:
        fields = ["LIMIT"]

request = RequestFactory().post("/", {"LIMIT": "5"})
request.user = User(username="ada", is_superuser=True)
view = SettingsFormView.as_view(form_class=Form, success_url="/")
BaseHandler().make_view_atomic(view)(request)
print(config.LIMIT, "django.contrib.admin" in sys.modules)
"""


@pytest.mark.slow
def test_view_needs_no_admin_and_saves_to_a_separate_database(tmp_path):
    project = Project(tmp_path)
    project.configure(WITHOUT_ADMIN)
    project.manage("migrate", "--database=raft", "--skip-checks")
    assert project.manage("shell", "-v0", "-c", SAVE) == "5 False\n"

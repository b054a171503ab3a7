"""Two editors, each at a browser of their own: one requests a change, the other approves it."""

from __future__ import annotations

import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from django.apps import apps
from django.contrib.auth.models import User
from django.core.files.base import ContentFile

from raft_config import approvals, config

from ...app.approvals.conftest import ada, bob, deploy, filed  # noqa: F401 - fixtures
from .conftest import Person

LIST = "raft_config/storedvalue/"


@pytest.fixture
def _static_files(settings, tmp_path):
    settings.STATIC_ROOT = tmp_path / "static"
    for app in ("admin", "raft_config"):
        found = Path(apps.get_app_config(app).path, "static")
        shutil.copytree(found, settings.STATIC_ROOT, dirs_exist_ok=True)


@pytest.mark.usefixtures("bob", "_static_files")
def test_one_editor_requests_and_another_approves(live_server, chromium, axe, tmp_path):
    site = SimpleNamespace(url=lambda _node_id: f"{live_server.url}/")
    for user in User.objects.all():
        user.set_password("admin")
        user.save()
    author, approver = (Person(chromium, site, "a", name=name) for name in ("ada", "bob"))

    def look(person, name):
        person.page.screenshot(path=tmp_path / f"{name}.png", full_page=True)
        assert axe(person, ".raft-config") == []
        return person.text()

    author.goto(LIST)
    author.type(PRICE="12", LIMIT="6")
    author.press("Save")
    author.press("Request approval")
    author.page.get_by_text("In an emergency").click()
    assert "Give the reason for this change." in look(author, "review")
    author.page.fill("[name=comment]", "Flour costs more")
    author.press("Request approval")
    assert "ada requests 12" in look(author, "list")
    filed(config.update, {"TOKEN": "hunter2", "TERMS": ContentFile(b"Pay first.", "terms.txt")})

    approver.goto(LIST)
    approver.page.get_by_role("link", name="Requests 2 waiting for you").click()
    approver.page.wait_for_url("**/request/")
    assert "hunter2" not in look(approver, "requests")
    approver.page.get_by_role("link", name="Approve or decline").first.click()
    approver.page.fill("[name=comment]", "Agreed")
    approver.page.press("[name=comment]", "Enter")
    assert "Flour costs more" in look(approver, "request")
    assert len(approvals.open_requests()) == 2
    approver.press("Approve")
    assert "of ada was approved by bob." in look(approver, "approved")

    author.goto("raft_config/change/")
    assert "Approved by bob" in look(author, "history")
    assert (config.PRICE, config.LIMIT, author.problems + approver.problems) == (12, 6, [])
    author.close()
    approver.close()

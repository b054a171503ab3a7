"""The admin refuses a form or a page, and accepts it after the remedy."""

from __future__ import annotations

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .operator import REAL_NODES
from .user import EDIT, change, deploy, logged_in, show, stored, text_of

pytestmark = REAL_NODES

GRANT = """
from django.contrib.auth.models import Permission, User
ada, is_new = User.objects.get_or_create(username="ada", is_staff=True)
if is_new:
    ada.set_password("admin")
    ada.save()
ada.user_permissions.add(Permission.objects.get(codename="change_group_%s"))
"""
END_SESSIONS = "from django.contrib.sessions.models import Session; Session.objects.all().delete()"


@pytest.mark.follows("Your login ended")
def test_form_is_saved_after_a_login_in_another_tab(alone: Cluster) -> None:
    with logged_in(alone) as browser:
        form = browser.open(EDIT)
        alone.do("a", "shell", "-c", END_SESSIONS)
        page = browser.send(form, {"value-SHOP_NAME": "typed"})
        assert "your session has ended" in text_of(page)
        browser.log_in()
        page = browser.send(page)
        assert "Check what is below" in text_of(page)
        assert stored(alone) == {"SHOP_NAME": "old"}
        assert browser.send(page).ok
    assert stored(alone) == {"SHOP_NAME": "typed"}


@pytest.mark.follows("The setting was changed after you read it")
def test_form_is_saved_after_a_choice_between_two_values(alone: Cluster) -> None:
    with logged_in(alone) as browser:
        form = browser.open(EDIT)
        change(alone, "set", "SHOP_NAME=theirs", "--comment=New owner")
        page = browser.send(form, {"value-SHOP_NAME": "mine"})
        assert "Choose which value to keep." in text_of(page)
        assert "New owner" in text_of(browser.open("raft_config/change/"))
        assert browser.send(page, {"choice-SHOP_NAME": "mine"}).ok
    assert stored(alone) == {"SHOP_NAME": "mine"}


@pytest.mark.follows("The form does not match")
def test_form_from_before_a_deploy_is_saved_at_the_second_try(alone: Cluster) -> None:
    with logged_in(alone) as browser:
        form = browser.open("raft_config/storedvalue/edit/?group=Look")
        deploy(alone, "a", 'RAFT_CONFIG["SETTINGS"]["ACCENT_COLOUR"] = Setting("#000000")')
        wait_for(browser.is_served)
        page = browser.send(form, {"value-BANNER": "typed"})
        assert "This page is out of date." in text_of(page)
        assert browser.send(page).ok
    assert stored(alone) == {"SHOP_NAME": "old", "BANNER": "typed"}


@pytest.mark.follows("The name is not declared")
def test_declared_setting_is_changed_with_the_permission(alone: Cluster) -> None:
    alone.do("a", "shell", "-c", GRANT % "sale")
    with logged_in(alone, username="ada") as browser:
        assert "or you may not see it" in text_of(browser.open(EDIT))
        assert "SHOP_NAME" in show(alone, "list")
        alone.do("a", "shell", "-c", GRANT % "look")
        assert browser.send(browser.open(EDIT), {"value-SHOP_NAME": "new"}).ok
    assert stored(alone) == {"SHOP_NAME": "new"}

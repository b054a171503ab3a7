"""A shop with a beta programme: its lists and its flags belong to different groups."""

import time

import pytest
from django.apps import apps
from django.contrib.auth.models import User

from raft_config import Conditional, Setting, config
from raft_config.permissions import create_group_permissions
from tests.app.admin.conftest import EDIT, Browser
from tests.app.api.conftest import Api
from tests.app.approvals.conftest import KEY, person


def segment(item_type=str, **options):
    return Setting([], type=list[item_type], segment=True, group="Lists", **options)


SETTINGS = {
    "CHAT": Setting(False, group="Flags", public=True),
    "CART": Setting(False, group="Flags"),
    "BETA": segment(),
    "BLOCKED": segment(),
    "IDS": Setting([], type=list[int]),
    "LIMIT": Setting(10),
}
FOR_BETA = Conditional(False, {"user listed in BETA": True})
UNLESS_BLOCKED = Conditional(False, {"user not listed in BLOCKED": True})
CUSTOMERS = ("ann", "ben", "cyd")


@pytest.fixture(autouse=True)
def deploy(set_raft_config, tmp_path, transactional_db):
    """A function that deploys other declarations; None removes one."""

    def deploy(**declared):
        set_raft_config(
            NODE_ID="a",
            SETTINGS={name: setting for name, setting in (SETTINGS | declared).items() if setting},
            CONTEXT=lambda _request: {"org": None},
            VERSION_FILE=str(tmp_path / "version"),
            ENCRYPTION_KEYS=[KEY],
        )

    deploy()
    User.objects.bulk_create(User(username=name) for name in CUSTOMERS)
    return deploy


@pytest.fixture
def editor(deploy):
    return Browser(User.objects.create(username="ada", is_staff=True, is_superuser=True))


@pytest.fixture
def api(editor):
    return Api(editor.client)


def colleague(*codenames):
    create_group_permissions(apps.get_app_config("raft_config"), apps)
    return Browser(person("eve", *codenames))


def page(name):
    return f"{EDIT}?name={name}"


def who_has(flag):
    return [user for user in CUSTOMERS if config.context(user=user, org=None)[flag]]


def on_for(*conditions):
    return Conditional(False, dict.fromkeys(conditions, True))


def in_days(days):
    return time.time() + days * 24 * 3600

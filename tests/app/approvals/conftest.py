"""A node of its own with guarded settings, an author, and somebody who may approve."""

from __future__ import annotations

import pytest
from django.apps import apps
from django.contrib.auth.models import Permission, User

from raft_config import config
from raft_config.exceptions import AwaitingApprovalError
from raft_config.permissions import create_group_permissions
from raft_config.schema import Setting

KEY = "for the tests only, and long enough for that"

SETTINGS = {
    "PRICE": Setting(10, group="Payment", approval=True),
    "CARDS": Setting(default=True, group="Payment", approval=True),
    "TOKEN": Setting("", group="Payment", secret=True, approval=True),
    "TERMS": Setting(None, type="file", group="Payment", approval=True),
    "BANNER": Setting("", group="Look", review=True),
    "LIMIT": Setting(5, group="Look"),
}


@pytest.fixture(autouse=True)
def deploy(set_raft_config, tmp_path, transactional_db):
    """A function that deploys other keys of RAFT_CONFIG, or other settings; None removes one."""

    def deploy(declared=(), **keys):
        found = {name: setting for name, setting in (SETTINGS | dict(declared)).items() if setting}
        usual = {"VERSION_FILE": str(tmp_path / "version"), "ENCRYPTION_KEYS": [KEY]}
        set_raft_config({"SETTINGS": found, **usual, **keys})

    deploy()
    create_group_permissions(apps.get_app_config("raft_config"), apps)
    return deploy


def person(name, *codenames):
    user = User.objects.create(username=name, is_staff=True)
    found = Permission.objects.filter(content_type__app_label="raft_config", codename__in=codenames)
    assert len(found) == len(codenames)
    user.user_permissions.set(found)
    return user


@pytest.fixture(autouse=True)
def ada(deploy):
    return User.objects.create(username="ada", is_staff=True, is_superuser=True)


@pytest.fixture
def bob(deploy):
    return person("bob", "approve_group_payment", "view_group_look")


def filed(write=config.update, *arguments, **options):
    """The number of the request that ada's change becomes."""
    with pytest.raises(AwaitingApprovalError) as caught:
        write(*arguments, **{"user": "ada", "comment": "Costs rose", **options})
    return caught.value.number


def ask(**values):
    return filed(config.update, values)

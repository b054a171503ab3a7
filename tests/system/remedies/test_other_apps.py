"""The values of constance and waffle reach a node that has settings of its own already."""

from __future__ import annotations

import pytest

from tests.system.e2e.growing import Cluster

from .operator import REAL_NODES, edit_settings, refusal
from .user import change, deploy, read, refused, stored

pytestmark = [
    *REAL_NODES,
    pytest.mark.follows("The values of [constance]", "Some of its values cannot be"),
]

CONSTANCE = """
CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"
CONSTANCE_CONFIG = {"MOTTO": ("", "At the top"), "PAGE_SIZE": (10, "Goods on a page")}
"""
IMPORT_FROM = """
RAFT_CONFIG["SETTINGS"] = {**RAFT_CONFIG["SETTINGS"], **CONSTANCE_CONFIG}
RAFT_CONFIG["IMPORT_FROM"] = "constance"
"""
SWITCHES = """
from waffle.models import Flag, Switch
Switch.objects.create(name="closed", active=True)
Switch.objects.create(name="new-checkout", active=False)
Flag.objects.create(name="new-checkout", everyone=True)
"""


def installing(app: str) -> str:
    return f"INSTALLED_APPS = [*INSTALLED_APPS, {app!r}]\n"


def fill(nodes: Cluster, settings: str, code: str) -> None:
    edit_settings(nodes, "a", settings)
    nodes.do("a", "migrate")
    nodes.do("a", "shell", "-c", code)


def paste_declarations(nodes: Cluster, settings: str, *command: str) -> None:
    edit_settings(nodes, "a", settings)
    title, declarations = nodes.manage("a", *command).stdout.split("\n", 1)
    assert title.startswith("Not declared yet")
    deploy(nodes, "a", settings + declarations)


def test_values_of_constance_are_copied_after_they_are_corrected_there(alone: Cluster) -> None:
    settings = installing("constance") + CONSTANCE
    store = "from constance import config; config.MOTTO = 'Fresh'; config.PAGE_SIZE = %r"
    fill(alone, settings, store % "many")
    edit_settings(alone, "a", "import sys; sys.modules['constance'] = None")
    assert "django-constance is not installed" in refusal(alone, "a", "import_constance")
    paste_declarations(alone, settings, "import_constance")
    message = refusal(alone, "a", "import_constance")
    assert "PAGE_SIZE: cannot be copied" in message
    assert "Nothing was copied. Correct these values in constance" in message
    alone.do("a", "shell", "-c", store % 30)
    alone.do("a", "import_constance")
    assert stored(alone) == {"SHOP_NAME": "old", "MOTTO": "Fresh", "PAGE_SIZE": 30}
    assert read(alone, "SHOP_NAME") == "old"


def test_flags_of_waffle_are_copied_in_part_and_the_rest_is_set_by_hand(alone: Cluster) -> None:
    fill(alone, installing("waffle"), SWITCHES)
    edit_settings(alone, "a", "")
    assert "django-waffle is not in INSTALLED_APPS" in refused(alone, "import_waffle")
    paste_declarations(alone, installing("waffle"), "raft_config", "import_waffle")
    assert "waffle has more than one of this name" in refused(alone, "import_waffle")
    change(alone, "import_waffle", "--partial")
    change(alone, "set", "NEW_CHECKOUT=on")
    assert stored(alone) == {"SHOP_NAME": "old", "CLOSED": True, "NEW_CHECKOUT": True}
    assert read(alone, "SHOP_NAME") == "old"


@pytest.mark.follows("`IMPORT_FROM` is set")
def test_migrate_copies_the_other_values_once_the_invalid_one_is_entered(alone: Cluster) -> None:
    store = "from constance import config; config.MOTTO = 'Fresh'; config.PAGE_SIZE = 'many'"
    fill(alone, installing("constance") + CONSTANCE, store)
    edit_settings(alone, "a", CONSTANCE + IMPORT_FROM)
    assert "Some values of constance cannot be copied" in refusal(alone, "a", "migrate")
    change(alone, "set", "PAGE_SIZE=30")
    alone.do("a", "migrate")
    assert stored(alone) == {"SHOP_NAME": "old", "MOTTO": "Fresh", "PAGE_SIZE": 30}

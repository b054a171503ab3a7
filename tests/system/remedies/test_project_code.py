"""Mistakes in the code of a project: each is made, reported and corrected on a real node."""

from __future__ import annotations

import pytest

from tests.system.e2e.growing import Cluster

from ...support.project import HEADER, Project
from .machine import check_healthy, deploy, page
from .operator import REAL_NODES, await_log, edit_settings, file_of

pytestmark = REAL_NODES

IMPORTS = """
import asyncio
from django.db import transaction
from raft_config import config, replicate
"""
FINDS_MODULES = "import sys; sys.path.append(str(DATA_DIR)); sys.dont_write_bytecode = True\n"


def run(nodes: Cluster, program: str) -> str:
    """What a program prints that must succeed, warnings included."""
    ended = nodes.manage("a", "shell", "-v0", "-c", IMPORTS + program)
    assert ended.returncode == 0, ended.stderr
    return ended.stdout + ended.stderr


def error_of(nodes: Cluster, program: str) -> str:
    """The last line of its traceback."""
    ended = nodes.manage("a", "shell", "-c", IMPORTS + program)
    assert ended.returncode != 0
    return ended.stderr.splitlines()[-1]


def write_shop(nodes: Cluster, source: str) -> None:
    file_of(nodes, "a").with_name("shop.py").write_text(source)


@pytest.mark.follows("A change [cannot be part of a transaction]")
def test_change_is_made_outside_the_block_and_with_autocommit(alone: Cluster) -> None:
    block, change = "with transaction.atomic(): ", "config.set('SHOP_NAME', 'new')"
    read = "print(config.read('SHOP_NAME', consistency='linearizable'))"
    assert "cannot be changed within transaction.atomic()" in error_of(alone, block + change)
    assert "Read before the block" in error_of(alone, block + read)
    assert run(alone, read) == "old\n"
    run(alone, f"{block}transaction.on_commit(lambda: {change})")
    check_healthy(alone, "new")

    change = "config.set('SHOP_NAME', 'newer')"
    edit_settings(alone, "a", 'DATABASES["default"]["AUTOCOMMIT"] = False')
    assert "while autocommit is off" in error_of(alone, change)
    run(alone, f"transaction.set_autocommit(True); {change}")
    check_healthy(alone, "newer")


@pytest.mark.follows("A module reads `config.NAME`")
def test_setting_has_its_value_when_it_is_read_in_a_function(alone: Cluster) -> None:
    check_healthy(alone, "old")
    write_shop(alone, "from raft_config import config\nTITLE = config.SHOP_NAME")
    edit_settings(alone, "a", FINDS_MODULES + 'INSTALLED_APPS += ["shop"]')
    said = run(alone, "import shop; print(shop.TITLE)")
    assert said.startswith("Corner shop\n")
    assert "shop.py:2: RuntimeWarning: A setting is read while Django is still loading" in said
    write_shop(alone, "from raft_config import config\ndef title(): return config.SHOP_NAME")
    assert run(alone, "import shop; print(shop.title())") == "old\n"


@pytest.mark.follows("A [test]")
def test_test_can_write_once_it_asks_for_the_database(tmp_path) -> None:
    project = Project(tmp_path)
    test = "class Tests({}):\n    def test_write(self): config.set('MAX_ITEMS', 3)"
    project.write("test_it.py", HEADER + test.format("unittest.TestCase"))
    assert "must not use the real database" in project.run("django", "test", code=1)
    project.write("test_it.py", HEADER + test.format("TestCase"))
    assert "Ran 1 test" in project.run("django", "test")


@pytest.mark.follows("A [receiver]")
def test_change_stands_and_a_corrected_receiver_gets_only_later_ones(alone: Cluster) -> None:
    check_healthy(alone, "old")
    declaration = 'RAFT_CONFIG["SETTINGS"]["SHOP_NAME"] = Setting("", on_change=("shop.report",))'
    edit_settings(alone, "a", FINDS_MODULES + declaration)
    assert "on_change of SHOP_NAME cannot be called" in run(alone, "config.SHOP_NAME = 'first'")
    write_shop(alone, "def report(new_value): print(new_value)")
    assert "A listener of SHOP_NAME failed" in run(alone, "config.SHOP_NAME = 'second'")
    write_shop(alone, "def report(new_value, **kwargs): print(new_value)")
    assert run(alone, "import shop; shop.report(config.SHOP_NAME)") == "second\n"
    assert run(alone, "config.SHOP_NAME = 'third'") == "third\n"
    check_healthy(alone, "third")


@pytest.mark.follows('The function in `RAFT_CONFIG["CONTEXT"]`')
def test_conditions_are_decided_once_the_context_has_none_for_the_unknown(alone: Cluster) -> None:
    message = "The conditions of SHOP_NAME cannot be evaluated for this visitor"
    context = "def context(request): return {'plan': request.GET.get('plan'), 'mail': %s}"
    write_shop(alone, context % "request.user.email")
    deploy(alone, "a", FINDS_MODULES + 'RAFT_CONFIG["CONTEXT"] = "shop.context"')
    alone.do(
        "a", "raft_config", "set", "SHOP_NAME", "Plain shop", "--when", "plan is gold", "Gold shop"
    )
    assert "Plain shop" in page(alone, "a", "?plan=gold").text
    await_log(alone, "a", message)
    write_shop(alone, context % "getattr(request.user, 'email', None)")
    alone.deploy("a")
    before = alone.events("a").count(message)
    assert "Gold shop" in page(alone, "a", "?plan=gold").text
    assert "Plain shop" in page(alone, "a").text
    assert alone.events("a").count(message) == before


CALLS = [
    (
        "async def main(): %s('SALE', True)\nasyncio.run(main())",
        "config.set",
        "await config.aset",
        "In a coroutine, await",
    ),
    ("config.read('SALE', consistency=%r)", "strong", "linearizable", "consistency is one of"),
    ("config.set('BANNER', '', expected_index=%r)", "none", 0, "must be a whole number"),
    ("replicate('stock', {'article': %r, 'count': 1})", b"Rye", "Rye", "written as JSON"),
]


@pytest.mark.follows("A call does not fit the interface")
def test_call_works_once_its_line_is_corrected(alone: Cluster) -> None:
    for program, wrong, right, message in CALLS:
        assert message in error_of(alone, program % wrong)
        run(alone, program % right)
    check_healthy(alone, "old")

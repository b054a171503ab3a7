"""Named lists and single items on three real nodes, also beside a release that has neither."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from benchmarks.nodes import wait_for

from ...support.releases import code_of
from .growing import Writer, growing
from .test_earlier_releases import code_in, deploy, manage, value_everywhere

pytestmark = [pytest.mark.e2e, pytest.mark.long]

BEFORE_NAMED_LISTS = "c611763a"
RULE = ("raft_config", "set", "SALE", "off", "--when", "user not listed in REGULARS", "on")

SEVEN_CALLERS = """
from concurrent.futures import ThreadPoolExecutor
from raft_config import config
names = [f"{config.meta.node_id}{number}" for number in range(21)]
with ThreadPoolExecutor(7) as pool:
    assert all(pool.map(lambda name: config.add_items("REGULARS", name, timeout_seconds=60), names))
"""

CHECK_SALE = """
from raft_config import config
config.read("SALE", consistency="linearizable")
assert [user for user in ("ann", "ben") if config.context(user=user).SALE] == %r
"""


def check_who_has_the_sale(nodes, node_id, users):
    manage(nodes, node_id, "shell", "-c", CHECK_SALE % users)


def test_callers_on_all_nodes_lose_no_item():
    with growing(3, room=3) as nodes, ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda node_id: nodes.do(node_id, "shell", "-c", SEVEN_CALLERS), "abc"))
        stored = json.loads(wait_for(lambda: value_everywhere(nodes, "REGULARS")))
    expected = [f"{node_id}{number}" for node_id in "abc" for number in range(21)]
    assert sorted(stored["value"]) == sorted(expected)


def test_rule_waits_for_the_last_upgrade_and_the_cluster_can_go_back(tmp_path):
    release = code_of(BEFORE_NAMED_LISTS, tmp_path)
    with ExitStack() as stack:
        with code_in(release):
            nodes = stack.enter_context(growing(3, room=3, settings_module="demo_site.settings"))
        deploy(nodes, "b")
        deploy(nodes, "c")
        nodes.do("b", "raft_config", "add", "REGULARS", "ann")
        nodes.do("c", "raft_config", "add", "SALE", "ann", "--attribute", "user")
        assert "not known to speak: a" in nodes.manage("b", *RULE).stderr
        with code_in(release):
            check_who_has_the_sale(nodes, "a", ["ann"])

        deploy(nodes, "a")
        wait_for(lambda: nodes.manage("b", *RULE).returncode == 0)
        check_who_has_the_sale(nodes, "a", ["ben"])

        # The earlier release skips the rule, so it lets nobody in.
        with code_in(release):
            deploy(nodes, "a")
            check_who_has_the_sale(nodes, "a", [])
            writer = stack.enter_context(Writer(nodes, "a"))
        nodes.do("b", "raft_config", "set", "SALE", "off", "--when", "user is ben", "on")
        assert "not known to speak: a" in nodes.manage("b", *RULE).stderr
        with code_in(release):
            for node_id in "bc":
                deploy(nodes, node_id)
                writer.goes_on()
                check_who_has_the_sale(nodes, node_id, ["ben"])
            writer.ends()
            manage(nodes, "a", "raft_verify")

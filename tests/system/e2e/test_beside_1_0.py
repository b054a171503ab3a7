"""What 1.1 has added works while 1.0.0 still leads, and the whole cluster can go back."""

import json
from contextlib import ExitStack
from http import HTTPStatus

import pytest
import requests

from benchmarks.nodes import wait_for
from raft_config.state_machine import is_off

from ...support.releases import code_of
from .databases import check_invariants, rows
from .growing import growing
from .test_earlier_releases import HALTED, code_in, deploy, manage, value_everywhere

pytestmark = [pytest.mark.e2e, pytest.mark.long]

FLAGS = ("SALE", "SALE_PERCENT")
WITH_IMPORT = "--settings=tests.system.e2e.import_settings"

FILL_OLD_TABLE = """
from tests.app.cli.old_table import OldTable
OldTable().fill(GOODS_SHOWN=7)
"""
ASK_ABOUT_ADMIN = """
from django.contrib.auth.models import User
from django.test import Client
client = Client(headers={"Host": "127.0.0.1"})
client.force_login(User.objects.get(username="admin"))
print(client.post("/admin/raft_config/storedvalue/lookup/", {"user": "admin"}).text)
"""


def wait_until_all_nodes_have(nodes, *, off):
    def is_stored(name):
        text = value_everywhere(nodes, name)
        return text is not None and is_off(text) == off

    wait_for(lambda: all(map(is_stored, FLAGS)))


def has_recent_values(node):
    url = f"{node.raft_url}/health/values?max_age=30"
    return requests.get(url, timeout=20).status_code == HTTPStatus.OK


def use_the_additions(nodes, release, backup):
    """Only node b has this release."""
    nodes.do("b", "shell", "-c", FILL_OLD_TABLE)
    assert "GOODS_SHOWN: 4 -> 7" in nodes.do("b", "migrate", WITH_IMPORT)
    wait_for(lambda: "7" in (value_everywhere(nodes, "GOODS_SHOWN") or ""))

    assert ">83<" in nodes.do("b", "shell", "-c", ASK_ABOUT_ADMIN)
    wait_for(lambda: all(map(has_recent_values, nodes.cluster.nodes)))

    nodes.do("b", "raft_config", "switch-off", *FLAGS)
    wait_until_all_nodes_have(nodes, off=True)
    resumed = json.loads(nodes.do("b", "raft_config", "resume", *FLAGS, "--json"))
    wait_until_all_nodes_have(nodes, off=False)
    with code_in(release):
        manage(nodes, "a", "raft_config", "revert", str(resumed["index"]))
        manage(nodes, "a", "raft_backup", backup)
    wait_until_all_nodes_have(nodes, off=True)
    assert "is intact" in nodes.do("b", "raft_backup", "--check", backup)


def test_additions_work_in_a_mixed_cluster_which_then_goes_back(tmp_path):
    release = code_of("480f37d7", tmp_path)
    with ExitStack() as stack:
        with code_in(release):
            nodes = stack.enter_context(growing(3, room=3, settings_module="demo_site.settings"))
            manage(nodes, "a", "raft_config", "set", "SALE", "on")
            manage(nodes, "a", "raft_config", "set", "SALE_PERCENT", "15", "--when", "staff", "83")
        deploy(nodes, "b")
        if nodes.wait_for_leader() == "b":
            nodes.do("b", "raft_transfer", "a", "--yes")
        use_the_additions(nodes, release, str(tmp_path / "backup"))
        for node_id in "ca":
            deploy(nodes, node_id)

        with code_in(release):
            for node_id in "abc":
                deploy(nodes, node_id)
            for name in FLAGS:
                manage(nodes, "c", "raft_config", "resume", name)
            wait_until_all_nodes_have(nodes, off=False)
            manage(nodes, "b", "raft_verify")
        wait_for(nodes.are_level)
        check_invariants(nodes, "abc")
        assert [rows(nodes, node_id, HALTED) for node_id in "abc"] == [[("",)]] * 3
        assert "constance" not in nodes.do("b", "migrate", WITH_IMPORT)  # 1.0.0 kept the record

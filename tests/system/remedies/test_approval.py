"""A change waits for a second person, on nodes with their own users."""

from __future__ import annotations

import re

import pytest

from benchmarks.nodes import wait_for
from tests.system.e2e.growing import Cluster

from .operator import REAL_NODES, Operator, await_finding
from .test_declarations import declaring
from .user import PATIENT, await_stored, change, deploy, refused, show

pytestmark = REAL_NODES

USERS = (
    "from django.contrib.auth.models import User;"
    "[User.objects.create_superuser(name) for name in ('eve', 'max')]"
)


def request(nodes: Cluster, value: int) -> str:
    words = ("set", f"FEE={value}", "--user=eve", "--comment=Costs rose")
    return re.findall(r"this is request (\d+) now", refused(nodes, *words, *PATIENT))[0]


@pytest.mark.follows("other-approvals", "The setting needs an", "The request cannot be approved")
def test_request_is_filed_on_one_node_and_approved_on_another(nodes: Cluster) -> None:
    for node_id in "ab":
        nodes.do(node_id, "shell", "-c", USERS)
    deploy(nodes, "a", declaring(FEE="5, approval=True"))
    await_finding(nodes, "a", "other-approvals")
    deploy(nodes, "bc", declaring(FEE="5, approval=True"))
    wait_for(
        lambda: all(finding["code"] != "other-approvals" for finding in Operator(nodes).wrong("a"))
    )

    assert "needs the approval of a second person" in refused(nodes, "set", "FEE=6")
    first = request(nodes, 6)
    assert "is your own" in refused(nodes, "approve", first, "--user=eve", *PATIENT, on="b")
    change(nodes, "set", "FEE=4", "--without-approval=Incident 7")
    assert "is out of date" in refused(nodes, "approve", first, "--user=max", *PATIENT, on="b")
    change(nodes, "withdraw", first, "--user=eve")
    second = request(nodes, 6)
    assert "FEE: 4 -> 6" in show(nodes, "requests")
    change(nodes, "approve", second, "--user=max", on="b")
    await_stored(nodes, FEE=6)

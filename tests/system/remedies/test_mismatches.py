"""One node differs from the others: in its settings, its secrets, its release or its clock."""

from __future__ import annotations

import pytest

from benchmarks.nodes import wait_for
from demo_site import processes
from tests.system.e2e.growing import Cluster

from .network import (
    await_health,
    change,
    led_by,
    logging,
    see,
    type_until_done,
)
from .operator import REAL_NODES, edit_settings

pytestmark = REAL_NODES

NEW_SECRET = "a new secret, which is long enough for every check of it"
WITHOUT_URLS = """
import sys, types
ROOT_URLCONF = "no_urls"
sys.modules[ROOT_URLCONF] = types.ModuleType(ROOT_URLCONF)
sys.modules[ROOT_URLCONF].urlpatterns = []
"""
OTHER_RELEASE = """
from raft_config.core import encoding
dump_json = encoding.dump_json
encoding.dump_json = lambda found: dump_json(found).replace('"term"', '"epoch"')
"""


def configure(nodes: Cluster, node_id: str, source: str = "") -> None:
    edit_settings(nodes, node_id, source)
    nodes.deploy(node_id)


def configure_web_server(nodes: Cluster, node_id: str, source: str = "") -> None:
    edit_settings(nodes, node_id, source)
    nodes.stop(node_id, processes.WEB)
    nodes.start_one(node_id, processes.WEB)


@pytest.mark.follows("node-refuses", "`status 400, unsigned`", "`status 404, unsigned`")
@pytest.mark.parametrize(
    ("mistake", "words"),
    [
        ("ALLOWED_HOSTS = ['shop.example.com']", ("status 400, unsigned", "ALLOWED_HOSTS")),
        (WITHOUT_URLS, ("status 404, unsigned", "include raft_config.urls")),
    ],
    ids=["hosts", "urls"],
)
def test_node_catches_up_once_django_passes_its_messages_on(
    shared: Cluster, mistake: str, words: tuple[str, str]
) -> None:
    configure_web_server(shared, "c", mistake)
    see(shared, "a", "node-refuses", *words)
    value = change(shared)
    configure_web_server(shared, "c")
    await_health(shared, value)


@pytest.mark.follows("`status 404, unsigned`")
def test_mistyped_url_of_a_member_is_corrected_with_set_url(shared: Cluster) -> None:
    url = shared.cluster.node("c").raft_url
    with led_by(shared, "a"):
        type_until_done(shared, "a", "raft_members", "set-url", "c", f"{url}s", "--yes", "--force")
        see(shared, "a", "node-refuses", "status 404, unsigned")
        value = change(shared)
        type_until_done(shared, "a", "raft_members", "set-url", "c", url, "--yes")
    await_health(shared, value)


@pytest.mark.follows("`status 500`")
def test_log_of_a_failing_web_server_names_the_cause(shared: Cluster) -> None:
    configure_web_server(shared, "c", "ROOT_URLCONF = 'mistyped'")
    see(shared, "a", "node-silent", "status 500", "Check the logs of that web server")
    log = shared.cluster.node("c").log_folder / "web.log"
    assert "No module named 'mistyped'" in log.read_text()
    value = change(shared)
    configure_web_server(shared, "c")
    await_health(shared, value)


@pytest.mark.follows("A URL leads to the wrong node")
def test_node_catches_up_once_it_has_the_cluster_id_of_the_others(shared: Cluster) -> None:
    configure(shared, "c", "RAFT_CONFIG['CLUSTER_ID'] = 'staging'")
    see(shared, "a", "node-refuses", "Node 'c' belongs to cluster 'staging'")
    value = change(shared)
    configure(shared, "c")
    await_health(shared, value)


@pytest.mark.follows("A signed message is not what this release expects")
def test_node_catches_up_once_it_runs_the_same_release(shared: Cluster) -> None:
    """All releases understand each other so far, so a patch renames a field."""
    configure(shared, "c", OTHER_RELEASE)
    see(shared, "a", "node-refuses", "Node c sent a reply that this release cannot read")
    value = change(shared)
    configure(shared, "c")
    await_health(shared, value)


@pytest.mark.follows("refused-by-members", "`status 401, unsigned`")
def test_node_catches_up_once_it_has_the_secret_of_the_others(shared: Cluster) -> None:
    shared.give_secrets("c", "a secret that no other node has ever been given")
    see(shared, "c", "refused-by-members", "(a, b)")
    see(shared, "c", "node-refuses", "status 401, unsigned", "Compare SECRETS")
    value = change(shared)
    shared.give_secrets("c", *secrets_of(shared, "a"))
    await_health(shared, value)


def secrets_of(nodes: Cluster, node_id: str) -> tuple[str, ...]:
    return dict(nodes.cluster.secrets).get(node_id, (nodes.cluster.secret,))


@pytest.mark.follows("other-secrets")
def test_warning_about_secrets_ends_when_all_have_the_same_list(shared: Cluster) -> None:
    both = (*secrets_of(shared, "a"), NEW_SECRET)
    shared.give_secrets("c", *both)
    see(shared, "a", "other-secrets", "node c")
    value = change(shared, "c")
    for node_id in "ab":
        shared.give_secrets(node_id, *both)
    await_health(shared, value)


@pytest.mark.follows("The [secret]")
@pytest.mark.parametrize("ahead", ["c", "ab"])
def test_node_whose_term_is_far_from_the_leaders_joins_again(shared: Cluster, ahead: str) -> None:
    """The terms are raised within the nodes' own processes: no false message is sent."""
    with logging(shared, "abc", "have terms that no election explains"):
        for node_id in "abc":
            shared.kill(node_id)
        for node_id in ahead:
            sender = "a" if node_id == "c" else "c"
            call = "tests.system.remedies.mishaps.raise_term"
            assert "error" not in shared.agents[node_id].ask(
                call=call, arguments={"sender": sender}
            )
        for node_id in "abc":
            shared.start(node_id)
    value = change(shared)

    for node_id in "abc":
        shared.give_secrets(node_id, f"{NEW_SECRET} {ahead}")
    assert value in shared.do("a", "raft_config", "history")
    see(shared, "a", "node-not-heard", "Node c")  # the new secret alone does not bring it back
    type_until_done(shared, "a", "raft_members", "remove", "c", "--yes")
    url = shared.cluster.node("a").raft_url
    type_until_done(shared, "c", "raft_recover", "--join", url, "--confirm", "forget c")
    await_health(shared, value)
    wait_for(lambda: "learner" not in shared.do("a", "raft_members", "list"))


@pytest.mark.follows("clock-ahead", "clock-behind", "The clocks differ by more than")
def test_clock_can_be_corrected_while_the_node_runs(shared: Cluster) -> None:
    """Only the processes of the node have the wrong time, and a file stands in for NTP."""
    clock = shared.cluster.node("c").folder / "clock"

    def set_clock(seconds: int) -> None:
        clock.with_suffix(".new").write_text(str(seconds))
        clock.with_suffix(".new").replace(clock)

    set_clock(0)
    configure(
        shared, "c", "from tests.system.faults.following import follow\nfollow(DATA_DIR / 'clock')"
    )
    for seconds, code, words in [
        (15, "clock-ahead", "The clock of node c"),
        (-15, "clock-behind", "The clock of node c"),
        (3600, "node-refuses", "Synchronise both with NTP"),
        (-3600, "node-refuses", "Synchronise both with NTP"),
    ]:
        set_clock(seconds)
        for node_id in "ac":
            see(shared, node_id, code, words)
        value = change(shared)
        set_clock(0)
        await_health(shared, value)

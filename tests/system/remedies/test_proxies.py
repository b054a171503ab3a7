"""The proxy in front of a node refuses, misdirects, changes or repeats its messages."""

from __future__ import annotations

import re

import pytest

from benchmarks.nodes import wait_for
from demo_site.cluster import HOST
from raft_config.management.cli.terminal import Exit
from tests.support.releases import ROOT

from .network import (
    BEHIND_NGINX,
    Servers,
    await_health,
    change,
    led_by,
    logging,
    see,
)

pytestmark = BEHIND_NGINX


def correct_the_proxy(servers: Servers) -> None:
    """Node c gets the file of the manual, and catches up on a change that it has missed."""
    value = change(servers)
    servers.proxies["c"].reload()
    await_health(servers, value)


@pytest.mark.follows("`status 403, unsigned`")
def test_node_catches_up_once_its_proxy_allows_the_others(servers: Servers) -> None:
    servers.proxies["c"].reload(("allow 127.0.0.1;", ""))
    see(servers, "a", "node-refuses", "status 403, unsigned", "addresses that its proxy allows")
    correct_the_proxy(servers)


@pytest.mark.follows("`status 403, unsigned`")
def test_node_catches_up_once_its_proxy_asks_nodes_for_no_password(servers: Servers) -> None:
    proxy, login = servers.proxies["c"], "auth_basic staging; auth_basic_user_file users;"
    proxy.add(login)
    assert "SECRETS" not in see(servers, "a", "node-refuses", "status 401", "asks for a login")
    value = change(servers)
    proxy.reload(("16m;", f"16m; {login}"), ("deny all;", "deny all; auth_basic off;"))
    await_health(servers, value)
    proxy.reload()


@pytest.mark.follows("`status 413`")
@pytest.mark.follows("node-stuck")
def test_large_change_arrives_once_the_proxy_accepts_it(servers: Servers) -> None:
    with led_by(servers, "a"):
        proxy = servers.proxies["c"]
        proxy.stop()  # after a reload, the old limit would apply for another moment
        proxy.start(("16m", "8k"))
        with logging(servers, "a", "status 413"):
            value = change(servers, length=20_000)
        assert servers.agents["c"].ask()["value"] != value
        for node_id in "abc":
            see(servers, node_id, "node-stuck", "Node c", "the log of node a")
        proxy.reload()
    await_health(servers, value)


@pytest.mark.follows("A URL leads to the wrong node")
def test_node_catches_up_once_its_url_leads_to_it(servers: Servers) -> None:
    b, c = (servers.cluster.node(node_id).port for node_id in "bc")
    servers.proxies["c"].reload((f":{c};", f":{b};"))
    see(servers, "a", "node-refuses", "Node 'b' answered at the URL of node 'c'")
    correct_the_proxy(servers)


@pytest.mark.follows("Something changes or repeats messages")
@pytest.mark.parametrize(
    ("line", "words"),
    [
        ('proxy_set_header Signature "";', "The Signature header is missing"),
        ("proxy_set_header Raft-Cluster shop;", "a signature that does not match"),
        ("proxy_hide_header Signature;", "whether a proxy removes the Signature headers"),
        ("sub_filter_types *; sub_filter '{' '{ ';", "The body is not the one that node 'c'"),
    ],
)
def test_node_catches_up_once_its_proxy_changes_nothing(
    servers: Servers, line: str, words: str
) -> None:
    servers.proxies["c"].add(line)
    assert "SECRETS" not in see(servers, "a", "node-refuses", words)
    correct_the_proxy(servers)


def test_change_that_the_proxy_repeats_is_not_reported_as_refused(servers: Servers) -> None:
    """A middleware loses the reply to a change, as a web server can; nginx then tries again."""
    proxy = servers.proxies["c"]
    web = f"{HOST}:{proxy.node.port}"
    servers.configure("c", "MIDDLEWARE.insert(0, 'tests.system.remedies.mishaps.lose_replies')")
    proxy.stop()
    proxy.start(
        (f"http://{web};", "http://web; proxy_next_upstream http_502 non_idempotent;"),
        ("server {", "upstream web {" + f"server {web} max_fails=0;" * 2 + "}\nserver {"),
    )
    await_health(servers, change(servers, "c"))
    with led_by(servers, "c"):
        said = servers.manage("a", "raft_config", "set", "SHOP_NAME=twice")
        assert said.returncode == Exit.OUTCOME_UNKNOWN, said.stderr
        wait_for(lambda: servers.agents["a"].ask()["value"] == "twice")
        proxy.reload()
    servers.configure("c")
    await_health(servers, "twice")


@pytest.mark.follows("`status 404, unsigned`")
def test_redirect_ends_once_django_knows_that_the_proxy_speaks_https(servers: Servers) -> None:
    servers.proxies["c"].reload(("proxy_set_header X-Forwarded-Proto $scheme;", ""))
    servers.configure(
        "c",
        "SECURE_SSL_REDIRECT = True\nSECURE_PROXY_SSL_HEADER = 'HTTP_X_FORWARDED_PROTO', 'https'",
    )
    see(servers, "a", "node-refuses", "status 301", "It redirects")
    correct_the_proxy(servers)


def test_location_for_a_second_web_server_gets_the_messages(servers: Servers) -> None:
    """In place of that server, nginx answers with a status of its own."""
    page = (ROOT / "docs/cluster/deployment.md").read_text()
    (location,) = re.findall(r"`(location .*?/raft/rpc/)`", page)
    servers.proxies["c"].add(f"{location} {{ return 418; }}")
    see(servers, "a", "node-refuses", "status 418")
    correct_the_proxy(servers)

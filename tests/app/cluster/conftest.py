"""A node among peers that answer as a test says, as the node of this process."""

import sys

import pytest

from raft_config.core import messages
from raft_config.node.copies import CopyCheck

from ...support.peers import (
    SECRETS,
    URLS,
    Clock,
    Peers,
    adopt,
    append,
    elect,
    make_node,
    receive_apart,
)
from ..cli.conftest import Stdin
from .sites import REAL, Sites, make_empty_database


@pytest.fixture
def raft_settings(tmp_path, transactional_db, set_raft_config, settings):
    config = {
        "NODE_ID": "a",
        "PEERS": URLS,
        "SECRETS": SECRETS,
        "VERSION_FILE": str(tmp_path / "version"),
        "WRITE_TIMEOUT_SECONDS": 4.0,
    }
    # Peers that answer in this process have addresses as of other machines.
    settings.SILENCED_SYSTEM_CHECKS = ["raft_config.W021"]
    set_raft_config(config)
    return config


@pytest.fixture
def peers(monkeypatch):
    # Their logs never grow, so the doctor would wait in vain for one that is behind.
    monkeypatch.setattr("raft_config.cluster.report.doctor.STUCK_SECONDS", 0.05)
    return Peers()


@pytest.fixture
def node(raft_settings, peers):
    """It has not heard of anybody."""
    found = adopt(make_node(peers, clock=Clock()))
    yield found
    found.close()


@pytest.fixture
def leader(node):
    elect(node)
    return node


@pytest.fixture
def terminal(monkeypatch):
    """A function that says what a person types, one line per question."""

    def types(*answers):
        lines = "".join(f"{answer}\n" for answer in answers)
        monkeypatch.setattr(sys, "stdin", Stdin(lines, is_terminal=True))

    return types


@pytest.fixture(scope="session")
def empty_database(tmp_path_factory, django_db_blocker):
    path = tmp_path_factory.mktemp("empty") / "db.sqlite3"
    with django_db_blocker.unblock():
        make_empty_database(path)
    return path


@pytest.fixture
def sites(tmp_path, empty_database, monkeypatch, django_db_blocker):
    """The one server, a, with a value."""
    with django_db_blocker.unblock():
        sites = Sites(tmp_path, empty_database, monkeypatch)
        sites.start("a", {})
        sites.set("a", REAL)
        yield sites
        sites.close()


def newcomer(peers, node_id="d", **more):
    """A node that waits to be let in."""
    peers.facts[node_id] = {"is_newcomer": True, "incarnation": f"life of {node_id}", **more}


def become_a_copy(node, peers):
    """The node's database is new to this process, and the original answers at its URL."""
    node.storage.created = ""
    node.copies = CopyCheck(node.config, node.storage, peers, node.monotonic)
    peers.answers["ping"] = lambda **_: {"term": 1, "marks": "those of the original"}


def let_take_over(node, peers, successor="b"):
    """A peer that is told to campaign wins."""
    send = peers.send

    def answer(envelope, base_url):
        reply = send(envelope, base_url)
        if isinstance(envelope.message, messages.TimeoutNow):
            term = envelope.message.term + 1
            receive_apart(node, append(term), successor)
        return reply

    peers.send = answer

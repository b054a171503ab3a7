"""A single node whose messages a test sends itself, with `send` or `look`."""

from __future__ import annotations

from dataclasses import replace

import django
import pytest

from raft_config.cluster.report import overview
from raft_config.conf.targets import KINDS
from raft_config.node.node import get_node
from raft_config.notify import sender as sending
from raft_config.schema import Setting

from .receivers import mail_server, web_server

SETTINGS = {
    "LIMIT": Setting(20, group="Shop"),
    "NOTE": Setting("", type="text", group="Shop"),
    "NEW_CART": Setting(default=False, group="Shop"),
    "FEE": Setting(1, group="Payment"),
    "KEY": Setting("sk_default", secret=True, group="Payment"),
}


@pytest.fixture(autouse=True)
def _own_sender(monkeypatch):
    monkeypatch.setenv("no_proxy", "*")
    monkeypatch.setattr(sending, "sender", sending.Sender())
    unpaced = {key: replace(kind, interval_seconds=0) for key, kind in KINDS.items()}
    monkeypatch.setattr(sending, "KINDS", unpaced)
    yield
    finish()


@pytest.fixture
def configure(settings, set_raft_config, tmp_path, transactional_db):
    def configure(*targets, declared=SETTINGS):
        set_raft_config(
            NODE_ID="a",
            CLUSTER_ID="shop",
            SETTINGS=declared,
            ENCRYPTION_KEYS=["for the tests only, and long enough for that"],
            VERSION_FILE=str(tmp_path / "version"),
            NOTIFY=list(targets),
        )
        return get_node()

    settings.TIME_ZONE = "UTC"
    return configure


@pytest.fixture
def hook(configure):
    """The one target of the node."""
    with web_server() as server:
        configure(server.target)
        yield server


@pytest.fixture
def mailbox(settings, monkeypatch):
    for module in ("message", "backends.smtp"):  # or Django looks up the machine's name
        monkeypatch.setattr(f"django.core.mail.{module}.DNS_NAME._fqdn", "localhost", raising=False)
    with mail_server() as box:
        backend = "django.core.mail.backends.smtp.EmailBackend"
        if django.VERSION >= (6, 1):
            options = {"host": "127.0.0.1", "port": box.port}
            settings.MAILERS = {"default": {"BACKEND": backend, "OPTIONS": options}}
        else:
            settings.EMAIL_BACKEND = backend
            settings.EMAIL_HOST, settings.EMAIL_PORT = "127.0.0.1", box.port
        yield box


def send():
    node = get_node()
    for target in node.config.notify:
        sending.send_waiting(node, target)


def codes():
    return [finding.code for finding in overview.read().findings]


def finish(sender=None):
    for thread in (sender or sending.sender)._threads.values():
        thread.join(60)


def poll():
    """As a process of the site that has just started."""
    sender = sending.Sender()
    sender.poll()
    finish(sender)

"""What the user of a real node does: type `raft_config`, use the admin, and check the result."""

from __future__ import annotations

import html
import json
import os
import pty
import re
import select
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import requests

from benchmarks.nodes import wait_for
from tests.support.html_forms import read_form
from tests.system.e2e.growing import MANAGE, Cluster

from .operator import edit_settings, refusal

EDIT = "raft_config/storedvalue/edit/?name=SHOP_NAME"
PATIENT = ("--timeout", "45")
"""On a busy machine, an election may come between any two commands."""


def change(nodes: Cluster, *words: str, on: str = "a") -> str:
    """Run an action of `raft_config` that writes, and return what it prints."""
    return nodes.do(on, "raft_config", *words, *PATIENT)


def show(nodes: Cluster, *words: str, on: str = "a") -> str:
    """The same for an action that only reads."""
    return nodes.do(on, "raft_config", *words).strip()


def refused(nodes: Cluster, *words: str, on: str = "a") -> str:
    return refusal(nodes, on, "raft_config", *words)


def stored(nodes: Cluster, node_id: str = "a") -> dict[str, Any]:
    """The settings in the database of a node, as JSON values."""
    found = nodes.agents[node_id].ask()["values"]
    return {name: json.loads(text)["value"] for name, (text, _) in found.items() if name.isupper()}


def await_stored(nodes: Cluster, **values: object) -> None:
    wait_for(
        lambda: all(values.items() <= stored(nodes, node_id).items() for node_id in nodes.agents)
    )


def value_of(name: str) -> object:
    """Called in a node."""
    from raft_config import config  # noqa: PLC0415 - needs the node's settings

    return config[name]


def read(nodes: Cluster, name: str, on: str = "a") -> object:
    """What the project's code reads, in a process that runs since the last deploy."""
    return nodes.agents[on].ask(call=f"{__name__}.value_of", arguments={"name": name})["result"]


def deploy(nodes: Cluster, node_ids: str, source: str) -> None:
    for node_id in node_ids:
        edit_settings(nodes, node_id, source)
        nodes.deploy(node_id)
        nodes.agents[node_id].ask()  # it has read the settings, so they may be edited again


def _start(
    nodes: Cluster, words: tuple[str, ...], stdin: int, **variables: str
) -> subprocess.Popen[str]:
    node = nodes.cluster.node("a")
    return subprocess.Popen(  # noqa: S603 - our own command
        [sys.executable, MANAGE, *words],
        cwd=node.folder,
        env={**os.environ, **nodes.cluster.environment(node), **variables},
        stdin=stdin,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        start_new_session=True,  # or getpass would ask at the terminal that runs the tests
    )


def piped(nodes: Cluster, text: str, *words: str, **variables: str) -> tuple[int, str]:
    """The exit code and the output of a command on node a, which gets `text` from a pipe."""
    with _start(nodes, words, subprocess.PIPE, **variables) as process:
        output, _ = process.communicate(text, timeout=90)
    return process.returncode, output


def typed(nodes: Cluster, text: str, *words: str) -> tuple[int, str]:
    """The same at a terminal, where `text` is typed after the question."""
    keyboard, terminal = pty.openpty()
    with _start(nodes, words, terminal) as process:
        try:
            select.select([process.stdout], [], [], 60)
            os.write(keyboard, text.encode())
            output, _ = process.communicate(timeout=90)
        finally:
            process.kill()
            os.close(keyboard)
            os.close(terminal)
    return process.returncode, output


class Browser:
    """Opens pages of a node's admin, and sends their forms."""

    def __init__(self, session: requests.Session, site_url: str) -> None:
        self.session = session
        self.site_url = site_url

    def is_served(self) -> bool:
        try:
            return self.open("login/").ok
        except requests.ConnectionError:
            return False

    def log_in(self, username: str = "admin") -> None:
        self.send(self.open("login/?next=/admin/"), {"username": username, "password": "admin"})

    def open(self, path: str) -> requests.Response:
        return self.session.get(f"{self.site_url}admin/{path}", timeout=60)

    def send(
        self, page: requests.Response, changes: dict[str, str] | None = None
    ) -> requests.Response:
        return self.session.post(page.url, read_form(page.text) | (changes or {}), timeout=60)


@contextmanager
def logged_in(nodes: Cluster, node_id: str = "a", username: str = "admin") -> Iterator[Browser]:
    with requests.Session() as session:
        session.trust_env = False
        session.headers["Connection"] = "close"
        browser = Browser(session, nodes.cluster.node(node_id).site_url)
        wait_for(browser.is_served)
        browser.log_in(username)
        yield browser


def text_of(page: requests.Response) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", page.text)).split())

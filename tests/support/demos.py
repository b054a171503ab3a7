"""A running demo, as its terminal and its pages show it."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import pytest
import requests

from .html_forms import read_form

ROOT = Path(__file__).resolve().parents[2]
EDITOR = "admin/raft_config/storedvalue/edit/"
PATIENCE_SECONDS = 60
"""For a request to a busy machine: a login alone takes a second of its CPU."""


def demo_environment(data_dir, **variables):
    inherited = {
        name: os.environ[name] for name in ("PATH", "HOME", "TMPDIR") if name in os.environ
    }
    return {**inherited, "DATA_DIR": str(data_dir), **variables}


def run_demo(data_dir, *arguments, **variables):
    return subprocess.run(  # noqa: S603 - our own command line
        [sys.executable, "-m", "demo_site", *arguments],
        cwd=ROOT,
        env=demo_environment(data_dir, **variables),
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )


class Demo:
    """Three nodes, or as many as NODES says, to be stopped."""

    def __init__(self, data_dir, port, output, **variables):
        self.data_dir = data_dir
        self.port = port
        self.output = output
        with output.open("wb") as terminal:
            self.process = subprocess.Popen(
                [sys.executable, "-m", "demo_site"],
                cwd=ROOT,
                env=demo_environment(data_dir, PORT=str(port), **variables),
                stdout=terminal,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )

    def url(self, node_id):
        return f"http://127.0.0.1:{self.port + 'abc'.index(node_id)}/"

    def text(self):
        return self.output.read_text()

    def wait_for(self, what, condition, seconds=30):
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            if found := condition():
                return found
            if self.process.poll() is not None:
                break
            time.sleep(0.02)
        pytest.fail(f"No {what}. The terminal shows:\n{self.text()}")

    def groups(self, node_id):
        """The process groups of a node, from the table."""
        row = re.search(rf"^{node_id}  .* (\d+) +(\d+)$", self.text(), re.MULTILINE)
        return [int(row[1]), int(row[2])]

    def status(self, node_id):
        try:
            return requests.get(f"{self.url(node_id)}node.json", timeout=2).json()
        except (requests.RequestException, ValueError):
            return {}

    def shows(self, node_id, text, language="en"):
        headers = {"Accept-Language": language}
        with suppress(requests.RequestException):
            return text in requests.get(self.url(node_id), headers=headers, timeout=30).text
        return False

    def save(self, node_id, **values):
        """Log in and press Save, as a browser would."""
        browser = requests.Session()
        page = f"{self.url(node_id)}{EDITOR}?group=Look"
        login = browser.get(page, timeout=PATIENCE_SECONDS)
        data = read_form(login.text) | {"username": "admin", "password": "admin"}
        form = browser.post(
            login.url, data, headers={"Referer": login.url}, timeout=PATIENCE_SECONDS
        )
        data = read_form(form.text) | {f"value-{name}": value for name, value in values.items()}
        return browser.post(page, data, headers={"Referer": page}, timeout=PATIENCE_SECONDS)

    def wait_until_ready(self):
        self.wait_for("table", lambda: "Log in to any admin" in self.text(), seconds=60)

    def wait_for_first_values(self):
        """A form that was loaded before they arrive is saved with a conflict."""
        banner = "Jeden Morgen frisches Brot."
        self.wait_for(
            "German banner", lambda: all(self.shows(node_id, banner, "de") for node_id in "abc")
        )

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        return self.process.wait(20)

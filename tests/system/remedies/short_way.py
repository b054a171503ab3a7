"""Machines that are set up in "the short way" of three-servers.md, and a visitor of them."""

from __future__ import annotations

import json
import re
import shlex
import shutil
import subprocess
import sys
import threading
from contextlib import ExitStack
from http import HTTPStatus
from pathlib import Path

import requests

from benchmarks.nodes import free_ports
from tests.system.installed.site import (
    HOST,
    ON_A_BUSY_MACHINE,
    ROOT,
    Site,
    answers,
    blocks,
    eventually,
)

(FIVE_LINES,) = blocks("docs/cluster/three-servers.md", "The short way", "python")
SECRET = "the-secret-of-all-machines-and-long-enough"
DEFAULT = 20
DECLARED = f"""
from raft_config.schema import Setting

INSTALLED_APPS += ["raft_config"]
ALLOWED_HOSTS = ["{HOST}"]
RAFT_CONFIG = {{"SETTINGS": {{"MAX_ITEMS": Setting({DEFAULT})}}}}
{ON_A_BUSY_MACHINE}"""
PAGE = """
from django.http import HttpResponse
from raft_config import config

urlpatterns.append(path("", lambda request: HttpResponse(str(config.MAX_ITEMS))))
"""
WEB, DRIVER = "web", "driver"


class Machine(Site):
    """A copy of the project, with its own `default` database, variables and processes."""

    def __init__(self, project: Path, folder: Path, port: int) -> None:
        shutil.copytree(project, folder)
        super().__init__(Path(sys.executable), folder, {"PYTHONPATH": str(ROOT)})
        self.port = port
        self.url = f"http://{HOST}:{port}/raft"
        self._running = {WEB: ExitStack(), DRIVER: ExitStack()}

    def set_variables(self, **variables: str) -> None:
        """Replace all that begin with RAFT_. Running processes keep theirs."""
        others = {name: text for name, text in self.environment.items() if name[:5] != "RAFT_"}
        self.environment = others | {f"RAFT_{name}": text for name, text in variables.items()}

    def start(self, *kinds: str) -> None:
        bind = f"{HOST}:{self.port}"
        commands = {
            WEB: ("-m", "gunicorn", "--bind", bind, "--threads", "16", "mysite.wsgi"),
            DRIVER: ("manage.py", "raft_node"),
        }
        for kind in kinds or (WEB, DRIVER):
            self._running[kind].enter_context(self.running(*commands[kind]))
            if kind == WEB:
                eventually(lambda: answers(f"http://{bind}/"), "The web server does not start.")

    def stop(self, *kinds: str) -> None:
        for kind in kinds or (DRIVER, WEB):
            self._running[kind].close()

    def restart(self) -> None:
        self.stop()
        self.start()

    def attempt(self, command: str) -> subprocess.CompletedProcess[str]:
        return self.run_process([self.python, "manage.py", *shlex.split(command)], code=None)

    def type(self, command: str) -> str:
        """Run a command of `manage.py`, which must succeed; return all that it prints."""
        ended = self.attempt(command)
        assert ended.returncode == 0, f"{command}\n{ended.stdout}{ended.stderr}"
        return ended.stdout + ended.stderr

    def await_status(self, text: str) -> None:
        def shows_it() -> bool:
            ended = self.attempt("raft_status")
            shown.append(ended.stdout + ended.stderr)
            return ended.returncode == 0 and text in ended.stdout

        shown: list[str] = []
        try:
            eventually(shows_it, "")
        except AssertionError:
            raise AssertionError(f"No {text!r}, but:\n{shown[-1]}") from None

    def advice(self) -> list[dict[str, str]]:
        """The findings of the doctor that have a remedy, without those of a busy machine."""
        found = json.loads(self.attempt("raft_doctor --json").stdout)["findings"]
        return [row for row in found if row["level"] != "ok" and row["code"] != "driver-late"]

    def await_first_advice(self, code: str) -> dict[str, str]:
        seen: list[object] = []

        def first() -> dict[str, str] | None:
            seen[:] = found = self.advice()
            return found[0] if found and found[0]["code"] == code else None

        try:
            return eventually(first, "")
        except AssertionError:
            raise AssertionError(f"The first finding is not {code}: {seen}") from None

    def remove_database(self) -> None:
        for path in self.folder.glob("raft.sqlite3*"):
            path.unlink()


class Shop:
    """Machines a to e, a load balancer in front of some, and a visitor who never rests."""

    def __init__(self, project: Path, folder: Path) -> None:
        first = free_ports(5)
        self.machines = {
            name: Machine(project, folder / name, port) for port, name in enumerate("abcde", first)
        }
        self.in_service = ""
        """The machines that the load balancer sends visitors to, while they are healthy."""
        self.value = DEFAULT
        self.seen: dict[str, str] = {}
        """The last page of each machine."""
        self.wrong_pages: list[str] = []
        self.outages = 0
        """How often no machine had a page."""
        self._ends = threading.Event()
        self._visitor = threading.Thread(target=self._visit)
        self._visitor.start()

    def __iter__(self):
        return iter(self.machines.values())

    def close(self) -> None:
        self._ends.set()
        self._visitor.join()
        with ExitStack() as stopping:
            for machine in self:
                stopping.callback(machine.stop)

    def _visit(self) -> None:
        while not self._ends.wait(0.05):
            names = self.in_service
            pages = [name for name in names if self._load_page(name)]
            self.outages += bool(names) and not pages

    def _load_page(self, name: str) -> bool:
        machine = self.machines[name]
        try:
            # A server without the variables has no health check: it answers 404.
            health = requests.get(f"{machine.url}/health/values", timeout=60)
            if health.status_code == HTTPStatus.SERVICE_UNAVAILABLE:
                return False
            page = requests.get(f"http://{HOST}:{machine.port}/", timeout=60)
        except requests.ConnectionError:
            return False
        if not page.ok or page.text == str(DEFAULT):
            self.wrong_pages.append(f"{name}: {page.status_code} {page.text[:200]}")
        self.seen[name] = page.text
        return True

    def peers(self, names: str) -> str:
        return ",".join(f"{name}={self.machines[name].url}" for name in names)

    def set_up(self, name: str, peers: str = "abc", **variables: str) -> Machine:
        """Add the five lines, and set the three variables."""
        machine = self.machines[name]
        if FIVE_LINES not in (machine.folder / "mysite" / "settings.py").read_text():
            machine.append("settings.py", FIVE_LINES)
        usual = {"NODE_ID": name, "PEERS": self.peers(peers), "SECRET": SECRET}
        machine.set_variables(**usual | variables)
        return machine

    def install(self, name: str, peers: str = "abc", **variables: str) -> Machine:
        machine = self.set_up(name, peers, **variables)
        machine.type("migrate --database raft_config")
        machine.start()
        return machine

    def change(self, name: str) -> None:
        """Give the setting a value that it never had."""
        self.value += 1
        command = f"raft_config set MAX_ITEMS={self.value}"
        eventually(lambda: self.machines[name].attempt(command).returncode == 0, command)

    def await_pages(self, names: str, value: int | None = None) -> None:
        """Send the visitor to these machines, and wait until each shows the latest value."""
        self.seen, self.in_service = {}, names
        expected = str(value or self.value)
        eventually(
            lambda: all(self.seen.get(name) == expected for name in names),
            f"Not all of {names} show {expected}.",
        )

    def commands(self, heading: str, page: str = "cluster/operations.md") -> list[str]:
        """What a section of a page says to type, with the URLs of these machines."""
        text = (ROOT / "docs" / page).read_text("utf-8")
        section = text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
        section = re.sub(r"http://(\w).test/raft", lambda url: self.machines[url[1]].url, section)
        return re.findall(r"(?:^\$ |`)manage\.py ([^`\n]+)", section, re.MULTILINE)


def make_project(folder: Path) -> Path:
    """What `startproject` makes, with raft_config, a page, and a migrated `default` database."""
    site = Site.start(Path(sys.executable), folder)
    site.environment["PYTHONPATH"] = str(ROOT)
    site.append("settings.py", DECLARED)
    site.append("urls.py", PAGE)
    site.manage("migrate")
    return folder

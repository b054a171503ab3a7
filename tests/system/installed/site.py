"""A project that knows nothing of this repository: made by Django, changed as the pages say."""

from __future__ import annotations

import doctest
import os
import re
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TypeVar

import requests

from ...support.project_folder import ProjectFolder

T = TypeVar("T")

ROOT = Path(__file__).resolve().parents[3]
FENCED = re.compile(r"^```([\w+]+)\n(.*?)^```", re.MULTILINE | re.DOTALL)
HOST = "127.0.0.1"
PATIENCE_SECONDS = 90.0
"""Three nodes start from nothing, on a machine that is busy with others."""
ON_A_BUSY_MACHINE = """
RAFT_CONFIG |= {"ELECTION_TIMEOUT_SECONDS": 2, "WRITE_TIMEOUT_SECONDS": 20}
"""


def blocks(page: str, heading: str, language: str) -> list[str]:
    """The fenced blocks of one section of a page, in their order."""
    _, _, rest = (ROOT / page).read_text(encoding="utf-8").partition(f"\n## {heading}\n")
    section, _, _ = rest.partition("\n## ")
    return [text for found, text in FENCED.findall(section) if found == language]


def follow(block: str, folder: Path, environment: dict[str, str]) -> None:
    """Run each command of a console block; it must print what the page shows (`...`: anything)."""
    for example in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]:
        command, _, expected = example.partition("\n")
        ended = subprocess.run(  # noqa: S603 - our own page
            ["bash", "-c", command],  # noqa: S607
            cwd=folder,
            env=environment | {"PYTHONWARNINGS": "error"},
            capture_output=True,
            text=True,
            timeout=PATIENCE_SECONDS,
            check=False,
        )
        assert ended.returncode == 0, f"$ {command}\n{ended.stdout}{ended.stderr}"
        same = doctest.OutputChecker().check_output(expected, ended.stdout, doctest.ELLIPSIS)
        assert same or not expected, f"$ {command}\n{ended.stdout}\ninstead of\n{expected}"


def eventually(condition: Callable[[], T], what: str) -> T:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (found := condition()):
        assert time.monotonic() < deadline, what
        time.sleep(0.1)
    return found


def repeat_until_right(step: Callable[[], T]) -> T:
    """Repeat a step that does no harm: a busy machine is reported as a late driver for a while."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        with suppress(AssertionError):
            return step()
    return step()


class Site(ProjectFolder):
    """A project in a folder; `environment` is what its processes find there beside PATH."""

    timeout_seconds = PATIENCE_SECONDS

    def __init__(self, python: Path, folder: Path, environment: dict[str, str]) -> None:
        self.python = python
        # The temporary directory too: what nodes map there is named after the path of their
        # database, but nothing that a test leaves should lie outside of its folder.
        path = f"{python.parent}:{os.environ['PATH']}"
        own = {"PATH": path, "TMPDIR": str(folder), "HOME": str(folder)}
        super().__init__(folder, own | environment)

    @classmethod
    def start(cls, python: Path, folder: Path) -> Site:
        folder.mkdir()
        site = cls(python, folder, {})
        site.run("-m", "django", "startproject", "mysite", ".")
        return site

    def append(self, name: str, block: str) -> None:
        with (self.folder / "mysite" / name).open("a", encoding="utf-8") as file:
            file.write(f"\n{block}")

    def run(self, *words: str, code: int = 0) -> str:
        """What it prints. Warnings are errors, as in the other tests."""
        return self.run_process([self.python, "-W", "error", *words], code=code).stdout

    def manage(self, *words: str, code: int = 0) -> str:
        return self.run("manage.py", *words, code=code)

    def follow(self, block: str) -> None:
        follow(block, self.folder, self.environment)

    def shell(self, code: str) -> str:
        return self.run("manage.py", "shell", "--no-imports", "-c", code)

    @contextmanager
    def running(self, *words: str) -> Iterator[None]:
        """A process for the length of a block."""
        log = self.folder / f"{words[-1].replace('/', '_')}.log"
        process = self.start_process([self.python, *words], log=log, start_new_session=True)
        try:
            yield
            assert process.poll() is None, log.read_text()
        finally:
            stop(process)


def stop(process: subprocess.Popen[bytes]) -> None:
    """Ask it to end; then end what is left of its group."""
    process.terminate()
    try:
        process.wait(20)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def answers(url: str) -> bool:
    """Whether a web server answers, be it with an error."""
    try:
        requests.get(url, timeout=5)
    except requests.RequestException:
        return False
    return True

"""A project as `startproject` makes it, with and without the README's lines."""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent

WITHOUT, WITH_APP = "mysite.settings", "mysite.with_app"

PRODUCTION = 'DEBUG = False\nALLOWED_HOSTS = ["localhost"]\n'
README = """
from raft_config import Setting

INSTALLED_APPS += ["raft_config"]
RAFT_CONFIG = {"SETTINGS": {"MAX_ITEMS": Setting(20, "How many items a page lists")}}
"""


class Project:
    """Its folder, and how Python is run there."""

    def __init__(self, folder: Path, checkout: Path = ROOT) -> None:
        self.folder = folder
        # Modules are compiled once, as after `pip install`, or the compiler would be measured.
        left_out = ("DJANGO_SETTINGS_MODULE", "PYTHONDONTWRITEBYTECODE")
        self._environment = {
            **{name: value for name, value in os.environ.items() if name not in left_out},
            "PYTHONPATH": os.pathsep.join(map(str, (folder, checkout))),
        }

    def start(self, settings: str, *words: str) -> subprocess.Popen[str]:
        """Start Python with these arguments and this settings module."""
        return subprocess.Popen(  # noqa: S603 - our own command
            [sys.executable, *words],
            env={**self._environment, "DJANGO_SETTINGS_MODULE": settings},
            cwd=self.folder,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def run(self, settings: str, *words: str) -> str:
        """The output of such a process. Raises CalledProcessError."""
        with self.start(settings, *words) as process:
            output, _ = process.communicate()
        if process.returncode:
            raise subprocess.CalledProcessError(process.returncode, words)
        return output


@contextmanager
def new_project(checkout: Path = ROOT) -> Iterator[Project]:
    """The project imports raft_config from that checkout. It is deleted after the block."""
    with tempfile.TemporaryDirectory(prefix="raft-config-bench-") as folder:
        project = Project(Path(folder), checkout)
        project.run("", "-m", "django", "startproject", "mysite", ".")
        settings = project.folder / "mysite/settings.py"
        settings.write_text(settings.read_text() + PRODUCTION)
        settings.with_name("with_app.py").write_text(settings.read_text() + README)
        yield project

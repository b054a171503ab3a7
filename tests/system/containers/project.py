"""The project of docs/cluster/deployment.md and its image, with the views of the fault tests."""

from __future__ import annotations

import shlex
import shutil
import sys
from pathlib import Path

from tests.system.installed.conftest import run
from tests.system.installed.site import ROOT, Site, blocks

from . import base_image
from .daemon import Docker

PAGE = "docs/cluster/deployment.md"
(NODE_SETTINGS,) = blocks(PAGE, "Kubernetes and Compose", "python")
(STATIC_SETTINGS,) = blocks(PAGE, "The image", "python")
(BUILD,) = blocks(PAGE, "The image", "console")

PACKAGES = ("cryptography", "gunicorn", "psycopg[binary]", "whitenoise==6.12.0")
"""The clients also write a secret setting, which needs the first of them."""

PRIVATE_FILES = (".env", ".git/HEAD", ".venv/pyvenv.cfg", "mysite/.env.local", "old.sqlite3-wal")

WORKLOAD = """
import os
import tempfile

os.environ["DATA_DIR"] = tempfile.gettempdir()  # the demo's settings make a folder there
from tests.system.faults import settings as workload

DEBUG = False
ALLOWED_HOSTS = ["127.0.0.1"]
INSTALLED_APPS += ["raft_config", "demo_site"]
ROOT_URLCONF = workload.ROOT_URLCONF
PASSWORD_HASHERS = workload.PASSWORD_HASHERS
LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"console": {"class": "logging.StreamHandler"}},
    "root": {"level": "INFO", "handlers": ["console"]},
}
KEYS = ("SETTINGS", "STATE_MACHINES", "ENCRYPTION_KEYS", "SNAPSHOT_ENTRIES", "TRAILING_ENTRIES")
RAFT_CONFIG = {key: workload.RAFT_CONFIG[key] for key in KEYS}
"""
"""All timeouts keep their defaults."""


def download_wheels(own_wheel: Path, folder: Path) -> None:
    options = ("--only-binary", ":all:", "--constraint", "requirements.txt", "--dest", folder)
    run(sys.executable, "-m", "pip", "download", *options, own_wheel, *PACKAGES)


def make_project(python: Path, own_wheel: Path, folder: Path) -> None:
    site = Site.start(python, folder)
    for package in ("demo_site", "tests/system/faults"):
        shutil.copytree(ROOT / package, folder / package)
    (folder / "tests/__init__.py").touch()
    site.append("settings.py", WORKLOAD)
    site.append("settings.py", NODE_SETTINGS)
    # The site's own database goes into the image: it has the clients' user, and is only read.
    site.manage("prepare_node")
    site.append("settings.py", STATIC_SETTINGS)
    shutil.copy(ROOT / "examples/Dockerfile", folder)
    ignored = (ROOT / "examples/.dockerignore").read_text()
    (folder / ".dockerignore").write_text(f"{ignored}!db.sqlite3\n")
    for name in PRIVATE_FILES:
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).touch()
    shutil.copy(own_wheel, folder)
    (folder / "requirements.txt").write_text("\n".join([f"./{own_wheel.name}", *PACKAGES]))


def build_image(docker: Docker, folder: Path) -> None:
    """Run the page's command, with our base image and without a network."""
    *command, _current_folder = shlex.split(BUILD.removeprefix("$ docker "))
    docker(*command, "--build-arg", f"BASE_IMAGE={base_image.NAME}", "--network", "none", folder)

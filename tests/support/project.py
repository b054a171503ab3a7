"""A small project in a folder, whose commands run in processes of their own."""

import subprocess
import sys

from .project_folder import ProjectFolder
from .releases import ROOT

SETTINGS = """
from pathlib import Path
from raft_config.storage import sqlite_database
HERE = Path(__file__).parent
SECRET_KEY = "x"
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "raft_config"]
DATABASES = {"default": sqlite_database(HERE / "db.sqlite3")}
RAFT_CONFIG = {"SETTINGS": {"MAX_ITEMS": (20,), "SITE_NAME": ("Shop",)}}
"""

HEADER = """
import threading, unittest
from unittest import mock
from django.db import transaction
from django.test import *
from raft_config import config, history
from raft_config.exceptions import InvalidCommandError, NoTestDatabaseError
"""


class Project(ProjectFolder):
    """Its processes inherit no variables from the test run."""

    def __init__(self, folder):
        environment = {"PYTHONPATH": f"{ROOT}:{folder}", "DJANGO_SETTINGS_MODULE": "site_settings"}
        super().__init__(folder, environment)
        self.configure()

    def configure(self, lines=""):
        self.write("site_settings.py", SETTINGS + lines)

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def run(self, module, *words, code=0):
        """All that `python -m module` prints."""
        command = [sys.executable, "-m", module, *words]
        return self.run_process(command, code=code, stderr=subprocess.STDOUT).stdout

"""The smallest Django project the app runs in; for the tests, mypy and makemigrations.

The database is a SQLite file, or the server that `tests/postgres.sh COMMAND` or `tests/mysql.sh
COMMAND` starts for the length of a command.
"""

import os
import shutil
import tempfile
from pathlib import Path

from raft_config.storage import sqlite_database

from .support import servers

SECRET_KEY = "for the tests only"

INSTALLED_APPS = [
    "django.contrib.admin",
    "django.contrib.contenttypes",
    "django.contrib.auth",
    "django.contrib.sessions",
    "django.contrib.messages",
    "raft_config",
]

# What the admin asks for.
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.middleware.csrf.CsrfViewMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
]

TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {
            "context_processors": [
                "django.template.context_processors.request",
                "django.contrib.auth.context_processors.auth",
                "django.contrib.messages.context_processors.messages",
            ],
        },
    }
]

# A login in a test need not be slow.
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]

ROOT_URLCONF = "tests.urls"
STATIC_URL = "static/"

USER = os.getuid() if hasattr(os, "getuid") else "user"  # on Windows, each has its own folder
# Flushing to a disk would take a third of the tests' time. tests/system/power tests the flushes.
RAM_DISK = Path("/dev/shm")  # noqa: S108 - the file's name has the user and the pid
HAS_ROOM = os.access(RAM_DISK, os.W_OK) and shutil.disk_usage(RAM_DISK).free > 2**30
FOLDER = RAM_DISK if HAS_ROOM else Path(tempfile.gettempdir())
# A file, because processes share it; one for each run, because runs do not.
SQLITE_FILE = FOLDER / f"raft_config_tests_{USER}_{os.getpid()}.sqlite3"

if servers.KIND != "sqlite":
    DATABASES = {
        "default": {
            **servers.entry(servers.KIND, servers.KIND),  # each has a database of that name
            "TEST": {"NAME": f"raft_config_tests_{os.getpid()}"},
        }
    }
else:
    DATABASES = {"default": {**sqlite_database(":memory:"), "TEST": {"NAME": str(SQLITE_FILE)}}}

# No DEFAULT_AUTO_FIELD: the app must name its own, or each project would get other migrations.

USE_TZ = True

# As a project that documents its API does.
REST_FRAMEWORK = {"DEFAULT_SCHEMA_CLASS": "drf_spectacular.openapi.AutoSchema"}

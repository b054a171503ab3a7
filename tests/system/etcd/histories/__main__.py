"""Runs the search: `python -m tests.system.etcd.histories --help`."""

import argparse
import sys
import tempfile
from pathlib import Path

from . import clock


def set_up_django(folder):
    """This process never opens a database. It only forks the processes of the nodes."""
    import django  # noqa: PLC0415 - after the clock is installed
    from django.conf import settings  # noqa: PLC0415, TID251

    from raft_config.storage import sqlite_database  # noqa: PLC0415

    settings.configure(
        SECRET_KEY="for a test",
        INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "raft_config"],
        DATABASES={"default": sqlite_database(folder / "unused.sqlite3")},
        LOGGING={"version": 1, "loggers": {"raft_config": {"level": "CRITICAL"}}},
        RAFT_CONFIG={},
    )
    django.setup()


def main():
    parser = argparse.ArgumentParser(description="Run random histories against a real etcd.")
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--seeds", type=int, default=100, help="how many histories to run")
    parser.add_argument("--plant", help="the name of a function in planted.py")
    parser.add_argument("--login", action="store_true", help="etcd asks for a login")
    options = parser.parse_args()
    clock.install()
    with tempfile.TemporaryDirectory() as name:
        set_up_django(Path(name))
        from . import planted, search  # noqa: PLC0415 - they import models

        if options.plant:
            getattr(planted, options.plant)()
        seeds = range(options.first, options.first + options.seeds)
        has_passed, report = search.run(Path(name), seeds, with_login=options.login)
    print(report)  # noqa: T201 - the result
    return 0 if has_passed else 1


sys.exit(main())

"""Finds PostgreSQL's programs, and creates the data folder of a temporary server.

`tests/postgres.sh` runs this file with the system's Python, so it uses only the standard library.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

NOT_INSTALLED = "PostgreSQL is not installed (Debian: apt-get install postgresql)."


def _find_programs() -> Path | None:
    """Debian keeps them off the PATH, in a folder for each version. Take the newest server."""
    folders = [path.parent for path in Path("/usr/lib/postgresql").glob("*/bin/initdb")]
    if folders:
        return max(folders, key=lambda folder: float(folder.parent.name))
    on_path = shutil.which("initdb")
    return Path(on_path).resolve().parent if on_path else None


POSTGRES_BIN = _find_programs()


def as_postgres() -> list[str]:
    """The words to put before a command of PostgreSQL or PgBouncer, which refuse to run as root."""
    if os.geteuid() != 0:
        return []
    return ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]


def create_data_folder(data: Path, *options: str) -> None:
    """Run `initdb`, for the user postgres without a password. The server gets the parent folder."""
    assert POSTGRES_BIN, NOT_INSTALLED
    if os.geteuid() == 0:
        shutil.chown(data.parent, "postgres")
    defaults = ("--auth=trust", "--username=postgres", "--encoding=UTF8", "--no-locale")
    command = [*as_postgres(), POSTGRES_BIN / "initdb", "-D", data, *defaults, *options]
    ended = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603 - ours
    assert ended.returncode == 0, ended.stderr


if __name__ == "__main__":
    if POSTGRES_BIN is None:
        sys.exit(NOT_INSTALLED)
    create_data_folder(Path(sys.argv[1]))
    print(POSTGRES_BIN)  # noqa: T201 - for the script

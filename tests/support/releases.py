"""The code of earlier releases, from the repository. A checkout without history skips the test."""

from __future__ import annotations

import io
import subprocess
import tarfile
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


def code_of(commit: str, folder: Path) -> Path:
    """Put that commit into the folder, without its tests."""
    command = ["git", "-C", str(ROOT), "archive", commit, ".", ":!tests"]
    archive = subprocess.run(command, capture_output=True, check=False)  # noqa: S603 - our own
    if archive.returncode:
        pytest.skip(f"this checkout has no commit {commit}")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        files.extraction_filter = getattr(tarfile, "data_filter", None)  # Debian 12's lacks it
        files.extractall(folder)  # noqa: S202 - our own history
    return folder

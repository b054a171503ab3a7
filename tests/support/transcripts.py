"""Compares a transcript with what its steps give now, or rewrites it."""

from pathlib import Path

import pytest


def compare_or_rewrite(path: Path, now: str, request: pytest.FixtureRequest) -> None:
    if request.config.getoption("--rewrite-transcripts"):
        path.write_text(now, "utf-8", newline="\n")
    else:
        recorded = path.read_text("utf-8")
        assert now == recorded, "If the change is meant, run this with --rewrite-transcripts."

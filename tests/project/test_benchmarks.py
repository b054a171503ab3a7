"""The benchmarks without a server still run. Their figures are not judged here."""

import re
import subprocess
import sys

import pytest

from ..support.demos import ROOT

SHORT_RUNS = (
    "admin --saves 1",
    "catch_up --log 100 --settings 100",
    "conditions --rounds 1",
    "growth --log 100 --settings 100 --voters 3 --learners 1 --sites list --nodes 1 --changes 400",
    "one_node --rounds 2 --writes 2",
    "page --rounds 1 --requests 2",
    "regions",
    "request --rounds 2 --requests 2",
    "start --starts 1",
    "ticks --seconds 0.01",  # less than any driver needs to start
    "writes --rounds 2 --writes 2",
)


@pytest.mark.long
@pytest.mark.parametrize("words", SHORT_RUNS)
def test_benchmark_prints_figures(words, monkeypatch):
    monkeypatch.delenv("DJANGO_SETTINGS_MODULE", raising=False)
    command = [sys.executable, "-m", *f"benchmarks.{words}".split()]
    ended = subprocess.run(  # noqa: S603 - our own command
        command, cwd=ROOT, capture_output=True, text=True, timeout=300, check=False
    )
    assert (ended.returncode, "Traceback" in ended.stderr) == (0, False), ended.stderr
    assert re.search(r"[1-9]\d*\b", ended.stdout)

"""The benchmarks without a server still run. Their figures are not judged here."""

import re
import subprocess
import sys

import pytest

from benchmarks.new_project import WITHOUT, new_project

from ..support.demos import ROOT

SHORT_RUNS = (
    "admin --saves 1",
    "against HEAD --site --starts 1 --rounds 2",
    "catch_up --log 100 --settings 100",
    "conditions --rounds 1",
    "growth --log 100 --settings 100 --voters 3 --learners 1 --sites list --nodes 1 --changes 400",
    "long_lists --rounds 1 --length 100",
    "named_lists --rounds 1",
    "other_times --rounds 1",
    "one_node --rounds 2 --writes 2",
    "page --rounds 1 --requests 2",
    "regions",
    "request --rounds 2 --requests 2",
    "scheduled_saves --rounds 1 --rules 3 --items 10 --scheduled 2",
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


def test_project_imports_the_given_checkout_instead_of_the_installed_package(tmp_path):
    """Otherwise `benchmarks.against` would compare a version with itself."""
    (tmp_path / "raft_config").mkdir()
    (tmp_path / "raft_config/__init__.py").write_text("print('the other checkout')")
    with new_project(tmp_path) as project:
        assert project.run(WITHOUT, "-c", "import raft_config") == "the other checkout\n"

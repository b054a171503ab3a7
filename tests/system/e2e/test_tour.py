"""The roll-out of docs/start/demo.md, typed into a running demo."""

from __future__ import annotations

import re
import subprocess
import sys

import pytest

from demo_site.supervisor import BREAKING_ROLLOUT

from ...project.test_demo import demo  # noqa: F401 - a fixture
from ...support.demos import ROOT, demo_environment, run_demo


@pytest.mark.long
@pytest.mark.e2e
def test_rollout_of_the_manual_is_taken_back(demo):  # noqa: F811 - that fixture
    demo.wait_until_ready()
    page = (ROOT / "docs/start/demo.md").read_text().replace("\\\n    ", "")
    start, shoppers = re.findall(r"^\$ .venv/bin/python -m demo_site (.*)", page, re.MULTILINE)
    assert BREAKING_ROLLOUT in start
    assert run_demo(demo.data_dir, *start.split()).returncode == 0
    command = [sys.executable, "-m", "demo_site", *shoppers.split()]
    with subprocess.Popen(command, cwd=ROOT, env=demo_environment(demo.data_dir)) as visitors:  # noqa: S603 - our own
        try:
            demo.wait_for("take-back", lambda: "PRICE_PER_KILO: Taken back: " in demo.text(), 180)
        finally:
            visitors.kill()

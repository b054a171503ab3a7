"""The planted bugs replace parts of the real code: this test fails when such a part has moved."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from demo_site.processes import ROOT

PLANT_ALL = (
    "import django; django.setup()\n"
    "from unittest.mock import Mock\n"
    "from tests.system.faults.mutants import MUTANTS\n"
    "from tests.system.power import mutants as power\n"
    "for mutant in MUTANTS.values(): mutant.plant()\n"
    "for plant in power.MUTANTS.values(): plant(Mock())"
)


@pytest.mark.slow
def test_every_bug_can_still_be_planted() -> None:
    ended = subprocess.run(  # noqa: S603 - our own command
        [sys.executable, "-c", PLANT_ALL],
        cwd=ROOT,
        env={**os.environ, "DJANGO_SETTINGS_MODULE": "tests.settings"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode == 0, ended.stderr

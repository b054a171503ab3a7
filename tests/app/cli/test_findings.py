"""The last line of `raft_doctor` and `raft_verify`."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from raft_config.cluster.report.finding_types import Level
from raft_config.management.cli.operator_command import report


@pytest.mark.parametrize(
    ("levels", "summary"),
    [
        ("OK", "Everything is in order."),
        ("OK ERROR WARNING", "Found 1 error. Correct it, then run this command again."),
        ("ERROR ERROR", "Found 2 errors. Correct the first one, then run this command again."),
        ("OK WARNING", "There is no error, but 1 finding needs attention."),
        ("WARNING UNKNOWN", "There is no error, but 2 findings need attention."),
    ],
)
def test_last_line_counts_the_worst_findings(levels, summary):
    terminal = Mock()
    report(terminal, [Mock(level=Level[level]) for level in levels.split()])
    assert terminal.answer.call_args.args[1][-1] == summary

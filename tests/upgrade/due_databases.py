"""Makes what 4.0.0 left: entries that give a scheduled value its rules, and outdated copies.

Run it like `team_databases`, in a checkout of that release.
"""

from __future__ import annotations

import shlex
import sys
from pathlib import Path

BEFORE_SNAPSHOT = (
    "set SEGMENT 10 --when 'plan is pro' 11",
    # These two are stored with a copy of the rule, which the edit leaves behind.
    "set SEGMENT=20 --apply-at=2999-09-01T00:00Z",
    "set SEGMENT=30 --apply-at=2999-09-10T00:00Z --expires-at=2999-09-15T00:00Z",
    "set-rule SEGMENT 'plan is pro' 12",
    "set SEGMENT 40 --when 'plan is pro' 12 --apply-at=2999-09-20T00:00Z",
    "set NESTED 5 --when 'plan is pro' 6",
    "set NESTED=7 --expires-at=2999-09-05T00:00Z",
    "set-rule NESTED 'plan is pro' 8",
    "set BEGUN 1 --when 'plan is pro' 2",
    "set BEGUN=3 ACCENT_COLOUR=#111111 --apply-at=+30s",  # the colour has a share
    "set-rule BEGUN 'plan is pro' 4",
)

AFTER_SNAPSHOT = (
    "set RESUMED 1 --when 'plan is pro' 2",
    "set RESUMED=3 --apply-at=+30s",
    "remove-rule RESUMED 'plan is pro'",
)


def main(folder: Path) -> None:
    import team_databases  # noqa: PLC0415 - only beside the code of that release
    from cluster_databases import manage  # noqa: PLC0415

    from benchmarks.nodes import wait_for  # noqa: PLC0415

    def run_until_due(nodes, commands, name: str) -> str:
        """Return the time at which the setting's change was due, which is after all commands."""
        for command in commands:
            manage(nodes, "a", "raft_config", *shlex.split(command))
        (row,) = (row for row in team_databases.ask(nodes, "schedule") if name in row["values"])
        wait_for(lambda: row not in team_databases.ask(nodes, "schedule"))
        return row["apply_at"]

    def work(nodes, data) -> dict:
        due_at = {"BEGUN": run_until_due(nodes, BEFORE_SNAPSHOT, "BEGUN")}
        manage(nodes, "a", "raft_snapshot")  # so `a` has all this in a snapshot, `b` in its log
        due_at["RESUMED"] = run_until_due(nodes, AFTER_SNAPSHOT, "RESUMED")
        return team_databases.work(nodes, data) | {"due_at": due_at}

    team_databases.main(folder, work, "nesting_site")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())

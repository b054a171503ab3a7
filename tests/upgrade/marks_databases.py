"""Makes what 3.0.0 left: scheduled values with both marks, and one that was applied with its mark.

Run it like `team_databases`, in a checkout of that release.
"""

from __future__ import annotations

import shlex
import sys
from pathlib import Path

COMMANDS = (
    "set BEGUN 1 --when 'plan is pro' 2",
    "set BEGUN=3 --apply-at=+5s",
    "set SEGMENT 10 --when 'plan is pro' 11",
    # Only their marks tell that the first of these two keeps the rules, and the second does not.
    "set SEGMENT=10 --apply-at=2999-09-01T00:00Z",
    "set SEGMENT 30 --when 'plan is pro' 11 --apply-at=2999-09-10T00:00Z",
    "set SEGMENT=40 --apply-at=2999-09-20T00:00Z --expires-at=2999-09-25T00:00Z",
)


def main(folder: Path) -> None:
    import team_databases  # noqa: PLC0415 - only beside the code of that release
    from cluster_databases import manage  # noqa: PLC0415

    from benchmarks.nodes import wait_for  # noqa: PLC0415

    def work(nodes, data) -> dict:
        for command in COMMANDS:
            manage(nodes, "a", "raft_config", *shlex.split(command))
        wait_for(lambda: manage(nodes, "a", "raft_config", "get", "BEGUN").strip() == "3")
        manage(nodes, "a", "raft_snapshot")  # so `a` has all this in a snapshot, `b` in its log
        return team_databases.work(nodes, data)

    team_databases.main(folder, work, "nesting_site")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())

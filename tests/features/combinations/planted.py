"""Two bugs that do no harm until a process dies in the middle of a change."""

from __future__ import annotations

from contextlib import AbstractContextManager

from raft_config.admin.forms.why_and_when import CommentForm
from raft_config.background import rollout_supervisor

from ...raft.simulation.planted import Bug, planted

WITH_LOCK_FILE = """
        lock = __import__("pathlib").Path("step.lock")
        if lock.exists():
            return _Failure()
        lock.touch()
        try:
            delivery.send(command)
        finally:
            lock.unlink()
"""

BUGS = [
    Bug(
        "request id of a form depends on the process",
        CommentForm.request_id,
        "repr(content)",
        'repr((content, __import__("os").getpid()))',
    ),
    Bug(
        "lock on a roll-out outlives its process",
        rollout_supervisor._propose,
        "\n        delivery.send(command)\n",
        WITH_LOCK_FILE,
    ),
]


def plant(name: str) -> AbstractContextManager[None]:
    (bug,) = (bug for bug in BUGS if bug.name == name)
    return planted(bug)

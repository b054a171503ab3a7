"""Kills a node at an insert into its log. The test lays the fuse, and a node burns it down.

The fuse is a file that all nodes see. So it outlasts their restarts, and follows the leadership.
"""

from __future__ import annotations

import json
import os
import re
import signal
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.backends.signals import connection_created

LEADER = "leader"
ASKED = "asked node"
"""The node through which somebody is making a change. It may be a follower."""

BEFORE_COMMIT = "before the commit"
AFTER_COMMIT = "after the commit"
"""The entry is in this node's log, but no other node has been told."""
AFTER_APPLY = "after it is applied"
"""A majority has the entry, but nobody has had an answer. For one voter, that is AFTER_COMMIT."""

INSERT_ENTRY = re.compile(r"INSERT INTO .raft_config_logentry")
INSERT_ANSWER = re.compile(r"INSERT INTO .raft_config_answeredrequest")


class Fuse:
    """Only inserts of commands count: not the empty entry of a new leader, nor new members."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / "fuse"
        self._dies_after_apply = False
        self._is_asked: Callable[[], bool] = lambda: False

    def lay(self, victim: str, inserts: int, moment: str) -> None:
        """The victim will die at the last of that many inserts."""
        draft = self._path.with_suffix(".draft")
        draft.write_text(json.dumps([victim, inserts, moment]), "utf-8")
        draft.replace(self._path)

    def remove(self) -> None:
        self._path.unlink(missing_ok=True)

    @property
    def is_laid(self) -> bool:
        return self._path.exists()

    # -- in the process of a node

    def connect(self, is_asked: Callable[[], bool]) -> None:
        """Watch the statements of every thread."""
        self._is_asked = is_asked
        connection_created.connect(self._watch, weak=False)

    def _watch(self, connection: BaseDatabaseWrapper, **_: Any) -> None:
        if self._execute not in connection.execute_wrappers:  # it may have been connected before
            connection.execute_wrappers.insert(0, self._execute)

    def _execute(
        self, execute: Callable[..., Any], sql: str, params: Any, many: bool, context: Any
    ) -> Any:
        result = execute(sql, params, many, context)
        connection = context["connection"]
        if INSERT_ANSWER.match(sql) and self._dies_after_apply:
            connection.on_commit(_die)
        elif INSERT_ENTRY.match(sql) and _has_command(params) and self.is_laid:
            self._burn(connection)
        return result

    def _burn(self, connection: BaseDatabaseWrapper) -> None:
        victim, inserts, moment = json.loads(self._path.read_text("utf-8"))
        is_victim = _is_leader(connection) if victim == LEADER else self._is_asked()
        if not is_victim:
            return
        if inserts > 1:
            self.lay(victim, inserts - 1, moment)
            return
        self._path.unlink()
        if moment == BEFORE_COMMIT:
            _die()
        elif moment == AFTER_COMMIT:
            connection.on_commit(_die)
        else:
            self._dies_after_apply = True


def _has_command(params: Sequence[Any]) -> bool:
    """Each row has an index, a term, a command and a configuration."""
    return any(params[2::4])


def _is_leader(connection: BaseDatabaseWrapper) -> bool:
    with connection.cursor() as cursor:
        cursor.execute("SELECT role FROM raft_config_node")
        (role,) = cursor.fetchone()
    return bool(role == "leader")


def _die() -> None:
    os.kill(os.getpid(), signal.SIGKILL)

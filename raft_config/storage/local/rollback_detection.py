"""Recognises a database that was replaced by an older copy of itself.

A vote and an acknowledged entry are binding forever (Raft §5.2, §5.4). A database that was replaced
by an older copy of itself has forgotten some of them: a file restored from yesterday, a virtual
machine's snapshot, or a standby that lagged when it was promoted. With such a node's vote, the
others could elect a leader that lacks an acknowledged change. So the node does not take part in the
cluster until it has joined again.

The node's row counts its durable saves, which are those that other nodes rely on. After each
commit, and before anything is sent, the count is also written to the saves file (see `files`). A
row with a lower count than the file is an older copy.

    word 0   24 bits: whose count it is | 40 bits: durable saves
    word 1   the same, as of the last save at which the node was the only member

The file's count may be too low, if a process died before writing it or a power cut lost the write.
It is never higher than the durable count, so no node is refused by mistake. If the file is lost
too, or was restored with the whole disk, only the other nodes can detect the older copy (see
`core.fencing`).

A node that was the only member has promised nothing to others. Its operator has restored a backup,
and the node continues from that backup with a new incarnation.
"""

from __future__ import annotations

import logging
import os
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from ...conf import RaftConfig
from .files import SAVES_BITS, map_words, saves_in, saves_path, tag_of

logger = logging.getLogger("raft_config.storage")

SAVES, SAVES_ALONE = 0, 1
WORDS = 2

CHECK_SECONDS = 1.0
"""How often to check whether the file was deleted, by a cleaner of temporary files for example."""


@dataclass(frozen=True, slots=True, eq=False)
class _SavesFile:
    """The saves file of one incarnation, as one process has mapped it."""

    pid: int
    incarnation: str
    path: str
    words: memoryview | list[int]
    inode: int = 0
    """0 while the file cannot be used: then only this process knows the words."""


class RollbackDetector:
    """Compares the durable saves of a node with the count in its saves file."""

    def __init__(self, path_of: Callable[[str], str] = lambda _incarnation: "") -> None:
        """`path_of` returns an incarnation's saves file, or "" if there can be none."""
        self._path_of = path_of
        self._file = _SavesFile(0, "", "", [0] * WORDS)
        self._check_at = 0.0

    def saves(self, incarnation: str) -> int:
        """How many durable saves this incarnation is known to have made."""
        return saves_in(self._shared_counters(incarnation)[SAVES], incarnation)

    def was_alone(self, incarnation: str) -> bool:
        """Whether the node was the only member of its cluster at its last durable save."""
        words = self._shared_counters(incarnation)
        return 0 < saves_in(words[SAVES], incarnation) <= saves_in(words[SAVES_ALONE], incarnation)

    def record(self, incarnation: str, saves: int, *, is_alone: bool = False) -> None:
        """Write the count after a commit. If two processes do so at once, the lower may remain."""
        words = self._shared_counters(incarnation)
        if saves <= saves_in(words[SAVES], incarnation):
            return
        # One write of eight bytes, so that the tag and the count always belong together.
        word = tag_of(incarnation) << SAVES_BITS | saves
        if is_alone:
            words[SAVES_ALONE] = word
        words[SAVES] = word

    def _shared_counters(self, incarnation: str) -> memoryview | list[int]:
        file = self._file
        if (file.pid, file.incarnation) != (os.getpid(), incarnation):
            path = self._path_of(incarnation)
            file = _SavesFile(os.getpid(), incarnation, path, [0] * WORDS)
        elif time.monotonic() < self._check_at:
            return file.words
        if file.path:
            file = self._map_if_replaced(file)
        # Replace `_file` in one step, and only after mapping: another thread may be reading it.
        self._file = file
        self._check_at = time.monotonic() + CHECK_SECONDS
        return file.words

    def _map_if_replaced(self, file: _SavesFile) -> _SavesFile:
        """Map the file again if it was replaced, carrying over any higher counts."""
        with suppress(OSError):
            if file.inode and Path(file.path).stat().st_ino == file.inode:
                return file
        try:
            path, (words, inode) = _map(file.path)
        except OSError as error:
            if self._file is not file:  # only the first time
                logger.warning(
                    "%s cannot be used (%s), so an older copy of the database may not be "
                    "recognised. Make the folder writable for every process of the node.",
                    file.path,
                    error,
                )
            return file
        for position, word in enumerate(file.words):
            if saves_in(word, file.incarnation) > saves_in(words[position], file.incarnation):
                words[position] = word
        return replace(file, path=path, words=words, inode=inode)


def _map(path: str) -> tuple[str, tuple[memoryview, int]]:
    try:
        return path, map_words(path, WORDS)
    except PermissionError:
        # A file in /tmp belongs to the user whose process created it. Another user's processes use
        # a file of their own; they save often enough to detect an older copy with it.
        path = f"{path}.{getattr(os, 'geteuid', int)()}"  # 0 on Windows
        return path, map_words(path, WORDS)


def rollback_detector_of(config: RaftConfig) -> RollbackDetector:
    return RollbackDetector(lambda incarnation: saves_path(config, incarnation))

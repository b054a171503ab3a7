"""How a process learns that another process of its node has applied a change.

Each read of a setting compares one word of memory, which all processes of the node on this machine
map (see `files`). The values are loaded again only when it has changed.

    token    random, and new with each change; readers compare it with the one they loaded at
    version  last_applied at that change, for processes that wait for it
    served   when the last web request was answered, in monotonic nanoseconds
    planned  when the driver will tick next, on the same clock
    driven   when the driver last ticked, on the clock of `served`

The token is not the version itself: two processes that apply one change each may publish them in
the other order, and after a power cut the version may be lower than before. A change committed
before a token was read is part of what is loaded next; a later change has another token.

At most once a second, a reader also looks at the node's row. It shows that the tables were replaced
by a dump, and the changes made by processes that do not share the file: on another machine, or with
a temporary directory of their own. For SQLite this is only done after something was written.
The same query says when the driver has work next (see `live.alarm`).
"""

from __future__ import annotations

import logging
import math
import os
import secrets
import time
from contextlib import suppress
from pathlib import Path

from django.db import connections

from ...conf import RaftConfig, get_config
from ...exceptions import ConfigurationError
from ..queries import Identity, query_current, stored_outlook, vendor_of
from .files import is_in_memory, last_write, map_words, version_path

logger = logging.getLogger("raft_config")


TOKEN, VERSION, SERVED, PLANNED, DRIVEN = 0, 1, 2, 3, 5
"""The words of the file. Processes of an earlier release use word 4, and those after these."""
WORDS = 6

MOVED = 1
"""The token in a file that the node no longer uses: its processes look for the new one at once."""

CHECK_SECONDS = 1.0
"""How often to check whether the file or the node's tables were replaced."""

Words = memoryview | list[int]
"""The words of the file, or of this process alone where there is no file."""


class VersionFile:
    """The version file of one node, as one process uses it."""

    def __init__(self, config: RaftConfig) -> None:
        self._config = config
        self._is_private = not config.version_file and is_in_memory(connections[config.database])
        self._identity = Identity()
        self._last_write: object = None
        self._path = ""
        self._inode = 0
        """0 before the file is mapped, -1 when it cannot be."""
        self.words: Words = _unshared_words()
        """Compare words[TOKEN]. After `check_at` they may be other words, so get them again."""
        self.check_at = 0.0
        self.work_at = math.inf
        """When the driver has timed work next, as of the last look at the row."""
        self.has_rollout = False

    def token(self) -> int:
        """Differs from an earlier one if anything was applied since."""
        if time.monotonic() >= self.check_at or self.words[TOKEN] == MOVED:
            self._check()
        return self.words[TOKEN]

    def version(self) -> int:
        """The last version published. After a power cut, the database may have lost it."""
        if time.monotonic() >= self.check_at:
            self._check()
        return self.words[VERSION]

    def publish(self, version: int) -> tuple[int, int]:
        """Let every process on this machine know that the values are now those of `version`.

        Returns the token that was replaced, and the new one.
        """
        # The first change of all also makes the node's row, which may give the file its name.
        if time.monotonic() >= self.check_at or not self._identity.incarnation:
            self._check()
        # The token first: a process that finds the version there relies on a new token.
        token = new_token()
        before, self.words[TOKEN] = self.words[TOKEN], token
        self.words[VERSION] = version
        return before, token

    def publish_if_missed(self, version: int) -> None:
        """Publish it, unless that is done: the process that applied it may have died."""
        if time.monotonic() >= self.check_at:
            self._check()
        if self.words[VERSION] != version:
            self.publish(version)

    def note_loaded(self, identity: Identity) -> None:
        """Remember which tables this process has loaded, to notice when they are replaced."""
        self._identity = identity

    # The following never check the file. That may query the database, on a thread that has just
    # closed its connection. The clock starts again at a reboot, so an older instant may lie in the
    # future.

    def note_served(self) -> None:
        """A web request was answered."""
        self.words[SERVED] = time.monotonic_ns()

    def has_served_within(self, seconds: float) -> bool:
        """Whether a web process of this machine has answered a request in the last `seconds`."""
        return 0 <= time.monotonic_ns() - self.words[SERVED] <= seconds * 1e9

    def note_driven(self) -> None:
        self.words[DRIVEN] = time.monotonic_ns()

    def driver_age(self) -> float | None:
        """The time since the last tick; None if there was none since this machine started."""
        seconds = (time.monotonic_ns() - self.words[DRIVEN]) / 1e9
        return seconds if self.words[DRIVEN] and seconds >= 0 else None

    def plan(self, look_at: float) -> float:
        """Note when the driver will tick next; return what the last driver process had noted."""
        planned = self.planned()
        self.words[PLANNED] = int(look_at * 1e9)
        return planned

    def planned(self) -> float:
        """When the driver will tick next; 0.0 if none has ever run on this machine."""
        return self.words[PLANNED] / 1e9

    def exists(self) -> bool:
        """Whether the file exists and this process may use it."""
        path = version_path(self._config, self._identity.incarnation)
        return self._is_private or os.access(path, os.W_OK)

    def _check(self) -> None:
        self.check_at = time.monotonic() + CHECK_SECONDS
        if self._is_private:
            return
        if self._was_written():
            self._compare_with_row()
        self._map_if_replaced()

    def _was_written(self) -> bool:
        """Whether the row may have changed since it was read last."""
        alias = self._config.database
        if is_in_memory(connections[alias]):
            return False
        if not vendor_of(alias).is_file:
            return True
        # The token too: the files are written a moment before their commit can be seen.
        before, self._last_write = self._last_write, (last_write(alias), self.words[TOKEN])
        return self._last_write != before

    def _map_if_replaced(self) -> None:
        """Map the file, even if it was deleted or the node now has another one."""
        path = version_path(self._config, self._identity.incarnation)
        if not path:
            return  # nowhere to write, as in a read-only container: the row is enough
        if path == self._path and self._inode > 0:
            with suppress(OSError):
                if Path(path).stat().st_ino == self._inode:
                    if self.words[TOKEN] == MOVED:  # by another node that had no row yet
                        self.words[TOKEN] = new_token()
                    return
        before, self._path = (self._path, self.words), path
        try:
            self.words, self._inode = map_words(path, WORDS)
        except OSError as error:
            if self._inode >= 0:
                logger.warning(
                    "The version file %s cannot be used (%s), so a change made by another process "
                    "is seen after up to %g s. Make it writable for every process of the node.",
                    *(path, error, CHECK_SECONDS),
                )
                self.words, self._inode = _unshared_words(), -1
            return
        if before[0] not in ("", path):
            before[1][TOKEN] = MOVED

    def _compare_with_row(self) -> None:
        published, before, alias = self.words[VERSION], self._identity, self._config.database
        try:
            found, self.work_at, self.has_rollout = query_current(
                alias, lambda: stored_outlook(alias), lambda row: row[0].version, published
            )
        except Exception as error:  # noqa: BLE001 - readers keep the values they have
            logger.debug("The node's row cannot be read now: %s", error)
            self._last_write = None  # so it is read again
            return
        self._identity = found
        # A restored dump may end at the same version with other values.
        is_replaced = found != before and found.version == before.version
        if is_replaced or found.version != published == self.words[VERSION]:
            self.words[VERSION] = found.version
            self.words[TOKEN] = new_token()


def _unshared_words() -> Words:
    words = [0] * WORDS
    words[TOKEN] = new_token()
    return words


def new_token() -> int:
    """A token that was never used before; neither 0, as in a new file, nor MOVED."""
    return secrets.randbits(64) | 2


_files: dict[tuple[object, ...], VersionFile] = {}


def version_file_of(config: RaftConfig) -> VersionFile:
    """The version file of this process; a new one after a fork, or for another database."""
    place = connections.settings[config.database]["NAME"]
    key = (os.getpid(), config.version_file, config.database, place, config.node_id)
    found = _files.get(key)
    if found is None:
        found = _files[key] = VersionFile(config)
    return found


def note_served(**_: object) -> None:
    """Django's signal `request_finished`: the web tier is alive."""
    with suppress(ConfigurationError):  # the system checks report it, and so does every read
        version_file_of(get_config()).note_served()

"""Backups: values, history and scheduled changes of one instant, in one file.

    {"raft_config_backup":1,"cluster_id":...,"index":...}   what it is
    {"answered":...,"history":...,"values":...}             the state machine's own snapshot
    sha256 ...                                              the checksum of the lines above

Secrets stay encrypted in it, as they are stored. A backup is not a copy of a database: it contains
neither votes nor a log, so restoring it begins a new cluster.
"""

from __future__ import annotations

import hashlib
import json
import time
from contextlib import suppress
from dataclasses import dataclass

from ... import __version__
from ...core.state import NodeState
from ...exceptions import (
    InvalidBackupError,
    RaftConfigError,
    UnavailableError,
    UnknownCommandError,
    noop,
)
from ...node.node import Node
from ...state_machine import is_internal, load_snapshot
from ...storage.former_database import LeftBehind, last_change_left_behind, left_behind
from ...storage.rebuild import snapshot_through_end
from ..report.facts import has_stored_changes

FORMAT = 1
_KEY = "raft_config_backup"


@dataclass(frozen=True, slots=True)
class Backup:
    cluster_id: str
    node_id: str
    index: int
    term: int
    made_at: float
    """Seconds since the epoch."""
    release: str
    settings: int
    """How many settings have a stored value."""
    data: bytes


def refuse_empty_backup(node: Node, *, is_local: bool) -> None:
    """Raise an error if the settings are elsewhere: that backup would restore the defaults."""
    if _are_left_behind(node):
        raise InvalidBackupError(
            noop(
                "No backup was made: this database has no settings, but the database `default` "
                "has. Run this command with the Django settings from before "
                "RAFT_CONFIG['DATABASE'] was changed."
            )
        )
    if is_local and node.config.has_peers and not node.storage.version():
        raise UnavailableError(
            noop("No backup was made: this node has no settings yet. Use a node that has them.")
        )


def lacks_changes_left_behind(node: Node, backup: Backup) -> bool:
    """Whether it is to fill the node's new database, but the former one was changed after it."""
    alias = node.config.database
    return _are_left_behind(node) and backup.made_at < last_change_left_behind(alias)


def _are_left_behind(node: Node) -> bool:
    alias = node.config.database
    return not has_stored_changes(node) and left_behind(alias) is LeftBehind.SETTINGS


def take_backup(node: Node) -> Backup:
    """All that is applied on this node now."""
    state, data = node.storage.snapshot()
    return _backup(node, state, state.last_applied, data)


def take_last_backup(node: Node) -> Backup:
    """Back up a node before it is wiped, including entries not known to be committed."""
    with suppress(RaftConfigError):  # of a newer release, or damaged
        state, data = snapshot_through_end(node.config.database)
        return _backup(node, state, state.last_log_index, data)
    return take_backup(node)


def _backup(node: Node, state: NodeState, index: int, data: bytes) -> Backup:
    values, _ = load_snapshot(data)
    return Backup(
        cluster_id=node.config.cluster_id,
        node_id=node.node_id,
        index=index,
        term=state.current_term,
        made_at=time.time(),
        release=__version__,
        settings=sum(not is_internal(name) for name in values.values),
        data=data,
    )


def encode_backup(backup: Backup) -> bytes:
    names = [name for name in Backup.__dataclass_fields__ if name != "data"]
    header = {_KEY: FORMAT, **{name: getattr(backup, name) for name in names}}
    text = json.dumps(header, separators=(",", ":")).encode() + b"\n" + backup.data + b"\n"
    return text + b"sha256 " + hashlib.sha256(text).hexdigest().encode() + b"\n"


def decode_backup(content: bytes) -> Backup:
    """The backup in a file. Raises InvalidBackupError."""
    lines = content.split(b"\n")
    if len(lines) != 4 or not lines[0].startswith(b'{"' + _KEY.encode()):  # noqa: PLR2004
        raise InvalidBackupError(
            noop("This is not a backup of raft_config, or its end is missing. Nothing was changed.")
        )
    text = lines[0] + b"\n" + lines[1] + b"\n"
    if lines[2] != b"sha256 " + hashlib.sha256(text).hexdigest().encode():
        raise InvalidBackupError(
            noop("The backup was modified or damaged: its checksum is wrong. Nothing was changed.")
        )
    header = json.loads(lines[0])
    found = header.pop(_KEY)
    if found != FORMAT:
        raise InvalidBackupError(
            noop("The backup has format %(format)s. Upgrade this node first."), format=found
        )
    try:
        load_snapshot(lines[1])
    except UnknownCommandError as error:
        raise InvalidBackupError(
            noop("The backup was made by a newer release. %(problem)s"), problem=error
        ) from error
    return Backup(**header, data=lines[1])

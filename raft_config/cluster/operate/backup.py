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
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field, fields
from itertools import chain
from pathlib import Path
from typing import BinaryIO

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
from ...state_machine import State, is_internal
from ...state_machine.snapshot import ArchiveSink, read_snapshot
from ...storage.former_database import last_change_left_behind
from ...storage.rebuild import snapshot_through_end
from ...storage.snapshots import digest_of_pieces
from ...storage.spool import PIECE_BYTES, Spool
from ..report.facts import are_settings_left_behind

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
    head: State = field(compare=False, repr=False)
    """The state in the snapshot, without the history, scheduled changes and files."""
    data: Spool = field(compare=False, repr=False)


def refuse_empty_backup(node: Node, *, is_local: bool) -> None:
    """Raise if this node lacks the settings: its backup would restore the defaults."""
    if are_settings_left_behind(node):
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
    """Whether the node's former database, which has the settings, changed after the backup."""
    alias = node.config.database
    return are_settings_left_behind(node) and backup.made_at < last_change_left_behind(alias)


def take_backup(node: Node, folder: Path | None = None) -> Backup:
    """Back up this node's applied state to a temporary file in `folder`. Raises OSError."""
    state, head, data = node.storage.spooled_snapshot(folder)
    return _make_backup(node, state, state.last_applied, head, data)


def take_last_backup(node: Node, folder: Path | None = None) -> Backup:
    """Back up a node before it is wiped, including entries not known to be committed."""
    with suppress(RaftConfigError):  # an entry is damaged or from a newer release
        state, head, data = snapshot_through_end(node.config.database, folder)
        return _make_backup(node, state, state.last_log_index, head, data)
    return take_backup(node, folder)


def _make_backup(node: Node, state: NodeState, index: int, head: State, data: Spool) -> Backup:
    return Backup(
        cluster_id=node.config.cluster_id,
        node_id=node.node_id,
        index=index,
        term=state.current_term,
        made_at=time.time(),
        release=__version__,
        settings=sum(not is_internal(name) for name in head.values),
        head=head,
        data=data,
    )


def encode_backup(backup: Backup) -> Iterator[bytes]:
    """Yield the content of the backup file in chunks."""
    facts = {fact.name: getattr(backup, fact.name) for fact in fields(Backup) if fact.compare}
    header = json.dumps({_KEY: FORMAT, **facts}, separators=(",", ":")).encode()
    checksum = hashlib.sha256()
    for piece in chain([header + b"\n"], backup.data, [b"\n"]):
        checksum.update(piece)
        yield piece
    yield _checksum_line(checksum.hexdigest())


def decode_backup(file: BinaryIO) -> Backup:
    """Check a backup, and copy it to a temporary file. Raises InvalidBackupError, OSError."""
    first_line = _read_header(file)
    if b"\r" in first_line:
        raise InvalidBackupError(
            noop(
                "The line ends of the backup were changed, so its checksum is wrong. Copy it again "
                "in binary mode, or convert its line ends back to LF. Nothing was changed."
            )
        )
    is_backup = bool(first_line)
    data = Spool(_read_line(file) if is_backup else ())
    last_line = file.read(PIECE_BYTES)
    if not (is_backup and last_line.endswith(b"\n") and last_line.count(b"\n") == 1):
        raise InvalidBackupError(
            noop("This is not a backup of raft_config, or its end is missing. Nothing was changed.")
        )
    if last_line != _checksum_line(digest_of_pieces(chain([first_line], data, [b"\n"]))):
        raise InvalidBackupError(
            noop("The backup was modified or damaged: its checksum is wrong. Nothing was changed.")
        )
    header = json.loads(first_line)
    file_format = header.pop(_KEY)
    if file_format != FORMAT:
        raise InvalidBackupError(
            noop("The backup has format %(format)s. Upgrade this node first."), format=file_format
        )
    try:
        head = read_snapshot(data, ArchiveSink())
    except UnknownCommandError as error:
        raise InvalidBackupError(
            noop("The backup was made by a newer release. %(problem)s"), problem=error
        ) from error
    return Backup(**header, head=head, data=data)


def _read_header(file: BinaryIO) -> bytes:
    """Return the first line of the backup; b"" if there is none.

    In the output of `raft_backup -`, it follows anything that the project prints while it starts.
    """
    skipped_bytes = 0
    while skipped_bytes < PIECE_BYTES and (line := file.readline(PIECE_BYTES)):
        _printed, start, rest = line.partition(b'{"' + _KEY.encode())
        if start:
            return start + rest
        skipped_bytes += len(line)
    return b""


def _read_line(file: BinaryIO) -> Iterator[bytes]:
    """Yield the next line in chunks, without its newline."""
    piece = file.readline(PIECE_BYTES)
    while piece and not piece.endswith(b"\n"):
        yield piece
        piece = file.readline(PIECE_BYTES)
    yield piece[:-1]


def _checksum_line(checksum: str) -> bytes:
    return f"sha256 {checksum}\n".encode()

"""A buffer for data that may not fit into memory: a snapshot for a peer, or a backup."""

from __future__ import annotations

import hashlib
import weakref
from collections.abc import Iterable, Iterator
from pathlib import Path
from tempfile import SpooledTemporaryFile
from typing import Final

PIECE_BYTES: Final = 256 * 1024
"""A piece fits into a statement, and as base64 into a request to etcd."""

IN_MEMORY_BYTES: Final = 4 * 1024 * 1024


class Spool:
    """Keeps its bytes in an unnamed temporary file, so that a crash leaves nothing behind.

    Iterating gives them in pieces of PIECE_BYTES, as often as needed. Raises OSError.
    """

    def __init__(self, pieces: Iterable[bytes], folder: Path | None = None) -> None:
        """The file is in `folder`, or else in the system's folder for temporary files."""
        place = str(folder) if folder else None
        self._file = SpooledTemporaryFile(IN_MEMORY_BYTES, dir=place)  # noqa: SIM115 - see below
        weakref.finalize(self, self._file.close)
        digest = hashlib.sha256()
        for piece in pieces:
            digest.update(piece)
            self._file.write(piece)
        self.size_bytes = self._file.tell()
        self.digest = digest.hexdigest()

    def __iter__(self) -> Iterator[bytes]:
        return (piece for _offset, piece in self.with_offsets())

    def with_offsets(self) -> Iterator[tuple[int, bytes]]:
        for offset in range(0, self.size_bytes, PIECE_BYTES):
            self._file.seek(offset)
            yield offset, self._file.read(PIECE_BYTES)

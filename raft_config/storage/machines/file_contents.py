"""The contents of file settings, kept by a built-in state machine.

A file arrives in parts, because it may not fit into one log entry. It is stored under its digest,
so that several settings, the history and scheduled changes can share it.
"""

from __future__ import annotations

import json
from base64 import b64decode
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

from django.db.models import Func, IntegerField

from ...conf import get_config
from ...models import FileContent
from ..queries import execute, name_of

MACHINE: Final = "raft_config:files"


class FileContents:
    """Adds a part of a file, or drops files.

    {"digest": "9f86...", "at": 1766300000.0, "offset": 0, "data": "iVBOR..."}
    {"drop": ["9f86..."], "before": 1766300000.0}

    A file that was stored again since `before` is kept: a change that refers to it may be pending.
    """

    def apply(self, index: int, command: dict[str, Any]) -> None:  # noqa: ARG002 - not needed
        files = FileContent.objects.using(get_config().database)
        if "drop" in command:
            files.filter(pk__in=command["drop"], stored_at__lt=command["before"]).delete()
            return
        stored, _ = files.get_or_create(pk=command["digest"], defaults={"stored_at": command["at"]})
        before = bytes(stored.content)
        if len(before) == command["offset"]:  # otherwise another node has already stored this part
            stored.content = before + b64decode(command["data"])
        stored.stored_at = command["at"]
        stored.save(using=files.db)

    def snapshot(self) -> bytes:
        return b"".join(stream(get_config().database))

    def restore(self, data: bytes) -> None:
        restore(get_config().database, [data])


def exist(alias: str) -> bool:
    return FileContent.objects.using(alias).exists()


def stream(alias: str) -> Iterator[bytes]:
    """The snapshot: a line that names the files, and then their contents, one by one."""
    files = FileContent.objects.using(alias).order_by("digest")
    size = Func("content", function="LENGTH", output_field=IntegerField())
    names = list(files.values_list("digest", "stored_at", size))
    yield json.dumps(names).encode() + b"\n"
    for digest, _stored_at, _size in names:
        yield bytes(files.values_list("content", flat=True).get(pk=digest))


def restore(alias: str, pieces: Iterable[bytes]) -> None:
    """Replace all files with those of a snapshot, whose pieces may be split at any byte."""
    execute(alias, f"DELETE FROM {name_of(FileContent)}")  # noqa: S608 - our own name
    unread = bytearray()
    source = iter(pieces)

    def read_until(is_enough: Callable[[], bool]) -> None:
        while not is_enough():
            piece = next(source, None)
            if piece is None:
                return
            unread.extend(piece)

    read_until(lambda: b"\n" in unread)
    names = unread.partition(b"\n")[0]
    del unread[: len(names) + 1]
    for digest, stored_at, size in json.loads(names or "[]"):
        read_until(lambda: len(unread) >= size)  # noqa: B023 - it is called at once
        content = bytes(unread[:size])
        del unread[:size]
        FileContent.objects.using(alias).create(digest=digest, stored_at=stored_at, content=content)
    deque(source, maxlen=0)  # an `ArchiveSink` reads to the end

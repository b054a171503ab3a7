"""The contents of files that are settings, as a state machine of its own.

A file arrives in parts, because an entry of the log is smaller than a file. It is stored under its
digest, so that several settings, the history and planned changes share it.
"""

from __future__ import annotations

import json
from base64 import b64decode
from typing import Any, Final

from ...conf import get_config
from ...models import FileContent

MACHINE: Final = "raft_config:files"


class FileContents:
    """Adds a part of a file, or drops files.

    {"digest": "9f86...", "at": 1766300000.0, "offset": 0, "data": "iVBOR..."}
    {"drop": ["9f86..."], "before": 1766300000.0}

    A file that was requested since `before` is kept: a change that names it may be on its way.
    """

    def apply(self, index: int, command: dict[str, Any]) -> None:  # noqa: ARG002 - not needed
        files = FileContent.objects.using(get_config().database)
        if "drop" in command:
            files.filter(pk__in=command["drop"], stored_at__lt=command["before"]).delete()
            return
        stored, _ = files.get_or_create(pk=command["digest"], defaults={"stored_at": command["at"]})
        before = bytes(stored.content)
        if len(before) == command["offset"]:  # otherwise it is here already, stored by another node
            stored.content = before + b64decode(command["data"])
        stored.stored_at = command["at"]
        stored.save(using=files.db)

    def snapshot(self) -> bytes:
        """A line that names the files, then their contents."""
        found = list(FileContent.objects.using(get_config().database).order_by("digest"))
        names = [[file.digest, file.stored_at, len(file.content)] for file in found]
        return b"\n".join([json.dumps(names).encode(), b"".join(file.content for file in found)])

    def restore(self, data: bytes) -> None:
        files = FileContent.objects.using(get_config().database)
        files.all().delete()
        names, _, contents = data.partition(b"\n")
        offset = 0
        for digest, stored_at, size in json.loads(names or "[]"):
            content = contents[offset : offset + size]
            files.create(digest=digest, stored_at=stored_at, content=content)
            offset += size

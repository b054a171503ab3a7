"""Replicates the content of files to all nodes, before the change that refers to them."""

from __future__ import annotations

import json
import re
import time
import uuid
from base64 import b64encode
from collections.abc import Callable, Iterable
from typing import Any, Final

from django.db.models import Q, QuerySet

from ...conf import get_config
from ...exceptions import InvalidCommandError, SchemaError, noop
from ...models import Change, FileContent, PlanRecord, ScheduledChange, StoredValue
from ...schema import declared
from ...schema.files import forget_content, load_file, uploaded_content
from ...schema.stored_format import parse_typed
from ...state_machine import MachineCommand
from ...storage.machines.file_contents import MACHINE

_FILE: Final = re.compile(r'"digest":"([0-9a-f]{64})","name":"((?:[^"\\]|\\.)*)","size":(\d+)')
"""Matches a file in an encoded value, even if the file is one of several values there."""

_WHOLE_FILE: Final = re.compile(r'\{"content_type":"[^"]*",' + _FILE.pattern + r"\}")

_DIGEST: Final = re.compile(r"\b[0-9a-f]{64}\b")

MAX_DROPPED: Final = 50
"""The maximum number of files that one command drops, to keep its transaction short."""

UNUSED_SECONDS: Final = 24 * 3600.0
"""An unused file is kept this long, because the change that refers to it may still come."""

_OVERHEAD_BYTES: Final = 1000
"""The bytes to reserve in a command for everything except the file's content."""


def store_contents(texts: Iterable[str], submit: Callable[[MachineCommand], Any]) -> None:
    """Replicate the contents that the nodes lack. Raises like `config.set`."""
    files = {}
    for text in filter(_is_file, texts):
        for digest, name, size in _FILE.findall(text):
            files[digest] = (name, int(size))
    if not files:
        return
    _renew(files, submit)
    missing = {
        digest: name for digest, (name, size) in files.items() if _stored_size(digest) < size
    }
    for digest, name in missing.items():
        content = uploaded_content(digest)
        if content is None:
            raise InvalidCommandError(
                noop("The content of %(name)s is not on this node. Upload the file again."),
                name=name,
            )
        room = get_config().timing.max_command_bytes - _OVERHEAD_BYTES
        part_size = room * 3 // 4  # base64 takes 4 characters for 3 bytes
        for offset in range(_stored_size(digest), len(content), part_size):
            submit(_part_command(digest, offset, content[offset : offset + part_size]))
    for digest in files:
        forget_content(digest)


def _renew(digests: Iterable[str], submit: Callable[[MachineCommand], Any]) -> None:
    """Refresh the timestamps of old files, so that no node drops them before they are reused."""
    old = _contents().filter(pk__in=[*digests], stored_at__lt=time.time() - UNUSED_SECONDS / 2)
    for digest in list(old.values_list("pk", flat=True)):
        submit(_part_command(digest, 0, b""))


def with_contents(text: str) -> str:
    """The encoded value with each file's content inlined, for export to another cluster."""
    if not _is_file(text):
        return text

    def as_data_url(match: re.Match[str]) -> str:
        file = load_file(json.loads(match[0]))
        return json.dumps(file.data_url)

    return _WHOLE_FILE.sub(as_data_url, text)


def _is_file(text: str) -> bool:
    # The first test is fast, and nearly always enough.
    try:
        return '"type":"file"' in text and parse_typed(text)[0] == "file"
    except SchemaError:  # written by a later release
        return False


def _part_command(digest: str, offset: int, data: bytes) -> MachineCommand:
    return _command(digest=digest, at=time.time(), offset=offset, data=b64encode(data).decode())


def _command(**content: Any) -> MachineCommand:
    return MachineCommand(uuid.uuid4().hex, MACHINE, json.dumps(content))


def _contents() -> QuerySet[FileContent]:
    return FileContent.objects.using(get_config().database)


def _stored_size(digest: str) -> int:
    content = _contents().filter(pk=digest).values_list("content", flat=True).first()
    return len(content) if content else 0


def drop_unused(submit: Callable[[MachineCommand], Any]) -> None:
    """Drop the old files that nothing refers to. Raises like `config.set`."""
    before = time.time() - UNUSED_SECONDS
    unused = set(_contents().filter(stored_at__lt=before).values_list("pk", flat=True))
    for rows, columns in _columns_with_files():
        if not unused:
            return
        # Search for the key without its quotes, because they are escaped in the schedule.
        has_file = Q()
        for column in columns:
            has_file |= Q(**{f"{column}__contains": "content_type"})
        rows_with_files = rows.using(get_config().database).filter(has_file).order_by()
        for texts in rows_with_files.values_list(*columns).iterator(chunk_size=100):
            for text in filter(None, texts):
                unused.difference_update(_DIGEST.findall(text))
    digests = sorted(unused)
    for start in range(0, len(digests), MAX_DROPPED):
        submit(_command(drop=digests[start : start + MAX_DROPPED], before=before))


def _columns_with_files() -> list[tuple[QuerySet[Any], tuple[str, ...]]]:
    """The tables and columns that can refer to a file.

    They are in the order in which a value moves through them, so that a value that moves during the
    search is not missed. The full history may be large, so it comes last, and is rarely needed.
    """
    names = [name for name, setting in declared().items() if setting.kind.stored == "file"]
    return [
        (ScheduledChange.objects.all(), ("values", "interrupts")),
        (StoredValue.objects.all(), ("text",)),
        (Change.objects.filter(name__in=names), ("old_text", "new_text")),
        (PlanRecord.objects.all(), ("values", "replaced")),
        (Change.objects.all(), ("old_text", "new_text")),
    ]

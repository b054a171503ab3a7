"""The take-backs that an editor has dismissed, so that they no longer need attention.

They are in one replicated record, which is not part of the history: a dismissal changes no setting,
needs no approval and sends no notification. A take-back is identified by its setting and its time,
because an index is used again after a restore.
"""

from __future__ import annotations

import json
import time
import uuid
from collections.abc import Mapping
from typing import Final

from ..node.node import get_node
from ..state_machine import BOOKMARKS, Bookmark, Record, Value
from ..writing.sending import delivery

TAKE_BACK_SECONDS: Final = 7 * 24 * 3600
"""How long a setting is shown as "taken back", unless it is dismissed or changed again."""

DISMISSED: Final = f"{BOOKMARKS}*dismissed"
"""The record: a JSON object with the time of each dismissed take-back, by setting."""


def is_dismissed(take_back: Record, stored: Mapping[str, Value]) -> bool:
    return _times(stored).get(take_back.name) == take_back.note.changed_at


def dismiss(take_back: Record) -> None:
    """Dismiss the take-back for every editor, on every node. Raises like `delivery.send`.

    A ConflictError means that somebody has just dismissed another take-back.
    """
    stored = get_node().storage.values([DISMISSED])
    oldest = time.time() - TAKE_BACK_SECONDS
    times = {name: at for name, at in _times(stored).items() if at > oldest}
    times[take_back.name] = take_back.note.changed_at
    expected = stored[DISMISSED].index if stored else 0
    delivery.send(Bookmark(uuid.uuid4().hex, DISMISSED, json.dumps(times), expected))


def _times(stored: Mapping[str, Value]) -> dict[str, float]:
    return json.loads(stored[DISMISSED].text) if DISMISSED in stored else {}

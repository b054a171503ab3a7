"""Long polling: responds as soon as there is a change that the client has not seen.

    GET watch/                        {"index": 57, "changes": []}      start here
    GET watch/?index=57               waits ...
                                      {"index": 60, "changes": [...]}   continue from 60
    GET watch/?index=60&timeout=20    {"index": 61, "changes": []}      no change of these settings

The response contains every change up to its `index`, oldest first, not only the last value of each
setting. A large response is cut short, and the next call returns the rest immediately. `index` may
increase without changes, because of entries that changed other settings. Status 410 means that the
history no longer goes back that far: read the settings again, and continue from the `index` in that
response.
"""

from __future__ import annotations

import time
from typing import Final

from asgiref.sync import sync_to_async
from django.http import HttpResponseBase
from rest_framework.request import Request

from ..live.cache import latest
from . import answers, inputs
from .base import uncached
from .long_polling import WAITERS, NewChanges, WaitingView, require_of_this_cluster, wait_for_change
from .openapi import operation

DEFAULT_TIMEOUT_SECONDS: Final = 20
"""Below the 30 s timeout of common servers and proxies."""


class WatchView(WaitingView):
    @operation("watch", answers.ChangesSerializer, 410, query=inputs.LongPollQuery)
    async def get(self, _request: Request) -> HttpResponseBase:
        """Wait for changes of the settings that the user may see."""
        return uncached(answers.ChangesSerializer(await self._wait()).data)

    async def _wait(self) -> NewChanges:
        if "index" not in self.query:
            return NewChanges(await sync_to_async(lambda: latest().version)(), [])
        await sync_to_async(require_of_this_cluster)(self.query["index"])
        deadline = time.monotonic() + self.query.get("timeout", DEFAULT_TIMEOUT_SECONDS)
        token, batch = await self.changes_after(self.query["index"])
        if not batch.changes:
            with WAITERS.slot():
                while not batch.changes and await wait_for_change(token, deadline):
                    token, batch = await self.changes_after(batch.index)
        return batch

"""Server-sent events: the same changes as `watch`, in one streaming response.

    : connected                                 comments keep the connection alive

    id: 58                                      what a browser sends as Last-Event-ID
    event: change                               when it connects again
    data: {"index": 58, "changes": [...]}       what one entry changed

    id: 91
    event: reset                                the history does not reach back so far:
    data: {"index": 91}                         read the settings again

A stream ends after MAX_STREAM_SECONDS. The browser connects again, and permissions are checked
again. Streams need ASGI: under WSGI each one would occupy a worker.
"""

from __future__ import annotations

import json
import logging
import time
from collections.abc import AsyncIterator, Iterator
from http import HTTPStatus
from itertools import groupby
from typing import Any, Final

from asgiref.sync import sync_to_async
from django.core.handlers.asgi import ASGIRequest
from django.http import HttpResponse, HttpResponseBase, StreamingHttpResponse
from django.utils.translation import gettext as _
from rest_framework.exceptions import ValidationError
from rest_framework.request import Request

from ..compat import django_request, is_uvicorn_stopping
from ..live.cache import latest
from ..storage.write_faults import is_fault_of_database
from . import answers, fields, inputs
from .long_polling import WAITERS, NewChanges, WaitingView, require_of_this_cluster, wait_for_change
from .openapi import operation
from .problems import Problem, invalid

logger = logging.getLogger("raft_config")

KEEP_ALIVE_SECONDS: Final = 15.0
MAX_STREAM_SECONDS: Final = 300.0
CONTENT_TYPE: Final = "text/event-stream; charset=utf-8"


class EventsView(WaitingView):
    @operation(
        "events",
        str,
        *(410, 501),
        query=inputs.WatchQuery,
        header="Last-Event-ID",
        media_type="text/event-stream",
    )
    async def get(self, request: Request) -> HttpResponseBase:
        """Stream the changes of the settings that the user may see."""
        if not isinstance(django_request(request), ASGIRequest):
            detail = _("Server-sent events need ASGI, and this site runs under WSGI. Use watch/.")
            raise Problem(HTTPStatus.NOT_IMPLEMENTED, "needs_asgi", detail)
        index = self.query.get("index")
        if last_event_id := request.headers.get("Last-Event-ID"):
            index = _parse_last_event_id(last_event_id)
        if index is None:
            index = await sync_to_async(lambda: latest().version)()
        WAITERS.require_free_slot()
        response = StreamingHttpResponse(self._stream(index), content_type=CONTENT_TYPE)
        response["Cache-Control"] = "no-store"
        response["X-Accel-Buffering"] = "no"  # nginx would hold events back
        # This makes Django's GZipMiddleware skip the response. It compresses a stream in several
        # pieces, and browsers decode only the first.
        response["Content-Encoding"] = "identity"
        return response

    def handle_exception(self, exc: Exception) -> HttpResponse:  # type: ignore[override]  # as DRF
        """Tell a browser when to connect again.

        An EventSource gives up after any status except 200, and JavaScript cannot read Retry-After.
        """
        response = super().handle_exception(exc)
        seconds = response.headers.get("Retry-After")
        if seconds is None or "text/event-stream" not in self.request.headers.get("Accept", ""):
            return response
        text = f"retry: {1000 * int(seconds)}\n\n"
        return HttpResponse(text, content_type=CONTENT_TYPE, headers={"Cache-Control": "no-store"})

    async def _stream(self, index: int) -> AsyncIterator[str]:
        """Yield events. The slot is acquired only here: the stream may never be started."""
        try:
            with WAITERS.slot():
                yield ": connected\n\n"
                async for text in self._events(index):
                    yield text
        except Problem:
            pass  # other clients took the last slots meanwhile; the browser reconnects
        except Exception as error:
            # It is too late for an error status; the browser reconnects.
            if not is_fault_of_database(error):
                logger.exception("A stream of changes broke off")

    async def _events(self, index: int) -> AsyncIterator[str]:
        ends_at = time.monotonic() + MAX_STREAM_SECONDS
        is_index_checked = False
        while (now := time.monotonic()) < ends_at and not is_uvicorn_stopping():
            try:
                if not is_index_checked:  # an index of a former cluster may never be reached
                    await sync_to_async(require_of_this_cluster)(index)
                token, batch = await self.changes_after(index)
                is_index_checked = True
            except Problem as problem:  # 410
                index = problem.facts["index"]
                yield _event(index, "reset", {"index": index})
                continue
            for text in _change_events(batch):
                yield text
            index = batch.index
            if batch.changes:  # more changes may be available already
                continue
            if not await wait_for_change(token, min(ends_at, now + KEEP_ALIVE_SECONDS)):
                # An id alone is not an event, but the browser remembers it.
                yield f": nothing new\nid: {index}\n\n"


def _change_events(batch: NewChanges) -> Iterator[str]:
    for index, changes in groupby(batch.changes, key=lambda change: change.index):
        data = answers.ChangesSerializer({"index": index, "changes": [*changes]}).data
        yield _event(index, "change", data)


def _event(index: int, kind: str, data: Any) -> str:
    # The data is one line, because JSON escapes line breaks.
    return f"id: {index}\nevent: {kind}\ndata: {json.dumps(data)}\n\n"


def _parse_last_event_id(header: str) -> int:
    try:
        index: int = fields.Number("").run_validation(header)
    except ValidationError as error:
        raise invalid({"Last-Event-ID": error.detail}) from error
    return index

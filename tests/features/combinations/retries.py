"""A client that repeats its change after a crash. This runs in the node's process.

A real client outlives the node: it still has the form that it was shown, and the number that it
has looked up. So these are kept in a file, and the next attempt goes on where the last one died.
"""

from __future__ import annotations

import pickle
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http import HTTPStatus
from pathlib import Path
from typing import Any

from django.http import HttpResponse
from django.test import Client

PATIENCE_SECONDS = 30
RETRY_SECONDS = 0.1


class Attempt:
    """One attempt to make a change. The folders of all nodes lie side by side."""

    current: Attempt | None = None

    def __init__(self, request_id: str) -> None:
        self.request_id = request_id
        self._path = Path("..", f"{request_id}.seen")
        self._seen: list[Any] = []
        if self._path.exists():
            self._seen = pickle.loads(self._path.read_bytes())  # noqa: S301 - our own file
        self._position = 0

    def remembered(self, look_up: Callable[[], Any]) -> Any:
        if self._position == len(self._seen):
            self._seen.append(look_up())
            draft = self._path.with_suffix(".draft")
            draft.write_bytes(pickle.dumps(self._seen))
            draft.replace(self._path)
        self._position += 1
        return self._seen[self._position - 1]


@contextmanager
def attempting(request_id: str) -> Iterator[None]:
    Attempt.current = Attempt(request_id)
    try:
        yield
    finally:
        Attempt.current = None


def is_attempting() -> bool:
    return Attempt.current is not None


def request_id() -> dict[str, str]:
    """The option that makes a change safe to repeat. Without crashes, a change has none."""
    if Attempt.current is None:
        return {}
    return {"request_id": Attempt.current.request_id}


def remembered(look_up: Callable[[], Any]) -> Any:
    """What an earlier attempt has found at this point, or else the result of `look_up`."""
    if Attempt.current is None:
        return look_up()
    return Attempt.current.remembered(look_up)


class Browser(Client):
    """After a crash, it sends the admin the same form again, as Reload does."""

    def generic(self, method: str, path: str, *arguments: Any, **options: Any) -> Any:
        generic = super().generic

        def send() -> Any:
            return generic(method, path, *arguments, **options)

        if not (is_attempting() and path.startswith("/admin/")):
            return send()
        status, content = remembered(lambda: _send_until_available(send))
        return HttpResponse(content, status=status)


def _send_until_available(send: Callable[[], Any]) -> tuple[int, bytes]:
    """The other interfaces wait for a leader themselves. The admin asks its user to try again."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    response = send()
    while response.status_code == HTTPStatus.SERVICE_UNAVAILABLE and time.monotonic() < deadline:
        time.sleep(RETRY_SECONDS)
        response = send()
    return response.status_code, response.content

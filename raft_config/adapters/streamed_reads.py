"""Gives a stream the visitor of its request, although it runs after the middleware has returned.

The visitor is set only while a part is made, and so is the time of a `config.at` in the stream.
Between two parts, the thread belongs to the server.

The headers have left by then, so a read can no longer add `Vary` or a cookie. That is why a stream
that a shared cache may store gets no visitor, and why a new guest is in no share.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager
from typing import Any, Final

from django.http import HttpRequest, HttpResponseBase, StreamingHttpResponse
from django.utils.cache import get_max_age, has_vary_header

from ..live.detours import pin
from ..live.visitor.visitors import RequestVisitor, Visitor, current_visitor

_NOT_SHARED: Final = frozenset({"private", "no-store", "no-cache"})
_SHARED: Final = frozenset({"public", "s-maxage"})
_HEADERS_FOR_CDNS: Final = ("CDN-Cache-Control", "Surrogate-Control")
"""A CDN prefers these to Cache-Control."""


def keep_visitor(visitor: RequestVisitor, request: HttpRequest, response: HttpResponseBase) -> None:
    """Make the response's stream read for `visitor`, and report its failure to a guard."""
    # A file response is not wrapped, so that the server can send the file without reading it.
    is_file = getattr(response, "file_to_stream", None) is not None
    if is_file or not isinstance(response, StreamingHttpResponse):
        return
    stream = _Stream(visitor, request, response)
    wrap: Any = stream.async_parts if response.is_async else stream.parts
    response.streaming_content = wrap(response.streaming_content)


class _Stream:
    """Both methods are generators, so they begin after all middleware has set its headers."""

    def __init__(
        self, served: RequestVisitor, request: HttpRequest, response: HttpResponseBase
    ) -> None:
        self._served = served
        self._request = request
        self._response = response
        self._visitor: Visitor | None = None
        """For the next part. It is another one if the stream yields within `config.context()`."""
        self._pin: Any = None
        """Likewise, for `config.at` and `config.pinned`."""

    def parts(self, parts: Iterator[bytes]) -> Iterator[bytes]:
        with self._streaming():
            while True:
                token = current_visitor.set(self._visitor)
                pin_token = pin.set(self._pin)
                try:
                    part = next(parts, None)
                    self._visitor = current_visitor.get()
                    self._pin = pin.get()
                finally:
                    pin.reset(pin_token)
                    current_visitor.reset(token)
                if part is None:
                    return
                yield part

    async def async_parts(self, parts: AsyncIterator[bytes]) -> AsyncIterator[bytes]:
        with self._streaming():
            while True:
                token = current_visitor.set(self._visitor)
                pin_token = pin.set(self._pin)
                try:
                    part = await anext(parts, None)
                    self._visitor = current_visitor.get()
                    self._pin = pin.get()
                finally:
                    pin.reset(pin_token)
                    current_visitor.reset(token)
                if part is None:
                    return
                yield part

    @contextmanager
    def _streaming(self) -> Iterator[None]:
        served = self._served
        self._pin = pin.get()
        if not _may_be_shared(self._request, self._response):
            self._visitor = served
            served.streaming_status = self._response.status_code
        try:
            yield
        except (Exception, SystemExit):  # not GeneratorExit: a visitor may leave a stream
            served.reports_failure = True
            raise
        finally:
            served.streaming_status = None
            if served.visit and served.reports_failure:
                served.visit.fail()


def _may_be_shared(request: HttpRequest, response: HttpResponseBase) -> bool:
    """Whether a proxy or a CDN may store the response, and give it to other visitors."""
    credentials = "Authorization" if "Authorization" in request.headers else "Cookie"
    if has_vary_header(response, credentials):
        return False
    if any(map(response.has_header, _HEADERS_FOR_CDNS)):
        return True
    directives = set()
    for directive in response.get("Cache-Control", "").lower().split(","):
        directives.add(directive.partition("=")[0].strip())
    if directives & _NOT_SHARED:
        return False
    if directives & _SHARED:
        return True
    max_age = get_max_age(response)
    if max_age is not None:
        return max_age > 0
    # With Last-Modified alone, a cache may guess how long to keep it (RFC 9111, section 4.2.2).
    return response.has_header("Expires") or response.has_header("Last-Modified")

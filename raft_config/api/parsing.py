"""Parses request bodies as strict JSON. The serializers for their fields are in `inputs`."""

from __future__ import annotations

from http import HTTPStatus
from io import BytesIO
from typing import Any, Final

from django.core.handlers.asgi import ASGIRequest
from django.utils.translation import gettext as _
from rest_framework.exceptions import ParseError, UnsupportedMediaType
from rest_framework.parsers import BaseParser
from rest_framework.request import Request

from ..compat import django_request
from ..conf.translation import localized_message
from ..schema import SchemaError
from ..schema.strict_json import parse_json
from .problems import Problem

MAX_BODY_BYTES: Final = 2 * 1024 * 1024
"""Larger than the maximum size of a log entry."""
MAX_FILE_BYTES: Final = 64 * 1024 * 1024
"""Room for the most uploads that one change can contain, in Base64."""
MAX_ITEMS: Final = 2_000_000
"""Each parsed item may take hundreds of bytes of a web process's memory, however short it is."""


class StrictJSONParser(BaseParser):
    """Parses JSON with the rules of `schema.strict_json`."""

    media_type = "application/json"
    max_bytes = MAX_BODY_BYTES

    def parse(self, stream: Any, _media_type: Any = None, _context: Any = None) -> Any:
        """Return the content of the body. Raises ParseError, and Problem 413."""
        body = _read(stream, self.max_bytes + 1)  # Content-Length may be wrong
        if len(body) > self.max_bytes:
            raise Problem(413, "too_large", _("A body may have %d bytes at most.") % self.max_bytes)
        if sum(map(body.count, b",[{")) > MAX_ITEMS:
            raise Problem(413, "too_large", _("A body may have %d items at most.") % MAX_ITEMS)
        try:
            return parse_json(body.decode())
        except SchemaError as error:
            problem = localized_message(error)
        except UnicodeDecodeError:
            problem = _("is not UTF-8")
        raise ParseError(_("The body %s.") % problem)


class FileParser(StrictJSONParser):
    max_bytes = MAX_FILE_BYTES


def parse_body(request: Request) -> Any:
    """Like `request.data`, but also for a body without Content-Length, which DRF treats as empty.

    Raises the parser's errors, and Problem 411 if the web server does not pass such a body on.
    """
    meta = request.META
    original = django_request(request)
    is_chunked = "Transfer-Encoding" in request.headers
    # From HTTP/2 on, Content-Type may be the only sign of a body. Under ASGI, Django does not give
    # the HTTP version.
    has_type = bool(request.content_type) and "HTTP/1" not in meta.get("SERVER_PROTOCOL", "")
    if meta.get("CONTENT_LENGTH") or not (is_chunked or has_type):
        return request.data
    parser: Any = next(iter(request.parsers or ()))  # each view has one
    body = _read(original, parser.max_bytes + 1)
    if not body and not isinstance(original, ASGIRequest):
        if not meta.get("wsgi.input_terminated"):  # without it, reading may never end
            detail = _("Send the length of the body, in the header Content-Length.")
            raise Problem(HTTPStatus.LENGTH_REQUIRED, "length_required", detail)
        body = _read(meta["wsgi.input"], parser.max_bytes + 1)
    if not body:
        return request.data
    if original.content_type != parser.media_type:
        raise UnsupportedMediaType(request.content_type)
    return parser.parse(BytesIO(body))


def unparsed_body(request: Request) -> bytes:
    """The beginning of a body for whose Content-Type there is no parser."""
    return _read(django_request(request), MAX_BODY_BYTES)


def _read(stream: Any, limit: int) -> bytes:
    body = bytearray()
    try:
        while len(body) < limit and (piece := stream.read(limit - len(body))):
            body += piece
    except OSError as error:
        raise ParseError(_("The connection closed before the whole body arrived.")) from error
    return bytes(body)

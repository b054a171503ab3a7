"""ETags (RFC 9110 §8.8.3): an index, then a digest of the response, such as "57.1f3a9c20b4d2".

If-Match needs only the index, so `"57"` is enough. If-None-Match needs the digest too: at the same
index, a new release may declare another default, and a user may have been allowed to see more.
"""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Sequence
from http import HTTPStatus
from typing import Any, Final

from django.http import HttpRequest
from django.utils.http import parse_etags
from django.utils.translation import gettext as _
from rest_framework.response import Response

from .fields import MAX_INDEX
from .problems import Problem

_DIGEST_CHARACTERS: Final = 12
_INDEX: Final = re.compile(r'(?:W/)?"([0-9]{1,19})(?:\.[0-9a-f]+)?"')


def etag(data: Any, index: int | None = None) -> str:
    """The strong ETag of a response. That of a public response has no index."""
    text = json.dumps(data, default=str)
    digest = hashlib.sha256(text.encode()).hexdigest()[:_DIGEST_CHARACTERS]
    return f'"{digest}"' if index is None else f'"{index}.{digest}"'


def respond(request: HttpRequest, data: Any, tag: str) -> Response:
    """Answer with the data, or 304 if the client has it (If-None-Match, RFC 9110 §13.1.2)."""
    client_tags = parse_etags(request.headers.get("If-None-Match", ""))
    if client_tags == ["*"] or tag in {etag.removeprefix("W/") for etag in client_tags}:
        return Response(status=HTTPStatus.NOT_MODIFIED, headers={"ETag": tag})
    return Response(data, headers={"ETag": tag})


def required_indexes(request: HttpRequest) -> Sequence[int] | None:
    """Return the indexes that If-Match allows, None if it allows all. Raises Problem 412.

    Unlike in RFC 9110 §13.1.1, a weak tag is accepted: a proxy or middleware that compresses makes
    tags weak, and the log compares only the index.
    """
    header = request.headers.get("If-Match")
    if header is None or header.strip() == "*":
        return None
    indexes = []
    for tag in parse_etags(header):
        match = _INDEX.fullmatch(tag)
        if match and int(match[1]) <= MAX_INDEX:
            indexes.append(int(match[1]))
    if not indexes:
        detail = _('Send an ETag of this API in If-Match, like "57", or *.')
        raise Problem(412, "precondition_failed", detail)
    return indexes

"""Parses a form that exceeds Django's limits, or tells the user what the limit is.

A thousand rules need two thousand fields. A value of 512 KiB is posted together with the value that
the page showed, and URL encoding turns most bytes into three. Django's limits protect the site from
untrusted clients, so they stay unchanged: only our pages accept more, and only from users who may
access the admin.
"""

from __future__ import annotations

import json
from http import HTTPStatus
from typing import Final, NamedTuple
from urllib.parse import parse_qsl

from django.conf import settings  # noqa: TID251 - one of Django's own
from django.core.exceptions import RequestDataTooBig, TooManyFieldsSent
from django.http import HttpRequest, QueryDict
from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _

from ...compat import give_up_form
from ...conf import get_config
from .problems import PageProblem, not_stored

MAX_FIELDS: Final = 20_000
VALUES_IN_A_FORM: Final = 32
"""The size limit of a form, as a multiple of the size of the largest possible value."""

_PLAIN: Final = "application/x-www-form-urlencoded"


class Limit(NamedTuple):
    """How large a form may be; None for no limit."""

    fields: int | None
    bytes: int | None

    @property
    def message(self) -> str:
        text = _(
            "This form is too large to send: the limit is %(fields)s fields and %(size)s. Remove "
            "some rules or text, edit each setting on its own page, or import a file."
        )
        size = "∞" if self.bytes is None else filesizeformat(self.bytes)
        return text % {"fields": self.fields or "∞", "size": size}


def _djangos_limit() -> Limit:
    return Limit(settings.DATA_UPLOAD_MAX_NUMBER_FIELDS, settings.DATA_UPLOAD_MAX_MEMORY_SIZE)


def _own_limit() -> Limit:
    """The limit for a form without files. It is never lower than the site's own limit."""
    own_bytes = VALUES_IN_A_FORM * get_config().timing.max_command_bytes
    max_fields, max_bytes = _djangos_limit()
    if max_fields:
        max_fields = max(max_fields, MAX_FIELDS)
    if max_bytes:
        max_bytes = max(max_bytes, own_bytes)
    return Limit(max_fields, max_bytes)


def limits_for_script() -> str:
    """The limits as JSON. admin.js blocks an oversized form, so that its input is not lost."""
    limits = {"plain": _own_limit(), "multipart": _djangos_limit()}
    return json.dumps(
        {key: {**limit._asdict(), "message": limit.message} for key, limit in limits.items()}
    )


def read_form(request: HttpRequest, *, is_trusted: bool) -> PageProblem | None:
    """Fill `request.POST`. If the form is too large for that, return the problem to show."""
    try:
        request.POST  # noqa: B018 - Django parses it now
    except (RequestDataTooBig, TooManyFieldsSent):
        if is_trusted and request.content_type == _PLAIN:
            limit = _own_limit()
            posted = _parse_body(request, limit)
        else:
            limit = _djangos_limit()
            posted = None
        give_up_form(request)
        if posted is None:
            advice = _("Go back: your browser should still have what you typed.")
            return not_stored(limit.message, advice, HTTPStatus.REQUEST_ENTITY_TOO_LARGE)
        request.POST = posted  # type: ignore[assignment]  # Django's own property takes it
    return None


def _parse_body(request: HttpRequest, limit: Limit) -> QueryDict | None:
    body = request.read() if limit.bytes is None else request.read(limit.bytes + 1)
    if limit.bytes and len(body) > limit.bytes:
        return None
    max_fields = limit.fields or len(body)
    if body.count(b"&") >= max_fields:
        return None
    posted = QueryDict(mutable=True)
    for name, value in parse_qsl(body.decode(errors="replace"), keep_blank_values=True):
        posted.appendlist(name, value)
    return posted

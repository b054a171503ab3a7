"""Serves the files that are values of settings, to anybody who has their URL.

A file must never run as a part of the site. So browsers are told to use the type detected from its
content, to run no script in it, and to download anything that could be a web page.
"""

from __future__ import annotations

import re
from hashlib import sha256
from typing import Final

from django.contrib.auth.decorators import login_not_required
from django.http import Http404, HttpRequest, HttpResponse
from django.utils.http import content_disposition_header
from django.views.decorators.http import require_safe

from .conf import get_config
from .models import FileContent
from .schema.files import content_type_of
from .schema.value_types.pictures import PICTURE_TYPES

PASSIVE: Final = re.compile(
    r"text/(plain|css|csv|calendar|markdown|vtt)|application/(pdf|json|manifest\+json)"
    r"|(font|audio|video)/[\w.-]+"
)
"""Types other than images that cannot contain scripts. Other types are served as downloads."""

NO_SCRIPTS: Final = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; sandbox"


@login_not_required  # the login page may show a logo too
@require_safe
def serve(request: HttpRequest, digest: str, name: str) -> HttpResponse:  # noqa: ARG001 - Django's
    """Serve the content with this digest. It can be cached: new content gets a new URL."""
    files = FileContent.objects.using(get_config().database)
    content = files.filter(pk=digest).values_list("content", flat=True).first()
    # A node that lags may have only part of the file, which a browser would cache for a year.
    if content is None or sha256(content).hexdigest() != digest:
        raise Http404
    content_type = content_type_of(bytes(content), name)
    is_shown = content_type in PICTURE_TYPES or bool(PASSIVE.fullmatch(content_type))
    if content_type.startswith("text/") and _is_utf8(bytes(content)):
        content_type += "; charset=utf-8"  # browsers would assume an older encoding
    headers = {
        "Cache-Control": "public, max-age=31536000, immutable",
        "Content-Disposition": content_disposition_header(not is_shown, name) or "inline",
        "X-Content-Type-Options": "nosniff",
    }
    if content_type != "application/pdf":  # browsers show a PDF with their own script
        headers["Content-Security-Policy"] = NO_SCRIPTS
    return HttpResponse(
        bytes(content),
        content_type=content_type if is_shown else "application/octet-stream",
        headers=headers,
    )


def _is_utf8(content: bytes) -> bool:
    return content.decode(errors="ignore").encode() == content

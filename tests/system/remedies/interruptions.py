"""A middleware that loses messages between nodes, while a file in the node's folder says so."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path

from django.http import HttpRequest, HttpResponse

View = Callable[[HttpRequest], HttpResponse]

INSTALL = f'MIDDLEWARE = ["{__name__}.gateway", *MIDDLEWARE]'
LOSE_ANSWERS = "lose-answers"
"""The leader makes each change, but the node that sent it gets a proxy's timeout."""


def gateway(get_response: View) -> View:
    switch = Path(os.environ["DATA_DIR"], LOSE_ANSWERS)

    def middleware(request: HttpRequest) -> HttpResponse:
        response = get_response(request)
        is_lost = "propose" in request.path and switch.exists()
        return HttpResponse(status=504) if is_lost else response

    return middleware

"""Tells apart the clients that send no cookie, so that the guard counts each as one visitor.

This never decides which value a client gets. Headers can be forged, but so can cookies.
"""

from __future__ import annotations

import re
from typing import Final

from django.http import HttpRequest

_ADDRESS_KEYS: Final = ("HTTP_X_FORWARDED_FOR", "HTTP_X_REAL_IP", "HTTP_FORWARDED", "REMOTE_ADDR")

_WITH_PORT: Final = re.compile(r"(?P<v4>[\d.]+):\d+|\[(?P<v6>[^]]+)\](?::\d+)?")
_FORWARDED_FOR: Final = re.compile(r'\bfor="?([^";]+)', re.IGNORECASE)


def client_of(request: HttpRequest) -> str:
    """The client's address, as the first proxy saw it, and its User-Agent."""
    hops = ""
    for key in _ADDRESS_KEYS:
        if request.META.get(key):
            hops = request.META[key]
            break
    address = str(hops).partition(",")[0].strip()
    if match := _FORWARDED_FOR.search(address):
        address = match[1]
    if match := _WITH_PORT.fullmatch(address):  # each connection has another port
        address = match["v4"] or match["v6"]
    return f"{address} {request.META.get('HTTP_USER_AGENT', '')}"

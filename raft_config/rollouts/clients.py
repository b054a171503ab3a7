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
    hops = next(filter(None, map(request.META.get, _ADDRESS_KEYS)), "")
    address = str(hops).partition(",")[0].strip()
    if found := _FORWARDED_FOR.search(address):
        address = found[1]
    if found := _WITH_PORT.fullmatch(address):  # each connection has another port
        address = found["v4"] or found["v6"]
    return f"{address} {request.META.get('HTTP_USER_AGENT', '')}"

"""The table of the API's parameters, from the serializers that its views name."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Iterator
from importlib import import_module
from typing import Any

import django

METHODS = ("get", "put", "patch", "post", "delete")


def parameters() -> str:
    """One row for each name and meaning, with the requests that accept it."""
    places = defaultdict[tuple[str, str], list[str]](list)
    for request, name, field in _fields():
        if not field.help_text:
            raise ValueError(f"Give the field {name} of {request} a help_text.")
        places[name, ("Required. " if field.required else "") + field.help_text].append(request)
    rows = [
        f"| `{name}` | {meaning} | {', '.join(requests)} |"
        for (name, meaning), requests in sorted(places.items())
    ]
    return "\n".join(["| name | meaning | accepted by |", "|---|---|---|", *rows])


def _fields() -> Iterator[tuple[str, str, Any]]:
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "tests.settings")
    django.setup()
    for route in import_module("raft_config.api.urls").urlpatterns:
        path = str(route.pattern).replace("str:name", "NAME").replace("int:schedule_id", "id")
        for method in METHODS:
            handler = getattr(route.callback.view_class, method, None)
            verb = "" if method in ("get", "post") else f"{method.upper()} "
            request = verb + (f"`{path}`" if path else "the list")
            # The body of an import is a file, which docs/cli.md describes.
            for part in ("query",) if route.name == "import" else ("query", "body"):
                if serializer := getattr(handler, part, None):
                    yield from ((request, *field) for field in serializer().fields.items())

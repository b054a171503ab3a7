"""Declares the serializers of each handler, and describes the handler for OpenAPI.

Only the OpenAPI document needs drf-spectacular; the API works without it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from http import HTTPStatus
from importlib import import_module
from typing import Any, Final, TypeVar

from . import answers, fields, inputs

try:
    utils: Any = import_module("drf_spectacular.utils")
except ImportError:
    utils = None

Handler = TypeVar("Handler", bound=Callable[..., Any])

MEANINGS: Final[Mapping[int, str]] = {
    304: "The client has it already: If-None-Match.",
    400: "Something is wrong with what was sent; `errors` says what, by name.",
    401: "Nobody is logged in.",
    403: "This user may not do that.",
    404: "It does not exist, or this user may not see it.",
    409: "It was changed in the meantime; `actual` has the present indexes.",
    410: "The history does not reach back so far.",
    411: "The body has no Content-Length.",
    412: "It changed since the version in If-Match; nothing was changed now.",
    413: "The body is too large.",
    415: "The body is not JSON.",
    501: "This site does not run under ASGI.",
    503: "No leader, no majority, or too many waiters: this attempt changed nothing, try again.",
    504: "This may still take effect: keep retrying with the same `request_id`, also after a 503.",
}
READ: Final = (400, 401, 403, 503)
WRITE: Final = (*READ, 409, 504)
BODY: Final = (411, 413, 415)

HEADERS: Final[Mapping[str, tuple[str, tuple[int, ...]]]] = {
    "If-None-Match": ("The ETag that the client has: 304 if it still holds.", (304,)),
    "If-Match": ('An ETag, or only its index ("57"): 412 if it changed since.', (412,)),
    "Last-Event-ID": ("What a browser sends when it connects again.", ()),
}
"""The description of each request header, and the statuses that it can cause."""

_CHANGED: Final = {
    "changed_at": "2030-01-31T08:00:00+00:00",
    "user": "ada",
    "origin": "api",
    "node": "a",
    "comment": "Sale",
}
_SETTING: Final = {
    "name": "MAX_ITEMS",
    "type": "int",
    "group": "Shop",
    "help_text": "Items in a cart.",
    "value": 30,
    "when": [{"if": "staff", "value": 100}],
    "default": 20,
    "choices": [],
    "source": "cluster",
    "index": 57,
    "is_secret": False,
    "is_public": True,
    "can_change": True,
    "last_change": {"index": 57, **_CHANGED},
}
_CHANGE: Final = {"index": 57, "name": "MAX_ITEMS", "old": None, "new": {"value": 30}, **_CHANGED}
EXAMPLES: Final[Mapping[Any, Any]] = {
    answers.SettingSerializer: _SETTING,
    answers.SettingsListSerializer: {"index": 57, "settings": [_SETTING]},
    answers.PublicSettingsSerializer: {"settings": {"MAX_ITEMS": 30}},
    answers.HistorySerializer: {
        "index": 57,
        "oldest_index": 0,
        "changes": [_CHANGE],
        "next": None,
    },
    answers.ChangesSerializer: {"index": 57, "changes": [_CHANGE]},
    inputs.UpdateSerializer: {
        "values": {"MAX_ITEMS": 30},
        "reset": ["BANNER"],
        "expected": {"MAX_ITEMS": 57},
        "comment": "Sale",
    },
    inputs.SetOneSerializer: {"value": 30, "expected": 57, "comment": "Sale"},
    inputs.RevertRequestSerializer: {"index": 57, "dry_run": True},
    inputs.RestoreRequestSerializer: {
        "index": 40,
        "names": ["MAX_ITEMS"],
        "comment": "As before",
    },
    answers.FileSerializer: {
        "format": 1,
        "settings": {"MAX_ITEMS": {"type": "int", "value": 30}},
    },
}


def operation(
    name: str,
    answer: Any,
    *problems: int,
    query: type[fields.StrictSerializer] = fields.StrictSerializer,
    header: str = "",
    body: type[Any] | None = None,
    media_type: str = "application/json",
) -> Callable[[Handler], Handler]:
    """Attach the query and body serializers to a handler, and describe it for OpenAPI."""

    def decorate(handler: Handler) -> Handler:
        handler.query = query  # type: ignore[attr-defined]
        handler.body = body  # type: ignore[attr-defined]
        return handler if utils is None else describe(handler)

    def describe(handler: Handler) -> Handler:
        header_help, header_statuses = HEADERS.get(header, ("", ()))
        statuses = {*problems, *header_statuses}
        if handler.__name__ == "get":
            statuses.update(READ)
        else:
            statuses.update(WRITE)
            if body:
                statuses.update(BODY)
        responses: dict[Any, Any] = {(200, media_type): answer}
        if any(
            serializer and issubclass(serializer, inputs.RequestNoteSerializer)
            for serializer in (body, query)
        ):
            responses[202, media_type] = answers.ScheduledSerializer
        for status in sorted(statuses):
            if status == HTTPStatus.NOT_MODIFIED:
                responses[status] = utils.OpenApiResponse(description=MEANINGS[status])
                continue
            responses[status, "application/problem+json"] = utils.OpenApiResponse(
                answers.ProblemSerializer, description=MEANINGS[status]
            )
        parameters: list[Any] = [query] if query().fields else []
        if header:
            parameters.append(
                utils.OpenApiParameter(header, str, "header", description=header_help)
            )
        examples = [
            utils.OpenApiExample(
                name, EXAMPLES[shape], request_only=shape is body, response_only=shape is answer
            )
            for shape in (body, answer)
            if shape in EXAMPLES
        ]
        decorated: Handler = utils.extend_schema(
            operation_id=f"raft_config_{name}",
            tags=["settings"],
            parameters=parameters,
            request=body,
            responses=responses,
            examples=examples,
        )(handler)
        return decorated

    return decorate


conditional_read = partial(operation, query=inputs.ReadQuery, header="If-None-Match")
"""For a handler that returns `SettingsView.conditional_response`."""

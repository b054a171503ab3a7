"""Requests that schemathesis makes of the OpenAPI document, right and wrong ones: never a 500."""

from __future__ import annotations

import json
import os
from contextlib import suppress
from urllib.parse import urlencode

import pytest
from drf_spectacular.generators import SchemaGenerator
from hypothesis import HealthCheck, given, seed, settings
from hypothesis.errors import Unsatisfiable

schemathesis = pytest.importorskip("schemathesis")

pytestmark = pytest.mark.long

EXAMPLES = int(os.environ.get("SCHEMATHESIS_EXAMPLES", "25"))
LONG_POLL = "/api/settings/watch/"
ENDLESS = "/api/settings/events/"
"""Answers 501 without ASGI."""

SEEDED = settings(
    max_examples=EXAMPLES, database=None, suppress_health_check=list(HealthCheck), deadline=None
)


def operations():
    document = SchemaGenerator().get_schema(request=None, public=True)
    document = json.loads(json.dumps(document, default=str))
    schema = schemathesis.openapi.from_dict(document)
    return [result.ok() for result in schema.get_all_operations()]


def sent(client, case):
    """The answer to a case, through Django's client."""
    query = dict(case.query or {})
    if case.path == LONG_POLL:  # any other endpoint would refuse it before reading the body
        query["timeout"] = 0
    if str(query.get("at_least")).isdigit():  # it would wait for an index that never comes
        query["at_least"] = 0
    # A random name gets a 404, likewise before the body is read.
    path = case.path.format(name="MAX_ITEMS") if "{name}" in case.path else case.formatted_path
    url = f"{path}?{urlencode(query, doseq=True)}"
    headers = {
        f"HTTP_{name.upper().replace('-', '_')}": str(value)
        for name, value in (case.headers or {}).items()
    }
    body = case.body if case.media_type else None
    data = b"" if body is None else json.dumps(body, default=str).encode()
    return client.generic(
        case.method.upper(),
        url,
        data,
        content_type=case.media_type or "application/json",
        **headers,
    )


@pytest.mark.parametrize("operation", operations(), ids=lambda operation: operation.label)
@pytest.mark.parametrize("mode", ["positive", "negative"])
def test_no_request_makes_a_server_error(operation, mode, admin_client):
    mode = schemathesis.GenerationMode(mode)
    answered = []

    @seed(1)
    @SEEDED
    @given(operation.as_strategy(generation_mode=mode))
    def ask(case):
        response = sent(admin_client, case)
        answered.append(response.status_code)
        allowed = {501} if case.path == ENDLESS else set()
        assert response.status_code < 500 or response.status_code in allowed, response.content

    with suppress(Unsatisfiable):
        ask()
    if not answered:
        pytest.skip("it takes nothing that could be wrong")

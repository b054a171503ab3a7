"""The API's endpoints and the objects that they share, from its OpenAPI document."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from importlib import import_module
from typing import Any, Final, NamedTuple

import django

Schema = dict[str, Any]

METHODS: Final = ("get", "post", "put", "patch", "delete")
SHARED_PARAMETERS: Final = (
    *("consistency", "at_least"),
    *("comment", "request_id", "dry_run", "without_approval"),
)
"""So many endpoints take these that the page explains them once."""

OBJECTS: Final = {
    "Setting": "A setting",
    "Case": "A rule",
    "Held": "A value with its rules",
    "SetValue": "A stored value",
    "LastChange": "The last change of a setting",
    "Verdict": "The result of a condition",
    "Written": "The result of a change",
    "Scheduled": "The result of a change that waits",
    "Consequence": "A consequence",
    "Span": "A part of a timeline",
    "Change": "A change in the history",
    "Changed": "A difference",
    "ScheduleWithNote": "A scheduled change",
    "ChangeRequest": "A request for approval",
    "Note": "A note",
    "Step": "A step of a roll-out",
    "Counts": "A count of requests",
    "File": "An export",
    "StoredValue": "A value in an export",
}
"""The heading of each component that has one. Any other answer is shown with its endpoint."""


class Endpoint(NamedTuple):
    method: str
    path: str
    operation: Schema

    @property
    def title(self) -> str:
        return f"`{self.method} {self.path}`"


class Field(NamedTuple):
    name: str
    schema: Schema
    is_required: bool


def endpoints() -> str:
    """A section for each method of each path."""
    return "\n\n".join(map(_endpoint_section, _endpoints()))


def shared_parameters() -> str:
    """A table of the parameters that an endpoint only names."""
    by_name = {field.name: field for endpoint in _endpoints() for field in _query_fields(endpoint)}
    return _parameter_table([by_name[name] for name in SHARED_PARAMETERS])


def headers() -> str:
    """A list of the headers, each with the endpoints that take it."""
    takers: dict[tuple[str, str], list[str]] = defaultdict(list)
    for endpoint in _endpoints():
        for header in _parameters_in("header", endpoint):
            takers[header["name"], header["description"]].append(endpoint.title)
    lines = []
    for (name, meaning), titles in takers.items():
        lines.append(f"- `{name}`: {meaning} It applies to {', '.join(titles)}.")
    return "\n".join(lines)


def objects() -> str:
    """A section for each object that several endpoints share, or that another one holds."""
    sections = [f"### {title}\n\n{_field_list(name)}" for name, title in OBJECTS.items()]
    return "\n\n".join(sections)


# -- the document


@cache
def _document() -> Any:
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "tests.settings")
    django.setup()
    generator = import_module("drf_spectacular.generators").SchemaGenerator
    # By default, the body of a PATCH would have no required field.
    with import_module("drf_spectacular.settings").patched_settings(
        {"COMPONENT_SPLIT_PATCH": False}
    ):
        return generator(urlconf="raft_config.api.urls").get_schema(public=True)


def _endpoints() -> Iterator[Endpoint]:
    """The list, one setting and what is below it, and then the others in the order of the URLs."""
    routes = [str(route.pattern) for route in import_module("raft_config.api.urls").urlpatterns]
    routes.sort(key=lambda route: (route != "", route != "<str:name>/", "<str:name>" not in route))
    for route in routes:
        operations = _document()["paths"]["/" + re.sub(r"<\w+:(\w+)>", r"{\1}", route)]
        path = route.replace("str:name", "NAME").replace("int:schedule_id", "id")
        path = path.replace("int:", "")
        for method in METHODS:
            if method in operations:
                yield Endpoint(method.upper(), f"/{path}", operations[method])


def _reference(schema: Schema) -> str:
    """The key of the component that the schema refers to; "" if it describes a type itself."""
    (inner,) = schema.get("allOf", [schema])
    return str(inner.get("$ref", "")).removeprefix("#/components/schemas/")


def _component(schema: Schema) -> Any:
    return _document()["components"]["schemas"].get(_reference(schema))


def _component_name(schema: Schema) -> str:
    return _reference(schema).removeprefix("RaftConfig")


def _component_fields(name: str) -> list[Field]:
    component = _document()["components"]["schemas"][f"RaftConfig{name}"]
    required = component.get("required", ())
    return [Field(key, schema, key in required) for key, schema in component["properties"].items()]


def _query_fields(endpoint: Endpoint) -> list[Field]:
    fields = []
    for parameter in _parameters_in("query", endpoint):
        schema = parameter["schema"] | {"description": parameter.get("description", "")}
        fields.append(Field(parameter["name"], schema, parameter.get("required", False)))
    return fields


def _parameters_in(place: str, endpoint: Endpoint) -> list[Schema]:
    parameters = endpoint.operation.get("parameters", ())
    return [parameter for parameter in parameters if parameter["in"] == place]


# -- an endpoint


def _endpoint_section(endpoint: Endpoint) -> str:
    paragraphs = [
        f"### {endpoint.title}",
        endpoint.operation["description"],
        *_parameters("Query string", _query_fields(endpoint)),
        *_body(endpoint),
        *_answer(endpoint),
    ]
    return "\n\n".join(paragraphs)


def _body(endpoint: Endpoint) -> list[str]:
    body = endpoint.operation.get("requestBody")
    if body is None:
        return []
    name = _component_name(body["content"]["application/json"]["schema"])
    if name in OBJECTS:
        return [f"**Body:** {_link(name)}."]
    return _parameters("Body", _component_fields(name))


def _parameters(place: str, fields: list[Field]) -> list[str]:
    """The names of the shared parameters, and a table of the others."""
    if not fields:
        return []
    names = {field.name for field in fields}
    shared = ", ".join(f"`{name}`" for name in SHARED_PARAMETERS if name in names)
    own = [field for field in fields if field.name not in SHARED_PARAMETERS]
    if not shared:
        return [f"**{place}:**", _parameter_table(own)]
    introduction = f"**{place}:** the [shared parameters](#shared-parameters) {shared}"
    if not own:
        return [f"{introduction}."]
    return [f"{introduction}, and these:", _parameter_table(own)]


def _parameter_table(fields: list[Field]) -> str:
    rows = ["| name | type | meaning |", "|---|---|---|"]
    for field in sorted(fields, key=lambda field: not field.is_required):
        meaning = _meaning(field)
        if not meaning:
            raise ValueError(f"Give the API's parameter {field.name} a help_text.")
        if field.is_required:
            meaning = f"Required. {meaning}"
        rows.append(f"| `{field.name}` | {_type(field.schema)} | {meaning} |")
    return "\n".join(rows)


def _answer(endpoint: Endpoint) -> list[str]:
    responses = endpoint.operation["responses"]
    ((media_type, content),) = responses["200"]["content"].items()
    name = _component_name(content["schema"])
    label = "**Answer:**"
    if "202" in responses:
        later = _component_name(responses["202"]["content"]["application/json"]["schema"])
        if later != "Scheduled":
            raise ValueError(f"Explain the 202 of {endpoint.title} under 'Shared answers'.")
        label = "**Answer** (or [202](#shared-answers)):"
    if name in OBJECTS:
        return [f"{label} {_link(name)}."]
    if name:
        return [label, _field_list(name)]
    return [f"{label} `{media_type}`."]


# -- fields and their types


def _field_list(component_name: str) -> str:
    lines = []
    for field in _component_fields(component_name):
        optional = "" if field.is_required else ", optional"
        line = f"- `{field.name}` ({_type(field.schema)}{optional})"
        meaning = _meaning(field)
        lines.append(f"{line}: {meaning}" if meaning else line)
    return "\n".join(lines)


def _meaning(field: Field) -> str:
    """The field's `help_text`. drf-spectacular appends a list of the choices, which `_type` has."""
    description = re.sub(r"^\* `.*", "", field.schema.get("description", ""), flags=re.MULTILINE)
    return description.strip()


def _type(schema: Schema) -> str:
    if component := _component(schema):
        is_choice = "enum" in component
        words = _type(component) if is_choice else _link(_component_name(schema))
    elif "enum" in schema:
        words = " or ".join(f"`{choice}`" for choice in schema["enum"])
    elif schema.get("format") == "date-time":
        words = "date and time"
    elif schema.get("type") == "array":
        words = _collection("list", schema["items"])
    elif schema.get("type") == "object":
        words = _collection("object", schema["additionalProperties"])
    elif "type" in schema:
        words = schema["type"]
    else:
        return "any JSON"
    return f"{words} or null" if schema.get("nullable") else words


def _collection(kind: str, item_schema: Schema) -> str:
    item = _type(item_schema)
    if item == "any JSON":
        return kind
    if item.startswith("["):
        return f"{kind}, each item {item}"
    noun, *rest = re.split(r"(\W)", item, maxsplit=1)
    return f"{kind} of {noun}s{''.join(rest)}"


def _link(component_name: str) -> str:
    if component_name not in OBJECTS:
        raise ValueError(f"Give {component_name} a heading in OBJECTS of tools/api_reference.py.")
    title = OBJECTS[component_name].lower()
    return f"[{title}](#{title.replace(' ', '-')})"

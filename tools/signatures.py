"""The signature of a function, a class or an attribute that griffe has found."""

from __future__ import annotations

from typing import Any, Final

LINE_LENGTH: Final = 80
"""What fits into the page of the site."""


def call_signature(found: Any, name: str) -> str:
    """A function or a class as it is called. A long signature has one parameter on each line."""
    parameters = _parameters(found)
    if found.is_class:
        start = f"class {name}"
        end = ""
    else:
        keyword = "async def" if is_async(found) else "def"
        start = f"{keyword} {name}"
        end = f" -> {_return_type(found)}"
    one_line = f"{start}({', '.join(parameters)}){end}"
    if len(one_line) <= LINE_LENGTH:
        return one_line
    lines = [f"    {parameter}," for parameter in parameters]
    return "\n".join([f"{start}(", *lines, f"){end}"])


def attribute_signature(found: Any, name: str) -> str:
    has_type = found.annotation and str(found.annotation) != "Final"
    return f"{name}: {found.annotation}" if has_type else name


def takes_arguments(found: Any) -> bool:
    return bool(_parameters(found))


def is_async(function: Any) -> bool:
    return "async" in function.labels


def is_unpacked(parameter: Any) -> bool:
    return str(parameter.annotation).startswith("Unpack[")


def _return_type(function: Any) -> str:
    """What a caller gets. The annotation of a decorated generator describes only the generator."""
    decorators = {decorator.callable_path for decorator in function.decorators}
    if "contextlib.contextmanager" in decorators:
        return f"ContextManager[{function.returns.slice}]"
    if "pytest.fixture" in decorators and str(function.returns).startswith("Iterator["):
        return str(function.returns.slice)
    return str(function.returns)


def _parameters(found: Any) -> list[str]:
    if found.is_class and found.name == "Setting":  # its `__init__` is only for type checkers
        fields = (field for field in found.attributes.values() if "property" not in field.labels)
        return [_parameter(field.name, None, field.value) for field in fields if field.annotation]
    words: list[str] = []
    for parameter in found.parameters:
        if _is_internal_field(found, parameter.name):
            continue
        stars = {"var_positional": "*", "var_keyword": "**"}.get(parameter.kind.name, "")
        if parameter.kind.name == "keyword_only" and not any(word[0] == "*" for word in words):
            words.append("*")
        if is_unpacked(parameter):
            words.append(f"**{parameter.name}")
        elif parameter.name not in ("self", "cls"):
            default = None if stars else parameter.default
            words.append(_parameter(f"{stars}{parameter.name}", parameter.annotation, default))
    return words


def _is_internal_field(found: Any, name: str) -> bool:
    field = found.members.get(name)
    return bool(field and field.docstring and field.docstring.value.startswith("Internal"))


def _parameter(name: str, annotation: object, default: object) -> str:
    declaration = f"{name}: {annotation}" if annotation else name
    if default is None:
        return declaration
    return f"{declaration} = {default}" if annotation else f"{declaration}={default}"

"""The entries of the Python reference: the signature and the docstring of each name that it lists.

A line of the list is `dotted.name`, or `dotted.name: member, member`. For an object that programs
receive and do not import, `dotted.name as A heading: member, member`. For a class that programs
create, `dotted.name(): member, member` shows its arguments too.
"""

from __future__ import annotations

import re
from functools import cache
from typing import Any, Final, NamedTuple

import griffe

from .messages import PACKAGE

PAGES: Final = ("python.md", "without-django.md")
LINE: Final = re.compile(r"^(raft_config[\w.]+)(\(\))?(?: as (.+?))?(?:: (.+))?$", re.MULTILINE)
LISTS: Final = re.compile(r"<!-- made by tools/pages.py: names\n(.*?)-->", re.DOTALL)


class Entry(NamedTuple):
    path: str
    heading: str
    """Only for a class that programs do not import."""
    members: list[str]
    is_created: bool
    """Whether programs call this class, although its members are listed."""


class UndocumentedError(Exception):
    """The page would show a name, and nothing about it."""


def entries(lines: str) -> list[Entry]:
    return [
        Entry(path, heading, members.split(", ") if members else [], bool(parentheses))
        for path, parentheses, heading, members in LINE.findall(lines)
    ]


def reference_text() -> str:
    """The text of all pages that list public names."""
    return "\n".join((PACKAGE.parent / "docs" / page).read_text("utf-8") for page in PAGES)


def listed_entries() -> list[Entry]:
    return entries("".join(LISTS.findall(reference_text())))


def names(lines: str) -> str:
    """Raises KeyError for a name or a member that the code lacks, and UndocumentedError."""
    return "\n\n".join(map(_section, entries(lines)))


@cache
def _package() -> Any:
    return griffe.load("raft_config", search_paths=[PACKAGE.parent], resolve_aliases=True)


def _find(path: str) -> Any:
    return _package()[path.removeprefix("raft_config.")]


def _section(entry: Entry) -> str:
    found = _find(entry.path)
    parts = [f"### {entry.heading or entry.path}"]
    if not entry.heading:
        if not _docstring(found):
            raise UndocumentedError(f"{entry.path} needs a docstring.")
        # Programs receive most classes whose members are listed.
        signature = _signature(found, found.name)
        if _is_error(found):
            parts.append(_parents(found))
        elif signature != found.name and (entry.is_created or not entry.members):
            parts.append(f"`{signature}`")
        parts += [_docstring(found), _options(found)]
    parts.append("\n".join(_member(found, name) for name in entry.members))
    return "\n\n".join(filter(None, parts))


def _is_error(found: Any) -> bool:
    return bool(found.is_class and found.name.endswith("Error"))


def _parents(error: Any) -> str:
    """A sentence that names the classes with which a program can catch this error."""
    public = {entry.path for entry in listed_entries()}
    parents = []
    for ancestor in (error, *error.mro()):
        if ancestor is not error and ancestor.path in public:
            parents.append(ancestor.name)
        for base in ancestor.bases:
            is_foreign = not base.canonical_path.startswith("raft_config.")
            if is_foreign and base.name != "Exception":
                parents.append(base.name)
    if not parents:
        return ""
    return "Subclass of " + ", ".join(f"`{name}`" for name in parents) + "."


def _is_enum(found: Any) -> bool:
    return any(str(base).endswith("Enum") for base in found.bases)


def _member(owner: Any, name: str) -> str:
    found = owner.all_members.get(name)
    # Some methods of `config` are defined with an underscore, so that settings may have the name.
    # Only type checkers see `context = _context`.
    if found is None or (found.is_attribute and str(found.value) == f"_{name}"):
        found = owner.all_members[f"_{name}"]
    signature = f"{name} = {found.value}" if _is_enum(owner) else _signature(found, name)
    text = " ".join(f"{_docstring(found)} {_options(found)}".split())
    if text:
        return f"- `{signature}`: {text}"
    if signature == name:
        raise UndocumentedError(f"{owner.path}.{name} needs a docstring or a type.")
    return f"- `{signature}`"


def _options(found: Any) -> str:
    """A sentence that lists the keys of `**options: Unpack[...]`; "" without such a parameter."""
    if not found.is_function:
        return ""
    for parameter in found.parameters:
        if _is_unpacked(parameter):
            typed_dict = _find(parameter.annotation.slice.canonical_path)
            keys = ", ".join(f"`{key}`" for key in sorted(typed_dict.all_members))
            return f"[Options](#options-of-a-write): {keys}."
    return ""


def _is_unpacked(parameter: Any) -> bool:
    return str(parameter.annotation).startswith("Unpack[")


def _docstring(found: Any) -> str:
    return str(found.docstring.value) if found.docstring else ""


def _signature(found: Any, name: str) -> str:
    if found.is_attribute:
        has_type = found.annotation and str(found.annotation) != "Final"
        return f"{name}: {found.annotation}" if has_type else name
    if found.is_class:
        parameters = _parameters(found)
        return f"{name}({parameters})" if parameters else name
    prefix = "async " if "async" in found.labels else ""
    return f"{prefix}{name}({_parameters(found)}) -> {_return_type(found)}"


def _return_type(function: Any) -> str:
    """What a caller gets. The annotation of a decorated generator describes only the generator."""
    decorators = {decorator.callable_path for decorator in function.decorators}
    if "contextlib.contextmanager" in decorators:
        return f"ContextManager[{function.returns.slice}]"
    if "pytest.fixture" in decorators and str(function.returns).startswith("Iterator["):
        return str(function.returns.slice)
    return str(function.returns)


def _parameters(found: Any) -> str:
    if found.is_class and found.name == "Setting":  # its `__init__` is only for type checkers
        fields = (field for field in found.attributes.values() if "property" not in field.labels)
        return ", ".join(_assigned(field.name, field.value) for field in fields if field.annotation)
    words: list[str] = []
    for parameter in found.parameters:
        if _is_internal_field(found, parameter.name):
            continue
        stars = {"var_positional": "*", "var_keyword": "**"}.get(parameter.kind.name, "")
        if parameter.kind.name == "keyword_only" and not any(word[0] == "*" for word in words):
            words.append("*")
        if _is_unpacked(parameter):
            words.append(f"**{parameter.name}")
        elif parameter.name not in ("self", "cls"):
            annotation = f": {parameter.annotation}" if parameter.annotation else ""
            default = None if stars else parameter.default
            words.append(_assigned(f"{stars}{parameter.name}{annotation}", default))
    return ", ".join(words)


def _is_internal_field(found: Any, name: str) -> bool:
    field = found.members.get(name)
    return bool(field and field.docstring and field.docstring.value.startswith("Internal"))


def _assigned(name: str, default: object) -> str:
    return name if default is None else f"{name} = {default}"

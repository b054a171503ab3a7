"""The entries of the Python reference: the signature and the docstring of each name that it lists.

A line of the list is `dotted.name`, or `dotted.name: member, member`. For an object that programs
receive and do not import, `dotted.name as A heading: member, member`. For a class that programs
create, `dotted.name(): member, member` shows its arguments too.

An entry or a method also shows the example that python_examples.txt has under its heading.
"""

from __future__ import annotations

import re
import textwrap
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

import griffe

from .messages import PACKAGE
from .signatures import attribute_signature, call_signature, is_async, is_unpacked, takes_arguments

PAGES: Final = ("reference/python.md", "reference/without-django.md")
LINE: Final = re.compile(r"^(raft_config[\w.]+)(\(\))?(?: as (.+?))?(?:: (.+))?$", re.MULTILINE)
LISTS: Final = re.compile(r"<!-- made by tools/pages.py: names\n(.*?)-->", re.DOTALL)
INDENTED_CODE: Final = re.compile(r"(?<=\n\n)(?:\n?    .+\n?)+")
EXAMPLES: Final = Path(__file__).with_name("python_examples.txt")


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


@cache
def examples() -> dict[str, str]:
    """Each example, by the heading that it belongs to."""
    sections = re.findall(r"^# (\S+)\n((?:.+\n)+)", EXAMPLES.read_text("utf-8"), re.MULTILINE)
    return dict(sections)


def _section(entry: Entry) -> str:
    found = _find(entry.path)
    heading = entry.heading or entry.path
    parts = [f"### {heading}"]
    if not entry.heading:
        if not _docstring(found):
            raise UndocumentedError(f"{entry.path} needs a docstring.")
        parts += [_declaration(entry, found), _docstring(found), _options(found)]
    parts.append(_example(heading))

    members = {name: found.all_members[name] for name in entry.members}
    attributes = [name for name, member in members.items() if not member.is_function]
    parts.append("\n".join(_attribute(found, name) for name in attributes))
    parts += [_method(entry, name, members[name]) for name in members if name not in attributes]
    return _paragraphs(parts)


def _declaration(entry: Entry, found: Any) -> str:
    """What stands between the heading and the docstring."""
    if _is_error(found):
        return _parents(found)
    if found.is_attribute:
        signature = attribute_signature(found, found.name)
        return _code("pyi", signature) if signature != found.name else ""
    # Programs receive most classes whose members are listed.
    is_received = entry.members and not entry.is_created
    if found.is_class and (is_received or not takes_arguments(found)):
        return ""
    return _code("pyi", call_signature(found, found.name))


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


def _attribute(owner: Any, name: str) -> str:
    """An item of a list."""
    found = owner.all_members[name]
    signature = f"{name} = {found.value}" if _is_enum(owner) else attribute_signature(found, name)
    text = " ".join(_docstring(found).split())
    if text:
        return f"- `{signature}`: {text}"
    if signature == name:
        raise UndocumentedError(f"{owner.path}.{name} needs a docstring or a type.")
    return f"- `{signature}`"


def _method(entry: Entry, name: str, found: Any) -> str:
    heading = _method_heading(entry, name)
    text = _docstring(found)
    sync_name = name.removeprefix("a")
    if is_async(found) and not text and sync_name in entry.members:
        sync_heading = _method_heading(entry, sync_name)
        anchor = sync_heading.replace(".", "").lower()
        text = f"[`{sync_heading}`](#{anchor}) for async code."
    signature = _code("pyi", call_signature(found, name))
    return _paragraphs([f"#### {heading}", signature, text, _options(found), _example(heading)])


def _method_heading(entry: Entry, name: str) -> str:
    """Such as `config.set`. A heading in plain words names no class, so its methods do not."""
    heading = entry.heading or entry.path
    if not heading.startswith("raft_config."):
        return name
    return f"{heading.rpartition('.')[2]}.{name}"


def _example(heading: str) -> str:
    return _code("pycon", examples()[heading]) if heading in examples() else ""


def _options(found: Any) -> str:
    """A sentence that lists the keys of `**options: Unpack[...]`; "" without such a parameter."""
    if not found.is_function:
        return ""
    for parameter in found.parameters:
        if is_unpacked(parameter):
            typed_dict = _find(parameter.annotation.slice.canonical_path)
            keys = ", ".join(f"`{key}`" for key in sorted(typed_dict.all_members))
            return f"[Options](#options-of-a-write): {keys}."
    return ""


def _docstring(found: Any) -> str:
    """Its indented code is fenced, so that it gets colours."""
    text = str(found.docstring.value) if found.docstring else ""
    fenced = INDENTED_CODE.sub(lambda code: _code("py", textwrap.dedent(code[0])) + "\n", text)
    return fenced.rstrip()


def _code(language: str, code: str) -> str:
    return f"```{language}\n{code.rstrip()}\n```"


def _paragraphs(parts: list[str]) -> str:
    return "\n\n".join(filter(None, parts))

"""The tables in docs/ that are made from the code, each below a comment that names it.

python -m tools.pages           write them again
python -m tools.pages --check   1 if one is not what the code says
"""

from __future__ import annotations

import ast
import inspect
import itertools
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

from raft_config.conf.options import DEFAULT_TIMING

from .api_reference import endpoints, headers, objects, shared_parameters
from .command_reference import commands, common_options
from .operator_messages import CLUSTER_SUBJECTS, SITE_SUBJECTS, findings
from .public_names import names

ROOT = Path(__file__).resolve().parent.parent
PACKAGE = ROOT / "raft_config"
PLACE = re.compile(
    r"(<!-- made by tools/pages.py: (\w+)\s(.*?)-->\n\n).*?(\n\n<!-- end -->)", re.DOTALL
)
"""The comment that opens a table has its name, and perhaps a list of what it shows."""

CHECK = r"(E/W|E|W|I)(\d{3})"

# -- the keys of RAFT_CONFIG


def keys(path: Path, name: str) -> str:
    """The attributes of a dataclass, with the text below each."""
    rows = {field: (default, said) for field, default, said in _fields(path, name)}
    rows.pop("timing", None)  # a table of its own: it holds keys that are written beside the others
    if name == "RaftSettings":  # a Django node rests, the core alone does not
        _, said = rows["rest_interval_seconds"]
        rows["rest_interval_seconds"] = f"`{DEFAULT_TIMING.rest_interval_seconds}`", said

    def shown(said: str) -> str:
        return re.sub(r"`(\w+)`", lambda m: m[0].upper() if m[1] in rows else m[0], said)

    lines = [
        f"| `{option.upper()}` | {default} | {shown(said)} |"
        for option, (default, said) in rows.items()
    ]
    return "\n".join(["| key | default | meaning |", "|---|---|---|", *lines])


def _fields(path: Path, name: str) -> Iterator[tuple[str, str, str]]:
    found = ast.parse(path.read_text("utf-8")).body
    (body,) = (node.body for node in found if isinstance(node, ast.ClassDef) and node.name == name)
    for field, below in zip(body, [*body[1:], ast.Pass()], strict=True):
        if isinstance(field, ast.AnnAssign) and isinstance(field.target, ast.Name):
            said = getattr(getattr(below, "value", None), "value", "")
            yield field.target.id, _default(field.value), " ".join(str(said).split())


def _default(value: ast.expr | None) -> str:
    text = ast.unparse(value) if value else ""
    if re.search(r"factory|(^|default=)(\(\)|'')", text):
        return "empty"
    if "election_timeout" in text:
        return "`ELECTION_TIMEOUT_SECONDS`"
    if match := re.search(r"default=([^,)]+)", text):
        text = match[1]
    if match := re.fullmatch(r"(\d+) \* 1024( \* 1024)?", text):
        return f"{match[1]} {'MiB' if match[2] else 'KiB'}"
    return f"`{text}`".replace("'", '"')


# -- the system checks


def checks() -> str:
    """Every id, from the table at the top of `checks`, and the reason from its function."""
    reasons = dict(_reasons())
    rows: dict[str, tuple[str, str, str]] = {}
    for area, kind, number, what in _checks():
        old = rows.get(number, (kind, area, what))
        areas = old[1] if area in old[1] else f"{old[1]}, {area}"
        rows[number] = (kind, areas, old[2] if what in old[2] else f"{old[2]}; {what}")
    lines = [
        f"| {_ids(kind, number)} | {areas} | {what} | {reasons[number]} |"
        for number, (kind, areas, what) in sorted(rows.items())
    ]
    return "\n".join(["| id | part | about | why |", "|---|---|---|---|", *lines])


def _ids(kinds: str, number: str) -> str:
    """Each as Django prints it, so that a search for it finds this row."""
    return " or ".join(f"`{kind}{number}`" for kind in kinds.split("/"))


def _checks() -> Iterator[tuple[str, str, str, str]]:
    source = (PACKAGE / "checks" / "__init__.py").read_text("utf-8")
    area = ""
    for line in (ast.get_docstring(ast.parse(source)) or "").splitlines():
        area = line[:20].strip() or area
        for kind, number, what in re.findall(rf"{CHECK} (.+?)(?=\s+[EWI/]+\d{{3}}|$)", line):
            yield area, kind, number, what


def _reasons() -> Iterator[tuple[str, str]]:
    for path in sorted((PACKAGE / "checks").glob("*.py"), reverse=True):
        for node in ast.walk(ast.parse(path.read_text("utf-8"))):
            text = ast.get_docstring(node) if isinstance(node, ast.FunctionDef) else None
            for match in re.finditer(rf"^{CHECK}: (.+)\.$", text or "", re.MULTILINE):
                yield match[2], match[3]


# -- the signals


def signals() -> str:
    """Each signal of `signals`, with the text below it; its list of arguments becomes a table."""
    found = ast.parse((PACKAGE / "signals.py").read_text("utf-8")).body
    sections = []
    for signal, below in itertools.pairwise(found):
        if isinstance(signal, ast.AnnAssign) and isinstance(below, ast.Expr):
            name = ast.unparse(signal.target)
            if name.startswith("_"):
                continue
            text = inspect.cleandoc(ast.literal_eval(below.value))
            text = re.sub(r"^(\w+)  +(.+)$", r"| `\1` | \2 |", text, flags=re.MULTILINE)
            text = re.sub(r"\n\n\|", "\n\n| argument | value |\n|---|---|\n|", text)
            sections.append(f"### `{name}`\n\n{text}")
    return "\n\n".join(sections)


# -- the pages

TABLES: dict[str, Callable[[], str]] = {
    "RaftConfig": lambda: keys(PACKAGE / "conf" / "options.py", "RaftConfig"),
    "RaftSettings": lambda: keys(PACKAGE / "core" / "settings.py", "RaftSettings"),
    "EtcdOptions": lambda: keys(PACKAGE / "conf" / "options.py", "EtcdOptions"),
    "shared_parameters": shared_parameters,
    "headers": headers,
    "endpoints": endpoints,
    "objects": objects,
    "checks": checks,
    "site_findings": lambda: findings(SITE_SUBJECTS),
    "cluster_findings": lambda: findings(CLUSTER_SUBJECTS),
    "signals": signals,
    "commands": commands,
    "common_options": common_options,
}


def made(text: str) -> str:
    """A page with its tables as the code says now."""

    def table(match: re.Match[str]) -> str:
        start, name, listed, end = match.groups()
        return start + (names(listed) if name == "names" else TABLES[name]()) + end

    return PLACE.sub(table, text)


def main() -> int:
    """1 if a page is not what the code says."""
    wrong = 0
    for path in sorted((ROOT / "docs").rglob("*.md")):
        text = path.read_text("utf-8")
        fresh = made(text)
        if text == fresh:
            continue
        if "--check" in sys.argv:
            sys.stdout.write(f"{path.name} is not what the code says: run `make fix`\n")
            wrong = 1
        else:
            path.write_text(fresh, "utf-8")
    return wrong


if __name__ == "__main__":
    sys.exit(main())

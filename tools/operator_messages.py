"""The findings on the two pages of messages, and the messages that these pages may quote.

A placeholder becomes "…", as on the pages.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Iterator
from itertools import chain, pairwise
from typing import Final

from .messages import PACKAGE, in_template

PAGES: Final = [
    PACKAGE.parent / "docs/problems" / name for name in ("messages.md", "cluster-messages.md")
]
QUOTED: Final = re.compile(r"^- (.+)\n", re.MULTILINE)
"""A message below an entry of the page."""

PLACEHOLDER: Final = re.compile(r"%(\(\w+\))?[.\d]*[a-z]")
LEVELS: Final = frozenset({"unknown", "warning", "error"})
"""Of the findings that are no good news."""

REMEDIES: Final = "cluster-messages.md#remedies-that-depend-on-the-situation"
FINDINGS: Final = "cluster/report/findings/"
SITE_SUBJECTS: Final = ("database", "project")
CLUSTER_SUBJECTS: Final = ("quorum", "setup", "membership", "lost_data", "nodes", "drivers", "etcd")
"""The files in that folder, in the order of each page."""

# -- what the package says


def strings() -> set[str]:
    """Each string of the package's modules, and each translated one of its templates."""
    found: set[str] = set()
    for path in PACKAGE.rglob("*.py"):
        found.update(_strings_in(ast.parse(path.read_text("utf-8"))))
    for path in PACKAGE.rglob("*.html"):
        found.update(
            PLACEHOLDER.sub("…", text.one) for text in in_template(path.read_text("utf-8"))
        )
    return found


def _strings_in(tree: ast.AST) -> Iterator[str]:
    for node in ast.walk(tree):
        if isinstance(node, ast.Constant | ast.JoinedStr):
            yield _text_of(node)


def _callee(node: ast.AST) -> str:
    return ast.unparse(node.func) if isinstance(node, ast.Call) else ""


def _text_of(node: ast.AST) -> str:
    if isinstance(node, ast.Call):  # marked for translation
        return _text_of(node.args[0])
    parts = node.values if isinstance(node, ast.JoinedStr) else [node]
    values = [part.value if isinstance(part, ast.Constant) else "…" for part in parts]
    text = "".join(
        value.decode("latin-1") if isinstance(value, bytes) else str(value) for value in values
    )
    return " ".join(PLACEHOLDER.sub("…", text).replace("%%", "%").split())


# -- the findings


def findings(subjects: Iterable[str]) -> str:
    """An entry for each finding, from its texts and the string below it."""
    entries = []
    remedies: dict[str, str] = {}
    files = (PACKAGE / FINDINGS / f"{subject}.py" for subject in subjects)
    bodies = ([*ast.parse(path.read_text("utf-8")).body, ast.Pass()] for path in files)
    for node, below in pairwise(chain.from_iterable(bodies)):
        if not isinstance(node, ast.AnnAssign) or not (call := _finding_in(node)):
            continue
        code, text, *rest = call.args
        remedy = f"Follow [the remedy that it names]({REMEDIES})."
        if rest:
            remedy = remedies.get(ast.unparse(rest[0]), _text_of(rest[0])).removesuffix(".") + "."
        remedies[f"{ast.unparse(node.target)}.remedy"] = remedy
        advice = ast.literal_eval(below.value) if isinstance(below, ast.Expr) else ""
        meaning, _, avoid = " ".join(advice.split()).partition("Do not ")
        if avoid:
            remedy += f" **Do not** {avoid}"
        entries.append(
            f"### `{_text_of(code)}`\n\n**{_text_of(text)}**\n\n{meaning.strip()} **Do:** {remedy}"
        )
    return "\n\n".join(entries)


def _finding_in(node: ast.AST) -> ast.Call | None:
    value = node.value if isinstance(node, ast.AnnAssign) else None
    return value if isinstance(value, ast.Call) and _callee(value) in LEVELS else None

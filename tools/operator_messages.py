"""What operators may read on a screen or in a log, found in the code, for docs/operations.md.

A placeholder becomes "…", as on the page. Messages about a value that somebody typed are left out:
they say what is wrong with it.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from itertools import pairwise
from pathlib import Path

PACKAGE = Path(__file__).resolve().parent.parent / "raft_config"
PLACEHOLDER = re.compile(r"%\(\w+\)[.\d]*[a-z]|%[.\d]*[a-z]")
LOGGED = frozenset({"warning", "error", "critical", "exception"})
MARKS = frozenset({"_", "noop", "gettext_lazy"})
REFUSING = re.compile(r"_why|_refus|_no_member|_owner_of|_problem|refusal")
"""Functions that return why an operation cannot be done, and the variable for it."""

FRAMED = "InvariantViolatedError"
"""Its sentence is on the page; what is filled in is for those who read a report of the bug."""

SAYS_MORE = re.compile(r"(\b[a-z]{2,}\b.*){3}", re.DOTALL)
"""A message of its own, and not the frame of another one."""

INDIRECT = (
    ("refusal", "Not stored: %s.", "core/effects.py", "Refusal"),
    ("refusal", "%s", "management/cli/operator_command.py", "confirm_by_typing|answer_to"),
    ("refusal", "%s", "node/etcd/status.py", "OWN_TOOLS"),
    ("refusal", "%s", "storage/fixtures.py", "make_room"),
    ("PeerRejectedError", "%s", "node/etcd/client.py", "_failure"),
    ("PeerRejectedError", "%s", "transport/client.py", "_failure"),
    (
        "PeerRejectedError",
        "… %s",
        "transport/client.py",
        "_HINTS|_NO_WEB_SERVER|_REDIRECT|_NOT_A_NODE",
    ),
    (
        "InvariantViolatedError",
        "`raft_verify`: %s",
        "cluster/verify.py",
        "REJOIN|_wrong_.*|_differences",
    ),
)
"""Messages that are not written where their error is raised.

Each row has the kind of error to list them under, the text around them, their module, and a pattern
for the names that contain them there.
"""


def findings() -> str:
    """An entry for each finding that is no good news: its text, its code, and what to do."""
    entries = []
    remedies: dict[str, str] = {}
    for node, below in pairwise(_tree(PACKAGE / "cluster" / "findings.py").body):
        if not isinstance(node, ast.AnnAssign) or not isinstance(call := node.value, ast.Call):
            continue
        if (level := ast.unparse(call.func)) not in {"ok", "unknown", "warning", "error"}:
            continue
        code, text, *rest = call.args
        remedy = remedies.get(ast.unparse(rest[0]), text_of(rest[0])) if rest else ""
        remedy += "." if remedy.endswith("`") else ""
        remedies[f"{ast.unparse(node.target)}.remedy"] = remedy
        if level == "ok":
            continue
        said = ast.literal_eval(below.value) if isinstance(below, ast.Expr) else ""
        meaning, is_found, avoid = " ".join(said.split()).partition("Do not ")
        advice = [
            meaning.strip(),
            remedy and f"**Do:** {remedy}",
            is_found and f"**Do not** {avoid}",
        ]
        title = f"- **{text_of(text)}** (`{text_of(code)}`)"
        entries.append(" ".join(filter(None, [title, *advice])))
    return "\n".join(entries)


def errors(*kinds: str) -> str:
    """A list of the messages of these errors; "refusal" stands for what a plan refuses."""
    found = {text for kind, text in (*_errors(), *_indirect()) if kind in kinds}
    return "\n".join(f"- {text}" for text in sorted(found))


def error_kinds() -> set[str]:
    """Every kind of error that has a message of its own."""
    return {kind for kind, _text in _errors()}


def _errors() -> Iterator[tuple[str, str]]:
    kinds = {
        each.name: each.name
        for each in _tree(PACKAGE / "exceptions.py").body
        if isinstance(each, ast.ClassDef)
    }
    for path in PACKAGE.rglob("*.py"):
        tree = _tree(path)
        known = kinds | {
            each.name: base.id  # an error of its module alone counts as what it is derived from
            for each in tree.body
            if isinstance(each, ast.ClassDef)
            for base in each.bases
            if isinstance(base, ast.Name) and base.id in kinds and each.name not in kinds
        }
        yield from _put_into_a_variable(tree, tree.body, known)
        for node in ast.walk(tree):
            if isinstance(node, ast.ClassDef) and node.name in kinds:  # its sentence is its own
                yield from ((node.name, text) for text in _marked(node))
            elif isinstance(node, ast.Call) and node.args:
                kind = getattr(node.func, "id", "")
                text = text_of(node.args[0])
                if kind in known and kind != FRAMED and SAYS_MORE.search(text):
                    yield known[kind], text
                elif (path.name, kind) == ("auth.py", "_refuse"):
                    yield "AuthenticationError", f"A message … {text_of(node.args[1])}"
            elif path.parent.name == "cluster" and _refuses(node):
                yield from (("refusal", text) for text in _marked(node))
            elif isinstance(node, ast.FunctionDef):
                yield from _put_into_a_variable(node, ast.walk(node), known)


def _indirect() -> Iterator[tuple[str, str]]:
    for kind, frame, module, names in INDIRECT:
        places = [each for each in _tree(PACKAGE / module).body if re.fullmatch(names, _name(each))]
        if not places:
            raise LookupError(f"{module} no longer has {names}: correct INDIRECT in {__file__}.")
        yield from ((kind, frame % text) for each in places for text in _sentences(each))


def _name(node: ast.AST) -> str:
    """The name that a statement defines; "" if there is none."""
    if isinstance(node, ast.Assign | ast.AnnAssign):
        return ast.unparse(node.targets[0] if isinstance(node, ast.Assign) else node.target)
    return node.name if isinstance(node, ast.FunctionDef | ast.ClassDef) else ""


def _sentences(node: ast.AST) -> Iterator[str]:
    """The messages within it, without docstrings and prompts."""
    if isinstance(node, ast.Constant | ast.JoinedStr):
        if SAYS_MORE.search(text := text_of(node)) and not text.endswith(":"):
            yield text
    elif not (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
        for each in ast.iter_child_nodes(node):
            yield from _sentences(each)


def _put_into_a_variable(
    place: ast.AST, assignments: Iterable[ast.AST], known: Mapping[str, str]
) -> Iterator[tuple[str, str]]:
    """The errors whose sentence was put into a variable or a constant first."""
    made = {
        node.args[0].id: getattr(node.func, "id", "")
        for node in ast.walk(place)
        if isinstance(node, ast.Call) and node.args and isinstance(node.args[0], ast.Name)
    }
    for node in assignments:
        if isinstance(node, ast.Assign | ast.AnnAssign):
            kind = made.get(_name(node), "")
            if kind in known:
                yield from ((known[kind], text) for text in _marked(node))


def _refuses(node: ast.AST) -> bool:
    name = node.name if isinstance(node, ast.FunctionDef) else ""
    if isinstance(node, ast.Assign):
        name = ast.unparse(node.targets[0])
    return bool(REFUSING.match(name))


def _marked(tree: ast.AST) -> Iterator[str]:
    """The texts within it that are marked for translation."""
    for node in ast.walk(tree):
        is_marked = isinstance(node, ast.Call) and getattr(node.func, "id", "") in MARKS
        if is_marked and SAYS_MORE.search(text := text_of(node)):
            yield text


def logged() -> set[str]:
    """What the loggers say at WARNING and above, even if most of it is filled in."""
    found: set[str] = set()
    for path in PACKAGE.rglob("*.py"):
        for node in ast.walk(_tree(path)):
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                found.update(_logged_by(node))
            elif isinstance(node, ast.AnnAssign) and ast.unparse(node.target) == "REJECTED":
                found.update(
                    f"Node … {text_of(each)}" for each in getattr(node.value, "values", ())
                )
    return {text for text in found if re.search("[a-z]", text.removeprefix("Node"))}


def _logged_by(function: ast.AST) -> Iterator[str]:
    texts = {
        ast.unparse(each.targets[0]): each.value
        for each in ast.walk(function)
        if isinstance(each, ast.Assign)
    }
    may_warn = re.search("WARNING|ERROR", ast.unparse(function))
    for node in ast.walk(function):
        if not isinstance(node, ast.Call) or not isinstance(node.func, ast.Attribute):
            continue
        name, arguments = ast.unparse(node.func), node.args
        if name in {"logger.log", "self._log_once"}:
            level, *arguments = arguments
            if not may_warn or ast.unparse(level) == "logging.INFO":
                continue
        elif name.removeprefix("logger.") not in LOGGED:
            continue
        yield text_of(texts.get(ast.unparse(arguments[0]), arguments[0]))


def events() -> str:
    """A list of what the cluster page says among its events, and the reasons that it gives."""
    texts = [
        text_of(each)
        for node in _tree(PACKAGE / "admin" / "event_text.py").body
        if isinstance(node, ast.AnnAssign) and isinstance(node.value, ast.Dict)
        for each in node.value.values
    ]
    return "\n".join(f"- {text}" for text in texts if SAYS_MORE.search(text))


def text_of(value: ast.AST) -> str:
    """The text of an expression, with "…" for what is filled in."""
    if isinstance(value, ast.JoinedStr):
        return "".join(
            str(each.value) if isinstance(each, ast.Constant) else "…" for each in value.values
        )
    if isinstance(value, ast.Call) and getattr(value.func, "id", "") in MARKS:
        return text_of(value.args[0])
    if isinstance(value, ast.BinOp):
        return text_of(value.left)
    text = value.value if isinstance(value, ast.Constant) else ""
    return PLACEHOLDER.sub("…", str(text))


@cache
def _tree(path: Path) -> ast.Module:
    return ast.parse(path.read_text("utf-8"))

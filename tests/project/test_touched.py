"""`adapters` lists each replaced method of another library, and each look at the stack."""

import ast
import re
from pathlib import Path

import pytest

from raft_config import adapters

PACKAGE = Path(adapters.__file__).parents[1]

STACK = {"_current_frames", "_frame_of", "_getframe", "currentframe", "main_frame", "walk_stack"}
STACK |= {"extract_stack", "stack"}
MAKE_CALLABLES = {"MethodType", "SimpleNamespace", "partial", "staticmethod"}
OF_A_CLASS = r"\b[A-Z][a-z]\w*\.(?!__doc__)\w+$|\.__class__$"

OUR_OWN = {
    "cluster.operate.join.__init__",
    "process.worker.__init__",
    "schema.declarative.bind",
    "schema.setting",
    "schema.value_types.pictures._is_svg",  # expat's handlers are meant to be assigned
}
"""These assign a function to an object of our own."""


def called_name(node):
    if isinstance(node, ast.Call):
        return getattr(node.func, "id", None) or getattr(node.func, "attr", None)
    return None


def is_callable(value, functions):
    if isinstance(value, ast.Call):
        wraps_method = any(called_name(argument) == "getattr" for argument in value.args)
        return wraps_method or called_name(value) in MAKE_CALLABLES
    name = getattr(value, "id", None) or getattr(value, "attr", None)
    return isinstance(value, ast.Lambda) or name in functions


def is_on_other_object(target):
    if isinstance(target, ast.Subscript):
        return called_name(target.value) == "vars" and ast.unparse(target.value) != "vars(self)"
    return isinstance(target, ast.Attribute) and ast.unparse(target.value) not in ("self", "cls")


def touches(node, functions):
    if isinstance(node, ast.Assign):
        targets = [target for target in node.targets if is_on_other_object(target)]
        is_of_class = any(re.search(OF_A_CLASS, ast.unparse(target)) for target in targets)
        return is_of_class or (bool(targets) and is_callable(node.value, functions))
    if called_name(node) == "setattr":
        return is_callable(node.args[2], functions)
    if called_name(node) == "update" and called_name(node.func.value) == "vars":
        return any(is_callable(keyword.value, functions) for keyword in node.keywords)
    return called_name(node) in STACK


def touching_functions(source):
    """The names of the outermost functions that do so; "" for other code."""
    tree = ast.parse(source)
    functions = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            is_property = any("property" in ast.unparse(mark) for mark in node.decorator_list)
            if not is_property:
                functions.add(node.name)
    found = set()
    for statement in tree.body:
        for part in statement.body if isinstance(statement, ast.ClassDef) else [statement]:
            if any(touches(node, functions) for node in ast.walk(part)):
                found.add(getattr(part, "name", ""))
    return found


def test_overview_lists_all_places_and_no_others():
    listed = set(re.findall(r"\w+(?:\.\w+)+", "\n".join(headings())))
    found = set()
    for path in PACKAGE.rglob("*.py"):
        module = ".".join(path.relative_to(PACKAGE).with_suffix("").parts)
        for function in touching_functions(path.read_text("utf-8")):
            found.add(module if module in listed or not function else f"{module}.{function}")
    assert found - OUR_OWN == listed


def headings():
    entries = adapters.__doc__.partition("\n---")[2]
    return [line for line in entries.splitlines() if not line.startswith(" ")]


@pytest.mark.parametrize(
    "body",
    [
        "node.render = lambda *_: ''",
        "Node.render = wrapped(Node.render)",
        "connection.close = change",
        "vars(view)['initial'] = partial(print)",
        "vars(block).update(__exit__=change)",
        "setattr(connection, name, guarded(getattr(connection, name)))",
        "field.__class__ = Other",
        "sys._getframe(1)",
        "inspect.stack()",
    ],
)
def test_new_place_is_found(body):
    assert touching_functions(f"def change():\n    {body}") == {"change"}

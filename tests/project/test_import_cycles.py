"""No module depends on itself through others.

import-linter keeps the packages in their layers. This covers single modules too, and what it cannot
see: dotted strings, and the names of lazy packages. Imports for type checkers count only
for `live.visitor.visitors`, on which every read depends.
"""

import ast
import re
from graphlib import CycleError, TopologicalSorter
from importlib.util import resolve_name
from pathlib import Path

import pytest

import raft_config

DOTTED = re.compile(r"raft_config(\.\w+)+")


def runtime_nodes(node):
    yield node
    is_for_types = isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING"
    is_logger = isinstance(node, ast.Call) and ast.unparse(node.func).endswith("getLogger")
    for child in node.orelse if is_for_types else () if is_logger else ast.iter_child_nodes(node):
        yield from runtime_nodes(child)


def imported_names(nodes, package):
    """Pairs of a local name and the dotted path that it was imported from."""
    for node in nodes:
        if isinstance(node, ast.ImportFrom):
            module = resolve_name("." * node.level + (node.module or ""), package)
            yield from ((name.asname or name.name, f"{module}.{name.name}") for name in node.names)
        elif isinstance(node, ast.Import):
            yield from ((name.asname or name.name, name.name) for name in node.names)


def used_paths(tree, package):
    nodes = list(runtime_nodes(tree))
    imported = dict(imported_names(nodes, package))
    yield from imported.values()
    for node in nodes:
        if isinstance(node, ast.Attribute) and getattr(node.value, "id", None) in imported:
            yield f"{imported[node.value.id]}.{node.attr}"
        elif isinstance(node, ast.Constant) and DOTTED.fullmatch(str(node.value)):
            yield node.value
        elif isinstance(node, ast.Call) and getattr(node.func, "id", "") == "import_module":
            constants = (
                argument for argument in node.args[:1] if isinstance(argument, ast.Constant)
            )
            yield from (resolve_name(name.value, package) for name in constants)


def dependencies(folder):
    """For each module of the package in this folder, the others that it uses."""
    modules, exported = {}, {}
    for path in folder.rglob("*.py"):
        parts = path.relative_to(folder.parent).with_suffix("").parts
        package, tree = ".".join(parts[:-1]), ast.parse(path.read_text("utf-8"))
        modules[".".join(parts).removesuffix(".__init__")] = tree, package
        if path.name == "__init__.py":
            for name, origin in imported_names(ast.walk(tree), package):
                exported[f"{package}.{name}"] = origin

    def module_of(path):
        while path and path not in modules:
            path = exported[path] if exported.get(path, path) != path else path.rpartition(".")[0]
        return path

    return {
        name: {module_of(path) for path in used_paths(*source)} - {"", name}
        for name, source in modules.items()
    }


@pytest.mark.slow
def test_package_has_no_import_cycle():
    TopologicalSorter(dependencies(Path(raft_config.__file__).parent)).prepare()


def test_visitors_are_in_no_cycle_of_live_even_for_type_checkers():
    imports = {}
    root = Path(raft_config.__file__).parents[1]
    for path in (root / "raft_config/live").rglob("*.py"):
        package = ".".join(path.relative_to(root).parent.parts)
        nodes = ast.walk(ast.parse(path.read_text("utf-8")))
        origins = [origin for _name, origin in imported_names(nodes, package)]
        imports[f"{package}.{path.stem}"] = {origin.rpartition(".")[0] for origin in origins}

    reached = set()
    pending = set(imports["raft_config.live.visitor.visitors"])
    while pending:
        module = pending.pop()
        reached.add(module)
        pending |= imports.get(module, set()) - reached

    assert "raft_config.live.visitor.attributes" in reached
    assert "raft_config.live.visitor.visitors" not in reached


@pytest.mark.parametrize(
    "source",
    [
        "def later():\n    from .first import value",
        "PATH = 'raft_config.first.value'",
        "import_module('.first', __package__)",
        "from . import value",
        "import raft_config\nraft_config.value",
    ],
)
def test_hidden_cycle_is_found(tmp_path, source):
    (folder := tmp_path / "raft_config").mkdir()
    (folder / "__init__.py").write_text("if TYPE_CHECKING:\n    from .first import value")
    (folder / "first.py").write_text("from . import second")
    (folder / "second.py").write_text(source)
    with pytest.raises(CycleError):
        TopologicalSorter(dependencies(folder)).prepare()

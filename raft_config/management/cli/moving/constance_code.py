"""Finds the uses of constance that need more than another import. Each is a (line, note)."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from typing import Final

from django.utils.translation import gettext as _

from ....checks.source.project_files import SourceFile
from ....exceptions import noop

_CONSTANCE_CONFIG: Final = re.compile(r"(constance\.(\w+\.)?)?config")
_WITHOUT_COUNTERPART: Final = {
    r"(constance\.signals\.)?config_updated": noop(
        "raft_config does not send config_updated. Use raft_config.signals.config_changed, which "
        "passes name instead of key, and is sent in every process."
    ),
    r"(constance\.\w+\.)?ConstanceForm": noop(
        "this uses constance's form, which raft_config does not call. Move its checks to "
        'validators or RAFT_CONFIG["CLEAN"]. For a page of your own, use '
        "raft_config.forms.SettingsForm."
    ),
    r"(constance\.admin\.)?ConstanceAdmin|constance\.admin\.Config": noop(
        "this uses constance's admin. raft_config has its own pages, where your changes "
        "do not apply."
    ),
}
"""Notes by the pattern of a dotted path. A name without its module may come from `import *`."""

_CONSTANCE_MODELS: Final = re.compile(r"constance\.(backends\.database\.)?models\b")


def uses_that_differ(file: SourceFile) -> Iterator[tuple[int, str]]:
    yield from _assignments(file)
    yield from _uses_without_counterpart(file)
    yield from _imports_of_models(file)
    yield from _uses_of_dir(file)


def _assignments(file: SourceFile) -> Iterator[tuple[int, str]]:
    """One note for all assignments of the file: a settings page may have dozens."""
    lines = sorted(set(_lines_with_assignments(file)))
    if not lines:
        return
    first, *others = lines
    sentences = [
        _(
            "in raft_config, this assignment fails for an invalid value, and inside a transaction, "
            "as with ATOMIC_REQUESTS. It enters the history even if the value stays the same."
        ),
        _(
            "If it saves a form that was filled from config, use raft_config.forms.SettingsForm "
            "instead. Otherwise saving gives the value of a rule, as for staff, to everybody."
        ),
    ]
    if others:
        sentences.append(_("Other lines with an assignment: %s.") % ", ".join(map(str, others)))
    yield first, " ".join(sentences)


def _lines_with_assignments(file: SourceFile) -> Iterator[int]:
    for node in file.nodes:
        match node:
            case (
                ast.Attribute(value=owner, ctx=ast.Store())
                | ast.Attribute(value=owner, attr="aset" | "__setattr__")
                | ast.Call(func=ast.Name(id="setattr"), args=[owner, *_])
            ) if _CONSTANCE_CONFIG.fullmatch(file.dotted_path(owner)):
                yield node.lineno


def _uses_without_counterpart(file: SourceFile) -> Iterator[tuple[int, str]]:
    for node in file.nodes:
        if not isinstance(node, ast.expr):
            continue
        path = file.dotted_path(node)
        for pattern, note in _WITHOUT_COUNTERPART.items():
            if re.fullmatch(pattern, path):
                yield node.lineno, _(note)


def _imports_of_models(file: SourceFile) -> Iterator[tuple[int, str]]:
    text = _("this imports constance's models, which fails once you have removed that app.")
    for node in file.nodes:
        if isinstance(node, ast.Import):
            paths = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and not node.level:
            paths = [f"{node.module}.{alias.name}" for alias in node.names]
        else:
            continue
        if any(map(_CONSTANCE_MODELS.match, paths)):
            yield node.lineno, text


def _uses_of_dir(file: SourceFile) -> Iterator[tuple[int, str]]:
    """Constance's `config` lists only its settings as attributes. Ours also lists its methods."""
    text = _("in raft_config, dir(config) has methods too. Write list(config), or config.all().")
    for node in file.nodes:
        if not isinstance(node, ast.Call):
            continue
        if _CONSTANCE_CONFIG.fullmatch(_object_listed_by(file, node)):
            yield node.lineno, text


def _object_listed_by(file: SourceFile, call: ast.Call) -> str:
    """The dotted path of the object whose attributes the call lists; "" for any other call."""
    function = file.dotted_path(call.func)
    if function.endswith(".__dir__"):
        return function.removesuffix(".__dir__")
    if function in {"dir", "inspect.getmembers"} and call.args:
        return file.dotted_path(call.args[0])
    return ""

"""unused: the settings that the project's files do not name, and flags that nobody switches."""

from __future__ import annotations

import ast
import os
import re
import sys
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Iterable, Iterator
from fnmatch import fnmatch
from pathlib import Path
from stat import S_ISREG
from typing import Final

from django.apps import apps
from django.core.management.base import CommandError
from django.db.models import Min
from django.template import engines
from django.template.autoreload import get_template_directories
from django.utils.translation import gettext as _

from ... import history
from ...conf import get_config
from ...exceptions import noop
from ...live.value_set import Loaded
from ...models import Change
from ...schema import declared, display
from ...schema.declarative import attributes, registry
from .command import Subcommand, one_version
from .terminal import Exit, Terminal, json_option, one_line

DAY_SECONDS: Final = 24 * 3600
OWN_FOLDER: Final = Path(__file__).resolve().parents[2]

TEXTS: Final = frozenset(
    {".html", ".htm", ".txt", ".xml", ".jinja", ".jinja2", ".j2", ".mjml", ".css"}
    | {".js", ".jsx", ".cjs", ".mjs", ".ts", ".tsx", ".vue", ".svelte", ".astro"}
)
"""The file types searched outside template folders. A README may name every setting."""
FOREIGN: Final = (".*", "__pycache__", "node_modules", "site-packages", "dist-packages")
NOT_IN_PRODUCTION: Final = ("migrations", "tests", "tests.py", "test_*.py", "conftest.py")
TEMPLATE_FOLDERS: Final = frozenset({"templates", "jinja2"})
SNIFFED_BYTES: Final = 8192
_DECLARING: Final = re.compile(r"SETTINGS|FIELDSETS|CONSTANCE_CONFIG\w*")
_WORD: Final = re.compile(r"\w+")


def _arguments(parser: ArgumentParser) -> None:
    where = _("where to search (default: the folders of the project, its apps and its templates)")
    parser.add_argument("folders", nargs="*", type=Path, metavar="FOLDER", help=where)
    parser.add_argument("--days", type=int, default=90, help=_("for flags (default: 90)"))
    json_option(parser)


def _unused(terminal: Terminal, options: Namespace) -> Exit:
    for folder in options.folders:
        if not folder.is_dir():
            raise CommandError(_("%s is not a folder.") % folder)
    folders = _outermost(options.folders or _folders_of_project())
    words, unreadable = _words_below(folders)
    # A class's own setting SHOP_LIMIT is also read as Shop.LIMIT.
    named = {
        attribute.name
        for owner in registry.classes
        for short, attribute in attributes(owner).items()
        if short in words
    }
    removable = [name for name, setting in declared().items() if not setting.permanent]
    unnamed = [name for name in removable if name not in words and name not in named]
    with one_version() as loaded:
        ages = dict(_settled(loaded))
    settled = {n: ages[n] for n in removable if n in ages and ages[n] >= options.days}
    values = {name: display(declared()[name], loaded.values[name]) for name in settled}
    steady = _("%(name)s: %(value)s for everybody for %(days)d days")
    lines = [_("%s: no code or template names it") % name for name in unnamed]
    lines += [steady % {"name": n, "value": values[n], "days": days} for n, days in settled.items()]
    searched = _(
        "Searched %s, without tests and migrations. Not seen: names that are computed, installed "
        "packages, clients of the API, and the age of a flag that was never changed."
    )
    notes = [searched % ", ".join(map(str, folders))]
    others = _("Outside the folders of templates, only these files were read: %s")
    notes += [others % " ".join(sorted({".py", *TEXTS}))]
    if lines:
        notes += [_("To keep a setting out of this list, declare it with permanent=True.")]
    notes += [_("Not searched, because it cannot be read: %s") % path for path in unreadable]
    data = {"unnamed": unnamed, "settled": settled, "notes": notes}
    terminal.answer(data, map(one_line, [*(lines or [_("Nothing is unused")]), *notes]))
    return Exit.FOUND if lines else Exit.DONE


def _settled(loaded: Loaded) -> Iterator[tuple[str, int]]:
    """The flags with one value for everybody and no scheduled change, and for how many days."""
    planned = {name for schedule in history.scheduled() for name in schedule.values}
    last = history.latest()
    oldest = Change.objects.using(get_config().database).aggregate(at=Min("changed_at"))["at"]
    for name, setting in declared().items():
        conditional, value = loaded.conditional.get(name), loaded.values[name]
        differs = conditional and any(
            case_value != value for _text, case_value in conditional.cases
        )
        if not isinstance(value, bool) or differs or name in planned or setting.is_from_environment:
            continue
        # A stored value whose change is forgotten is older than all of the history.
        at = last[name].note.changed_at if name in last else loaded.index_of(name) and oldest
        if at:
            yield name, int(time.time() - at) // DAY_SECONDS


def _folders_of_project() -> Iterator[Path]:
    """The folders of manage.py, the apps and the templates, except for installed packages."""
    main = Path(getattr(sys.modules["__main__"], "__file__", None) or "")
    found = [main.parent] if main.name == "manage.py" else [Path.cwd()]
    found += [Path(app.path) for app in apps.get_app_configs() if app.name != "raft_config"]
    found += [folder for folder in _folders_of_templates() if not folder.is_relative_to(OWN_FOLDER)]
    return (folder for folder in found if not {"site-packages", "dist-packages"} & {*folder.parts})


def _outermost(folders: Iterable[Path]) -> list[Path]:
    found = {folder.resolve() for folder in folders}
    return sorted(folder for folder in found if found.isdisjoint(folder.parents))


def _folders_of_templates() -> set[Path]:
    """All template folders, including those that are named only in a loader's arguments."""
    given = (Path(folder) for engine in engines.all() for folder in engine.template_dirs)
    return {folder.resolve() for folder in (*given, *get_template_directories()) if folder.is_dir()}


def _words_below(folders: Iterable[Path]) -> tuple[set[str], list[str]]:
    """The words in the files, and the files or folders that could not be searched."""
    words: set[str] = set()
    unreadable: list[str] = []
    of_templates = _folders_of_templates()
    for top in folders:
        for path, is_template in _files_in(top, of_templates, unreadable):
            try:
                if path.suffix == ".py":
                    words.update(_words_in(ast.parse(path.read_bytes())))
                elif (is_template or path.suffix in TEXTS) and _is_text(path):
                    words.update(_WORD.findall(path.read_text("utf-8", "replace")))
            except (OSError, SyntaxError, ValueError, RecursionError):  # noqa: PERF203
                unreadable.append(str(path))
    return words, unreadable


def _files_in(
    top: Path, of_templates: set[Path], unreadable: list[str]
) -> Iterator[tuple[Path, bool]]:
    """The project's own files, each with whether it is in a folder of templates."""
    seen: set[Path] = set()
    walk = os.walk(top, onerror=lambda error: unreadable.append(error.filename), followlinks=True)
    for name, below, files in walk:
        folder = Path(name)
        has_templates = not (
            of_templates.isdisjoint([folder, *folder.parents])
            and TEMPLATE_FOLDERS.isdisjoint(folder.relative_to(top.parent).parts)
        )
        # The templates of an app may be in templates/tests. Tests have Python beside them.
        is_code = not has_templates or any(name.endswith(".py") for name in files)
        left_out = FOREIGN + NOT_IN_PRODUCTION if is_code else FOREIGN
        if "pyvenv.cfg" in files or folder.resolve() in seen:
            below.clear()
            continue
        seen.add(folder.resolve())
        # Links are followed among templates only: others may lead anywhere, such as to uploads.
        below[:] = [
            name
            for name in _without(below, left_out)
            if has_templates or name in TEMPLATE_FOLDERS or not (folder / name).is_symlink()
        ]
        yield from ((folder / name, has_templates) for name in _without(files, left_out))


def _without(names: Iterable[str], patterns: Iterable[str]) -> list[str]:
    return [name for name in names if not any(fnmatch(name, pattern) for pattern in patterns)]


def _is_text(path: Path) -> bool:
    if not S_ISREG(path.stat().st_mode):  # reading a pipe would wait for ever
        return False
    with path.open("rb") as file:
        return b"\0" not in file.read(SNIFFED_BYTES)


def _words_in(node: ast.AST, *, declares: bool = False) -> Iterator[str]:
    """Names that the code reads, and words in its strings; skips docstrings and declarations."""
    match node:
        case ast.Expr(value=ast.Constant()):
            return
        case ast.Constant(value=str(text)) if not declares:
            yield from _WORD.findall(text)
        case (
            ast.Attribute(attr=word)
            | ast.Name(id=word, ctx=ast.Load())
            | ast.keyword(arg=str(word))
        ):
            yield word
        case ast.Assign(targets=[target]) | ast.AnnAssign(target=target):
            declares = declares or _is_declaring(target)
        case ast.Dict(keys=keys, values=values):
            for key, value in zip(keys, values, strict=True):
                is_setting = isinstance(value, ast.Call) and _last_word(value.func) == "Setting"
                if key:
                    yield from _words_in(key, declares=declares or is_setting)
                yield from _words_in(value, declares=declares or bool(key and _is_declaring(key)))
            return
    for child in ast.iter_child_nodes(node):
        yield from _words_in(child, declares=declares)


def _is_declaring(node: ast.AST) -> bool:
    return bool(_DECLARING.fullmatch(_last_word(node)))


def _last_word(node: ast.AST) -> str:
    return "".join(_WORD.findall(ast.unparse(node))[-1:])


ACTIONS = (
    Subcommand(
        "unused",
        noop("show settings that may no longer be needed; the exit code is 6 if there are any"),
        _arguments,
        _unused,
    ),
)

"""Finds and reads the project's own source files.

Used by `unused`, the system checks and the imports from waffle and constance. `project_names` finds
the names of settings and flags in these files.
"""

from __future__ import annotations

import ast
import os
import sys
import warnings
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fnmatch import fnmatch
from functools import cached_property
from pathlib import Path
from stat import S_ISREG
from typing import Final

from django.apps import apps
from django.template import engines
from django.template.autoreload import get_template_directories

from ...conf.site import upload_folders

OWN_FOLDER: Final = Path(__file__).resolve().parents[2]

TEXTS: Final = frozenset(
    {".html", ".htm", ".txt", ".xml", ".jinja", ".jinja2", ".j2", ".mjml", ".css"}
    | {".js", ".jsx", ".cjs", ".mjs", ".ts", ".tsx", ".vue", ".svelte", ".astro"}
)
"""The file types searched outside template folders. A README may name every setting."""
SUFFIXES: Final = (".py", *TEXTS)
FOREIGN: Final = (".*", "__pycache__", "node_modules", "site-packages", "dist-packages")
TESTS: Final = ("tests", "tests.py", "test_*.py", "conftest.py")
TEMPLATE_FOLDERS: Final = frozenset({"templates", "jinja2"})
SNIFFED_BYTES: Final = 8192


@dataclass
class SourceFile:
    """A Python module, which has a `tree`, or a template or script, which has a `text`."""

    path: Path
    text: str = ""
    tree: ast.Module | None = None
    is_migration: bool = False

    def place(self, line: int) -> str:
        """Return a location such as `shop/views.py:12`.

        The path is relative if the file is below the current folder.
        """
        path = self.path
        if path.is_relative_to(Path.cwd()):
            path = path.relative_to(Path.cwd())
        return f"{path}:{line}"

    @cached_property
    def nodes(self) -> list[ast.AST]:
        return [] if self.tree is None else list(ast.walk(self.tree))

    @cached_property
    def imports(self) -> dict[str, str]:
        """Map each imported name to its dotted path. `from a import *` has the key "a.*"."""
        paths = {}
        for node in self.nodes:
            if isinstance(node, ast.Import):
                for alias in node.names:
                    if alias.asname:
                        paths[alias.asname] = alias.name
                    else:
                        package = alias.name.partition(".")[0]
                        paths[package] = package
            elif isinstance(node, ast.ImportFrom):
                module = "." * node.level + (node.module or "")
                for alias in node.names:
                    path = f"{module}.{alias.name}"
                    if alias.name == "*":
                        paths[path] = path
                    else:
                        paths[alias.asname or alias.name] = path
        return paths

    def dotted_path(self, node: ast.AST) -> str:
        """The path of a name or attribute: `Flag.objects` may be "waffle.models.Flag.objects"."""
        if isinstance(node, ast.Name):
            return self.imports.get(node.id, node.id)
        if isinstance(node, ast.Attribute):
            return f"{self.dotted_path(node.value)}.{node.attr}"
        return ""


class ProjectFiles:
    """The files below some folders, without tests, uploads and installed packages."""

    def __init__(self, folders: Iterable[Path]) -> None:
        resolved = {folder.resolve() for folder in folders}
        self.folders = sorted(folder for folder in resolved if resolved.isdisjoint(folder.parents))
        self._given_folders = resolved
        self.unreadable: list[str] = []
        """The files and folders that `read` had to skip."""

    def read(self, *words: str, with_migrations: bool = False) -> Iterator[SourceFile]:
        """Yield all files, or only those that contain one of the lower-case `words`.

        The search ignores case.
        """
        left_out = TESTS if with_migrations else (*TESTS, "migrations")
        template_folders = _template_folders()
        for top in self.folders:
            for path in self._paths_in(top, template_folders, left_out):
                file = self.read_one(path, words)
                if file is not None:
                    yield file

    def python_paths(self) -> Iterator[tuple[Path, Path]]:
        """Yield (one of `folders`, a Python file below it), without migrations."""
        template_folders = _template_folders()
        for top in self.folders:
            for path in self._paths_in(top, template_folders, (*TESTS, "migrations")):
                if path.suffix == ".py":
                    yield top, path

    def read_one(self, path: Path, words: tuple[str, ...]) -> SourceFile | None:
        """Return None if the file cannot be read, or if it contains none of the given `words`."""
        try:
            return _read(path, words)
        except (OSError, SyntaxError, ValueError, RecursionError):
            self.unreadable.append(str(path))
            return None

    def _uploads(self, template_folders: set[Path]) -> Iterator[Path]:
        """The folders of uploads, unless they also hold code, as with `MEDIA_ROOT = BASE_DIR`."""
        sources = self._given_folders | template_folders
        sources |= {Path(app.path).resolve() for app in apps.get_app_configs()}
        for folder in upload_folders():
            if not any(source.is_relative_to(folder) for source in sources):
                yield folder

    def _paths_in(
        self, top: Path, template_folders: set[Path], not_in_code: tuple[str, ...]
    ) -> Iterator[Path]:
        """Yield each template below `top`, and each other file that has one of `SUFFIXES`."""
        seen = {OWN_FOLDER, *self._uploads(template_folders)}
        walk = os.walk(
            top, onerror=lambda error: self.unreadable.append(error.filename), followlinks=True
        )
        for name, subfolders, files in walk:
            folder = Path(name)
            resolved = folder.resolve()
            if "pyvenv.cfg" in files or resolved in seen:
                subfolders.clear()
                continue
            seen.add(resolved)
            is_configured = not template_folders.isdisjoint([folder, *folder.parents])
            has_templates = is_configured or any(
                part in TEMPLATE_FOLDERS for part in folder.relative_to(top.parent).parts
            )
            # An app's templates may be in a folder such as templates/tests. So a template folder is
            # treated as code only if it contains Python files.
            is_code = not has_templates or any(name.endswith(".py") for name in files)
            left_out = FOREIGN + not_in_code if is_code else FOREIGN
            # Follow symlinks only for templates: other links may lead anywhere, such as to uploads.
            to_visit = []
            for subfolder in _without(subfolders, left_out):
                may_follow_link = has_templates or subfolder in TEMPLATE_FOLDERS
                if may_follow_link or not (folder / subfolder).is_symlink():
                    to_visit.append(subfolder)
            subfolders[:] = to_visit
            # Test the suffix first. The patterns take seconds in a folder with many data files.
            sources = [file for file in files if has_templates or file.endswith(SUFFIXES)]
            for file in _without(sources, left_out):
                yield folder / file


def project_folders(*, or_current_folder: bool = False) -> list[Path]:
    """Return the folders of manage.py, the apps and the templates, except installed ones.

    Without a manage.py, the current folder is included only with `or_current_folder`, because it
    may be the root of the disk.
    """
    folders = [Path(app.path) for app in apps.get_app_configs()]
    folders += _template_folders()
    main = Path(getattr(sys.modules["__main__"], "__file__", None) or "")
    if main.name == "manage.py":
        folders.append(main.parent)
    elif or_current_folder or Path("manage.py").is_file():
        folders.append(Path.cwd())
    return [folder for folder in folders if not _is_installed(folder)]


def own_template_folders() -> list[Path]:
    """Return the template folders, except those of installed packages."""
    return [folder for folder in _template_folders() if not _is_installed(folder)]


def _is_installed(folder: Path) -> bool:
    if folder.resolve().is_relative_to(OWN_FOLDER):
        return True
    return "site-packages" in folder.parts or "dist-packages" in folder.parts


def _template_folders() -> set[Path]:
    """All template folders, including those that are named only in a loader's arguments."""
    folders = [Path(folder) for engine in engines.all() for folder in engine.template_dirs]
    folders.extend(get_template_directories())
    return {folder.resolve() for folder in folders if folder.is_dir()}


def _without(names: Iterable[str], patterns: Iterable[str]) -> list[str]:
    """Return the names that match none of the patterns, sorted."""
    kept = []
    for name in names:
        is_excluded = any(fnmatch(name, pattern) for pattern in patterns)
        if not is_excluded:
            kept.append(name)
    return sorted(kept)


def _read(path: Path, words: tuple[str, ...]) -> SourceFile | None:
    """Return None if the file is not a text file, or contains none of `words`."""
    if not S_ISREG(path.stat().st_mode):  # reading a named pipe would block forever
        return None
    with path.open("rb") as file:
        start = file.read(SNIFFED_BYTES)
        if b"\0" in start and path.suffix != ".py":
            return None
        content = start + file.read()
    lower_case = content.lower()
    if words and not any(word.encode() in lower_case for word in words):
        return None
    if path.suffix != ".py":
        return SourceFile(path, text=content.decode("utf-8", "replace"))
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # such as those about the project's escape sequences
        tree = ast.parse(content)
    return SourceFile(path, tree=tree, is_migration=path.parent.name == "migrations")

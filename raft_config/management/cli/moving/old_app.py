"""Finds the code that has to be changed by hand after an import from waffle or constance."""

from __future__ import annotations

import ast
import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from typing import Final

from django.utils.translation import gettext as _

from ....checks.source.project_files import ProjectFiles, SourceFile, project_folders
from ....checks.source.project_names import FLAG_WORDS, WAFFLE, FlagUse, flag_uses_in, flags_read_in
from ....checks.source.template_tags import lines_with_extra_words, without_comments
from .constance_code import uses_that_differ

CONSTANCE: Final = "constance"

_CONSTANCE_CODENAMES: Final = ("change_config", "view_config")


@dataclass
class CodeReview:
    """The uses of the old app in the project's code."""

    flags: list[FlagUse] = field(default_factory=list)
    edits: list[str] = field(default_factory=list)
    """Notes on the code that has to be changed by hand."""
    gaps: list[str] = field(default_factory=list)
    """Notes on the files and flag names that could not be read."""

    @property
    def notes(self) -> list[str]:
        return [*self.edits, *self.gaps]


def review_code(app: str, own_models: Collection[str] = ()) -> CodeReview:
    """Search the project. `own_models` names its classes that replace models of the app."""
    files = ProjectFiles(project_folders())
    words = [app, *(name.lower() for name in own_models)]
    if app == WAFFLE:
        words += FLAG_WORDS
    else:
        words += _CONSTANCE_CODENAMES
    review = CodeReview()
    for file in files.read(*words, with_migrations=True):
        if file.is_migration:
            findings = list(_needs_of_migration(file, app))
        else:
            findings = list(_uses_of_models(file, app, own_models))
            if app == WAFFLE:
                review.flags += flags_read_in(file)
                review.gaps += _unreadable_names(file)
                findings += _calls_that_differ(file)
                findings += _tags_that_differ(file)
            else:
                findings += uses_that_differ(file)
            findings += _links_to_admin(file, app)
        findings += _named_permissions(file, app)
        review.edits += [f"{file.place(line)}: {text}" for line, text in sorted(set(findings))]
    for path in files.unreadable:
        review.gaps.append(_("Not searched, because it cannot be read: %s") % path)
    return review


def _unreadable_names(file: SourceFile) -> list[str]:
    text = _("the flag's name cannot be read. If waffle has no row for it, declare and set it.")
    lines = {use.line for use in flag_uses_in(file) if use.app == WAFFLE and not use.flag}
    return [f"{file.place(line)}: {text}" for line in sorted(lines)]


def _needs_of_migration(file: SourceFile, app: str) -> Iterator[tuple[int, str]]:
    """The first line that imports the app, or names it in a dependency, relation or lookup."""
    lines = []
    for node in file.nodes:
        match node:
            case (
                ast.alias(name=name)
                | ast.ImportFrom(module=str(name), level=0)
                | ast.Constant(value=str(name))
            ) if _is_within(name, app):
                lines.append(node.lineno)
    if lines:
        yield min(lines), _("this migration needs %s. Edit it before you remove that app.") % app


def _uses_of_models(
    file: SourceFile, app: str, own_models: Collection[str]
) -> Iterator[tuple[int, str]]:
    text = _("this uses a model of %s, which no longer has the values after the move.") % app
    for node in file.nodes:
        if isinstance(node, ast.expr) and _is_model(file, node, app, own_models):
            yield node.lineno, text


def _is_model(file: SourceFile, node: ast.expr, app: str, own_models: Collection[str]) -> bool:
    match node:
        case ast.Call(func=ast.Attribute(attr="get_model"), args=[ast.Constant(str(label)), *_]):
            return _is_within(label, app)
        case ast.Attribute(attr="objects" | "get" | "get_all"):
            if file.dotted_path(node.value).rpartition(".")[2] in own_models:
                return True
    is_from_app = re.match(
        rf"{app}\.([a-z.]*models\.[A-Z]|get_{app}_\w+_model)", file.dotted_path(node)
    )
    return bool(is_from_app)


def _calls_that_differ(file: SourceFile) -> Iterator[tuple[int, str]]:
    for call in file.nodes:
        if not isinstance(call, ast.Call):
            continue
        if file.dotted_path(call.func).rpartition(".")[2] != "flag_is_active":
            continue
        keywords = {keyword.arg: keyword.value for keyword in call.keywords}
        request = call.args[0] if call.args else keywords.get("request")
        if isinstance(request, ast.Constant) and request.value is None:
            text = _(
                "in raft_config, flag_is_active(None, ...) is for the current visitor. To ignore "
                "the user, as waffle does, write config.context().NAME."
            )
            yield call.lineno, text
        if "flag_name" in keywords or "read_only" in keywords:
            yield (
                call.lineno,
                _("in raft_config, write flag= instead of flag_name=, and remove read_only=."),
            )


def _tags_that_differ(file: SourceFile) -> Iterator[tuple[int, str]]:
    text = _(
        "waffle reads only the first name in this tag. Remove the words after it, or the page "
        "fails with raft_config."
    )
    for line in lines_with_extra_words(file.text, WAFFLE):
        yield line, text


def _links_to_admin(file: SourceFile, app: str) -> Iterator[tuple[int, str]]:
    text = _("this refers to an admin page of %s. Use admin:raft_config_storedvalue_changelist.")
    link = re.compile(rf":{app}_\w+_(changelist|change|add)\b|admin/{app}/|/{app}/config/")
    for node in file.nodes:
        match node:
            case ast.Constant(value=str(string)) if link.search(string):
                yield node.lineno, text % app
    for number, line in enumerate(without_comments(file.text).split("\n"), 1):
        if link.search(line):
            yield number, text % app


def _named_permissions(file: SourceFile, app: str) -> Iterator[tuple[int, str]]:
    text = _(
        "this names a permission of %s. Use raft_config.change_storedvalue or "
        "raft_config.view_storedvalue."
    )
    permission = re.compile(rf"{app}\.(add|change|delete|view)_\w+")
    # Alone, a string such as "view_config" may be anything, such as the name of a URL.
    has_codenames = app == CONSTANCE and any(map(_is_permission_lookup, file.nodes))
    for node in file.nodes:
        if not (isinstance(node, ast.Constant) and isinstance(node.value, str)):
            continue
        is_codename = has_codenames and node.value in _CONSTANCE_CODENAMES
        if is_codename or permission.fullmatch(node.value):
            yield node.lineno, text % app

    in_template = re.compile(rf"\bperms\.{app}\b|['\"]{permission.pattern}")
    for number, line in enumerate(without_comments(file.text).split("\n"), 1):
        if in_template.search(line):
            yield number, text % app


def _is_permission_lookup(node: ast.AST) -> bool:
    match node:
        case ast.keyword(arg=str(keyword)):
            return "codename" in keyword
        case ast.Attribute(attr="get_by_natural_key"):
            return True
    return False


def _is_within(path: str, app: str) -> bool:
    return path.partition(".")[0] == app

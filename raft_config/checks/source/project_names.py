"""Finds the names of settings and flags in the project's files, without running them.

The two searches treat doubtful cases differently. `settings_named_in` counts every possible
mention, because a setting that it misses may be deleted as unused. `flags_read_in` counts only
string literals in places that take a flag name, because each undeclared one is reported.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from django.apps import apps

from ...conf import close_match
from ...exceptions import ConfigurationError
from ...schema import declared, present_name, present_names
from ...schema.declarative import attributes, registry
from ...schema.flag_names import declared_name, is_choice, setting_name
from .project_files import SourceFile
from .template_tags import FLAG_TAGS, tags_in, without_comments

OURS: Final = "raft_config"
WAFFLE: Final = "waffle"
PROJECT: Final = "project"

FLAG_WORDS: Final = ("flag", WAFFLE, OURS)
"""A file that reads a flag contains one of these."""

_OUR_FUNCTIONS: Final = {
    "flag_is_active": 1,
    "switch_is_active": 0,
    "flag_required": 0,
    "add_to_flag": 0,
    "remove_from_flag": 0,
}
"""Maps each function to the position of the flag name among its arguments."""
_WAFFLE_FUNCTIONS: Final = {
    "flag_is_active": 1,
    "switch_is_active": 0,
    "sample_is_active": 0,
    "waffle_flag": 0,
    "waffle_switch": 0,
}
_NAME_KEYWORDS: Final = frozenset({"flag", "flag_name", "switch_name", "sample_name"})
_MIXIN_ATTRIBUTES: Final = {
    "flag_required": OURS,
    "waffle_flag": WAFFLE,
    "waffle_switch": WAFFLE,
    "waffle_sample": WAFFLE,
}

_DECLARING: Final = re.compile(r"SETTINGS|FIELDSETS|CONSTANCE_CONFIG\w*")
_WORD: Final = re.compile(r"\w+")
_QUOTED: Final = re.compile(r"""(?=(["'`])([^"'`\n]{1,200})\1)""")
_TAG_ARGUMENT: Final = re.compile(r"""\{%\s*(?:flag|setting)\s+("[^"\n]+"|'[^'\n]+'|\w+)""")
_JINJA_CALL: Final = re.compile(r"\bwaffle\.(flag|switch|sample)\(([^)]*)\)")
_LITERAL: Final = re.compile(r""""[^"\n]+"|'[^'\n]+'""")


# -- which flags does the code read?


class FlagUse(NamedTuple):
    """A place that takes a flag name."""

    flag: str
    """Empty if the name is not a string literal."""
    file: SourceFile
    line: int
    app: str
    """OURS or WAFFLE; PROJECT for a function of the project, which may call either."""
    reader: str
    """The name of the function, tag or attribute, such as "switch_is_active"."""

    @property
    def place(self) -> str:
        return self.file.place(self.line)

    @property
    def name(self) -> str:
        """The name of the setting that the flag refers to."""
        return setting_name(self.flag.removeprefix("!"))


def wrong_names_in(file: SourceFile) -> list[tuple[FlagUse, str]]:
    """Return (use, error message) for each use that would raise, in line order."""
    wrong = [*_wrong_flags(file), *_wrong_attributes(file)]
    return sorted(wrong, key=lambda pair: pair[0].line)


def _wrong_attributes(file: SourceFile) -> Iterator[tuple[FlagUse, str]]:
    """Each `config.NAME` and `config.context(...).NAME` that is not declared."""
    for node in file.nodes:
        if not (isinstance(node, ast.Attribute) and node.attr.isupper()):
            continue
        if is_config(file, node.value) and node.attr not in declared():
            problem = f'config.{node.attr} is not declared in RAFT_CONFIG["SETTINGS"].'
            hint = close_match(node.attr, declared())
            use = FlagUse(node.attr, file, node.lineno, OURS, "config")
            yield use, f"{problem} {hint}".rstrip()


def is_config(file: SourceFile, node: ast.expr) -> bool:
    """Whether the expression is our `config`, or `config.context(...)`."""
    if isinstance(node, ast.Call):
        return file.dotted_path(node.func) == f"{OURS}.config.context"
    return file.dotted_path(node) == f"{OURS}.config"


def _wrong_flags(file: SourceFile) -> Iterator[tuple[FlagUse, str]]:
    """Yield the invalid flag names.

    Waffle's flags are skipped: a project may use both apps, and waffle needs no declarations.
    """
    has_waffle = apps.is_installed(WAFFLE)
    for use in flags_read_in(file):
        if use.app == WAFFLE or (use.app == PROJECT and has_waffle):
            continue
        try:
            declared_name(use.flag.removeprefix("!"))
        except ConfigurationError as error:
            yield use, str(error)


def choices_read_as_flags(file: SourceFile) -> Iterator[tuple[FlagUse, str]]:
    """Yield (use, warning) for each choice that is read as a flag. Such a use does not raise."""
    for use in flags_read_in(file):
        setting = declared().get(use.name)
        if use.app == OURS and setting is not None and is_choice(setting):
            warning = (
                f'The flag "{use.flag}" is a choice, so it is on unless its value is empty or '
                f'"off". Compare config.{use.name} with one of its values, or declare a separate '
                "Setting(False)."
            )
            yield use, warning


def flags_read_in(file: SourceFile) -> list[FlagUse]:
    """Return the flags that the file reads by a literal name, in line order."""
    return [use for use in flag_uses_in(file) if use.flag]


def flag_uses_in(file: SourceFile) -> list[FlagUse]:
    """Like `flags_read_in`, but including the uses whose name is a variable or is computed."""
    uses = list(_flags_in_template(file, file.text, first_line=1))
    for node in file.nodes:
        if isinstance(node, ast.Call):
            uses += _flags_in_call(file, node)
        elif isinstance(node, ast.ClassDef):
            uses += _flags_in_class(file, node)
    return sorted(uses, key=lambda use: use.line)


def _flags_in_call(file: SourceFile, call: ast.Call) -> Iterator[FlagUse]:
    path = file.dotted_path(call.func)
    if f"{OURS}.flags.*" in file.imports and path in _OUR_FUNCTIONS:
        path = f"{OURS}.flags.{path}"
    elif f"{WAFFLE}.*" in file.imports and path in _WAFFLE_FUNCTIONS:
        path = f"{WAFFLE}.{path}"
    app = path.partition(".")[0]
    function = path.rpartition(".")[2]
    positions = {OURS: _OUR_FUNCTIONS, WAFFLE: _WAFFLE_FUNCTIONS}.get(app, {})
    named = [keyword.value for keyword in call.keywords if keyword.arg in _NAME_KEYWORDS]

    arguments: list[ast.expr] = []
    if function in positions:
        position = positions[function]
        arguments = named or call.args[position : position + 1]
    elif "flag_is_active" in function:  # a wrapper, such as flag_is_active_for_user(user, "beta")
        app = PROJECT
        arguments = named or call.args
    literals = [argument for argument in arguments if _string_literal(argument)]
    if len(literals) == 1:
        yield FlagUse(_string_literal(literals[0]), file, literals[0].lineno, app, function)
    elif function in positions:
        yield FlagUse("", file, call.lineno, app, function)

    if function in {"as_view", "action"}:  # their keywords become attributes of the view
        for keyword in call.keywords:
            yield from _flag_in_attribute(file, keyword.arg, keyword.value)
    if function in {"Template", "from_string"} and call.args:
        yield from _flags_in_template(file, _string_literal(call.args[0]), call.args[0].lineno)


def _flags_in_class(file: SourceFile, node: ast.ClassDef) -> Iterator[FlagUse]:
    for statement in node.body:
        match statement:
            case ast.Assign(targets=[ast.Name(id=name)], value=value):
                yield from _flag_in_attribute(file, name, value)
            case ast.AnnAssign(target=ast.Name(id=name), value=ast.expr() as value):
                yield from _flag_in_attribute(file, name, value)


def _flag_in_attribute(file: SourceFile, name: str | None, value: ast.expr) -> Iterator[FlagUse]:
    if name not in _MIXIN_ATTRIBUTES:
        return
    is_unset = isinstance(value, ast.Constant) and not value.value
    if not is_unset:
        yield FlagUse(_string_literal(value), file, value.lineno, _MIXIN_ATTRIBUTES[name], name)


def _flags_in_template(file: SourceFile, text: str, first_line: int) -> Iterator[FlagUse]:
    # Both apps have a tag "flag", and the later `load` wins. Without one, it may be a builtin.
    owners = {"flag": PROJECT}
    for tag in tags_in(text, first_line):
        match tag.words:
            case ["load", *libraries]:
                for library in libraries:
                    if library == OURS:
                        owners["flag"] = OURS
                    elif library == "waffle_tags":
                        owners = dict.fromkeys(FLAG_TAGS, WAFFLE)
            case [name, *arguments] if name in owners and arguments:
                yield FlagUse(_unquoted(" ".join(arguments)), file, tag.line, owners[name], name)
    rendered = without_comments(text)
    for call in _JINJA_CALL.finditer(rendered):
        line = first_line + rendered.count("\n", 0, call.start())
        yield FlagUse(_unquoted(call[2].strip()), file, line, WAFFLE, call[1])


def _unquoted(argument: str) -> str:
    """The text of a quoted argument in a template; "" for anything else."""
    return argument[1:-1] if _LITERAL.fullmatch(argument) else ""


def _string_literal(node: ast.AST) -> str:
    """The value of a string literal; "" for anything else."""
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else ""


# -- which settings does the code mention?


def settings_named_in(file: SourceFile) -> set[str]:
    """The declared settings that the file may read, in any spelling that the app accepts."""
    words: set[str] = set()
    strings: set[str] = set()
    if file.tree is not None:
        _collect(file.tree, words, strings)
    text = "\n".join([file.text, *strings])
    words.update(_WORD.findall(text))
    strings.update(quoted for _quote, quoted in _QUOTED.findall(text))

    settings = declared()
    known_names = {*settings, *present_names()}
    named = {present_name(word) for word in words & known_names}
    # The setting SHOP_LIMIT of a `Settings` class can also be read as Shop.LIMIT.
    for owner in registry.classes:
        for attribute_name, attribute in attributes(owner).items():
            if attribute_name in words:
                named.add(attribute.name)
    named.update(use.name for use in flags_read_in(file))
    for argument in _TAG_ARGUMENT.findall(text):
        named.add(setting_name(argument.strip("\"'").removeprefix("!")))
    # A flag name may be passed around in a variable, so any matching string counts. This applies
    # only to boolean settings: a string like "limit" is too common to count as a use of LIMIT.
    for string in strings:
        name = setting_name(string.removeprefix("!"))
        if name in settings and settings[name].kind.stored == "bool":
            named.add(name)
    return named & settings.keys()


def _collect(node: ast.AST, words: set[str], strings: set[str], *, declares: bool = False) -> None:
    """Add identifiers to `words` and literals to `strings`.

    Docstrings and the strings in declarations are skipped.
    """
    match node:
        case ast.Expr(value=ast.Constant()):
            return
        case ast.Constant(value=str(text)) if not declares:
            strings.add(text)
        case (
            ast.Attribute(attr=word)
            | ast.Name(id=word, ctx=ast.Load())
            | ast.keyword(arg=str(word))
        ):
            words.add(word)
        case (
            ast.Assign(targets=[target])
            | ast.AnnAssign(target=target)
            | ast.AugAssign(target=target)
        ):
            declares = declares or _is_declaring(target)
        case ast.Call() if _is_setting(node):
            declares = True
        case ast.Lambda():  # such as a validator, which may read another setting
            declares = False
        case ast.Dict(keys=keys, values=values):
            for key, value in zip(keys, values, strict=True):
                if key:
                    _collect(key, words, strings, declares=declares or _is_setting(value))
                has_declarations = key is not None and _is_declaring(key)
                _collect(value, words, strings, declares=declares or has_declarations)
            return
    for child in ast.iter_child_nodes(node):
        _collect(child, words, strings, declares=declares)


def _is_setting(node: ast.AST) -> bool:
    return isinstance(node, ast.Call) and _last_word(node.func) == "Setting"


def _is_declaring(node: ast.AST) -> bool:
    if isinstance(node, ast.Subscript):  # RAFT_CONFIG["SETTINGS"], perhaps with ["NAME"] after it
        return _is_declaring(node.slice) or _is_declaring(node.value)
    return bool(_DECLARING.fullmatch(_last_word(node)))


def _last_word(node: ast.AST) -> str:
    """The text of a name or a string, or the last part of a dotted name; otherwise empty."""
    match node:
        case ast.Name(id=word) | ast.Attribute(attr=word) | ast.Constant(value=str(word)):
            return word
    return ""

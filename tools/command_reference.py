"""The reference of all management commands for docs/reference/cli.md, from their parsers."""

from __future__ import annotations

import argparse
import os
import shlex
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import django
from django.core.management import BaseCommand, load_command_class

COMMANDS = Path(__file__).resolve().parent.parent / "raft_config" / "management" / "commands"
EXAMPLES: Final = Path(__file__).with_name("command_examples.txt")
OF_DJANGO: Final = {action.dest for action in BaseCommand().create_parser("", "")._actions}  # noqa: SLF001
COMMON: Final = 5
"""An option that so many commands have is explained once, in a list of its own."""

Row = tuple[str, str, list[argparse.Action]]


def commands() -> str:
    """A section for each command and action."""
    rows = list(_rows())
    common = _common(rows)
    return "\n\n".join(_section(row, common) for row in rows)


def _section(row: Row, common: dict[str, argparse.Action]) -> str:
    """Explain the command's own arguments, and only name the common options that it has."""
    name, purpose, arguments = row
    positional = [_usage(argument) for argument in arguments if not argument.option_strings]
    usage = " ".join([name, *positional])
    paragraphs = [f"### `{name}`", _sentence(purpose)]
    if positional:
        paragraphs.append(f"Usage: `{usage}`")
    paragraphs.append(f"Example: `{_example(name)}`")

    own = [argument for argument in arguments if argument.help and argument.help not in common]
    if own:
        paragraphs.append("\n".join(_list_item(argument) for argument in own))
    shared = [f"`{option.option_strings[-1]}`" for option in arguments if option.help in common]
    if shared:
        paragraphs.append(f"[Common options](#common-options): {', '.join(sorted(shared))}")
    return "\n\n".join(paragraphs)


def _sentence(text: str) -> str:
    return text[0].upper() + text[1:].removesuffix(".") + "."


def _list_item(argument: argparse.Action) -> str:
    meaning = str(argument.help).replace("%%", "%")  # as argparse prints it
    return f"- `{_usage(argument)}`: {meaning}"


def _example(name: str) -> str:
    """Raises CommandError for an example that the command's parser refuses."""
    for line in EXAMPLES.read_text("utf-8").splitlines():
        if f"{line} ".startswith(f"{name} "):
            command, *words = shlex.split(line)
            load_command_class("raft_config", command).create_parser("", command).parse_args(words)
            return line
    raise SystemExit(f"Add an example of `{name}` to {EXAMPLES}.")


def common_options() -> str:
    """The options that many commands have."""
    options = _common(list(_rows())).values()
    return "\n".join(sorted(_list_item(option) for option in options))


def _common(rows: list[Row]) -> dict[str, argparse.Action]:
    """By their help, because one name may have two meanings, as `--user` has."""
    options = [action for _, _, own in rows for action in own if action.option_strings]
    count = Counter(action.help for action in options)
    return {
        action.help: action for action in options if action.help and count[action.help] >= COMMON
    }


def _rows() -> Iterator[Row]:
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "tests.settings")
    django.setup()
    for path in sorted(COMMANDS.glob("[a-z]*.py")):
        command = load_command_class("raft_config", path.stem)
        parser = command.create_parser("manage.py", path.stem)
        own = [action for action in parser._actions if action.dest not in OF_DJANGO]  # noqa: SLF001
        groups = [action for action in own if isinstance(action, argparse._SubParsersAction)]  # noqa: SLF001
        if not groups:
            yield path.stem, command.help, own
        for group in groups:
            for choice in group._choices_actions:  # noqa: SLF001
                options = [
                    action
                    for action in group.choices[choice.dest]._actions  # noqa: SLF001
                    if action.dest not in OF_DJANGO
                ]
                yield f"{path.stem} {choice.dest}", str(choice.help), options


def _usage(option: argparse.Action) -> str:
    """An argument as it is typed."""
    metavar = option.metavar or "|".join(option.choices or ()) or option.dest.upper()
    value = " ".join(metavar) if isinstance(metavar, tuple) else metavar
    if option.option_strings:
        return " ".join([option.option_strings[-1], *([] if option.nargs == 0 else [value])])
    value += " ..." * (option.nargs in ("*", "+"))
    return f"[{value}]" if option.nargs in ("?", "*") else value

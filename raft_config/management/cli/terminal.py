"""Input and output of a subcommand, for people and scripts: exit codes, output and prompts."""

from __future__ import annotations

import codecs
import datetime as dt
import enum
import json
import re
import sys
from argparse import SUPPRESS, ArgumentParser
from collections.abc import Iterable
from typing import Final

from django.core.management.base import OutputWrapper
from django.utils import timezone
from django.utils.translation import gettext as _

from ..._time import datetime_at
from .progress import ProgressLine


class Exit(enum.IntEnum):
    """How an action ended. docs/reference/cli.md explains the codes to the authors of scripts."""

    DONE = 0
    REFUSED = 1
    USAGE = 2  # argparse's own
    TRY_AGAIN = 3
    OUTCOME_UNKNOWN = 4
    CONFLICT = 5
    FOUND = 6  # `diff` and `stale`: a difference must not look like an error
    REQUESTED = 7  # a script must not mistake a request for approval for a completed change
    INTERRUPTED = 130  # the usual code after Ctrl-C (SIGINT)
    UNREAD = 141  # the usual code after a closed pipe (SIGPIPE), as with `| head`


class Terminal:
    """The output of a subcommand, as text or as JSON."""

    def __init__(self, out: OutputWrapper, err: OutputWrapper, *, as_json: bool) -> None:
        self.out = out
        self.err = err
        self.as_json = as_json

    def answer(
        self, data: object, lines: Iterable[str], code: Exit = Exit.DONE, *, exact: bool = False
    ) -> Exit:
        """Write `data` as one line of JSON, or `lines` as text. Return `code`.

        With `exact`, the lines are written unescaped, but only if the output is not a terminal: a
        terminal would interpret the control characters in a value that a user has saved.
        """
        if self.as_json:
            text = json.dumps(data, ensure_ascii=not self.writes_unicode)
            self.out.write(without_controls(text))
            return code
        text = "".join(f"{line}\n" for line in lines)
        if not exact or self.out.isatty():
            text = without_controls(text)
        if not exact and not self.writes_unicode:
            # An encoding error here would report a successful change as refused.
            text = text.encode(self.out.encoding, "backslashreplace").decode(self.out.encoding)
        self.out.write(text, ending="")
        return code

    def notify(self, text: str) -> None:
        """Write a status message to stderr, so that it stays out of a script's input."""
        self.err.write(text, style_func=str)

    @property
    def writes_unicode(self) -> bool:
        """Whether the output can hold every character; on Windows a file often cannot."""
        encoding = getattr(self.out, "encoding", None) or "utf-8"
        return codecs.lookup(encoding).name.startswith("utf")

    def progress(self, text: str, steps: int = 1) -> ProgressLine:
        return ProgressLine(self.err, text, steps)


# -- escaping user-supplied text

_CONTROLS: Final = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
"""Escape sequences, and characters that change the text direction; not tab or newline."""


def without_controls(text: str) -> str:
    """Escape control characters as JSON does, so that a terminal does not interpret them."""
    return _CONTROLS.sub(lambda match: f"\\u{ord(match[0]):04x}", text)


def one_line(text: str) -> str:
    """Escape line breaks too, so that a comment or a name cannot add a line to a list."""
    return without_controls(text.replace("\n", "\\n"))


# -- times, prompts and the --json option


def local_time(seconds: float) -> str:
    """An instant in the project's time zone, as `--apply-at` takes it."""
    moment = datetime_at(seconds, timezone.get_current_timezone())
    return moment.isoformat(timespec="seconds")


def utc_time(seconds: float) -> str:
    return datetime_at(seconds, dt.timezone.utc).isoformat()


def prompt(question: str) -> str:
    """Prompt for a line of input. Raises EOFError."""
    if sys.stdout.isatty():
        return input(question)
    # Standard output is redirected, so the user would not see a prompt there.
    sys.stderr.write(question)
    sys.stderr.flush()
    return input("")


def json_option(parser: ArgumentParser) -> None:
    # No default, because a subcommand's default would override a --json given before its name.
    parser.add_argument(
        "--json",
        action="store_true",
        default=SUPPRESS,
        help=_("answer in one line of JSON, for scripts"),
    )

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
    """How an action ended. docs/cli.md explains the codes to the authors of scripts."""

    DONE = 0
    REFUSED = 1
    USAGE = 2  # argparse's own
    TRY_AGAIN = 3
    OUTCOME_UNKNOWN = 4
    CONFLICT = 5
    FOUND = 6  # `diff` and `stale`: a difference must not look like an error
    REQUESTED = 7  # a script must not take a request for a change
    INTERRUPTED = 130  # like any program that Ctrl-C ends
    UNREAD = 141  # like any program whose reader has gone: `| head`


class Terminal:
    """The output of a subcommand, as text or as JSON."""

    def __init__(self, out: OutputWrapper, err: OutputWrapper, *, as_json: bool) -> None:
        self.out = out
        self.err = err
        self.as_json = as_json

    def answer(
        self, data: object, lines: Iterable[str], code: Exit = Exit.DONE, *, exact: bool = False
    ) -> Exit:
        """Write `data` as one line of JSON, or the lines for people. Return `code`.

        Only a pipe gets `exact` lines as they are: a terminal would obey the control characters in
        a value that somebody has saved.
        """
        if self.as_json:
            text = json.dumps(data, ensure_ascii=not self.writes_unicode)
            self.out.write(without_controls(text))
            return code
        text = "".join(f"{line}\n" for line in lines)
        if not exact or self.out.isatty():
            text = without_controls(text)
        if not exact and not self.writes_unicode:
            # An error here would report a change as refused after it was made.
            text = text.encode(self.out.encoding, "backslashreplace").decode(self.out.encoding)
        self.out.write(text, ending="")
        return code

    def notify(self, text: str) -> None:
        """Report progress separately from the answer, so that a script does not read it."""
        self.err.write(text, style_func=str)

    @property
    def writes_unicode(self) -> bool:
        """Whether the output can hold every character; on Windows a file often cannot."""
        encoding = getattr(self.out, "encoding", None) or "utf-8"
        return codecs.lookup(encoding).name.startswith("utf")

    def progress(self, text: str, steps: int = 1) -> ProgressLine:
        return ProgressLine(self.err, text, steps)


# -- text by users

_CONTROLS: Final = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
"""Escape sequences, and characters that change the text direction; not tab or newline."""


def without_controls(text: str) -> str:
    """The text with control characters written out as in JSON, so that no terminal obeys them."""
    return _CONTROLS.sub(lambda found: f"\\u{ord(found[0]):04x}", text)


def one_line(text: str) -> str:
    """Escape line breaks too, so that a comment or a name cannot add a line to a list."""
    return without_controls(text.replace("\n", "\\n"))


# -- times, questions, and the option for scripts


def local_time(seconds: float) -> str:
    """An instant in the project's time zone, as `--apply-at` takes it."""
    moment = datetime_at(seconds, timezone.get_current_timezone())
    return moment.isoformat(timespec="seconds")


def utc_time(seconds: float) -> str:
    return datetime_at(seconds, dt.timezone.utc).isoformat()


def prompt(question: str) -> str:
    """What a person types. Raises EOFError."""
    if sys.stdout.isatty():
        return input(question)
    # Where the output goes to a file or a script, the person would not see the question.
    sys.stderr.write(question)
    sys.stderr.flush()
    return input("")


def json_option(parser: ArgumentParser) -> None:
    # Without a default: that of an action would override an option given before its name.
    parser.add_argument(
        "--json",
        action="store_true",
        default=SUPPRESS,
        help=_("answer in one line of JSON, for scripts"),
    )

"""A one-line progress bar, shown only on a terminal."""

from __future__ import annotations

from typing import Final

from django.core.management.base import OutputWrapper

WIDTH: Final = 24
_TO_THE_START: Final = "\r"
_CLEAR_THE_REST: Final = "\x1b[K"


class ProgressLine:
    """Shown within a `with` block. `text` names the first step; `part` reports progress."""

    def __init__(self, err: OutputWrapper, text: str, steps: int) -> None:
        self._err = err
        self._steps = steps
        self._step = 0
        self._text = text
        self._shown = ""

    def __enter__(self) -> ProgressLine:  # noqa: PYI034 - Python 3.10 has no Self
        self.part(0, 1)
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        if failure is None:
            self.part(1, 1)
        if self._shown:  # the next output, such as an error, gets a line of its own
            self._write("\n")

    def step(self, text: str) -> None:
        self._step += 1
        self._text = text
        self.part(0, 1)

    def part(self, done: int, total: int) -> None:
        percent = int(100 * (self._step + done / max(total, 1)) / self._steps)
        bar = "#" * (percent * WIDTH // 100)
        line = f"[{bar:<{WIDTH}}] {percent:3} % {self._text}"
        if line != self._shown and self._err.isatty():
            self._write(f"{_TO_THE_START}{line}{_CLEAR_THE_REST}")
            self._shown = line

    def _write(self, text: str) -> None:
        self._err.write(text, style_func=str, ending="")
        self._err.flush()

"""Writes and reads JSON in pieces, for documents that are too large for memory.

Existing streaming libraries load each string as a whole, and a snapshot holds the contents of all
files in a single string.
"""

from __future__ import annotations

import codecs
import json
import re
from base64 import b64decode, b64encode
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

_encode: Final = json.JSONEncoder(sort_keys=True, separators=(",", ":")).encode
_decode: Final = json.JSONDecoder().raw_decode
_NOT_SPACE: Final = re.compile(r"\S")
_END_OF_VALUE: Final = re.compile(r"\s*[,:\]}]")


def stream_object(content: Mapping[str, object]) -> Iterator[str]:
    """Yield a JSON object with sorted keys. A value that is an iterator must yield JSON itself."""
    yield "{"
    separator = ""
    for key, value in sorted(content.items()):
        yield f"{separator}{_encode(key)}:"
        if isinstance(value, Iterator):
            yield from value
        else:
            yield _encode(value)
        separator = ","
    yield "}"


def stream_array(items: Iterable[object]) -> Iterator[str]:
    yield "["
    separator = ""
    for item in items:
        yield f"{separator}{_encode(item)}"
        separator = ","
    yield "]"


def stream_base64(pieces: Iterable[bytes]) -> Iterator[str]:
    """Yield one JSON string that holds all the pieces, encoded as base64."""
    yield '"'
    rest = b""
    for piece in pieces:
        data = rest + piece
        end = len(data) - len(data) % 3  # a multiple of 3 bytes needs no padding
        yield b64encode(data[:end]).decode()
        rest = data[end:]
    yield f'{b64encode(rest).decode()}"'


class JsonReader:
    """Reads one JSON object sequentially. Every method may raise ValueError."""

    def __init__(self, pieces: Iterable[bytes]) -> None:
        self._pieces = codecs.iterdecode(pieces, "utf-8")
        self._text = ""
        self._position = 0

    def keys(self) -> Iterator[str]:
        """Yield the keys of the next object. The caller must read the value after each key."""
        for _ in self._members("{", "}"):
            key = self.value()
            self._expect(":")
            yield key

    def items(self) -> Iterator[Any]:
        """Yield the items of the next array."""
        return (self.value() for _ in self._members("[", "]"))

    def value(self) -> Any:
        """Read the next value as a whole."""
        self._peek()
        while True:
            try:
                value, end = _decode(self._text, self._position)
            except json.JSONDecodeError:
                pass  # the value may continue in the next piece
            else:
                # Without a delimiter after it, a number may also continue in the next piece.
                if _END_OF_VALUE.match(self._text, end):
                    self._position = end
                    return value
            self._read_more()

    def base64(self) -> Iterator[bytes]:
        """Yield the decoded bytes of the next string, in pieces."""
        self._expect('"')
        while (end := self._text.find('"', self._position)) < 0:
            end = len(self._text) - (len(self._text) - self._position) % 4
            yield b64decode(self._text[self._position : end])
            self._position = end
            self._read_more()
        yield b64decode(self._text[self._position : end])
        self._position = end + 1

    def end(self) -> None:
        if self._text[self._position :].strip() or any(piece.strip() for piece in self._pieces):
            raise ValueError("something follows its end")

    def _members(self, opening: str, closing: str) -> Iterator[None]:
        self._expect(opening)
        if self._peek() != closing:
            yield
            while self._peek() != closing:
                self._expect(",")
                yield
        self._expect(closing)

    def _expect(self, character: str) -> None:
        if self._peek() != character:
            raise ValueError(f"{character} is missing")
        self._position += 1

    def _peek(self) -> str:
        while not (match := _NOT_SPACE.search(self._text, self._position)):
            self._read_more()
        self._position = match.start()
        return match[0]

    def _read_more(self) -> None:
        """Double the unread part of the buffer, so that a long value is not parsed too often."""
        unread = self._text[self._position :]
        parts = [unread]
        added = 0
        while added <= len(unread):
            piece = next(self._pieces, "")
            if not piece:
                break
            parts.append(piece)
            added += len(piece)
        if not added:
            raise ValueError("it is malformed, or its end is missing")
        self._text = "".join(parts)
        self._position = 0

"""What a browser would send of a page's last form: for tests that press Save."""

from __future__ import annotations

from dataclasses import dataclass
from html.parser import HTMLParser


class _FormReader(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.fields: dict[str, str] = {}
        self.last: dict[str, str] = {}
        self._textarea: str | None = None
        self._select: str | None = None
        self._has_default = True

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        given = {name: value or "" for name, value in attrs}
        name = given.get("name", "")
        if tag == "form":
            self.fields = {}
            if not given.get("action") or not self.last:
                self.last = self.fields
        elif tag == "textarea":
            self._textarea = name
            self.fields[name] = ""
        elif tag == "select":
            self._select = name
            self._has_default = "multiple" not in given
        elif tag == "option" and self._select:
            is_default = self._has_default and self._select not in self.fields
            if "selected" in given or is_default:  # the first, if none is
                self.fields[self._select] = given["value"]
        elif tag == "input" and name and _is_sent(given):
            # Without a chosen file, a file's field arrives like an empty text.
            absent = "on" if given.get("type") in ("checkbox", "radio") else ""
            value = given.get("value", absent)
            is_one_line = given.get("type", "text") == "text"
            self.fields[name] = "".join(value.splitlines()) if is_one_line else value

    def handle_endtag(self, tag: str) -> None:
        if tag == "textarea":
            self._textarea = None
        elif tag == "select":
            self._select = None

    def handle_data(self, data: str) -> None:
        if self._textarea is not None:
            # A line break right after the tag is not part of the text.
            known = self.fields[self._textarea]
            self.fields[self._textarea] = known + (data if known else data.removeprefix("\n"))


def _is_sent(given: dict[str, str]) -> bool:
    if given.get("type") in ("submit", "button") or "disabled" in given:
        return False
    return given.get("type") not in ("checkbox", "radio") or "checked" in given


def read_form(html: str) -> dict[str, str]:
    """Name -> value of each control that a browser would send, of the last form in the page.

    A form that is sent to another address counts only if there is no other.
    """
    reader = _FormReader()
    reader.feed(html)
    return reader.last


@dataclass
class Button:
    label: str
    fields: dict[str, str] | None
    """What it adds to the form; None for a link, which sends nothing."""
    is_highlighted: bool


class _ButtonReader(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.last: list[Button] = []
        self._buttons: list[Button] = []
        self._open: Button | None = None

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        given = {name: value or "" for name, value in attrs}
        classes = given.get("class", "").split()
        if tag == "form" and not given.get("action"):
            self._buttons = self.last = []
        elif "hidden" not in given and (given.get("type") == "submit" or "button" in classes):
            value = given.get("value", "")
            fields = {given["name"]: value} if "name" in given else {}
            button = Button(value, None if tag == "a" else fields, "default" in classes)
            self._buttons.append(button)
            if tag != "input":
                button.label = ""
                self._open = button

    def handle_endtag(self, tag: str) -> None:
        if tag == "form":
            self._buttons = []
        elif tag in ("a", "button") and self._open:
            self._open.label = " ".join(self._open.label.split())
            self._open = None

    def handle_data(self, data: str) -> None:
        if self._open:
            self._open.label += data


def buttons_of(html: str) -> list[Button]:
    """The visible buttons of the last form that is sent to the page itself."""
    reader = _ButtonReader()
    reader.feed(html)
    return reader.last


def highlighted_button(html: str) -> Button | None:
    """The button that stands out or, if none does, the first one."""
    buttons = buttons_of(html)
    highlighted = [button for button in buttons if button.is_highlighted]
    assert len(highlighted) <= 1, highlighted
    return next(iter(highlighted or buttons), None)

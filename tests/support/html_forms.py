"""What a browser would send of a page's last form: for tests that press Save."""

from __future__ import annotations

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

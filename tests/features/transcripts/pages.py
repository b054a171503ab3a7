"""A page of the admin as a person reads it: its lines of text, its links and its buttons."""

from __future__ import annotations

from dataclasses import dataclass, field
from html.parser import HTMLParser

VOID = {"input", "br", "hr", "img", "link", "meta"}
BLOCKS = {"p", "li", "tr", "h1", "h2", "h3", "div", "ul", "ol", "table", "form", "caption"}
UNREAD = {"script", "style", "template", "thead", "fieldset", "select", "textarea"}


@dataclass
class Element:
    tag: str
    attributes: dict = field(default_factory=dict)
    children: list = field(default_factory=list)

    def has(self, selector):
        """A selector is a tag, a `.class` or an `#id`."""
        classes = (f".{name}" for name in self.attributes.get("class", "").split())
        return selector in (self.tag, f"#{self.attributes.get('id')}", *classes)

    def all(self, *selectors):
        found = []
        for child in self.children:
            if isinstance(child, Element):
                found += [child] * any(map(child.has, selectors)) + child.all(*selectors)
        return found

    def first(self, selector):
        """An empty element if there is none."""
        return next(iter(self.all(selector)), Element(""))

    @property
    def controls(self):
        found = self.all("a", "button", "input")
        return [one for one in found if one.tag != "input" or one.attributes["type"] == "submit"]

    @property
    def label(self):
        return " ".join(self._inner().split()) or self.attributes.get("value", "")

    @property
    def lines(self):
        """A [control] is in brackets, a warning begins with "!", and the bar with "bar"."""
        lines = (" ".join(line.split()).strip("| ") for line in self._text().split("\0"))
        return [line for line in lines if line]

    def _inner(self):
        return "".join(part if isinstance(part, str) else part._text() for part in self.children)

    def _text(self):
        if self.tag in UNREAD or self.has(".visually-hidden") or "hidden" in self.attributes:
            return ""
        if self.has(".raft-plan-bar"):
            return "\0bar | " + " | ".join(part.label for part in self.all("li")) + "\0"
        if self.tag == "input" and self.attributes["type"] != "submit":
            return f" {self.attributes.get('value', '')} " * (self.attributes["type"] != "hidden")
        if self.tag in ("a", "button", "input") and not self.has(".raft-name"):
            return f" [{self.label}] "
        if any(map(self.has, (".raft-note", ".raft-plan-warning", ".warning", ".error"))):
            return f"\0! {self._inner()}\0"
        before, after = ("\0", "\0") if self.tag in BLOCKS else (" " * self.has(".raft-at"), "")
        return before + self._inner() + (" | " if self.tag in ("td", "th") else after)


class _Reader(HTMLParser):
    def __init__(self):
        super().__init__()
        self.open = [Element("")]

    def handle_starttag(self, tag, attrs):
        element = Element(tag, {"type": "text"} | {name: text or "" for name, text in attrs})
        self.open[-1].children.append(element)
        if tag not in VOID:
            self.open.append(element)

    def handle_endtag(self, tag):
        if tag not in VOID:
            self.open.pop()

    def handle_data(self, data):
        self.open[-1].children.append(data.translate(dict.fromkeys(range(0x2066, 0x206A))))


def read_page(response):
    reader = _Reader()
    reader.feed(response.content.decode())
    return reader.open[0]

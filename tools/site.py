"""Hooks of MkDocs: add the pages beside `docs/` to the site, and prepare its tables for phones.

Those pages are in the root, where visitors of the repository look for them. Here they get a URL,
and links between both places are changed to it. So no page is written twice.
"""

from __future__ import annotations

import re
from itertools import cycle
from pathlib import Path
from typing import Any

from django.utils.html import strip_tags
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).resolve().parent.parent
BESIDE = {
    "README.md": "index.md",
    "CONTRIBUTING.md": "contributing.md",
    "CHANGELOG.md": "changelog.md",
    "SECURITY.md": "reporting.md",
}
"""In the root -> in the site."""

LINK = re.compile(r"\]\((?:\.\./|docs/)?([^)#:\s]+)(#[^)]*)?\)")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add the pages of the root."""
    for name, address in BESIDE.items():
        files.append(File.generated(config, address, content=(ROOT / name).read_text("utf-8")))
    return files


def on_page_markdown(markdown: str, **_: Any) -> str:
    """Turn `docs/x.md` and `../README.md` to where they are in the site."""
    return LINK.sub(_turned, markdown)


def _turned(match: re.Match[str]) -> str:
    target, anchor = match.groups()
    return f"]({BESIDE.get(target, target)}{anchor or ''})"


def on_page_content(html: str, **_: Any) -> str:
    """Give each cell the title of its column, which docs/site.css shows on a narrow screen."""
    return re.sub(r"<table>.*?</table>", _with_column_titles, html, flags=re.DOTALL)


def _with_column_titles(table: re.Match[str]) -> str:
    headers = re.findall(r"<th\b[^>]*>(.*?)</th>", table[0])
    titles = cycle(strip_tags(header).replace('"', "&quot;") for header in headers)
    return re.sub(r"<td\b", lambda _: f'<td data-column="{next(titles)}"', table[0])

"""The manual, built as a site, can be read without scrolling sideways."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.long

ROOT = Path(__file__).resolve().parents[2]
TOO_WIDE = """() => [...document.querySelectorAll('table, .wy-table-responsive, .wy-nav-content')]
    .filter(element => element.scrollWidth > element.clientWidth + 1)
    .map(element => element.innerText.slice(0, 60))"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    command = [sys.executable, "-m", "mkdocs", "build", "--quiet", "--site-dir", folder]
    subprocess.run(command, cwd=ROOT, check=True)  # noqa: S603 - our own
    (folder / "search/main.js").write_text("")  # it would index the whole manual on each page
    return folder


@pytest.mark.parametrize("width", [1280, 375])
def test_every_page_and_table_fits_the_window(chromium, site, width):
    paths = [site / "index.html", *(site / f"{path.stem}.html" for path in ROOT.glob("docs/*.md"))]
    too_wide = {}
    with chromium.new_page(viewport={"width": width, "height": 800}) as page:
        for path in paths:
            page.goto(path.as_uri())
            page.evaluate("document.fonts.ready")
            if found := page.evaluate(TOO_WIDE):
                too_wide[path.name] = found
    assert too_wide == {}


def test_cell_has_the_title_of_its_column_on_a_phone(chromium, site):
    with chromium.new_page(viewport={"width": 375, "height": 800}) as page:
        page.goto((site / "cli.html").as_uri())
        cell = page.get_by_text("ask a second person", exact=True)
        title = cell.evaluate("cell => getComputedStyle(cell, '::before').content")
    assert title == '"what a script does"'

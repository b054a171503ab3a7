"""The manual, built as a site and opened from the disk, as `make docs` suggests."""

from __future__ import annotations

import pytest

from tools.site import build

pytestmark = pytest.mark.long

TOO_WIDE = """() => [...document.querySelectorAll('html, .table-wrapper')]
    .filter(element => element.scrollWidth > element.clientWidth + 1)
    .map(element => element.innerText.slice(0, 60))"""
CUT_OFF = """() => [...document.querySelectorAll('pre')]
    .filter(block => block.scrollWidth > block.clientWidth + 1)
    .map(block => block.innerText.slice(0, 60))"""
# A word that wraps within a box of its own begins above the words that come before it.
GARBLED = """() => [...document.querySelectorAll('td .pre')]
    .filter(word => word.getClientRects()[0].height >
        2 * parseFloat(getComputedStyle(word).fontSize))
    .map(word => word.innerText)"""
COLOUR = "element => getComputedStyle(element).color"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    assert build(folder) == 0
    return folder


@pytest.mark.parametrize("width", [1280, 375])
def test_every_page_fits_the_window_and_loads_only_files_of_the_site(chromium, site, width):
    too_wide = {}
    loaded = set()
    with chromium.new_page(viewport={"width": width, "height": 800}, offline=True) as page:
        page.on("request", lambda request: loaded.add(request.url))
        for path in site.rglob("*.html"):
            page.goto(path.as_uri())
            if found := page.evaluate(TOO_WIDE):
                too_wide[path.relative_to(site)] = found
    assert too_wide == {}
    assert (site / "docs/flags/conditions.html").as_uri() in loaded
    assert [url for url in loaded if not url.startswith(site.as_uri())] == []


def test_no_example_is_cut_off_or_garbled_on_a_desktop(chromium, site):
    unreadable = {}
    with chromium.new_page(viewport={"width": 1280, "height": 800}) as page:
        for path in site.rglob("*.html"):
            page.goto(path.as_uri())
            if found := page.evaluate(CUT_OFF) + page.evaluate(GARBLED):
                unreadable[path.relative_to(site)] = found
    assert unreadable == {}


def test_cell_has_the_title_of_its_column_on_a_phone(chromium, site):
    with chromium.new_page(viewport={"width": 375, "height": 800}) as page:
        page.goto((site / "docs/reference/cli.html").as_uri())
        cell = page.locator("td", has=page.get_by_text("ask a second person", exact=True))
        title = cell.evaluate("cell => getComputedStyle(cell, '::before').content")
    assert title == '"what a script does"'


def test_code_has_colours(chromium, site):
    with chromium.new_page() as page:
        page.goto((site / "docs/flags/conditions.html").as_uri())
        block = page.locator(".highlight-python pre").first
        keyword = block.get_by_text("import", exact=True)
        assert keyword.evaluate(COLOUR) != block.evaluate(COLOUR)


def test_command_is_copied_without_its_prompt_and_its_output(chromium, site):
    with chromium.new_page(permissions=["clipboard-read", "clipboard-write"]) as page:
        page.goto((site / "docs/flags/conditions.html").as_uri())
        block = page.locator(".highlight-console").first
        command, *output = block.locator("pre").inner_text().splitlines()
        block.locator(".copybtn").click()
        copied = page.evaluate("navigator.clipboard.readText()")
    assert output
    assert copied.strip() == command.removeprefix("$ ")


def test_command_of_two_lines_is_copied_whole(chromium, site):
    with chromium.new_page(permissions=["clipboard-read", "clipboard-write"]) as page:
        page.goto((site / "docs/flags/rollouts.html").as_uri())
        block = page.locator(".highlight-console").first
        first, second, *_output = block.locator("pre").inner_text().splitlines()
        block.locator(".copybtn").click()
        copied = page.evaluate("navigator.clipboard.readText()")
    assert first.endswith("\\")
    assert copied.strip().splitlines() == [first.removeprefix("$ "), second]


@pytest.mark.parametrize(
    ("words", "guide"),
    [
        ("audit log", "docs/editing/history"),
        ("audit trail", "docs/editing/history"),
        ("rollback", "docs/editing/history"),
        ("kill switch", "docs/flags/switch-off"),
        ("A/B test", "docs/flags/flag-recipes"),
        ("experiment", "docs/flags/flag-recipes"),
        ("segment", "docs/flags/named-lists"),
        ("allowlist", "docs/flags/named-lists"),
        ("prerequisite", "docs/flags/flag-recipes"),
        ("sticky", "docs/flags/flag-recipes"),
        ("canary", "docs/flags/rollouts"),
        ("gradual rollout", "docs/flags/rollouts"),
        ("percentage rollout", "docs/flags/rollouts"),
        ("targeting", "docs/flags/attributes"),
        ("React", "docs/flags/front-ends"),
        ("four-eyes", "docs/editing/approval"),
        ("feature toggle", "index"),
    ],
)
def test_search_for_a_word_of_the_trade_lists_its_guide_near_the_top(chromium, site, words, guide):
    with chromium.new_page() as page:
        page.goto(f"{(site / 'search.html').as_uri()}?q={words}")
        page.get_by_role("heading", name="Search Results").wait_for()
        links = page.locator("ul.search li > a").all()[:3]
        found = [link.get_attribute("href").partition(".html")[0] for link in links]
    assert guide in found


def test_search_leads_to_a_page(chromium, site):
    with chromium.new_page(viewport={"width": 1280, "height": 800}) as page:
        page.goto((site / "index.html").as_uri())
        page.get_by_placeholder("Search").fill("override_config")
        page.keyboard.press("Enter")
        page.locator("#search-results").get_by_text("Testing code that reads settings").click()
        assert page.url.startswith((site / "docs/settings/testing.html").as_uri())

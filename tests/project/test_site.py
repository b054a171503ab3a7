"""tools/site.py, on a manual of a few pages. tests/system/browser opens the real site."""

from __future__ import annotations

import shutil

import pytest

from tools.site import ROOT, ROOT_PAGES, build, navigation

README = """# A project

| to | read |
|---|---|
| compare | [a table that is not the navigation](docs/guide.md) |

## Documentation

| to | read |
|---|---|
| begin | [guide](docs/guide.md), [changelog](CHANGELOG.md) |
| look up | [a section](docs/guide.md#a-section), [help](CONTRIBUTING.md), [report](SECURITY.md) |
"""
GUIDE = "# Guide\n\n## A section\n\n[Home](../README.md#documentation)\n"


@pytest.fixture
def root(tmp_path):
    (tmp_path / "docs").mkdir()
    for name in ("conf.py", "site.css", "site.js"):
        shutil.copy(ROOT / "docs" / name, tmp_path / "docs")
    for name in ROOT_PAGES:
        (tmp_path / name).write_text(f"# {name}\n")
    (tmp_path / "README.md").write_text(README)
    (tmp_path / "docs/guide.md").write_text(GUIDE)
    return tmp_path


def test_each_row_of_the_readme_is_a_group_of_whole_pages(root):
    assert navigation(root) == {
        "Begin": ["guide.md", "changelog.md"],
        "Look up": ["contributing.md", "reporting.md"],
    }


@pytest.mark.long
def test_site_has_the_pages_of_the_root_but_does_not_list_an_unlisted_page(root):
    pytest.importorskip("sphinx")
    (root / "docs/deploy/upgrading-a-checkout.md").write_text("# For a few\n")
    assert build(root / "site", root) == 0
    guide = (root / "site/guide.html").read_text()
    assert 'href="index.html#documentation"' in guide
    assert 'href="reporting.html"' in guide
    assert "For a few" not in guide
    assert "For a few" in (root / "site/upgrading-a-checkout.html").read_text()


@pytest.mark.long
@pytest.mark.parametrize(
    ("page", "text"),
    [
        ("docs/guide.md", f"{GUIDE}\n[A page](missing.md)"),
        ("docs/guide.md", f"{GUIDE}\n[A heading here](#missing)"),
        ("docs/guide.md", f"{GUIDE}\n![A picture](images/missing.png)"),
        ("CHANGELOG.md", "# Changelog\n\n[A heading there](docs/guide.md#missing)"),
        ("docs/missing.md", "# A page that the README does not list"),
    ],
    ids=["page", "own heading", "picture", "other heading", "navigation"],
)
def test_build_fails_and_names_what_is_missing(root, page, text, capfd):
    pytest.importorskip("sphinx")
    (root / page).write_text(text)
    assert build(root / "site", root) == 1
    assert "missing" in capfd.readouterr().err

"""tools/site.py, on a manual of a few pages. tests/system/browser opens the real site."""

from __future__ import annotations

import shutil

import pytest

from tools.site import ROOT, ROOT_PAGES, build, navigation

INDEX = """# The manual

| page | what it answers |
|---|---|
| [Guide](start/guide.md) | This table is not the navigation. |

## Begin

| page | what it answers |
|---|---|
| [Guide](start/guide.md) | How do I begin? |
| [Changelog](../CHANGELOG.md) | What is new? |

## Look up

| page | what it answers |
|---|---|
| [Contributing](../CONTRIBUTING.md) | What comes after [the guide](start/guide.md)? |
| [Security](../SECURITY.md) | Whom do I tell? |
"""
GUIDE = "# Guide\n\n[Home](../../README.md), [index](../README.md#look-up)\n"


@pytest.fixture
def root(tmp_path):
    (tmp_path / "docs/start").mkdir(parents=True)
    for name in ("conf.py", "site.css", "site.js"):
        shutil.copy(ROOT / "docs" / name, tmp_path / "docs")
    for name in ROOT_PAGES:
        (tmp_path / name).write_text(f"# {name}\n")
    (tmp_path / "docs/README.md").write_text(INDEX)
    (tmp_path / "docs/start/guide.md").write_text(GUIDE)
    return tmp_path


def test_each_section_of_the_index_is_a_group_of_the_pages_in_its_first_column(root):
    assert navigation(root) == {
        "Begin": ["start/guide.md", "../CHANGELOG.md"],
        "Look up": ["../CONTRIBUTING.md", "../SECURITY.md"],
    }


@pytest.mark.long
def test_page_in_a_folder_leads_to_the_index_and_to_the_pages_of_the_root(root):
    pytest.importorskip("sphinx")
    assert build(root / "site", root) == 0
    guide = (root / "site/docs/start/guide.html").read_text()
    assert 'href="../index.html#look-up"' in guide
    assert 'href="../../SECURITY.html"' in guide


@pytest.mark.long
@pytest.mark.parametrize(
    ("page", "text"),
    [
        ("docs/start/guide.md", f"{GUIDE}\n[A page](missing.md)"),
        ("docs/start/guide.md", f"{GUIDE}\n[A heading here](#missing)"),
        ("docs/start/guide.md", f"{GUIDE}\n![A picture](images/missing.png)"),
        ("CHANGELOG.md", "# Changelog\n\n[A heading there](docs/start/guide.md#missing)"),
        ("docs/start/missing.md", "# A page that the index does not list"),
    ],
    ids=["page", "own heading", "picture", "other heading", "navigation"],
)
def test_build_fails_and_names_what_is_missing(root, page, text, capfd):
    pytest.importorskip("sphinx")
    (root / page).write_text(text)
    assert build(root / "site", root) == 1
    assert "missing" in capfd.readouterr().err
